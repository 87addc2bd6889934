// Package kind passes each question to the package that decides about this kind of cluster:
// replication, a standby, or a group.
package kind

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/group"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/standby"
)

// Kind contains the decisions that differ between the kinds. See the functions of the same names in
// the packages decision, routing and diagnosis.
type Kind struct {
	Examine      func(*assess.Cluster) model.Examination
	Adopt        func(*assess.Cluster) (topology.Route, *model.Refusal)
	NewPrimary   func(*assess.Cluster) topology.Addr
	PlanManage   func(*assess.Cluster) model.ManagePlan
	DirectWrites func(*assess.Cluster) (topology.Addr, model.Writes)
	CheckPrimary func(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string)
	HasPassed    func(*assess.Cluster) bool
	// DescribeCancel says what happens to writes if the open recovery is cancelled now, and whether it
	// then ends by itself.
	DescribeCancel func(*assess.Cluster) (effect string, ends bool)
	// Links returns the servers that the route to a writer lists.
	Links func(c *assess.Cluster, writer topology.Addr) []topology.ListedServer
	// OperatorsPrimary returns the server for which `remora proxy open` has a lasting effect.
	OperatorsPrimary func(*assess.Cluster) topology.Addr
	// NeedsReports says that a new leader must first hear what has happened without one.
	NeedsReports func(*assess.Cluster) bool
	Leftovers    func(*assess.Cluster) []string
	// CheckRelease and RouteAfterRelease are for the release of one proxy without a leader.
	CheckRelease      func(*assess.Cluster, topology.Addr) (refusal *reason.Reason, warnings []string)
	RouteAfterRelease func(route topology.Route, primary topology.Addr) topology.Route
}

var replication = Kind{
	Examine:           decision.Examine,
	Adopt:             routing.Adopt,
	NewPrimary:        decision.NewPrimary,
	PlanManage:        decision.PlanManage,
	DirectWrites:      diagnosis.DirectWrites,
	CheckPrimary:      diagnosis.CheckPrimary,
	HasPassed:         decision.HasPassed,
	DescribeCancel:    decision.DescribeCancel,
	Links:             routing.ReplicationOf,
	OperatorsPrimary:  func(c *assess.Cluster) topology.Addr { return c.Writability().OnlyWritable() },
	NeedsReports:      func(c *assess.Cluster) bool { return decision.NewPrimary(c) != "" },
	Leftovers:         decision.Leftovers,
	CheckRelease:      diagnosis.CheckPrimary,
	RouteAfterRelease: topology.Route.OpenTo,
}

// A standby replaces its top server by the rules of replication.
var standbys = func() Kind {
	k := replication
	k.PlanManage = standby.PlanManage
	k.DirectWrites = standby.DirectWrites
	k.CheckPrimary = standby.CheckPrimary
	k.Leftovers = standby.Leftovers
	k.CheckRelease = standby.CheckRelease
	k.RouteAfterRelease = standby.RouteAfterRelease
	return k
}()

var groups = Kind{
	Examine:           group.Examine,
	Adopt:             group.Adopt,
	NewPrimary:        group.NewWriter,
	PlanManage:        group.PlanManage,
	DirectWrites:      group.DirectWrites,
	CheckPrimary:      group.CheckWriter,
	HasPassed:         group.HasPassed,
	DescribeCancel:    group.DescribeCancel,
	Links:             group.Links,
	OperatorsPrimary:  group.OperatorsWriter,
	NeedsReports:      func(*assess.Cluster) bool { return true },
	Leftovers:         group.Leftovers,
	CheckRelease:      group.CheckWriter,
	RouteAfterRelease: topology.Route.OpenTo,
}

// Of returns the decisions for a cluster.
func Of(c *assess.Cluster) *Kind {
	if c.IsGroup() {
		return &groups
	}
	if c.IsStandby() {
		return &standbys
	}
	return &replication
}

// Examine returns all results for a cluster.
func Examine(c *assess.Cluster) model.Examination { return Of(c).Examine(c) }

// DirectWrites returns the primary of a cluster that one host has read, and whether the clients of
// that host can write.
func DirectWrites(c *assess.Cluster) (topology.Addr, model.Writes) {
	primary, w := Of(c).DirectWrites(c)
	w.Actions = advice.DescribeIn(c.Pods, c.Snapshot.Cluster, c.Traits.Client, w.Actions...)
	return primary, w.At(c.Snapshot.TakenAt)
}

// RefuseCancel says why an operator cannot cancel a recovery now; nil if that is possible. An empty
// ID means the open recovery.
func RefuseCancel(c *assess.Cluster, id string) *model.Refusal {
	in := c.Intent
	no := &model.Refusal{Rule: "cannot_cancel", Remedy: "run `remora recovery list` to see the result of the last one"}
	switch {
	case in == nil:
		no.Message = "no recovery is running"
	case id != "" && !in.Is(id):
		no.Message = fmt.Sprintf("the running recovery is now %s", in.ID)
	case in.CancelledBy == "" && Of(c).HasPassed(c):
		no.Message = fmt.Sprintf("%s %s has passed its point of no return", in.Kind, in.ID)
		no.Remedy = fmt.Sprintf("wait for its end. When %s is healthy, a switchover can return to it", in.From)
	default:
		return nil
	}
	return no
}

// Catalogue lists the problems of all kinds.
func Catalogue() []diagnosis.Problem { return slices.Concat(diagnosis.Catalogue(), group.Problems) }
