package repair

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// Repairs returns the corrections that the `repair` section of the policy allows. There are none
// while an intent is open. Repairs set every instance except the routed writer read-only, and let
// it replicate from the writer if its transactions permit that. They never delete transactions that
// the writer lacks, and never make another instance writable. Repairs that have failed too often
// are missing. In an observed cluster there are none. In a paused one, Remora only sets an instance
// read-only that accepts writes next to the primary. [Due] says whether a repair may run now.
func Repairs(c *failover.Case) []failover.Step { return AllowedRepairs(facts.FactsOf(c)) }

// AllowedRepairs is [Repairs] for facts that are already computed.
func AllowedRepairs(f *facts.Facts) []failover.Step {
	if f.Case.Observed {
		return nil
	}
	paused := facts.RefuseInactive(f) != nil
	return slices.DeleteFunc(WantedRepairs(f), func(s failover.Step) bool {
		return !s.RetriesForever() && IsExhausted(f, s) || paused && !fences(f, s)
	})
}

// WantedRepairs returns all repairs that the policy allows, also those that have failed too often.
func WantedRepairs(f *facts.Facts) []failover.Step {
	if f.Case.Intent != nil || f.PrimaryAddr == "" {
		return nil
	}
	var steps []failover.Step
	add := func(s failover.Step, wanted bool) {
		if wanted {
			s.BlocksWrites = commitsWaitFor(f, s)
			steps = append(steps, s)
		}
	}
	for _, i := range f.Members() {
		// The instance may be joining the replication group of the primary.
		if !i.Fresh() || i.State.ManagedBy != "" || facts.ManagedBy(f.Primary) != "" && !i.State.IsReplica() {
			continue
		}
		switch {
		case i.Addr == f.PrimaryAddr:
			add(openPrimary(f))
			add(breakRing(f))
		case i.State.Writable():
			add(fenceRogueWriter(f, i))
		case facts.ActiveRejoin(f, i.Addr) != nil:
		case i.State.MultiSource():
			add(moveChannel(f, i))
		case f.UnfinishedClone(i.Addr) != nil:
			add(failover.Step{Act: failover.SetReadOnly, Target: i.Addr,
				Reason: fmt.Sprintf("%s has incomplete data, and some accounts can still write to it because super_read_only is "+
					"off",
					i.Addr)},
				!facts.IsFullyReadOnly(i.State))
			add(autoClone(f, i))
		default:
			repairReplica(f, i, add)
		}
	}
	settings := semiSyncRepairs(f)
	if len(settings) == 0 {
		settings = heartbeatRepair(f)
	}
	return slices.DeleteFunc(append(steps, settings...), func(s failover.Step) bool { return undoesMove(f, s) })
}

// commitsWaitFor says that commits are blocked, and that a repair connects a replica that could
// acknowledge them. The first attempt ends no sessions, because it or another replica may be
// enough. Repairs after a replication error keep their limit of attempts.
func commitsWaitFor(f *facts.Facts, s failover.Step) bool {
	if s.Act != failover.Repoint && s.Act != failover.StartReplica || f.Snapshot.Resolve(s.Source) != f.PrimaryAddr ||
		BlockedCommits(f) == "" || lastsFor(f, BlockedCode, f.PrimaryAddr) < StalledFor {
		return false
	}
	st, tried := f.Snapshot.State(s.Target), facts.LastTry(f, s)
	return f.Policy.Durability == policy.SemiSync && st.IsReplica() && !st.MultiSource() && facts.CanAcknowledge(st) &&
		len(facts.StoppedBy(st.Source())) == 0 && tried.Failed() && tried.Solution == "" &&
		!facts.HasIDOfPrimary(f, f.Snapshot.Instance(s.Target))
}

// undoesMove says that a repair would disturb an operator's move, or start a replica that an
// operator has stopped or detached.
func undoesMove(f *facts.Facts, s failover.Step) bool {
	_, starts := s.Starts()
	return (starts || s.Act == failover.Clone) && s.Target != f.PrimaryAddr &&
		(f.IsMoving(s.Target) || f.Manual(s.Target).IsHold())
}

