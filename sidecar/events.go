package sidecar

import (
	"context"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/server"
	"github.com/remora-ha/remora/sidecar/leader"
)

// Events returns the events in this node's ledger.
func (s *Sidecar) Events() (log *ledger.Events, changed <-chan struct{}) {
	state, changed := s.ports.Consensus.Watch()
	return state.Events, changed
}

// TestWebhook sends a test event to a webhook.
func (s *Sidecar) TestWebhook(ctx context.Context, name string) error {
	if s.leading() == nil {
		return s.errFollower("test webhook " + name)
	}
	known, err := s.webhooks.Test(ctx, name)
	switch {
	case !known:
		return fmt.Errorf("webhook %.100q: %w; configured on the leader %s are %s", name, api.ErrNotFound, s.cfg.Node,
			strings.Join(append(s.webhooks.Names(), "no others"), ", "))
	case err != nil:
		return &api.RefusedError{Message: fmt.Sprintf("webhook %s did not accept the test event: %v", name, err)}
	}
	return nil
}

// commitFor commits the command of an operator with the operator's name. Requests without a name
// have only that of the token.
func commitFor(ctx context.Context, t *leader.Term, cmd ledger.Command) (ledger.Result, error) {
	if cmd.By == "" {
		cmd.By = server.CallerOf(ctx)
	}
	return t.Proposer.Commit(ctx, cmd)
}
