package operation

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// PlanAdmission returns the addition of a stranger. It keeps its data and its source, and the usual
// repairs do the rest. The assessment must contain the server, see [WithNewServer].
func PlanAdmission(c *assess.Cluster, order model.Order, now time.Time) (model.Operation, *model.Refusal) {
	op := model.Operation{Cluster: c.Snapshot.Cluster, Order: order, State: model.OperationRunning, StartedAt: now,
		Tasks: []model.Task{{Server: order.Server, Phase: model.PhaseCatchingUp, Since: now}}}
	op.Timeout = cmp.Or(op.Timeout, policy.Duration(defaultTimeout))
	if other := c.Operations.Conflict(&op); other != nil {
		return op, refuseConflict(other)
	}
	if c.Observed {
		return op, new(c.RefuseObserved()).Advising("%s", c.AdviseAdmission(model.Strangers{Addrs: []topology.Addr{op.Server}}))
	}
	if no := cmp.Or(c.RefuseInactive(), refuseAdmission(c, &op)); no != nil {
		return op, no
	}
	s := c.Server(op.Server)
	if s.Writable() {
		op.Warnings = append(op.Warnings, fmt.Sprintf("Remora will set %s read-only, so writes to it will fail.", s.Addr))
	}
	if !s.Errant.Empty() {
		op.Warnings = append(op.Warnings, fmt.Sprintf("%s has %s that the primary lacks, which Remora will report as errant.",
			s.Addr, phrase.Count(s.Errant.Count(), "transaction")))
	}
	return op, nil
}

// refuseAdmission judges by the reading of the server, because a replica can report any address.
func refuseAdmission(c *assess.Cluster, op *model.Operation) *model.Refusal {
	a, s := op.Server, c.Server(op.Server)
	if !c.Primary.Fresh() || c.Intent != nil {
		return model.RefuseServer(a, "primary", "the primary is unavailable").
			Advising("wait until `remora status` shows a healthy primary")
	}
	if no := s.RefuseGroupMember(); no != nil {
		return no
	}
	if !c.ReplicatesFrom(a, c.PrimaryAddr) || s.IsLeftAlone() {
		return model.RefuseServer(a, "target", "the server at %s is not a plain replica of cluster %s", a, op.Cluster).
			Advising("check the report_host of the replica, and its replication channels")
	}
	for _, o := range c.Servers {
		if o != s && o.Fresh() && o.IsSameProcess(s) {
			return model.RefuseServer(a, "target", "%s is another name of %s", a, o.Addr).Advising("set report_host on that server")
		}
	}
	// A writable server with replicas may be the primary of another cluster.
	mayBeClosed := c.Policy.Repair.WritableReplica && !s.HasReplicas()
	if s.Writable() && !mayBeClosed {
		return model.RefuseServer(a, "writable", "%s is writable%s", a, phrase.When(s.HasReplicas(),
			", and other servers replicate from it")).Advising("if no application writes there, run `SET GLOBAL read_only=1` on it")
	}
	return nil
}
