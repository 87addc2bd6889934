package repair

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// FailureReportedFor is how long Remora reports a failed rejoin.
const FailureReportedFor = 24 * time.Hour

// PlanRejoin returns the steps that make an instance a replica again, or a refusal. After the first
// step that changes data, it is called again for a plain rejoin.
func PlanRejoin(c *failover.Case, r failover.RejoinRequest) ([]failover.Step, *failover.Refusal) {
	if r.Restored {
		c = trustData(c, r.Instance)
	}
	f := facts.FactsOf(c)
	i := f.Snapshot.Instance(r.Instance)
	if no := mayRejoin(f, i, r); no != nil {
		return nil, no
	}
	if facts.HasIDOfPrimary(f, i) {
		return nil, &failover.Refusal{Rule: "server_id", Subject: i.Addr, Message: facts.DescribeMissingData(f, i.Addr),
			Remedy: "first give the instance a unique server_id, both at runtime and in its option file"}
	}
	if why := facts.WouldDisconnect(f, i, f.PrimaryAddr); why != "" {
		return nil, &failover.Refusal{Rule: "server_id", Subject: i.Addr, Message: why,
			Remedy: "give one of the two servers a unique server_id in its option file. On MySQL, also delete its " +
				"auto.cnf. Then restart that server"}
	}
	if f.UnfinishedClone(i.Addr) != nil && !r.Clone {
		return nil, &failover.Refusal{
			Rule: "clone", Subject: i.Addr, Message: facts.DescribeUnfinishedClone(f, i.Addr),
			Remedy: "run the rejoin with --clone to copy the data again. If you restored the data yourself, use --restored",
		}
	}
	if no := refuseCloneFromPrimary(f, i); no != nil && r.Clone {
		return nil, no
	}
	if no := refuseLastCopy(f, i, r); no != nil && (r.Clone || r.Discard) {
		return nil, no
	}
	if words := facts.DescribeMissingData(f, i.Addr); words != "" && !r.Clone {
		return nil, &failover.Refusal{
			Rule: "incomplete", Subject: i.Addr, Message: words,
			Remedy: "rebuild the instance with --clone. If you know that no data is missing, use --restored",
		}
	}
	if !f.UsesGTID {
		return rejoinByPosition(f, i, r)
	}
	return rejoinByGTID(f, i, r)
}

// refuseCloneFromPrimary refuses a clone that cannot succeed in the current state of the primary.
func refuseCloneFromPrimary(f *facts.Facts, i *topology.Instance) *failover.Refusal {
	if f.Primary.State.LogClosed {
		return &failover.Refusal{Rule: "primary", Subject: f.PrimaryAddr,
			Message: fmt.Sprintf("primary %s has closed its binary log, so a copy would miss its next writes", f.PrimaryAddr),
			Remedy:  "first repair the primary as described in docs/how-to/after-failover.md#replicas-that-lack-rows"}
	}
	if facts.KeepsFilteringLog(f, i.Addr) {
		return &failover.Refusal{Rule: "primary", Subject: f.PrimaryAddr,
			Message: fmt.Sprintf("primary %s still has binary log filters (%s), so a copy would miss its next writes",
				f.PrimaryAddr, f.Primary.State.BinlogFilters),
			Remedy: RemoveLogFilters(f)}
	}
	if CloneWouldWait(f, i) {
		return &failover.Refusal{Rule: "primary", Subject: f.PrimaryAddr,
			Message: fmt.Sprintf("MySQL cannot clone from primary %s while commits wait for a semi-sync replica",
				f.PrimaryAddr),
			Remedy: "start another replica. Alternatively, to allow writes without any replica, " +
				phrase.Clause(ReleaseForClone(f).Text)}
	}
	return nil
}

// RemoveLogFilters says how to make the primary log all databases without a failover.
func RemoveLogFilters(f *facts.Facts) string {
	return fmt.Sprintf("first remove binlog_do_db and binlog_ignore_db from the option file of %s, and restart that "+
		"server while the cluster is paused", f.PrimaryAddr)
}

// CloneWouldWait says that MySQL's CLONE would delete the data of an instance and then wait for the
// commits of the primary, which wait for a replica.
func CloneWouldWait(f *facts.Facts, i *topology.Instance) bool {
	return f.Primary.State.Flavor == "mysql" && f.Policy.Clone.Command == "" && donorFor(f, i) == f.PrimaryAddr &&
		BlockedCommits(f)+StalledCommits(f) != ""
}

