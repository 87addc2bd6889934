package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// waitingAction is the action if the open failover has waited for others for some time.
func waitingAction(f *facts.Facts) facts.Instruction {
	const usual = 5 * time.Second
	if f.Snapshot.TakenAt.Sub(f.RecoveryStart()) < usual {
		return facts.Instruction{}
	}
	stages := plan.RemainingStages(f)
	if len(stages) == 0 || !stages[0][0].OnlyWaits {
		return facts.Instruction{}
	}
	r := facts.Instruction{Text: phrase.Sentence(stages[0][0].Reason)}
	if command := stages[0][0].Command; command != "" {
		return r.Else(facts.InstructCommand(command, "To stop waiting and accept the possible data loss, run COMMAND."))
	}
	ch := promotion.Choose(f, promotion.CurrentRequest(f))
	if stages[0][0].Act != failover.Drain || len(ch.Refusals) == 0 || !f.Dead(f.PrimaryAddr) ||
		!f.Snapshot.Instance(f.Case.Intent.To).Fresh() {
		return r
	}
	// The last candidate was refused after the failover had started.
	promotion.CompleteRefusals(f.Snapshot.Cluster, ch.Refusals)
	return facts.Instruct("No replica can be promoted: %s.", MainReason(ch.Refusals).Title).Then(restorePrimaryAction(f)).
		Else(cmp.Or(forcedFailoverAdvice(f, "If that is not possible"), makePromotable(f, ch.Refusals)))
}

// restorePrimaryAction says how to get a dead primary back. If another server responds at its
// address, only a person can tell whether that is the primary, so the result has no command.
func restorePrimaryAction(f *facts.Facts) facts.Instruction {
	if facts.ReplacedView(f.Primary) == nil {
		return facts.Instruct("Start primary %s.", f.PrimaryAddr)
	}
	r := facts.Instruct("Make sure that %s is the address of the primary. See "+
		"docs/how-to/servers.md#a-server-was-replaced.", f.PrimaryAddr)
	if known := f.Primary.Identity; known.ServerUUID == "" && known.ServerID != 0 {
		r = r.Then(facts.Instruct("If it is the same server and only its server_id has changed, run "+
			"`SET GLOBAL server_id=%d` on %s, and correct its option file.", known.ServerID, f.PrimaryAddr))
	}
	return r
}

// forcedFailoverAdvice returns the command for a forced failover and its cost, after a condition.
// It is empty if no instance can be promoted.
func forcedFailoverAdvice(f *facts.Facts, condition string) facts.Instruction {
	ch := promotion.Choose(f, promotion.Criteria{Kind: failover.KindFailover, Forced: true})
	if ch.Best == nil || f.Case.Observed || facts.ManagedBy(f.Primary) != "" {
		return facts.Instruction{}
	}
	// To lose the last transactions is better than to lose whole tables.
	whole := xslices.Filter(ch.All, func(x *promotion.Candidate) bool {
		return ch.Eligible(x) && !x.Refused("filters") && !x.Refused("binlog_filters") && !x.Refused("incomplete")
	})
	unsuspected := xslices.Filter(whole, func(x *promotion.Candidate) bool {
		return facts.MissingDatabase(f, x.Addr(), f.PrimaryAddr) == "" && (x == whole[0] || !x.Refused("delayed"))
	})
	to := slices.Concat(unsuspected, whole, []*promotion.Candidate{ch.Best})[0]
	cost := "The most recent transactions may be lost"
	if len(to.Refusals) > 0 {
		promotion.CompleteRefusals(f.Snapshot.Cluster, to.Refusals)
		cost += ". " + to.Refusals[0].Title
	}
	command := fmt.Sprintf("remora failover %s --to %s", f.Snapshot.Cluster, to.Addr().ShellWord())
	if lacks := facts.DescribeMissingDatabases(f, to.Addr()); lacks != "" { // so it is not offered as the last resort
		return facts.Instruct("%s, first check why %s. Run `%s` only if no application needs that data. %s.", condition,
			lacks, command, cost)
	}
	return facts.InstructCommand(command, "%s, run COMMAND. %s.", condition, cost)
}

