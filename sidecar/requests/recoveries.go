package requests

import (
	"cmp"
	"context"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
)

func (s *Handlers) recoveryRoutes() []server.Route {
	return []server.Route{
		server.Call(api.CancelRecovery, s.Cancel),
		server.Command(api.Acknowledge, s.Acknowledge),
	}
}

// Recover starts a switchover or a forced failover.
func (s *Handlers) Recover(ctx context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	d, err := s.Controller(cluster)
	if err != nil {
		return api.RecoveryReply{}, err
	}
	if r.ID == "" && !r.DryRun {
		return api.RecoveryReply{}, fmt.Errorf("%w: a %s requires an id, so that a retried request runs only once",
			api.ErrBadInput, r.Kind)
	}
	reply, err := d.Recover(ctx, r)
	if in := reply.Decision.Intent; r.DryRun && in != nil {
		for _, w := range d.LowWeights(in.To) {
			reply.Warnings = append(reply.Warnings, w.Describe(w.Server == in.From)+". "+w.Remedy())
		}
	}
	return reply, err
}

// Cancel cancels the open recovery of a cluster.
func (s *Handlers) Cancel(ctx context.Context, cluster string, r api.CancelRequest) (api.CancelReply, error) {
	d, err := s.Controller(cluster)
	if err != nil {
		return api.CancelReply{}, err
	}
	r.By = cmp.Or(r.By, "an operator")
	return d.Cancel(ctx, r)
}

// Acknowledge ends the anti-flap period after a recovery.
func (s *Handlers) Acknowledge(ctx context.Context, cluster string, r api.AcknowledgeRequest) error {
	return s.submit(ctx, cluster, ledger.Command{Acknowledge: &ledger.Acknowledge{
		Cluster: cluster, RecoveryID: r.Recovery, Ack: model.Acknowledgement{By: r.By, Comment: r.Comment},
	}})
}
