package requests

import (
	"context"

	"github.com/remora-ha/remora/raft/ledger"
)

// CreateToken adds an API token to the ledger.
func (s *Handlers) CreateToken(ctx context.Context, t ledger.Token) error {
	if err := s.commit(ctx, "create token "+t.Name, ledger.Command{AddToken: &ledger.AddToken{Token: t}}); err != nil {
		return err
	}
	s.Log.Info("API token created", "token", t.Name, "role", t.Role, "by", t.By)
	return nil
}

// RevokeToken removes an API token from the ledger.
func (s *Handlers) RevokeToken(ctx context.Context, name string) error {
	if err := s.commit(ctx, "revoke token "+name,
		ledger.Command{RevokeToken: &ledger.RevokeToken{Name: name}}); err != nil {
		return err
	}
	s.Log.Info("API token revoked", "token", name)
	return nil
}