// correctLogIn is the action if the next primary refuses the leader's login, and no other sidecar
// could take over.
func correctLogIn(f *facts.Facts, to topology.Addr) facts.Instruction {
	if t := f.Tested(to); t == nil || t.Login == "" || leaderIsWrong(f, ofServers) {
		return facts.Instruction{}
	}
	return facts.Instruct(
		"Remora cannot log in to %s. Fix Remora's account on that server, or correct mysql.user and mysql.password on the "+
			"sidecars.", to)
}

// withoutCandidateAction is the action if the primary hangs or has lost transactions, and not even
// a forced failover is possible. `usual` is the remedy of the refusal.
func withoutCandidateAction(f *facts.Facts, usual facts.Instruction) facts.Instruction {
	switch r := makePromotable(f, HeldBack(f)); {
	case facts.CannotCommit(f):
		return facts.Instruct("Check the disk of %s.", f.PrimaryAddr).Else(cmp.Or(r, usual))
	case r != (facts.Instruction{}):
		return facts.Instruct("Restore the lost transactions on %s from a backup.", f.PrimaryAddr).Else(r).
			Else(acceptLoss(f, r))
	}
	return usual
}

// acceptLoss says how to keep a primary whose lost transactions are on a replica that cannot apply
// them. It is empty if `repair` has a command that saves them.
func acceptLoss(f *facts.Facts, repair facts.Instruction) facts.Instruction {
	holder, _ := facts.LostByPrimary(f)
	if holder == nil || repair.Command != "" || holder.State.Source() == nil || holder.State.Source().SQLErrno == 0 {
		return facts.Instruction{}
	}
	return makeWritable(f, "If that fails too, and you accept that the most recent writes may be lost, read "+
		"docs/how-to/after-failover.md#accept-a-loss, and then run")
}

// makePromotable says how to get a candidate if not even a forced failover is possible. It
// ignores the refusals that force overrides, because their repair would not help.
func makePromotable(f *facts.Facts, refusals []failover.Refusal) facts.Instruction {
	for _, no := range refusals {
		if no.Overridable || promotion.CheckOf(no.Rule) == "" {
			continue
		}
		if r := repairWithoutPrimary(f, no); r != (facts.Instruction{}) {
			return r
		}
	}
	return facts.Instruction{}
}

// repairWithoutPrimary says how to remove the cause of a refusal; empty if that needs the primary.
func repairWithoutPrimary(f *facts.Facts, no failover.Refusal) facts.Instruction {
	const relax = "SET GLOBAL gtid_strict_mode=0"
	const apply = relax + "; START SLAVE SQL_THREAD"
	switch src := f.Snapshot.State(no.Subject).Source(); {
	case no.Rule == "log_bin":
		return facts.Instruct("If that is not possible, enable log_bin and log_replica_updates on %s, and restart that "+
			"server.", no.Subject)
	case !f.Snapshot.Instance(no.Subject).Fresh(), no.Remedy == "",
		slices.Contains([]string{"clone", "purged", "indirect", "stopped"}, no.Rule): // these need the primary
		return facts.Instruction{}
	case no.Rule == "forgotten":
		return restoreHistoryAction(f, f.Snapshot.Instance(no.Subject))
	case no.Rule == "server_id":
		r := newServerIDAction(f, f.Snapshot.Instance(no.Subject))
		r.Text = "If that is not possible, " + phrase.Clause(r.Text) + "."
		return r
	case no.Rule != "sql_error" || src == nil:
		return facts.Instruct("If that is not possible, make %s promotable: %s.", no.Subject, no.Remedy)
	case src.SQLErrno == topology.OutOfOrderGTID && src.IO == topology.ThreadNo:
		return facts.Instruct("If that is not possible, run `%s` on %s, so that a failover can apply its relay log. Do "+
			"not start replication there, because MariaDB would delete the relay log. Enable gtid_strict_mode again "+
			"after the failover.", relax, no.Subject).WithSQL(f, relax, no.Subject)
	case src.IO == topology.ThreadNo && src.GTID && facts.ClusterFlavor(f) == "mariadb":
		return facts.Instruct("If that is not possible, back up the relay log files on %s, because MariaDB deletes them "+
			"when replication starts. Then fix the replication error, and start the SQL thread.", no.Subject)
	case src.SQLErrno == topology.OutOfOrderGTID:
		return facts.Instruct("If that is not possible, run `%s` on %s. The replica will then apply its relay log "+
			"despite its errant transactions. Enable gtid_strict_mode again after the failover.",
			apply, no.Subject).WithSQL(f, apply, no.Subject)
	}
	return facts.Instruct("If that is not possible, fix the replication error on %s, and start its SQL thread.",
		no.Subject)
}

