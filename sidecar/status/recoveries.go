package status

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
)

// Recoveries lists the recoveries of all clusters, the newest first. An open recovery includes the
// steps that are not committed yet.
func (s *Reporter) Recoveries() []model.Recovery {
	list := []model.Recovery{}
	for name, cl := range s.Ports.Consensus.LastKnown().Clusters {
		if r := s.openRecovery(name, cl); r != nil {
			list = append(list, *r)
		}
		list = append(list, cl.Recoveries...)
	}
	slices.SortStableFunc(list, func(a, b model.Recovery) int { return b.Intent.At.Compare(a.Intent.At) })
	return list
}

func (s *Reporter) openRecovery(name string, cl ledger.Cluster) *model.Recovery {
	if cl.Recovery == nil {
		return nil
	}
	r := *cl.Recovery
	if t := s.Leading(); t != nil {
		if ctl := t.Controller(name); ctl != nil {
			r.Steps = append(slices.Clone(r.Steps), ctl.PendingSteps(r.Intent.ID)...)
		}
	}
	return &r
}

// lastRecovery returns the newest ended recovery without its details; nil if there is none.
func lastRecovery(cl ledger.Cluster) *model.Recovery {
	if len(cl.Recoveries) == 0 {
		return nil
	}
	return new(cl.Recoveries[len(cl.Recoveries)-1].WithoutDetails())
}
