package ledger

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// afterPromotion returns the taints after the open intent has promoted its
// target.
func (c Cluster) afterPromotion(at time.Time) []model.Taint {
	list := c.Records.Taints()
	for _, a := range c.Intent.LackingErrant {
		if c.knows(a) {
			list = append(list, model.Taint{Server: a, Primary: c.Intent.To, Since: at,
				Reason: model.ErrantWasPromoted})
		}
	}
	return list
}

// afterClone returns the taints after a server got a copy of the writer's
// data.
func (c Cluster) afterClone(a topology.Addr) []model.Taint {
	if a == c.Route.Writer {
		return c.Records.Taints()
	}
	return c.withoutDataOf(a, model.AfterCopy(c.Records.Taints(), a, c.Route.Writer))
}

// withoutDataOf updates a list after the former data of a server have left the cluster. A record
// stays as long as any other server may have the missing rows.
func (c Cluster) withoutDataOf(gone topology.Addr, list []model.Taint) (kept []model.Taint) {
	for _, x := range list {
		hasRows := func(a topology.Addr) bool {
			_, isServer := c.Server(a) // not a binary log consumer
			hasData := isServer || a == c.Route.Writer || a == x.Primary
			return a != gone && hasData && !x.Affects(list, a)
		}
		if !slices.ContainsFunc(c.Servers, hasRows) {
			continue
		}
		if x.Primary == gone {
			x.Primary, x.FoundOn = "", x.Origin()
		}
		kept = append(kept, x)
	}
	return kept
}
