package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// restartStep starts replication on a replica with the right source that stopped without an error,
// or at a temporary one.
func restartStep(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	src := i.State.Source()
	if src == nil || src.IO != topology.ThreadNo && src.SQL != topology.ThreadNo {
		return failover.Step{}, false
	}
	stops := facts.StoppedBy(src)
	step := failover.Step{Act: failover.StartReplica, Target: i.Addr, Source: src.Addr,
		SemiSync: facts.ReplicaSemiSync(f, i)}
	switch why := WhyNotRestart(f, i, src); {
	case why != "":
		return failover.Step{}, false
	case len(stops) == 0:
		step.Reason = fmt.Sprintf("replication on %s stopped without an error", i.Addr)
	default:
		step.Reason = fmt.Sprintf("replication on %s stopped with %s, which may be temporary", i.Addr, stops[0])
	}
	if f.LacksGTID(src) {
		step.Act, step.Source = failover.Repoint, f.Snapshot.SourceOf(i.Addr) // GTID was disabled to apply the relay log
	}
	if facts.RemedyOf(stops) == facts.RefetchIt {
		step.Act, step.Source = failover.Repoint, f.Snapshot.SourceOf(i.Addr)
		step.Reason = fmt.Sprintf("replication on %s stopped with %s; the transactions can be fetched again from the "+
			"source", i.Addr, stops[0])
	}
	return step, true
}

// lostConnectionAfter is how long a replica may wait for a source that does not list it.
const lostConnectionAfter = 5 * time.Second

// hasLostConnection says that a replica still waits on a connection that its source has closed. The
// replica notices this only after replica_net_timeout, which is 60 s by default. Silence alone
// proves nothing, because the source may be sending a large event. The source's list alone proves
// nothing either: it omits replicas without report_host, and is empty if a privilege is missing.
func hasLostConnection(f *facts.Facts, i *topology.Instance) bool {
	src, source := i.State.Source(), f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr))
	if src == nil || src.IO != topology.ThreadYes || src.Silence == nil || !i.Fresh() || !source.Fresh() {
		return false
	}
	limit := facts.SilenceLimit(f, src)
	if limit == 0 || src.Silence.D() < max(limit, lostConnectionAfter) || src.PartialTransaction ||
		i.State.ReportedAs == "" {
		return false
	}
	return !slices.ContainsFunc(source.State.Replicas, func(a topology.Addr) bool {
		listed := f.Snapshot.Instance(f.Snapshot.Resolve(a))
		return a == i.State.ReportedAs || listed == nil || listed.Addr == i.Addr // an unknown name may be its own
	})
}

// reconnectStep restarts the IO thread of a replica that has lost its connection. The SQL thread
// must be running, because otherwise MariaDB would discard the relay log.
func reconnectStep(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	src := i.State.Source()
	if !hasLostConnection(f, i) || src.SQL != topology.ThreadYes || !f.Policy.Repair.BrokenReplication ||
		WhyNotRestart(f, i, src)+facts.WouldDisconnect(f, i, f.Snapshot.SourceOf(i.Addr)) != "" {
		return failover.Step{}, false
	}
	return failover.Step{Act: failover.StartReplica, Target: i.Addr, Source: src.Addr, Reconnect: true,
		SemiSync: facts.ReplicaSemiSync(f, i),
		Reason:   fmt.Sprintf("%s is waiting on a replication connection that its source has closed", i.Addr)}, true
}

