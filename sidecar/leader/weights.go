package leader

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
)

// LowWeights returns the servers that get few reads as replicas, see [routing.LowWeights].
func (ctl *Controller) LowWeights(nextPrimary topology.Addr) []model.LowWeight {
	return routing.LowWeights(ctl.assessed(), nextPrimary)
}
