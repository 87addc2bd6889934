// Package kind passes a question to the package that answers it for this kind of cluster: a primary
// with replicas, or a standby. Both fail over by the rules of replication.
package kind

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/standby"
)

// Kind contains the answers that differ between the kinds. See the functions of the same names in
// the package standby.
type Kind struct {
	PlanManage   func(*assess.Cluster) model.ManagePlan
	CheckPrimary func(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string)
	Leftovers    func(*assess.Cluster) []string
	// CheckRelease and RouteAfterRelease are for the release of one proxy without a leader.
	CheckRelease      func(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string)
	RouteAfterRelease func(route topology.Route, primary topology.Addr) topology.Route
}

var replication = Kind{
	PlanManage:        decision.PlanManage,
	CheckPrimary:      decision.CheckPrimary,
	Leftovers:         decision.Leftovers,
	CheckRelease:      decision.CheckPrimary,
	RouteAfterRelease: topology.Route.OpenTo,
}

var standbys = Kind{
	PlanManage:        standby.PlanManage,
	CheckPrimary:      standby.CheckPrimary,
	Leftovers:         standby.Leftovers,
	CheckRelease:      standby.CheckRelease,
	RouteAfterRelease: standby.RouteAfterRelease,
}

// Of returns the answers for a cluster.
func Of(c *assess.Cluster) *Kind {
	if c.IsStandby() {
		return &standbys
	}
	return &replication
}