// DeadIntermediate returns the dead intermediate primary from which a repair takes a replica; empty
// for other repairs. The old primary of the last recovery does not count.
func DeadIntermediate(c *failover.Case, s failover.Step) topology.Addr {
	f, source := facts.FactsOf(c), c.Snapshot.SourceOf(s.Target)
	if s.Act != failover.Repoint || source == f.PrimaryAddr || !f.Dead(source) || !f.Snapshot.State(source).IsReplica() {
		return ""
	}
	return source
}

// Successor returns the source from which the replicas of a dead intermediate primary replicate
// now; empty if none of them does. isComplete says that no replica with a new source is still
// starting. A replica that an operator has stopped needs only the new source.
func Successor(c *failover.Case, dead topology.Addr, replicas []topology.Addr) (source topology.Addr, isComplete bool) {
	f := facts.FactsOf(c)
	isComplete = true
	for _, a := range replicas {
		switch {
		case f.Snapshot.SourceOf(a) == dead || !f.Snapshot.ReplicatesFrom(a, f.PrimaryAddr):
		case facts.Replicates(f.Snapshot.Instance(a)) || f.Manual(a).IsHold():
			source = cmp.Or(source, f.Snapshot.SourceOf(a))
		default:
			isComplete = false
		}
	}
	return source, isComplete
}

// repairReplica adds the repairs of a read-only instance that is not the primary.
func repairReplica(f *facts.Facts, i *topology.Instance, add func(step failover.Step, wanted bool)) {
	if step, yes := setSuperReadOnly(f, i); yes {
		add(step, true)
		return
	}
	add(disableEvents(f, i))
	add(saveExtra(f, i))
	if nodes := facts.ProxiesStillWritingTo(f, i); len(nodes) > 0 {
		add(facts.KeepWaitingForReplicas(f, i, nodes))
		return
	}
	add(discardHarmless(f, i))
	add(autoClone(f, i))
	add(injectExtra(f, i))
	repoint := repointByGTID
	if !f.UsesGTID {
		repoint = repointByPosition
	}
	if step, yes := repoint(f, i); yes {
		add(step, true)
		return
	}
	add(restartStep(f, i))
	add(reconnectStep(f, i))
}

// fenceRogueWriter sets an instance read-only that is writable and no replica. The policy cannot
// prevent this, because there must be one writer.
func fenceRogueWriter(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	return failover.Step{Act: failover.SetReadOnly, Target: i.Addr,
			Reason: fmt.Sprintf("%s is writable, but %s is the primary", i.Addr, f.PrimaryAddr)},
		!i.State.IsReplica() || f.Policy.Repair.WritableReplica && !facts.MayBeForeignPrimary(f, i)
}

// setSuperReadOnly sets super_read_only on a MySQL server that has only read_only, which lets some
// accounts write. This is necessary before a rejoin that discards or compares transactions: later
// writes would be overwritten unnoticed.
func setSuperReadOnly(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	if facts.IsFullyReadOnly(i.State) || f.Downtime(i.Addr) != nil || f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) ||
		i.State.IsReplica() && extraTransactions(f, i).Empty() {
		return failover.Step{}, false
	}
	step, wanted := fenceRogueWriter(f, i)
	step.Reason = fmt.Sprintf("%s must be fully read-only before it can rejoin, but super_read_only "+
		"is off", i.Addr)
	return step, wanted
}

// disableEvents is for an old primary that became read-only by its restart and not by Remora. The
// account of an event may write in spite of read_only.
func disableEvents(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	st := i.State
	return failover.Step{Act: failover.DisableEvents, Target: i.Addr,
			Reason: fmt.Sprintf("scheduled events are enabled on %s, but %s is the primary", i.Addr, f.PrimaryAddr)},
		facts.IsFullyReadOnly(st) && !st.IsReplica() && st.Events != nil && st.Events.Enabled && f.Downtime(i.Addr) == nil
}

