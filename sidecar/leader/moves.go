package leader

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// readPatience is how long a request waits for a server that is slow to answer.
const readPatience = 2 * time.Second

// beginMoves is [Controller.BeginOperation] for moves. They need no preflight.
func (ctl *Controller) beginMoves(ctx context.Context, r api.OperationRequest) (model.Operation, error) {
	for began := time.Now(); ; {
		c, unread := ctl.readAll(ctx, nil)
		op, refusal := operation.Plan(c, r.Order, ctl.operations.now())
		if refusal == nil && unread != "" && !r.DryRun {
			refusal = new(notRead(unread))
		}
		switch {
		case refusal == nil && r.DryRun:
			return op, nil
		case refusal == nil:
			op.Request, op.Plan = r.ID, nil
			return ctl.operations.begin(ctx, op, nil)
		}
		mayEnd := moves.IsAboutReading(refusal) && time.Since(began) <= readPatience
		if !mayEnd || !async.Sleep(ctx, recovery.BehindPoll) {
			return op, &api.RefusedError{Message: fmt.Sprintf("%s: nothing was changed: %s", ctl.cluster, refusal),
				Refusals: []model.Refusal{*refusal}}
		}
	}
}

// endManualStates commits that replicas which an operator had stopped replicate again. A delayed
// report of another sidecar can show a replica as it was before the stop. So the replica must be
// seen replicating for longer than such a report counts.
func (ctl *Controller) endManualStates(ctx context.Context, c *assess.Cluster) bool {
	var list []topology.Addr
	since := map[topology.Addr]time.Time{}
	for _, a := range moves.EndedStates(c) {
		since[a] = cmp.Or(ctl.replicatesSince[a], time.Now())
		if !c.Record(a).Manual.IsSuspended() || time.Since(since[a]) > c.Policy.Detection.MaxAge.D() {
			list = append(list, a)
		}
	}
	ctl.replicatesSince = since
	return len(list) > 0 && ctl.commit(ctx, "running replicas not recorded",
		ledger.Command{EndManual: &ledger.EndManual{Cluster: ctl.cluster, Servers: list}})
}
