package routing

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// lowWeightFactor is how many times higher another weight must be.
const lowWeightFactor = 5

// LowWeights returns the servers that get few reads as replicas, by a weight that only the proxies
// have. It considers the servers that serve reads, and the primary. `next` is the server that is
// about to become the primary, or empty. Agents do not report their rows.
func LowWeights(c *assess.Cluster, next topology.Addr) (list []model.LowWeight) {
	isAlways := c.Policy.Readers.Writer == policy.WriterAlways
	servers := xslices.Map(c.Servers, func(s *assess.Server) topology.Addr { return s.Addr })
	readers := xslices.Filter(servers, func(a topology.Addr) bool {
		return (a == c.PrimaryAddr || c.Snapshot.Route.Serves(a)) && (a != next || isAlways)
	})
	for _, p := range c.Snapshot.Proxies {
		if p.Agent || p.Epoch == 0 || p.Error != "" {
			continue
		}
		for _, a := range readers {
			w := model.LowWeight{Server: a, Weight: weightIn(c, &p, a), PrimaryAlwaysReads: isAlways}
			for _, other := range readers {
				getsReads := other != c.PrimaryAddr || next != "" || isAlways
				if weight := weightIn(c, &p, other); getsReads && weight > w.OtherWeight {
					w.Other, w.OtherWeight = other, weight
				}
			}
			isLow := w.OtherWeight > 0 && w.Weight*lowWeightFactor <= w.OtherWeight
			if isLow && a != next && c.Policy.Server(a).Weight == 0 {
				list = withLowWeight(list, w, p.Node)
			}
		}
	}
	return list
}

// weightIn returns the weight that a server has as a reader in a proxy, or gets there.
func weightIn(c *assess.Cluster, p *topology.Proxy, a topology.Addr) int {
	row, isReported := xslices.Find(p.Rows, func(r topology.Row) bool {
		return !r.Writer && serverOf(&c.Snapshot, r.Name, nil) == a
	})
	if !isReported {
		row.Weight = 1 // a proxy reports no row that has only default values
	}
	return cmp.Or(c.Policy.Server(a).Weight, row.Weight)
}

func withLowWeight(list []model.LowWeight, w model.LowWeight, node string) []model.LowWeight {
	n := slices.IndexFunc(list, func(o model.LowWeight) bool {
		return o.Server == w.Server && o.Other == w.Other && o.Weight == w.Weight && o.OtherWeight == w.OtherWeight
	})
	if n < 0 {
		n, list = len(list), append(list, w)
	}
	list[n].Nodes = append(list[n].Nodes, node)
	return list
}