// WhyNotRestart says why stopped replication is not started; empty if it is. On MariaDB a start
// discards the relay log if both threads are stopped, so the source must be healthy and have its
// content.
func WhyNotRestart(f *facts.Facts, i *topology.Instance, src *topology.Source) string {
	stops := facts.StoppedBy(src)
	source := f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr))
	switch {
	case f.Downtime(i.Addr) != nil:
		return promotion.DescribeDowntime(f, i.Addr)
	case f.Manual(i.Addr).IsHold():
		return "an operator used a Remora command to stop replication"
	case i.State.MultiSource():
		return "the replica has several sources, and Remora does not reconfigure multi-source replicas"
	case NeedsRepairByHand(f, i, stops):
		return "restarting replication would either fail with the same error or hide a data inconsistency"
	case facts.StoppedManually(src) && (stoppedByRecovery(f, i) || f.Manual(i.Addr).Action == failover.MoveStart):
		return whyNotFollow(f, i, source)
	case facts.StoppedManually(src) && f.Policy.Repair.Stopped != policy.StoppedStart:
		return describeLeftStopped(f, i)
	case facts.StoppedManually(src) && stoppedFor(f, i) < f.Policy.Repair.Grace.D():
		return describeGrace(f)
	case len(stops) > 0 && !f.Policy.Repair.BrokenReplication:
		return "repair.broken_replication is disabled in the policy"
	case !f.UsesGTID && facts.RemedyOf(stops) == facts.RefetchIt:
		return "the relay log must be fetched again, and Remora cannot do that without GTID"
	case mayHaveOwnWrites(f, i):
		return fmt.Sprintf(
			"this former primary may have transactions after binary log position %s that never reached %s. "+
				"Without GTID, Remora cannot check this",
			lastAnchor(f).Anchor.Source, f.PrimaryAddr)
	case f.LacksGTID(src):
		return "the replica does not use GTID positioning"
	}
	return whyNotFollow(f, i, source)
}

// describeLeftStopped explains why replication that stopped without an error is not started.
func describeLeftStopped(f *facts.Facts, i *topology.Instance) string {
	if LeftBehind(f, i.Addr, f.Snapshot.SourceOf(i.Addr)) {
		return "the last failover or switchover could not repoint this replica to the primary"
	}
	return "it was stopped manually and will stay stopped, because `repair.stopped` is set to `leave`"
}

// describeGrace says when Remora starts replication that somebody stopped a moment ago.
func describeGrace(f *facts.Facts) string {
	if r := facts.RefuseInactive(f); r != nil {
		return "it was stopped manually; " + r.Message
	}
	return fmt.Sprintf("it was stopped manually, so Remora waits for a grace period of %s before restarting it",
		f.Policy.Repair.Grace)
}

// whyNotFollow returns the reason why a replica cannot continue to replicate from its source; empty
// if it can.
func whyNotFollow(f *facts.Facts, i, source *topology.Instance) string {
	switch {
	case !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr):
		return fmt.Sprintf("the replica's source does not replicate from primary %s", f.PrimaryAddr)
	case !source.Fresh():
		return fmt.Sprintf("its source %s is unavailable", i.State.Source().Addr)
	case !hasAllOf(f, source, i):
		return fmt.Sprintf("the replica received transactions that its source %s does not have", source.Addr)
	case i.State.Source().IO == topology.ThreadNo:
		return facts.WouldDisconnect(f, i, source.Addr)
	}
	return ""
}

// stoppedByRecovery says that a recovery stopped a replica and could not start it again.
func stoppedByRecovery(f *facts.Facts, i *topology.Instance) bool {
	return f.UsesGTID && f.Record(i.Addr).StoppedBy != ""
}

// stoppedFor returns how long replication has been stopped. If the old primary was dead for a
// while, the receiver has an error, although the recovery stopped it.
func stoppedFor(f *facts.Facts, i *topology.Instance) time.Duration {
	return max(lastsFor(f, "ReplicationStopped", i.Addr), lastsFor(f, "ReplicationBroken", i.Addr))
}

// NeedsRepairByHand says that errors stopped a replica and a start does not help. If the source was
// an intermediate primary that lacked the next transaction, the new source may have it. So may a
// primary that was still a replica at the time of the error.
func NeedsRepairByHand(f *facts.Facts, i *topology.Instance, stops []facts.Stop) bool {
	if len(stops) == 0 {
		return false
	}
	remedy := facts.RemedyOf(stops)
	return remedy == facts.ByHand ||
		remedy == facts.AwaitIt && f.Snapshot.SourceOf(i.Addr) == f.PrimaryAddr && !wasAheadOfPrimary(f, i)
}

// wasAheadOfPrimary says that a replica stopped during the last recovery, and that the new primary
// has its position and all later transactions now.
func wasAheadOfPrimary(f *facts.Facts, i *topology.Instance) bool {
	return stoppedByRecovery(f, i) && f.Primary.Fresh() && f.Covers(f.Primary.State, i.State) &&
		!facts.HasLostTransactions(f, i) &&
		facts.WhyCannotFollow(f, f.Primary, i) == "" && !IsExhausted(f, failover.Step{Act: failover.StartReplica,
		Target: i.Addr, Source: i.State.Source().Addr})
}

