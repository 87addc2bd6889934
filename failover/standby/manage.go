package standby

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
)

// PlanManage is [decision.PlanManage] for a standby. Another tool may have made it active while
// Remora only observed it.
func PlanManage(c *assess.Cluster) model.ManagePlan {
	plan := decision.PlanManage(c)
	for _, a := range diagnosis.WritableServers(c) {
		plan.Refusals = append(plan.Refusals, *refuse.ManageWritableStandby(a))
	}
	return plan
}

// Leftovers describes what stays as it is when Remora stops managing a standby.
func Leftovers(c *assess.Cluster) []string {
	writes := say.KeepRefusing
	if forward := c.Snapshot.Route.Forward; len(forward) > 0 {
		writes = say.KeepForwarding(topology.JoinAddrs(forward))
	}
	return append([]string{
		say.AllStayReadOnly(writes),
		say.ChannelRemains(c.PrimaryAddr, topology.UpstreamChannel),
	}, decision.LeftInStores(c)...)
}

// DirectWrites is [diagnosis.DirectWrites] for a standby.
func DirectWrites(c *assess.Cluster) (topology.Addr, model.Writes) {
	return c.Snapshot.Route.Writer, diagnosis.LocalWrites(c)
}

// CheckPrimary refuses to open a proxy, because only the fleets know whether that is safe.
func CheckPrimary(c *assess.Cluster, primary topology.Addr) (refusal *reason.Reason, warnings []string) {
	return say.StandbyIsReadOnly.Reason(primary, c.Snapshot.Cluster), nil
}

// CheckRelease lets one host release its proxy. That opens no server of this site.
func CheckRelease(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string) {
	return nil, nil
}

// RouteAfterRelease keeps the route, so that a released proxy still forwards or refuses writes.
func RouteAfterRelease(route topology.Route, _ topology.Addr) topology.Route { return route }