func repointByGTID(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	source, why := sourceFor(f, i)
	step := failover.Step{Act: failover.Repoint, Target: i.Addr, Source: source, SemiSync: facts.ReplicaSemiSync(f, i),
		Reason: why, Model: facts.ModelFor(f, i, source)}
	if src := i.State.Source(); src != nil && src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes &&
		f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) {
		step.Undo = src.Addr
	}
	return step, why != "" && facts.WouldDisconnect(f, i, source) == ""
}

func repointByPosition(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	wanted := f.Policy.Rejoin != policy.RejoinManual
	if i.State.IsReplica() {
		wanted = f.Policy.Repair.WrongSource
	}
	if !wanted || !f.Primary.Fresh() || f.Downtime(i.Addr) != nil {
		return failover.Step{}, false
	}
	step, _ := JoinAtAnchor(f, i)
	return step, step.Act != ""
}

// sourceFor selects the new source of a read-only instance, with the reason; without a reason, the
// instance is left alone.
func sourceFor(f *facts.Facts, i *topology.Instance) (source topology.Addr, why string) {
	if !f.Primary.Fresh() || f.Downtime(i.Addr) != nil || !canFollowPrimary(f, i) {
		return "", ""
	}
	if !i.State.IsReplica() {
		return f.PrimaryAddr, phrase.When(f.Policy.Rejoin != policy.RejoinManual,
			"%s has no replication source, and all of its transactions are on primary %s", i.Addr, f.PrimaryAddr)
	}
	source = f.Snapshot.SourceOf(i.Addr)
	known := f.Snapshot.Instance(source)
	switch src := f.Snapshot.ChannelTo(i, f.PrimaryAddr); {
	case src != nil && src.NeverConnected && src.SQL == topology.ThreadNo && src.SQLError == "":
		return f.PrimaryAddr, fmt.Sprintf("%s was repointed to primary %s, but replication was never started",
			i.Addr, f.PrimaryAddr)
	case known == nil || source == f.PrimaryAddr:
		return "", "" // an operator has configured a source outside of the cluster
	case wrongSource(f, i, known) != "":
		return f.PrimaryAddr, phrase.When(f.Policy.Repair.WrongSource, "%s replicates from %s", i.Addr,
			wrongSource(f, i, known))
	case f.Dead(source) && f.Policy.Failover == policy.Automatic && f.Downtime(source) == nil && f.Policy.Repair.Orphans:
		return newSourceFor(f, i, known), fmt.Sprintf("%s replicates from %s, which is dead", i.Addr, source)
	case couldReleaseCommits(f, i):
		return f.PrimaryAddr, fmt.Sprintf("commits on primary %s are waiting for a semi-sync acknowledgement, "+
			"which %s can send once it replicates directly from the primary", f.PrimaryAddr, i.Addr)
	}
	return "", ""
}

// couldReleaseCommits says that commits wait, and a replica at the end of a chain could acknowledge
// them.
func couldReleaseCommits(f *facts.Facts, i *topology.Instance) bool {
	return f.Policy.Repair.Orphans && f.Policy.Durability == policy.SemiSync &&
		lastsFor(f, BlockedCode, f.PrimaryAddr) >= StalledFor &&
		facts.CanAcknowledge(i.State) && i.State.Source().SQL == topology.ThreadYes &&
		facts.WhyCannotFollow(f, f.Primary, i) == ""
}

// canFollowPrimary says that an instance can replicate from the primary: it has no errant
// transactions and can apply what the primary writes.
func canFollowPrimary(f *facts.Facts, i *topology.Instance) bool {
	return f.Covers(f.Primary.State, i.State) && !facts.RefusesRows(f.Primary.State, i.State) &&
		!facts.SkipsOwnTransactions(f.Primary.State, i.State) && !HasLastCopyInRelayLog(f, i) &&
		(facts.RowsMayDiffer(f, i.Addr, f.PrimaryAddr) == nil || f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr))
}

// wrongSource says what is wrong with the source of a replica. It is empty if the replica
// replicates from the primary, directly or through a chain that an operator has configured.
func wrongSource(f *facts.Facts, i, source *topology.Instance) string {
	switch {
	case !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && !(source.Fresh() && source.State.IsReplica()):
		return fmt.Sprintf("%s, which does not replicate from primary %s", source.Addr, f.PrimaryAddr)
	case LeftBehind(f, i.Addr, source.Addr):
		return DescribeFormerSource(f, i.Addr, source.Addr)
	}
	return ""
}