// hasAllOf says that a source has everything that a replica received. Transactions of the primary
// never count as missing, because the replica may have been read later.
func hasAllOf(f *facts.Facts, source, replica *topology.Instance) bool {
	extra := facts.Beyond(replica.State, source.State.Received())
	if f.Primary != nil && f.Primary.State != nil {
		extra = facts.DropOrigin(extra, f.Primary.State)
	}
	return extra.Empty()
}

// openPrimary makes a read-only routed writer writable again.
func openPrimary(f *facts.Facts) (failover.Step, bool) {
	st := f.Primary.State
	if st.Writable() || WhyNotOpen(f) != "" {
		return failover.Step{}, false
	}
	step := failover.Step{
		Act: failover.SetWritable, Target: f.PrimaryAddr,
		Reason: fmt.Sprintf(
			"primary %s is read-only, although writes are routed to it. "+
				"No other instance is writable, and no replica is ahead of the primary",
			f.PrimaryAddr),
	}
	if f.Policy.Durability == policy.SemiSync {
		step.SemiSync = facts.SourceSemiSync(f, f.WaitCount(f.Primary))
	} else if f.HasRestarted(f.Primary) {
		step.Reason += ". The primary has restarted. If its host crashed, acknowledged transactions that were not flushed " +
			"to disk may be lost"
	}
	return step, true
}

// WhyNotOpen says why a read-only writer stays read-only; empty if it becomes writable. A pause
// comes last, because its end does not remove the other reasons.
func WhyNotOpen(f *facts.Facts) string {
	r := facts.RefuseInactive(f)
	if r != nil && f.Case.Observed {
		return r.Message
	}
	if why := WhyLeftReadOnly(f); why != "" || r == nil {
		return why
	}
	return r.Message
}

// WhyLeftReadOnly is WhyNotOpen without a pause. All other instances must be known to be read-only,
// and must have nothing that the writer may have lost.
func WhyLeftReadOnly(f *facts.Facts) string {
	hand, st := facts.SetReadOnlyManually(f), f.Primary.State
	switch rules := f.Policy.Repair.ReadOnlyPrimary; {
	case rules == policy.ReadOnlyNever:
		return "`repair.read_only_primary` is set to `never` in the policy"
	case rules == policy.ReadOnlyRestarted && hand != "":
		return hand
	case f.Snapshot.Route.Mode != topology.Open:
		return fmt.Sprintf("its route is %s", f.Snapshot.Route.Mode)
	case f.Downtime(f.PrimaryAddr) != nil:
		return promotion.DescribeDowntime(f, f.PrimaryAddr)
	case st.IsReplica() && (f.CoPrimary == nil || st.MultiSource()):
		// In a ring, the source is one of the instances that are checked below.
		return fmt.Sprintf("it replicates from %s", f.Snapshot.SourceOf(f.PrimaryAddr))
	case st.IsReplica() && st.Flavor == "mariadb" && f.Record(f.PrimaryAddr).RestartedAsPrimary:
		// MariaDB skips its own transactions in a ring, and still counts them as executed.
		return "the primary restarted in a replication ring, so its GTID position does not prove that its data is complete"
	}
	return WhyOthersKeepItReadOnly(f)
}

// WhyOthersKeepItReadOnly names an instance that may accept writes or has more than the read-only
// primary; empty if there is none.
func WhyOthersKeepItReadOnly(f *facts.Facts) string {
	for _, i := range f.Members() {
		switch {
		case i.Addr == f.PrimaryAddr:
		case i.Reach == topology.Down && i.State != nil:
			// It cannot be read now. Its last reading may still show more transactions than the primary
			// has.
		case !i.Fresh():
			return fmt.Sprintf("%s is unavailable (%s) and might be writable", i.Addr, i.Reach.Describe())
		case i.State.Writable():
			return fmt.Sprintf("%s accepts writes", i.Addr)
		}
		if i.Addr == f.PrimaryAddr || i.State == nil {
			continue
		}
		if why := HasMore(f, i); why != "" {
			return why
		}
		if st := f.Primary.State; !st.Lost.Intersect(st.Executed).Intersect(i.State.Received()).Empty() {
			return fmt.Sprintf("the primary lost transactions that %s still has, and has reused their GTIDs", i.Addr)
		}
	}
	return ""
}

