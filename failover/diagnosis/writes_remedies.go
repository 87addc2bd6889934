package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// waitingAction is the action if the open failover has waited for others for some time.
func waitingAction(c *assess.Cluster) assess.Instruction {
	const usual = 5 * time.Second
	if c.Snapshot.TakenAt.Sub(c.RecoveryStart()) < usual {
		return assess.Instruction{}
	}
	stages := plan.Remaining(c)
	if len(stages) == 0 || !stages[0][0].OnlyWaits {
		return assess.Instruction{}
	}
	r := assess.Instruction{Text: phrase.Sentence(stages[0][0].Reason)}
	if command := stages[0][0].Command; command != "" {
		return r.Else(assess.InstructCommand(command, "To stop waiting and accept the possible data loss, run COMMAND."))
	}
	ch := promotion.Choose(c, promotion.CurrentRequest(c))
	if stages[0][0].Act != failover.Drain || len(ch.Refusals) == 0 || !c.Dead(c.PrimaryAddr) ||
		!c.Server(c.Intent.To).Fresh() {
		return r
	}
	// The last candidate was refused after the failover had started.
	promotion.CompleteRefusals(c.Snapshot.Cluster, ch.Refusals)
	return assess.Instruct("No replica can be promoted: %s.", MainReason(ch.Refusals).Title).Then(restorePrimaryAction(c)).
		Else(cmp.Or(forcedFailoverAdvice(c, "If that is not possible"), makePromotable(c, ch.Refusals)))
}

// restorePrimaryAction says how to get a dead primary back. If another server responds at its
// address, only a person can tell whether that is the primary, so the result has no command.
func restorePrimaryAction(c *assess.Cluster) assess.Instruction {
	if c.Primary.ReplacedView() == nil {
		return assess.Instruct("Start primary %s.", c.PrimaryAddr)
	}
	r := assess.Instruct("Make sure that %s is the address of the primary. See "+
		"docs/how-to/servers.md#a-server-was-replaced.", c.PrimaryAddr)
	if known := c.Primary.Identity; known.ServerUUID == "" && known.ServerID != 0 {
		r = r.Then(assess.Instruct("If it is the same server and only its server_id has changed, run "+
			"`SET GLOBAL server_id=%d` on %s, and correct its option file.", known.ServerID, c.PrimaryAddr))
	}
	return r
}

// forcedFailoverAdvice returns the command for a forced failover and its cost, after a condition.
// It is empty if no instance can be promoted.
func forcedFailoverAdvice(c *assess.Cluster, condition string) assess.Instruction {
	ch := promotion.Choose(c, promotion.Criteria{Kind: failover.KindFailover, Forced: true})
	if ch.Best == nil || c.Observed || c.Primary.ManagedBy() != "" {
		return assess.Instruction{}
	}
	// To lose the last transactions is better than to lose whole tables.
	whole := xslices.Filter(ch.All, func(x *promotion.Candidate) bool {
		return ch.Eligible(x) && !x.Refused("filters") && !x.Refused("binlog_filters") && !x.Refused("incomplete")
	})
	unsuspected := xslices.Filter(whole, func(x *promotion.Candidate) bool {
		return c.MissingDatabase(x.Addr, c.PrimaryAddr) == "" && (x == whole[0] || !x.Refused("delayed"))
	})
	to := slices.Concat(unsuspected, whole, []*promotion.Candidate{ch.Best})[0]
	cost := "The most recent transactions may be lost"
	if len(to.Refusals) > 0 {
		promotion.CompleteRefusals(c.Snapshot.Cluster, to.Refusals)
		cost += ". " + to.Refusals[0].Title
	}
	command := fmt.Sprintf("remora failover %s --to %s", c.Snapshot.Cluster, to.Addr.ShellWord())
	if lacks := c.DescribeMissingDatabases(to.Addr); lacks != "" { // so it is not offered as the last resort
		return assess.Instruct("%s, first check why %s. Run `%s` only if no application needs that data. %s.", condition,
			lacks, command, cost)
	}
	return assess.InstructCommand(command, "%s, run COMMAND. %s.", condition, cost)
}

