package standby

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
)

// PlanManage is [decision.PlanManage] for a standby. Another tool may have made it active while
// Remora only observed it.
func PlanManage(c *assess.Cluster) model.ManagePlan {
	plan := decision.PlanManage(c)
	for _, a := range c.WritableServers() {
		plan.Refusals = append(plan.Refusals, *model.RefuseServer(a, "site",
			"%s is writable, but Remora knows this cluster as a standby", a).
			Advising("set it read-only. If this site is active now, remove the cluster and add it again"))
	}
	return plan
}

// Leftovers describes what stays as it is when Remora stops managing a standby.
func Leftovers(c *assess.Cluster) []string {
	writes := "The proxies keep refusing writes."
	if forward := c.Snapshot.Route.Forward; len(forward) > 0 {
		writes = fmt.Sprintf("The proxies keep forwarding writes to %s.", topology.JoinAddrs(forward))
	}
	return append([]string{
		fmt.Sprintf("All servers stay read-only. %s", writes),
		fmt.Sprintf("%s keeps its channel %s. Nothing replaces that server, or moves the channel after a failover of the upstream. "+
			"No site switch and no takeover is possible.", c.PrimaryAddr, topology.UpstreamChannel),
	}, decision.LeftInStores(c)...)
}

// CheckPrimary refuses to open a proxy, because only the fleets know whether that is safe.
func CheckPrimary(c *assess.Cluster, primary topology.Addr) (refusal *reason.Reason, warnings []string) {
	return reason.Newf("%s is read-only, because this site is a standby; see `remora site takeover %s --help`",
		primary, c.Snapshot.Cluster), nil
}

// CheckRelease lets one host release its proxy. That opens no server of this site.
func CheckRelease(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string) {
	return nil, nil
}

// RouteAfterRelease keeps the route, so that a released proxy still forwards or refuses writes.
func RouteAfterRelease(route topology.Route, _ topology.Addr) topology.Route { return route }