// restoreHistoryAction says how to give a MySQL replica the GTIDs back that it had applied. An
// interrupted clone also removes GTIDs, but drops the databases first. So the result is empty
// unless the replica had all databases after the primary failed.
func restoreHistoryAction(f *facts.Facts, i *topology.Instance) facts.Instruction {
	here, primary := f.LastTest(i.Addr), f.LastTest(f.PrimaryAddr)
	if !f.Dead(f.PrimaryAddr) || f.Primary.State == nil || here == nil || primary == nil || len(primary.Databases) == 0 ||
		!here.ListedAt.After(f.Primary.ReadAt) || slices.ContainsFunc(primary.Databases, func(name string) bool {
		return !slices.Contains(here.Databases, name)
	}) {
		return facts.Instruction{}
	}
	applied := i.State.Source().Forgotten
	restored := i.State.Executed.Union(applied)
	if missing := f.Primary.State.Executed.Subtract(restored); !missing.Equal(missing.NewerThan(restored)) {
		return facts.Instruction{} // with a gap, all other servers would look diverged
	}
	statement := fmt.Sprintf(`SET GLOBAL gtid_purged="+%s"`, applied)
	return facts.Instruct("If that is not possible, verify that %s still has all its rows. Remora has only checked that "+
		"its databases exist. Then run `%s` there, which lets Remora promote it.", i.Addr, statement).
		WithSQL(f, statement, i.Addr)
}

// stuckPrimaryAction is the action for a primary that is alive and cannot be read.
func stuckPrimaryAction(f *facts.Facts) string {
	const hostIsBlocked = 1129
	i := slices.IndexFunc(f.Primary.Views, func(v topology.View) bool { return v.Reach == topology.Denied })
	switch {
	case i < 0:
		return fmt.Sprintf("Check the load and the error log on %s.", f.PrimaryAddr)
	case f.Primary.Views[i].Errno == hostIsBlocked:
		return fmt.Sprintf("Run `mysqladmin flush-hosts` on %s, and raise max_connect_errors.", f.PrimaryAddr)
	}
	return fmt.Sprintf("Fix Remora's account on %s, or correct mysql.user, mysql.password and mysql.tls on the sidecars.",
		f.PrimaryAddr)
}

// hungProxyAction names the hung proxies that an operator must stop before a recovery can continue.
func hungProxyAction(f *facts.Facts) facts.Instruction {
	var nodes []string
	for _, p := range f.Snapshot.Proxies {
		if p.NeverReached && !p.Satisfies(expectedEpoch(f)) {
			_, action := facts.ClosedProxy(f, p)
			return action
		}
		if p.Hung && !p.RoutesNothing() && !p.LeaseExpired && !p.Satisfies(expectedEpoch(f)) {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return facts.Instruction{}
	}
	return facts.Instruct(
		"ProxySQL on %s is not responding. Stop or restart each unresponsive ProxySQL. See "+
			"docs/how-to/sidecars.md#a-proxysql-that-does-not-answer.",
		phrase.List(nodes))
}
