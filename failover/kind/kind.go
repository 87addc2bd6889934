// Package kind passes each question to the package that decides about this kind of cluster:
// replication, or a group.
package kind

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/decision"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/group"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// Kind contains the decisions that differ between the kinds. See the functions of the same names in
// the packages decision, routing and diagnosis.
type Kind struct {
	Examine      func(*assess.Cluster) failover.Verdict
	Adopt        func(*assess.Cluster) (topology.Route, *failover.Refusal)
	NewPrimary   func(*assess.Cluster) topology.Addr
	PlanManage   func(*assess.Cluster) failover.ManagePlan
	DirectWrites func(*assess.Cluster) (topology.Addr, failover.Writes)
	CheckPrimary func(*assess.Cluster, topology.Addr) (refusal string, warnings []string)
}

var (
	replication = Kind{decision.Examine, routing.Adopt, decision.NewPrimary, decision.PlanManage, diagnosis.DirectWrites,
		diagnosis.CheckPrimary}
	groups = Kind{group.Examine, group.Adopt, group.NewWriter, group.PlanManage, group.DirectWrites, group.CheckWriter}
)

// Of returns the decisions for a cluster.
func Of(c *assess.Cluster) *Kind {
	if c.IsGroup() {
		return &groups
	}
	return &replication
}

// Examine returns all results for a cluster.
func Examine(c *assess.Cluster) failover.Verdict { return Of(c).Examine(c) }

// DirectWrites returns the primary of a cluster that one host has read, and whether the clients of
// that host can write.
func DirectWrites(c *assess.Cluster) (topology.Addr, failover.Writes) { return Of(c).DirectWrites(c) }

// Catalogue lists the problems of all kinds.
func Catalogue() []diagnosis.Problem { return slices.Concat(diagnosis.Catalogue(), group.Problems) }