// ReleaseForClone is the end of a sentence that says how to turn off semi-sync for a clone.
func ReleaseForClone(f *facts.Facts) facts.Instruction {
	const statement = "SET GLOBAL rpl_semi_sync_source_enabled=0"
	r := facts.InstructCommand(fmt.Sprintf("remora pause %s --for 4h --reason clone", f.Snapshot.Cluster),
		"run COMMAND, and then run `%s` on %s. After that, rejoin the replica with --clone, and resume the "+
			"cluster.", statement, f.PrimaryAddr)
	r.Command += " && " + r.WithSQL(f, statement, f.PrimaryAddr).Command
	return r
}

func rejoinByGTID(f *facts.Facts, i *topology.Instance, r failover.RejoinRequest) ([]failover.Step, *failover.Refusal) {
	repoint := failover.Step{
		Act: failover.Repoint, Target: i.Addr, Source: f.PrimaryAddr, SemiSync: facts.ReplicaSemiSync(f, i),
		Model: facts.ModelFor(f, i, f.PrimaryAddr), Reason: fmt.Sprintf("%s follows primary %s again", i.Addr, f.PrimaryAddr),
	}
	extra := extraTransactions(f, i)
	refuse := func(rule, change, format string, args ...any) ([]failover.Step, *failover.Refusal) {
		return nil, &failover.Refusal{Rule: rule, Subject: i.Addr, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	if gone := PurgedExtra(f, i); !gone.Empty() && !(r.Clone && r.AllowDataLoss) {
		return refuse("last_copy", phrase.Clause(CloneWithoutSaving(f, i).Text),
			"Remora cannot revert or save the errant transactions %s, because %s has purged them from its binary logs",
			facts.ClipSet(gone), i.Addr)
	}
	if HasLastCopyInRelayLog(f, i) && !r.AllowDataLoss {
		return refuse("last_copy", KeepRelayLog(f, i), "the relay log on %s may contain transactions that primary %s "+
			"does not have, and a rejoin would delete it", i.Addr, f.PrimaryAddr)
	}
	var steps []failover.Step
	if !extra.Empty() { // also if a file has these GTIDs: only a new one is certain to have this content
		save := saveStep(f, i, extra)
		save.Optional = r.AllowDataLoss
		steps = append(steps, save)
	}
	switch {
	case r.Clone:
		if why := whyClone(f, i); why == "" {
			return refuse("contained", "rejoin it without --clone",
				"%s does not need to be cloned: it is not empty, it can replicate, and primary %s has all of "+
					"its transactions",
				i.Addr, f.PrimaryAddr)
		}
		if why := whyNoClone(f, i); why != "" {
			return refuse("clone_command", replaceAllData(f, i), "%s", why)
		}
		return append(steps, cloneStep(f, i)), nil
	case facts.MustApplyFirst(f, f.Primary, i):
		return refuse("purged", facts.AdviseApplying(i), "%s", facts.DescribeUnavailable(f, f.Primary, i))
	case facts.DescribeUnavailable(f, f.Primary, i) != "":
		return refuse("purged", replaceAllData(f, i), "%s", facts.DescribeUnavailable(f, f.Primary, i))
	case extra.Empty() && !f.Primary.State.Covers(i.State):
		return refuse("divergent", replaceAllData(f, i),
			"%s has transactions that originated on primary %s, but %s no longer has "+
				"them", i.Addr, f.PrimaryAddr, f.PrimaryAddr)
	case extra.Empty():
		return []failover.Step{repoint}, nil
	case !r.Discard:
		return refuse("divergent", "revert the extra transactions with --discard. If that is not possible, "+
			replaceAllData(f, i),
			"%s has %s that primary %s does not have: %s; %s",
			i.Addr, phrase.Count(extra.Count(), "transaction"), f.PrimaryAddr, facts.ClipSet(extra),
			DescribeSavedTransactions(f, i, extra))
	}
	return append(steps, failover.Step{
		Act: failover.Discard, Target: i.Addr, Until: f.Whole(i, extra), Wait: policy.Duration(failover.Discard.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s does not have: %s", i.Addr,
			phrase.Count(extra.Count(), "transaction"),
			f.PrimaryAddr, facts.ClipSet(extra)),
	}), nil
}

// PurgedExtra returns the transactions that only an instance has, and that its binary logs no
// longer contain.
func PurgedExtra(f *facts.Facts, i *topology.Instance) gtid.Set {
	if !i.Fresh() {
		return gtid.Set{}
	}
	return extraTransactions(f, i).Intersect(facts.Purged(f, i.State))
}

// CloneWithoutSaving says how to rebuild an instance whose extra transactions cannot be saved.
func CloneWithoutSaving(f *facts.Facts, i *topology.Instance) facts.Instruction {
	const first = "Back up %s, because it may have the only copy of some rows. Then "
	if whyNoClone(f, i) != "" {
		return facts.Instruct(first+"rebuild it from a backup of the primary.", i.Addr)
	}
	return facts.InstructCommand(
		fmt.Sprintf("remora rejoin %s %s --clone --allow-data-loss", f.Snapshot.Cluster, i.Addr.ShellWord()),
		first+"run COMMAND to replace all its data.", i.Addr)
}

// trustData returns a case in which the data of an instance are complete.
func trustData(c *failover.Case, a topology.Addr) *failover.Case {
	trusted := *c
	trusted.Records = c.Records.WithDoubts(failover.AfterCopy(c.Records.Doubts(), a, c.Snapshot.Route.Writer)).
		With(a, func(r *failover.Record) { r.Cloning, r.Errant = nil, gtid.Set{} })
	trusted.Heartbeats.Replicas, trusted.ServerTests = nil, nil
	for _, t := range c.ServerTests { // a restore does not change the binary logs of the primary
		if t.Instance == c.Snapshot.Route.Writer {
			trusted.ServerTests = []failover.ServerTest{{Instance: t.Instance, At: t.At, Purged: t.Purged}}
		}
	}
	return &trusted
}

// FailsAgain refuses a plain rejoin if replication has stopped with a permanent error, because it
// would fail with the same error.
func FailsAgain(c *failover.Case, r failover.RejoinRequest) *failover.Refusal {
	f := facts.FactsOf(c)
	i := f.Snapshot.Instance(r.Instance)
	if r.Ways() > 0 || !i.Fresh() || i.State.Source() == nil {
		return nil
	}
	src := i.State.Source()
	stop := facts.NewStop(src.SQLErrno, src.SQLError)
	if src.SQL != topology.ThreadNo || src.SQLErrno == 0 || stop.Remedy != facts.ByHand {
		return nil
	}
	return &failover.Refusal{
		Rule: "sql_error", Subject: i.Addr,
		Message: fmt.Sprintf("replication on %s stopped with %s%s", i.Addr, stop, phrase.Colon(src.SQLError)),
		Remedy: fmt.Sprintf(
			"to replace all data, run `remora rejoin %s %s --clone`. If you have fixed the cause, use --restored instead",
			f.Snapshot.Cluster, i.Addr),
	}
}

// Only an instance at the anchor of the last recovery can return, because other positions of two
// binary logs cannot be compared.
func rejoinByPosition(f *facts.Facts, i *topology.Instance, r failover.RejoinRequest) ([]failover.Step,
	*failover.Refusal) {
	const change = "restore a backup of the primary manually, and start replication at the position recorded in the backup"
	if r.Discard || r.Clone {
		return nil, &failover.Refusal{Rule: "position", Subject: i.Addr, Remedy: change, Message: fmt.Sprintf(
			"%s does not use GTID positioning, so Remora cannot compare it with primary %s. Remora also cannot tell where to start replication after a clone",
			i.Addr, f.PrimaryAddr)}
	}
	step, why := JoinAtAnchor(f, i)
	switch {
	case why != "":
		return nil, &failover.Refusal{Rule: "position", Subject: i.Addr,
			Message: fmt.Sprintf("%s cannot replicate from primary %s: %s", i.Addr, f.PrimaryAddr, why),
			Remedy:  change}
	case step.Act == "":
		step = failover.Step{Act: failover.StartReplica, Target: i.Addr, Source: i.State.Source().Addr,
			SemiSync: facts.ReplicaSemiSync(f, i), Reason: fmt.Sprintf("%s can resume replication where it stopped", i.Addr)}
	}
	step.Optional = false
	return []failover.Step{step}, nil
}

// mayRejoin returns the refusals that apply to every method of a rejoin.
func mayRejoin(f *facts.Facts, i *topology.Instance, r failover.RejoinRequest) *failover.Refusal {
	if f.Case.Observed {
		no := facts.RefuseObserved(f)
		return &no
	}
	return mayRejoinManaged(f, i, r)
}

func mayRejoinManaged(f *facts.Facts, i *topology.Instance, r failover.RejoinRequest) *failover.Refusal {
	no := func(rule, change, format string, args ...any) *failover.Refusal {
		return &failover.Refusal{Rule: rule, Subject: r.Instance, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	switch {
	case r.Ways() > 1:
		return no("request", "use only one of these options", "--discard, --clone and --restored cannot be combined")
	case f.Case.Intent != nil:
		return no("open_intent", "wait for the running recovery to finish", "%s %s from %s to %s is still running",
			f.Case.Intent.Kind, f.Case.Intent.ID, f.Case.Intent.From, f.Case.Intent.To)
	case i == nil:
		return no("target", "choose an instance listed by `remora topology`", "%s is not an instance of cluster %s",
			r.Instance, f.Snapshot.Cluster)
	case i.Addr == f.PrimaryAddr:
		return no("target", "switch over first", "%s is the primary", i.Addr)
	case !f.Primary.Fresh():
		return no("primary", "wait until the primary is reachable",
			"Remora cannot compare the instance with primary %s, which is unavailable (%s)", f.PrimaryAddr, primaryReach(f).Describe())
	case !i.Fresh() && facts.ReplacedView(i) != nil:
		return no("replaced", "if you have restored it from a backup of the primary, use --restored",
			"the identity of the server at %s has changed: %s", i.Addr, facts.ReplacedView(i).Error)
	case !i.Fresh():
		return no("stale", "start the instance, and wait until it is reachable", "%s is unavailable (%s)", i.Addr,
			i.Reach.Describe())
	case i.State.ManagedBy != "":
		return no("member", "rejoin the instance with the Group Replication or Galera "+
			"tools", "%s is managed by %s", i.Addr,
			facts.ManagedBy(i))
	case i.State.MultiSource():
		return no("channels", "remove all replication channels except one, or configure the replica manually",
			"%s replicates from several sources: %s. Remora does not reconfigure multi-source "+
				"replicas", i.Addr, promotion.ChannelsOf(i.State))
	case facts.ActiveRejoin(f, i.Addr) != nil:
		return no("busy", "wait for the rejoin to finish", "a rejoin of %s is already running (step: %s, started %s)", i.Addr,
			facts.ActiveRejoin(f, i.Addr).Activity, f.Ago(facts.ActiveRejoin(f, i.Addr).Since))
	case i.State.Flavor != f.Primary.State.Flavor:
		return no("flavor", "replace the instance with a server that runs the same database product as the "+
			"primary", "%s runs %s, but primary %s runs %s",
			i.Addr, i.State.Flavor, f.PrimaryAddr, f.Primary.State.Flavor)
	case !facts.IsFullyReadOnly(i.State):
		return no("writable", "on the instance, run `SET GLOBAL read_only=1` (MariaDB) or "+
			"`SET GLOBAL super_read_only=1` (MySQL)",
			"%s is not fully read-only, so some accounts can still write to it", i.Addr)
	}
	if nodes := facts.ProxiesStillWritingTo(f, i); len(nodes) > 0 {
		return no("left_behind", facts.CloseProxiesAdvice(nodes), "%s. As a replica, %s would commit these writes without "+
			"a semi-sync acknowledgement", facts.ServedWords(nodes), i.Addr)
	}
	isAlive := func(x *topology.Instance) bool { return x.Reach != topology.Down } // a dead one cannot be repointed
	if list := xslices.Filter(f.ReplicasOf(i.Addr), isAlive); (r.Discard || r.Clone) && len(list) > 0 {
		return no("replicas", "first repoint the instance's replicas to the primary",
			"%s is still the replication source of %s", i.Addr,
			topology.JoinAddrs(facts.Addrs(list)))
	}
	return nil
}

func primaryReach(f *facts.Facts) topology.Verdict {
	if f.Primary == nil {
		return topology.Unclear
	}
	return f.Primary.Reach
}

// whyClone returns the reason why an instance needs a clone.
func whyClone(f *facts.Facts, i *topology.Instance) string {
	extra := extraTransactions(f, i)
	src := i.State.Source()
	switch {
	case f.UnfinishedClone(i.Addr) != nil:
		return facts.DescribeUnfinishedClone(f, i.Addr)
	case facts.DescribeMissingData(f, i.Addr) != "":
		return facts.DescribeMissingData(f, i.Addr)
	case !extra.Empty():
		return fmt.Sprintf("%s has %s that primary %s does not have", i.Addr, phrase.Count(extra.Count(), "transaction"),
			f.PrimaryAddr)
	case i.State.Executed.Empty():
		return fmt.Sprintf("%s is empty", i.Addr)
	case src != nil && len(facts.StoppedBy(src)) > 0 && facts.RemedyOf(facts.StoppedBy(src)) <= facts.AwaitIt:
		return fmt.Sprintf("replication on %s stopped with %s", i.Addr, facts.StoppedBy(src)[0])
	case !f.Primary.State.Covers(i.State):
		return fmt.Sprintf("the GTID history of %s differs from that of primary %s", i.Addr, f.PrimaryAddr)
	}
	return facts.DescribeUnavailable(f, f.Primary, i)
}

// whyNoClone returns the reason why a clone to an instance is impossible; empty if it is possible.
func whyNoClone(f *facts.Facts, i *topology.Instance) string {
	return phrase.When(f.Policy.Clone.Command == "" && i.State.Flavor == "mariadb",
		"MariaDB has no built-in clone feature, and the policy for cluster %s has no clone.command", f.Snapshot.Cluster)
}

// replaceAllData says how an instance gets the data of the primary if nothing else is possible.
func replaceAllData(f *facts.Facts, i *topology.Instance) string {
	if whyNoClone(f, i) == "" {
		return "replace all data with --clone"
	}
	return "restore a backup of the primary on this server, or set clone.command in the policy and use --clone"
}

func cloneStep(f *facts.Facts, i *topology.Instance) failover.Step {
	donor := donorFor(f, i)
	return failover.Step{
		Act: failover.Clone, Target: i.Addr, Source: donor, Wait: f.Policy.Clone.Timeout,
		Reason: fmt.Sprintf("%s; all data on the instance will be replaced with a copy from %s", whyClone(f, i), donor),
	}
}

// donorFor selects the source of a clone: a healthy replica, preferably in the same data center,
// otherwise the primary. It skips a donor from which a clone failed recently.
func donorFor(f *facts.Facts, i *topology.Instance) topology.Addr {
	best, home := f.PrimaryAddr, f.Policy.Server(i.Addr).DataCenter
	for _, r := range f.DirectReplicas {
		src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
		switch {
		case r == i || !r.Fresh() || f.Downtime(r.Addr) != nil || facts.Delayed(r.State) ||
			facts.ActiveRejoin(f, r.Addr) != nil ||
			f.UnfinishedClone(r.Addr) != nil || facts.DescribeMissingData(f, r.Addr) != "":
		case src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || src.Filters != "" ||
			r.State.Version != i.State.Version:
		case !f.Errant(r).Empty() || facts.LastTry(f,
			failover.Step{Act: failover.Clone, Target: i.Addr, Source: r.Addr}).Failed():
		case best == f.PrimaryAddr || f.Policy.Server(r.Addr).DataCenter == home && f.Policy.Server(best).DataCenter != home:
			best = r.Addr
		}
	}
	return best
}

// autoClone clones a diverged instance if the policy allows it and all its transactions are saved,
// and an instance whose clone was interrupted. An instance with a source outside of the cluster is
// left alone, and so is one that may have the last copy of rows.
func autoClone(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	extra := extraTransactions(f, i)
	needed := f.UnfinishedClone(i.Addr) != nil ||
		!extra.Empty() && !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && (!IsHarmless(f, i.Addr, extra) ||
			IsExhausted(f, failover.Step{Act: failover.Discard, Target: i.Addr}))
	leaves := i.State.IsReplica() && f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr)) == nil
	wanted := f.Policy.Rejoin == policy.RejoinClone && f.UsesGTID && needed && !leaves &&
		facts.IsFullyReadOnly(i.State) && f.Downtime(i.Addr) == nil && len(f.ReplicasOf(i.Addr)) == 0 &&
		mayDeleteData(f, i, extra)
	if !wanted || !f.Primary.Fresh() || refuseCloneFromPrimary(f, i) != nil {
		return failover.Step{}, false
	}
	return cloneStep(f, i), true
}

// mayDeleteData says that Remora has found nothing that exists only on an instance.
func mayDeleteData(f *facts.Facts, i *topology.Instance, extra gtid.Set) bool {
	return isSaved(f, i.Addr, extra) && (f.UnfinishedClone(i.Addr) != nil ||
		refuseLastCopy(f, i, failover.RejoinRequest{Clone: true}) == nil && !HasLastCopyInRelayLog(f, i))
}
