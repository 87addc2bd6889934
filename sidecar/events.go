package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
)

// Events returns the events in this node's ledger.
func (s *Sidecar) Events() (log *ledger.Events, changed <-chan struct{}) {
	state, changed := s.ports.Consensus.Watch()
	return state.Events, changed
}

// LastKnownEvents also returns the events that a restarted node has stored but not yet applied.
func (s *Sidecar) LastKnownEvents() *ledger.Events { return s.ports.Consensus.LastKnown().Events }

// TestWebhook sends a test event to a webhook.
func (s *Sidecar) TestWebhook(ctx context.Context, name string) error {
	if s.leading() == nil {
		return s.errFollower("test webhook " + name)
	}
	known, err := s.webhooks.Test(ctx, name)
	switch {
	case !known:
		return fmt.Errorf("webhook %.100q was %w on the leader %s (configured webhooks: %s)", name, api.ErrNotFound,
			s.cfg.Node, cmp.Or(strings.Join(s.webhooks.Names(), ", "), "none"))
	case err != nil:
		return api.Refusef("webhook %s did not accept the test event: %v", name, err)
	}
	return nil
}

// commit commits the command of an operator with the operator's name. Requests without a name have
// only that of the token.
func (s *Sidecar) commit(ctx context.Context, what string, cmd ledger.Command) error {
	t := s.leading()
	if t == nil {
		return s.errFollower(what)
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
