package failover

import (
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// positioning is how the replicas of a cluster find their position in the binary log of a source.
// Its methods are what differs between [byGTID] and [byCoordinates].
type positioning interface {
	// canMoveReplicas says that a replica can continue at any instance that has its transactions.
	// Otherwise it can change its source only at the [Anchor] of a recovery.
	canMoveReplicas() bool
	// lacksGTID says that a channel does not use GTID although the cluster does.
	lacksGTID(src *topology.Source) bool
	// position returns the position of a server that has a GTID set.
	position(f *facts, st *topology.State, set gtid.Set) position
	// hasAppliedAll says that a replica has applied all that it received.
	hasAppliedAll(st *topology.State) bool

	// completeTarget plans how the target of a failover gets and applies what it can.
	completeTarget(p *planner, ch *choice)
	// handOver plans how a switchover closes the old primary, and how the target gets its last
	// transaction. left is the time until the deadline.
	handOver(p *planner, from, to *topology.Instance, left policy.Duration)
	// follow returns the step that makes an instance follow the target; false if that is impossible.
	follow(p *planner, target *topology.State, i *topology.Instance) (Step, bool)
	// returnTarget returns the step that makes the target a replica again in a rollback; false if
	// that is impossible.
	returnTarget(p *planner, to *topology.Instance) (Step, bool)

	// repoint returns the repair that makes a read-only instance a replica of the primary, or of the
	// instance that replaces its dead source; false if there is none.
	repoint(f *facts, i *topology.Instance) (Step, bool)
	// rejoin returns the steps of [PlanRejoin] after its general checks.
	rejoin(f *facts, i *topology.Instance, r RejoinRequest) ([]Step, *Refusal)
}

// byGTID is the positioning of a cluster in which at least one replica uses GTID.
type byGTID struct{}

// byCoordinates is the positioning by file and offset in the binary log, see anchor.go.
type byCoordinates struct{}

// positioningOf returns the positioning of a cluster.
func positioningOf(f *facts) positioning {
	if withoutGTIDPositioning(f) {
		return byCoordinates{}
	}
	return byGTID{}
}

func (byGTID) canMoveReplicas() bool        { return true }
func (byCoordinates) canMoveReplicas() bool { return false }

func (byGTID) lacksGTID(src *topology.Source) bool    { return src != nil && !src.GTID }
func (byCoordinates) lacksGTID(*topology.Source) bool { return false }

func (byGTID) position(f *facts, st *topology.State, set gtid.Set) position {
	if st == nil {
		return position{}
	}
	return position{set: set, decides: decidingPart(f, st, set), linear: st.GTIDStrict}
}

// The position is unknown, because the set does not show the position in the log of the primary.
func (byCoordinates) position(f *facts, _ *topology.State, _ gtid.Set) position {
	return position{log: &topology.Coordinates{}, owner: f.primary}
}

func (byGTID) hasAppliedAll(st *topology.State) bool {
	return st != nil && st.HasApplied(st.Received())
}

func (byCoordinates) hasAppliedAll(st *topology.State) bool {
	if src := st.Source(); src != nil {
		return src.AppliedTo == src.ReadTo
	}
	return byGTID{}.hasAppliedAll(st)
}

func (byGTID) completeTarget(p *planner, ch *choice)       { gatherTransactions(p, ch) }
func (byCoordinates) completeTarget(p *planner, _ *choice) { p.locate("", attemptWait) }

func (byGTID) follow(p *planner, target *topology.State, i *topology.Instance) (Step, bool) {
	return p.repoint(i.Addr, p.target), p.mayFollow(target, i.State)
}

func (byCoordinates) follow(p *planner, _ *topology.State, i *topology.Instance) (Step, bool) {
	return joinStep(p, i)
}

func (byGTID) returnTarget(p *planner, _ *topology.Instance) (Step, bool) {
	return p.repoint(p.in.To, p.in.From), true
}

func (byCoordinates) returnTarget(p *planner, to *topology.Instance) (Step, bool) {
	an := p.in.Anchor
	if an == nil || an.Target != p.in.To || to.State.IsReplica() {
		return Step{}, false
	}
	return repointAt(p.facts, p.in.To, p.in.From, an.Source, an.At), true
}
