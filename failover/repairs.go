package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Repairs returns the corrections that the `repair` section of the policy allows. There are none
// while an intent is open. Repairs set every instance except the routed writer read-only, and let
// it replicate from the writer if its transactions permit that. They never delete transactions that
// the writer lacks, and never make another instance writable. Repairs that have failed too often
// are missing. In an observed cluster there are none. In a paused one, Remora only sets an instance
// read-only that accepts writes next to the primary. [Due] says whether a repair may run now.
func Repairs(c *Case) []Step { return allowedRepairs(factsOf(c)) }

func allowedRepairs(f *facts) []Step {
	if f.Case.Observed {
		return nil
	}
	paused := refuseInactive(f) != nil
	return slices.DeleteFunc(wantedRepairs(f), func(s Step) bool {
		return !s.retriesForever() && isExhausted(f, s) || paused && !fences(f, s)
	})
}

// wantedRepairs returns all repairs that the policy allows, also those that have failed too often.
func wantedRepairs(f *facts) []Step {
	if f.Case.Intent != nil || f.PrimaryAddr == "" {
		return nil
	}
	var steps []Step
	add := func(s Step, wanted bool) {
		if wanted {
			steps = append(steps, s)
		}
	}
	for _, i := range f.members() {
		// The instance may be joining the replication group of the primary.
		if !i.Fresh() || i.State.ManagedBy != "" || managedBy(f.Primary) != "" && !i.State.IsReplica() {
			continue
		}
		switch {
		case i.Addr == f.PrimaryAddr:
			add(openPrimary(f))
			add(breakRing(f))
		case i.State.Writable():
			add(fenceRogueWriter(f, i))
		case activeRejoin(f, i.Addr) != nil:
		case i.State.MultiSource():
			add(moveChannel(f, i))
		case f.unfinishedClone(i.Addr) != nil:
			add(Step{Act: SetReadOnly, Target: i.Addr,
				Reason: fmt.Sprintf("%s has no data, and with read_only alone some accounts may write there", i.Addr)},
				!isFullyReadOnly(i.State))
			add(autoClone(f, i))
		default:
			repairReplica(f, i, add)
		}
	}
	if semiSync := semiSyncRepairs(f); len(semiSync) > 0 {
		return append(steps, semiSync...)
	}
	return append(steps, heartbeatRepair(f)...)
}

// repairReplica adds the repairs of a read-only instance that is not the primary.
func repairReplica(f *facts, i *topology.Instance, add func(step Step, wanted bool)) {
	if step, yes := setSuperReadOnly(f, i); yes {
		add(step, true)
		return
	}
	add(disableEvents(f, i))
	add(saveExtra(f, i))
	if nodes := proxiesStillWritingTo(f, i); len(nodes) > 0 {
		add(keepWaitingForReplicas(f, i, nodes))
		return
	}
	add(discardHarmless(f, i))
	add(autoClone(f, i))
	add(injectExtra(f, i))
	repoint := repointByGTID
	if !f.usesGTID {
		repoint = repointByPosition
	}
	if step, yes := repoint(f, i); yes {
		add(step, true)
		return
	}
	add(restartStep(f, i))
}

// fenceRogueWriter sets an instance read-only that is writable and no replica. The policy cannot
// prevent this, because there must be one writer.
func fenceRogueWriter(f *facts, i *topology.Instance) (Step, bool) {
	return Step{Act: SetReadOnly, Target: i.Addr,
			Reason: fmt.Sprintf("%s accepts writes, but %s is the primary", i.Addr, f.PrimaryAddr)},
		!i.State.IsReplica() || f.Policy.Repair.WritableReplica && !mayBeForeignPrimary(f, i)
}

// setSuperReadOnly sets super_read_only on a MySQL server that has only read_only, which lets some
// accounts write. This is necessary before a rejoin that discards or compares transactions: later
// writes would be overwritten unnoticed.
func setSuperReadOnly(f *facts, i *topology.Instance) (Step, bool) {
	if isFullyReadOnly(i.State) || f.downtime(i.Addr) != nil || f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) ||
		i.State.IsReplica() && extraTransactions(f, i).Empty() {
		return Step{}, false
	}
	step, wanted := fenceRogueWriter(f, i)
	step.Reason = fmt.Sprintf("%s will rejoin, and with read_only alone some accounts may write there", i.Addr)
	return step, wanted
}

// disableEvents is for an old primary that became read-only by its restart and not by Remora. The
// account of an event may write in spite of read_only.
func disableEvents(f *facts, i *topology.Instance) (Step, bool) {
	st := i.State
	return Step{Act: DisableEvents, Target: i.Addr,
			Reason: fmt.Sprintf("scheduled events are enabled on %s, and %s is the primary", i.Addr, f.PrimaryAddr)},
		isFullyReadOnly(st) && !st.IsReplica() && st.Events != nil && st.Events.Enabled && f.downtime(i.Addr) == nil
}

func repointByGTID(f *facts, i *topology.Instance) (Step, bool) {
	source, why := sourceFor(f, i)
	step := Step{Act: Repoint, Target: i.Addr, Source: source, SemiSync: replicaSemiSync(f, i), Reason: why,
		Model: modelFor(f, i, source)}
	if src := i.State.Source(); src != nil && src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes &&
		f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) {
		step.Undo = src.Addr
	}
	return step, why != ""
}

