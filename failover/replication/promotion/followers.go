package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
)

// countLost counts the readable replicas, including x, and those that could not replicate from x. A
// few unusual replicas never prevent a promotion.
func (s *selection) countLost(x *Candidate, cannotFollow func(*Candidate) bool) (lost, of int) {
	if !x.Fresh() {
		return 0, 0
	}
	for _, o := range s.All {
		if o != x && !canBeMoved(s.Cluster, o) {
			continue
		}
		of++
		if o != x && cannotFollow(o) {
			lost++
		}
	}
	return lost, of
}

// acknowledging lists the readable replicas that can acknowledge writes of x. `behind` says why
// others cannot follow x.
func (s *selection) acknowledging(x *Candidate) (list []topology.Addr, behind []string) {
	for _, o := range s.All {
		if o != x && o.Fresh() && o.IsDelayed() {
			behind = append(behind, fmt.Sprintf("%s is a delayed replica and does not count as a semi-sync replica", o.Addr))
			continue
		}
		if o != x && s.IsReturnedPrimary(o.Server) && !s.AwaitsRejoin(o.Server) && !s.Primary.Fresh() {
			behind = append(behind, fmt.Sprintf("the old primary %s is running, but cannot follow, because %s", o.Addr,
				s.WhyCannotFollow(o.Server)))
			continue
		}
		if !s.couldAcknowledge(o, x) {
			continue
		}
		if words := s.whyLost(o, x); words != nil {
			behind = append(behind, words.String())
			continue
		}
		list = append(list, o.Addr)
	}
	return list, behind
}

// couldAcknowledge reports whether o would acknowledge the writes of x if it could follow x.
func (s *selection) couldAcknowledge(o, x *Candidate) bool {
	if o == x || !o.CanAcknowledge() || o.IsLeftAlone() {
		return false
	}
	wouldBeAttached := canBeMoved(s.Cluster, o) || s.AwaitsRejoin(o.Server)
	return wouldBeAttached && o.Below(x.Server).SharesErrant()
}

// needsOnlyRevert reports whether a revert without the primary would let an old primary follow.
func (s *selection) needsOnlyRevert(o *assess.Server) bool {
	if s.Primary.Fresh() || s.ExtraOf(o).Empty() {
		return false
	}
	return s.WhyLogsAreNeeded(o) == nil && s.WhyRevertWouldNotHelp(o) == nil
}