// correctLogIn is the action if the next primary refuses the leader's login, and no other sidecar
// could take over.
func correctLogIn(c *assess.Cluster, to topology.Addr) assess.Instruction {
	if c.Server(to) == nil || leaderIsWrong(c, ofServers) {
		return assess.Instruction{}
	}
	for _, r := range c.WhyStepsFail(c.Server(to)) {
		return assess.Instruct("%s %s", phrase.Sentence(r.Message), phrase.Sentence(r.Remedy))
	}
	return assess.Instruction{}
}

// withoutCandidateAction is the action if the primary hangs or has lost transactions, and not even
// a forced failover is possible. `usual` is the remedy of the refusal.
func withoutCandidateAction(c *assess.Cluster, usual assess.Instruction) assess.Instruction {
	switch r := makePromotable(c, HeldBack(c)); {
	case c.CannotCommit():
		return assess.Instruct("Check the disk of %s.", c.PrimaryAddr).Else(cmp.Or(r, usual))
	case r != (assess.Instruction{}):
		return assess.Instruct("Restore the lost transactions on %s from a backup.", c.PrimaryAddr).Else(r).
			Else(acceptLoss(c, r))
	}
	return usual
}

// acceptLoss says how to keep a primary whose lost transactions are on a replica that cannot apply
// them. It is empty if `repair` has a command that saves them.
func acceptLoss(c *assess.Cluster, repair assess.Instruction) assess.Instruction {
	holder, _ := c.LostByPrimary()
	if holder == nil || repair.Command != "" || holder.Channel() == nil || holder.Channel().SQLErrno == 0 {
		return assess.Instruction{}
	}
	return makeWritable(c, "If that fails too, and you accept that the most recent writes may be lost, read "+
		"docs/how-to/after-failover.md#accept-a-loss, and then run")
}

// makePromotable says how to get a candidate if not even a forced failover is possible. It
// ignores the refusals that force overrides, because their repair would not help.
func makePromotable(c *assess.Cluster, refusals []failover.Refusal) assess.Instruction {
	for _, no := range refusals {
		if no.Overridable || promotion.CheckOf(no.Rule) == "" {
			continue
		}
		if r := repairWithoutPrimary(c, no); r != (assess.Instruction{}) {
			return r
		}
	}
	return assess.Instruction{}
}

// repairWithoutPrimary says how to remove the cause of a refusal; empty if that needs the primary.
func repairWithoutPrimary(c *assess.Cluster, no failover.Refusal) assess.Instruction {
	const relax = "SET GLOBAL gtid_strict_mode=0"
	const apply = relax + "; START SLAVE SQL_THREAD"
	switch src := c.Server(no.Subject).Channel(); {
	case no.Rule == "log_bin":
		return assess.Instruct("If that is not possible, enable log_bin and log_replica_updates on %s, and restart that "+
			"server.", no.Subject)
	case !c.Server(no.Subject).Fresh(), no.Remedy == "",
		slices.Contains([]string{"clone", "purged", "indirect", "stopped"}, no.Rule): // these need the primary
		return assess.Instruction{}
	case no.Rule == "forgotten":
		return restoreHistoryAction(c, c.Server(no.Subject))
	case no.Rule == "server_id":
		r := newServerIDAction(c, c.Server(no.Subject))
		r.Text = "If that is not possible, " + phrase.Clause(r.Text) + "."
		return r
	case no.Rule != "sql_error" || src == nil:
		return assess.Instruct("If that is not possible, make %s promotable: %s.", no.Subject, no.Remedy)
	case src.SQLErrno == topology.OutOfOrderGTID && src.IO == topology.ThreadNo:
		return assess.Instruct("If that is not possible, run `%s` on %s, so that a failover can apply its relay log. Do "+
			"not start replication there, because MariaDB would delete the relay log. Enable gtid_strict_mode again "+
			"after the failover.", relax, no.Subject).WithSQL(c, relax, no.Subject)
	case src.IO == topology.ThreadNo && src.GTID && c.Traits.DropsRelayLog:
		return assess.Instruct("If that is not possible, back up the relay log files on %s, because MariaDB deletes them "+
			"when replication starts. Then fix the replication error, and start the SQL thread.", no.Subject)
	case src.SQLErrno == topology.OutOfOrderGTID:
		return assess.Instruct("If that is not possible, run `%s` on %s. The replica will then apply its relay log "+
			"despite its errant transactions. Enable gtid_strict_mode again after the failover.",
			apply, no.Subject).WithSQL(c, apply, no.Subject)
	}
	return assess.Instruct("If that is not possible, fix the replication error on %s, and start its SQL thread.",
		no.Subject)
}