func repointByPosition(f *facts, i *topology.Instance) (Step, bool) {
	wanted := f.Policy.Rejoin != policy.RejoinManual
	if i.State.IsReplica() {
		wanted = f.Policy.Repair.WrongSource
	}
	if !wanted || !f.Primary.Fresh() || f.downtime(i.Addr) != nil {
		return Step{}, false
	}
	step, _ := joinAtAnchor(f, i)
	return step, step.Act != ""
}

// sourceFor selects the new source of a read-only instance, with the reason; without a reason, the
// instance is left alone.
func sourceFor(f *facts, i *topology.Instance) (source topology.Addr, why string) {
	if !f.Primary.Fresh() || f.downtime(i.Addr) != nil || !canFollowPrimary(f, i) {
		return "", ""
	}
	if !i.State.IsReplica() {
		return f.PrimaryAddr, phrase.When(f.Policy.Rejoin != policy.RejoinManual,
			"%s has no source, and primary %s has all of its transactions",
			i.Addr, f.PrimaryAddr)
	}
	source = f.Snapshot.SourceOf(i.Addr)
	known := f.Snapshot.Instance(source)
	switch src := f.Snapshot.ChannelTo(i, f.PrimaryAddr); {
	case src != nil && src.NeverConnected && src.SQL == topology.ThreadNo && src.SQLError == "":
		return f.PrimaryAddr, fmt.Sprintf("%s was configured to replicate from primary %s and never started: "+
			"a repoint was interrupted",
			i.Addr, f.PrimaryAddr)
	case known == nil || source == f.PrimaryAddr:
		return "", "" // an operator has configured a source outside of the cluster
	case wrongSource(f, i, known) != "":
		return f.PrimaryAddr, phrase.When(f.Policy.Repair.WrongSource, "%s replicates from %s", i.Addr, wrongSource(f, i, known))
	case f.dead(source) && f.Policy.Failover == policy.Automatic && f.downtime(source) == nil && f.Policy.Repair.Orphans:
		return newSourceFor(f, i, known), fmt.Sprintf("%s replicates from %s, which is dead", i.Addr, source)
	case couldReleaseCommits(f, i):
		return f.PrimaryAddr, fmt.Sprintf("commits on primary %s wait for a replica, and %s can acknowledge them", f.PrimaryAddr,
			i.Addr)
	}
	return "", ""
}

// couldReleaseCommits says that commits wait, and a replica at the end of a chain could acknowledge
// them.
func couldReleaseCommits(f *facts, i *topology.Instance) bool {
	return f.Policy.Repair.Orphans && f.Policy.Durability == policy.SemiSync && lastsFor(f, blockedCode, f.PrimaryAddr) >= stalledFor &&
		canAcknowledge(i.State) && i.State.Source().SQL == topology.ThreadYes && whyCannotFollow(f, f.Primary, i) == ""
}

// canFollowPrimary says that an instance can replicate from the primary: it has no errant
// transactions and can apply what the primary writes.
func canFollowPrimary(f *facts, i *topology.Instance) bool {
	return f.covers(f.Primary.State, i.State) && !refusesRows(f.Primary.State, i.State) &&
		!skipsOwnTransactions(f.Primary.State, i.State) &&
		(rowsMayDiffer(f, i.Addr, f.PrimaryAddr) == nil || f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr))
}

// wrongSource says what is wrong with the source of a replica. It is empty if the replica
// replicates from the primary, directly or through a chain that an operator has configured.
func wrongSource(f *facts, i, source *topology.Instance) string {
	switch {
	case !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && !(source.Fresh() && source.State.IsReplica()):
		return fmt.Sprintf("%s, which does not follow primary %s", source.Addr, f.PrimaryAddr)
	case leftBehind(f, i.Addr, source.Addr):
		return describeFormerSource(f, source.Addr)
	}
	return ""
}

// leftBehind says that the last recovery ended before it had moved a replica to its place. The
// replica still replicates from the other primary or from an earlier target. Other chains are
// intended.
func leftBehind(f *facts, replica, source topology.Addr) bool {
	last := f.Case.Last
	if last == nil || last.To != f.PrimaryAddr || source == f.PrimaryAddr || !slices.Contains(last.MissingReplicas, replica) {
		return false
	}
	return source == last.Intent.From || source == last.Intent.To || slices.Contains(last.Intent.Replicas, source)
}

func describeFormerSource(f *facts, source topology.Addr) string {
	return fmt.Sprintf("%s, and replicated from the primary before the %s of %s", source, f.Case.Last.Intent.Kind,
		f.Case.Last.EndedAt.UTC().Format(time.DateTime))
}

// newSourceFor selects the new source for a replica of a dead intermediate primary. Usually that is
// the primary. If the primary is in another data center, it is a replica in the same data center
// that has all transactions and a binary log.
func newSourceFor(f *facts, orphan, dead *topology.Instance) topology.Addr {
	home := f.Policy.Server(orphan.Addr).DataCenter
	if !crosses(f.Policy.Server(f.PrimaryAddr).DataCenter, home) {
		return f.PrimaryAddr
	}
	for _, i := range f.members() {
		src := i.State.Source()
		switch {
		case i == orphan || i == dead || i.Addr == f.PrimaryAddr || !i.Fresh() || f.downtime(i.Addr) != nil ||
			f.unfinishedClone(i.Addr) != nil:
		case f.Policy.Server(i.Addr).DataCenter != home || f.Snapshot.ChannelTo(i, f.PrimaryAddr) == nil:
		case src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || !i.State.LogBin || !i.State.LogReplicaUpdates:
		case f.covers(i.State, orphan.State) && f.compatible(i.State, orphan.State) && f.errant(i).Empty():
			return i.Addr
		}
	}
	return f.PrimaryAddr
}
