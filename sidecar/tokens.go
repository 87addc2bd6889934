package sidecar

import (
	"context"

	"github.com/remora-ha/remora/raft/ledger"
)

// Tokens returns the API tokens in this node's ledger.
func (s *Sidecar) Tokens() []ledger.Token { return s.ports.Consensus.LastKnown().Tokens }

// CreateToken adds an API token to the ledger.
func (s *Sidecar) CreateToken(ctx context.Context, t ledger.Token) error {
	if err := s.commit(ctx, "create token "+t.Name, ledger.Command{AddToken: &ledger.AddToken{Token: t}}); err != nil {
		return err
	}
	s.log.Info("API token created", "token", t.Name, "role", t.Role, "by", t.By)
	return nil
}

// RevokeToken removes an API token from the ledger.
func (s *Sidecar) RevokeToken(ctx context.Context, name string) error {
	if err := s.commit(ctx, "revoke token "+name,
		ledger.Command{RevokeToken: &ledger.RevokeToken{Name: name}}); err != nil {
		return err
	}
	s.log.Info("API token revoked", "token", name)
	return nil
}