// restoreHistoryAction says how to give a MySQL replica the GTIDs back that it had applied. An
// interrupted clone also removes GTIDs, but drops the databases first. So the result is empty
// unless the replica had all databases after the primary failed.
func restoreHistoryAction(c *assess.Cluster, i *assess.Server) assess.Instruction {
	here, primary := c.LastTest(i.Addr), c.LastTest(c.PrimaryAddr)
	if !c.Dead(c.PrimaryAddr) || !c.Primary.WasRead() || here == nil || primary == nil || len(primary.Databases) == 0 ||
		!here.ListedAt.After(c.Primary.ReadAt) || slices.ContainsFunc(primary.Databases, func(name string) bool {
		return !slices.Contains(here.Databases, name)
	}) {
		return assess.Instruction{}
	}
	applied := c.ForgottenToRestore(i)
	if applied.Empty() {
		return assess.Instruction{}
	}
	statement := fmt.Sprintf(`SET GLOBAL gtid_purged="+%s"`, applied)
	return assess.Instruct("If that is not possible, verify that %s still has all its rows. Remora has only checked that "+
		"its databases exist. Then run `%s` there, which lets Remora promote it.", i.Addr, statement).
		WithSQL(c, statement, i.Addr)
}

// stuckPrimaryAction is the action for a primary that is alive and cannot be read.
func stuckPrimaryAction(c *assess.Cluster) string {
	const hostIsBlocked = 1129
	i := slices.IndexFunc(c.Primary.Views, func(v topology.View) bool { return v.Reach == topology.Denied })
	switch {
	case i < 0:
		return fmt.Sprintf("Check the load and the error log on %s.", c.PrimaryAddr)
	case c.Primary.Views[i].Errno == hostIsBlocked:
		return fmt.Sprintf("Run `mysqladmin flush-hosts` on %s, and raise max_connect_errors.", c.PrimaryAddr)
	}
	return fmt.Sprintf("Fix Remora's account on %s, or correct mysql.user, mysql.password and mysql.tls on the sidecars.",
		c.PrimaryAddr)
}

// hungProxyAction names the hung proxies that an operator must stop before a recovery can continue.
func hungProxyAction(c *assess.Cluster) assess.Instruction {
	var nodes []string
	for _, p := range c.Snapshot.Proxies {
		if p.NeverReached && !p.Satisfies(expectedEpoch(c)) {
			_, action := c.ClosedProxy(p)
			return action
		}
		if p.Hung && !p.RoutesNothing() && !p.LeaseExpired && !p.Satisfies(expectedEpoch(c)) {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return assess.Instruction{}
	}
	return assess.Instruct(
		"ProxySQL on %s is not responding. Stop or restart each unresponsive ProxySQL. See "+
			"docs/how-to/sidecars.md#a-proxysql-that-does-not-answer.",
		phrase.List(nodes))
}