// HasMore says that another instance has, or may have, transactions that the primary may have lost;
// empty if not. Transactions that the primary never had do not count if they are saved: errant
// transactions must not block all writes. Without GTID, a replica that receives has no more than
// the primary, which sends nothing to a replica that asks for a position after the end of its
// binary log.
func HasMore(f *facts.Facts, i *topology.Instance) string {
	if src := facts.ChannelByPosition(f, i, f.PrimaryAddr); src != nil && i.Fresh() && src.IO != topology.ThreadYes {
		return fmt.Sprintf("%s is not replicating from the primary. Without GTIDs, Remora cannot tell whether %s has "+
			"transactions that the primary does not have",
			i.Addr, i.Addr)
	}
	extra := facts.ExtraBeyond(f.Primary.State, i.State).Subtract(savedBetween(f, i.Addr, time.Time{}, lastServed(f)))
	if extra = extra.Subtract(wroteOn(f, i, extra)); !extra.Empty() {
		return fmt.Sprintf("%s has %s that the primary does not have: %s", i.Addr, phrase.Count(extra.Count(), "transaction"),
			facts.ClipSet(extra))
	}
	if lost := facts.StillLost(f.Primary.State); !lost.Empty() && mayHaveAcknowledged(f, i) {
		return fmt.Sprintf("%s is unavailable and may have acknowledged transactions that the primary has lost: %s",
			i.Addr, facts.ClipSet(lost))
	}
	return ""
}

// mayHaveAcknowledged says that an unreadable replica may have acknowledged commits that the
// primary had not flushed before its restart. A primary that flushes each commit loses only those
// that no client knows of.
func mayHaveAcknowledged(f *facts.Facts, i *topology.Instance) bool {
	return !i.Fresh() && f.Policy.Durability == policy.SemiSync && f.Primary.State.MayLoseCommits &&
		f.HasRestarted(f.Primary) && f.Record(i.Addr).Acks.May
}

// wroteOn is the part of an instance's extra transactions that it wrote after others that the
// primary was known to lack, as an event does. The primary never had them, because it does not
// receive from there.
func wroteOn(f *facts.Facts, i *topology.Instance, extra gtid.Set) gtid.Set {
	if i == f.CoPrimary {
		return gtid.Set{}
	}
	known := savedBetween(f, i.Addr, facts.LocalTime(f, f.Snapshot.Route.Began()), lastServed(f))
	return facts.KeepOrigin(extra, i.State).NewerThan(facts.KeepOrigin(known, i.State))
}

// lastServed is when the writer was last known to be in service. What it lacked then it has not
// lost since. A restart proves nothing: the writer may have been read-only before, and may have
// lost something since. Zero: unknown.
func lastServed(f *facts.Facts) time.Time {
	last := facts.LocalTime(f, f.Snapshot.Route.Began())
	if w := f.Case.ObservedWriter; w.Writer == f.PrimaryAddr && w.Open.After(last) {
		last = w.Open
	}
	return last
}

// breakRing ends replication of the primary from one of its own replicas, if that is read-only and
// has nothing that the primary lacks.
func breakRing(f *facts.Facts) (failover.Step, bool) {
	co := f.CoPrimary
	if !f.UsesGTID || f.Primary.State.MultiSource() || f.Policy.Repair.Ring != policy.RingBreak ||
		!co.Fresh() || !facts.IsFullyReadOnly(co.State) || f.Downtime(f.PrimaryAddr) != nil ||
		!f.Covers(f.Primary.State, co.State) {
		return failover.Step{}, false
	}
	return failover.Step{
		Act: failover.Detach, Target: f.PrimaryAddr,
		Reason: fmt.Sprintf(
			"primary %s replicates from its own replica %s, so accidental writes on that replica would reach the primary",
			f.PrimaryAddr, co.Addr),
	}, true
}
