package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The leader and a proxy often fail together with the primary, and their evidence with them. So the
// records keep the risks: those of a server in its own, and those of the proxies in the primary's.

// mostRecordedRisks limits a record in a fleet with hundreds of proxies.
const mostRecordedRisks = 16

// rememberedRisks returns the recorded risks of a condition in the places that Remora cannot judge
// now.
func (c *Cluster) rememberedRisks(code string, found []model.Risk) (list []model.Risk) {
	for _, s := range c.Servers {
		for _, r := range s.Record.Risks {
			isFound := slices.ContainsFunc(found, func(o model.Risk) bool { return o.Server == r.Server && o.Node == r.Node })
			if r.Condition == code && !isFound && c.lacksEvidence(s, r) {
				list = append(list, r)
			}
		}
	}
	return list
}

func (c *Cluster) lacksEvidence(s *Server, r model.Risk) bool {
	if r.Condition == condition.EqualSettings || r.Condition == condition.EqualDefinitions {
		return c.cannotCompare(s, r.Condition)
	}
	if r.Node == "" {
		return !s.wasTested()
	}
	return s == c.Primary && slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		return p.Node == r.Node && p.Version == "" // only a complete reading has it
	})
}

// updateRisks records the risks that the policy does not accept, and that no probe shows.
func (c *Cluster) updateRisks() {
	risks := firstOfEachPlace(c.risksOf(func(row Condition) bool { return row.isRemembered }))
	for _, s := range c.Servers {
		s.Record.Risks = nil
		for _, r := range risks {
			isOwn := r.Server == s.Addr || (r.Node != "" && s == c.Primary)
			if isOwn && len(s.Record.Risks) < mostRecordedRisks {
				s.Record.Risks = append(s.Record.Risks, r)
			}
		}
	}
}
