package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
)

// isAdmission reports whether an order makes a reported stranger a member. That needs no password
// on the server, so the configuration only has to allow the contact.
func (o *operations) isAdmission(c *assess.Cluster, order model.Order) bool {
	if order.Kind != model.AddServer || order.Clone || o.adapters.Provisioner == nil {
		return false
	}
	a := order.Server
	mayContact := o.Config.Current().Allows(a) && o.Observer.ClusterOf(a) == ""
	return mayContact && slices.Contains(c.Strangers().Addrs, a)
}

// planAdmission reads a stranger, and plans its addition.
func (o *operations) planAdmission(ctx context.Context, c *assess.Cluster, order model.Order) (model.Operation,
	[]model.Refusal) {
	ctx, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	a := order.Server
	target := o.adapters.Provisioner.Inventory(ctx, a, nil)
	if target.State == nil {
		return model.Operation{Order: order}, []model.Refusal{*model.RefuseServer(a, "stale", "Remora cannot query %s: %s",
			a, target.Error).Advising("make sure that it is a database server, and that the sidecars can log in")}
	}
	read := topology.Server{Addr: a, State: target.State, Reach: topology.Up, ReadAt: time.Now()}
	op, no := operation.PlanAdmission(c.WithNewServer(read, false), order, o.now())
	if no != nil {
		return op, []model.Refusal{*no}
	}
	if !o.Config.Current().Lists(a) {
		op.Warnings = append(op.Warnings, fmt.Sprintf("%s is not trusted, but it needs passwords for a clone, and to "+
			"become a replica after it was the primary. Repeat the command on a voter, or list it in discovery.allow.", a))
	}
	return op, nil
}