// LeftBehind says that a recovery ended before it had moved a replica to the primary. The replica
// still replicates from another server of that recovery. Other chains are intended.
func LeftBehind(f *facts.Facts, replica, source topology.Addr) bool {
	r, h := f.Record(replica), f.Record(source).Handover
	return r.Source != "" && source != f.PrimaryAddr && h != nil && r.Handover != nil && h.Epoch >= r.Handover.Epoch
}

// DescribeFormerSource names a source that a replica should have left.
func DescribeFormerSource(f *facts.Facts, replica, source topology.Addr) string {
	h := cmp.Or(f.Record(replica).Handover, &failover.Handover{})
	return fmt.Sprintf("%s, but was a direct replica of the primary before the %s at %s UTC", source, h.Kind,
		h.EndedAt.UTC().Format(time.DateTime))
}

// newSourceFor selects the new source for a replica of a dead intermediate primary. Usually that is
// the primary. If the primary is in another data center, it is a replica in the same data center
// that has all transactions and a binary log.
func newSourceFor(f *facts.Facts, orphan, dead *topology.Instance) topology.Addr {
	home := f.Policy.Server(orphan.Addr).DataCenter
	if !promotion.Crosses(f.Policy.Server(f.PrimaryAddr).DataCenter, home) {
		return f.PrimaryAddr
	}
	for _, i := range f.Members() {
		src := i.State.Source()
		switch {
		case i == orphan || i == dead || i.Addr == f.PrimaryAddr || !i.Fresh() || f.Downtime(i.Addr) != nil ||
			f.UnfinishedClone(i.Addr) != nil:
		case f.Policy.Server(i.Addr).DataCenter != home || f.Snapshot.ChannelTo(i, f.PrimaryAddr) == nil:
		case src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || !i.State.LogBin || !i.State.LogReplicaUpdates:
		case f.Covers(i.State, orphan.State) && f.Compatible(i.State, orphan.State) && f.Errant(i).Empty():
			return i.Addr
		}
	}
	return f.PrimaryAddr
}

// fences says that a repair sets an instance read-only that accepts writes next to the primary. A
// pause does not prevent that, because there must be one writer.
func fences(f *facts.Facts, s failover.Step) bool {
	i := f.Snapshot.Instance(s.Target)
	return s.Act == failover.SetReadOnly && i.State.Writable() && !i.State.IsReplica()
}

// moveChannel lets the one channel of a multi-source replica that belongs to the cluster replicate
// from the primary, if its source is dead or wrong. The other channels are not changed.
func moveChannel(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	inside := slices.DeleteFunc(slices.Clone(i.State.Sources), func(src topology.Source) bool {
		return f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil
	})
	if len(inside) != 1 || !inside[0].GTID || inside[0].SQL != topology.ThreadYes || !f.Primary.Fresh() ||
		f.Downtime(i.Addr) != nil || facts.WhyCannotFollow(f, f.Primary, i) != "" {
		return failover.Step{}, false
	}
	old, extra := f.Snapshot.Instance(f.Snapshot.Resolve(inside[0].Addr)), facts.ExtraBeyond(f.Primary.State, i.State)
	if old == f.Primary || old.State == nil || slices.ContainsFunc(f.Members(), func(o *topology.Instance) bool {
		return o != i && o.State != nil && !facts.KeepOrigin(extra, o.State).Empty()
	}) {
		return failover.Step{}, false
	}
	isOrphan := f.Dead(old.Addr) && f.Policy.Repair.Orphans && f.Downtime(old.Addr) == nil
	return failover.Step{
		Act: failover.Repoint, Target: i.Addr, Source: f.PrimaryAddr, Replaces: inside[0].Addr,
		Reason: fmt.Sprintf("a replication channel on %s still points to %s, but %s is the primary", i.Addr, old.Addr,
			f.PrimaryAddr),
	}, isOrphan || f.Policy.Repair.WrongSource && wrongSource(f, i, old) != ""
}
