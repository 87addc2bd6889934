package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// awaitRepair returns the advice to wait for Remora's repairs on a server; on any for "". If one of
// them keeps failing, nothing suggests that waiting helps, so the advice names its error instead.
func awaitRepair(c *assess.Cluster, on topology.Addr, wait advice.Action) advice.Action {
	if len(c.Attempts.Of(model.OwnerRepair)) == 0 {
		return wait
	}
	for _, step := range repair.WantedRepairs(c) {
		t, isAwaited := c.LastTry(step), on == "" || on == step.Target
		if isAwaited && t != nil && t.Failed() && t.Count > 1 {
			return read(repairPage, step.Target).Saying("the repair %q keeps failing: %s", step, t.Error)
		}
	}
	return wait
}
