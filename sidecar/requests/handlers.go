package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/member"
)

// Handlers answer the requests of operators and of other nodes.
type Handlers struct {
	*member.Member
	Checkup  *checkup.Checkup
	Webhooks *events.Webhooks
	// ReloadFile reads the file of this node again.
	ReloadFile func() (api.ReloadReply, error)
}

// commit commits the command of an operator with the operator's name. Requests without a name have
// only that of the token.
func (s *Handlers) commit(ctx context.Context, what string, cmd ledger.Command) error {
	t := s.Leading()
	if t == nil {
		return s.FollowerError(what)
	}
	cmd.By = cmp.Or(cmd.By, server.CallerOf(ctx))
	switch res, err := t.Proposer.Commit(ctx, cmd); {
	case res.Rule == ledger.RuleUnknown && cmd.RevokeToken != nil:
		return fmt.Errorf("%w: %s", api.ErrNotFound, res.Refused)
	case res.IsRefused():
		return &api.RefusedError{Message: res.Refused}
	case err != nil:
		return fmt.Errorf("the request to %s failed: %w", what, err)
	}
	return nil
}

// submit commits the command of an operator.
func (s *Handlers) submit(ctx context.Context, cluster string, cmd ledger.Command) error {
	d, err := s.Controller(cluster)
	if err != nil {
		return err
	}
	if _, ok := s.Ports.Consensus.State().Clusters[cluster]; !ok {
		return api.Refusef("nothing was changed, because cluster %s has no primary yet; %s",
			cluster, d.LastExamination().Decision.Message)
	}
	return s.commit(ctx, "update cluster "+cluster, cmd)
}

// Routes implements [server.Node].
func (s *Handlers) Routes() []server.Route {
	return slices.Concat(s.fleetRoutes(), s.nodeRoutes(), s.clusterRoutes(), s.serverRoutes(), s.recoveryRoutes(), s.pauseRoutes())
}

// onController makes a method of a cluster's controller the handler of a request.
func onController[In, Out any](s *Handlers,
	method func(*leader.Controller, context.Context, In) (Out, error)) func(context.Context, string, In) (Out, error) {
	return func(ctx context.Context, cluster string, r In) (reply Out, err error) {
		ctl, err := s.Controller(cluster)
		if err != nil {
			return reply, err
		}
		return method(ctl, ctx, r)
	}
}
