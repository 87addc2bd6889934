package leader

import (
	"context"
	"errors"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// SetWritable makes the read-only primary writable for an operator, after new readings of all
// servers.
func (ctl *Controller) SetWritable(ctx context.Context, r api.WritableRequest) (api.WritableReply, error) {
	reply, err := ctl.trySetWritable(ctx, r)
	if errors.Is(err, errRouteChanged) { // usually only the readers have changed
		reply, err = ctl.trySetWritable(ctx, r)
	}
	if errors.Is(err, errRouteChanged) {
		return reply, api.Refusef("%s: %v; try again", ctl.cluster, err)
	}
	return reply, err
}

var errRouteChanged = errors.New("the routing has just changed")

func (ctl *Controller) trySetWritable(ctx context.Context, r api.WritableRequest) (api.WritableReply, error) {
	if err := ctl.takeTurnUnlessRecovering(ctx); err != nil {
		return api.WritableReply{}, err
	}
	c, unread := ctl.readAll(ctx, nil)
	ctl.turn.End()
	step, no := repair.PlanWritable(c, r.AllowDataLoss)
	if no == nil && unread != "" && !r.AllowDataLoss {
		no = new(notRead(unread))
	}
	if no != nil {
		return api.WritableReply{}, &api.RefusedError{Refusals: []model.Refusal{*no},
			Message: fmt.Sprintf("%s: the primary cannot be made writable: %s", ctl.cluster, no)}
	}
	if r.DryRun {
		return api.WritableReply{Step: step}, nil
	}
	res, err := ctl.runner.RunCommand(ctx, step, func() error {
		if ctl.Ports.Consensus.State().Clusters[ctl.cluster].Route.Epoch != c.Snapshot.Route.Epoch {
			return errRouteChanged
		}
		return nil
	})
	switch {
	case errors.Is(err, errRouteChanged):
		return api.WritableReply{}, errRouteChanged
	case errors.Is(err, runner.ErrNotSent):
		return api.WritableReply{}, api.Refusef("%s: %v", ctl.cluster, err)
	case err != nil:
		return api.WritableReply{}, fmt.Errorf("%s: %s may still be read-only: %s", ctl.cluster, step.Target, res.Error)
	}
	ctl.Recorder.Add(event.Event{Kind: event.PrimaryWritable, Cluster: ctl.cluster, Server: step.Target, By: r.By,
		Message: fmt.Sprintf("%s was made writable: %s.", step.Target, step.Reason)})
	ctl.Evidence.Changed.Notify(ctl.cluster)
	return api.WritableReply{Step: step}, nil
}
