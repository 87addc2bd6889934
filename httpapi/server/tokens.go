package server

import (
	"fmt"
	"net/http"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// tokenRoutes are the requests about the API tokens in the ledger.
func (s *server) tokenRoutes() []route {
	return []route{
		{api.ListTokens.Endpoint, onLeader(s, func(*http.Request, none) (any, error) {
			return s.tokens(), nil
		})},
		{api.CreateToken.Endpoint, onLeader(s, s.createToken)},
		{api.RevokeToken.Endpoint, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return nil, s.node.RevokeToken(r.Context(), r.PathValue("name"))
		})},
	}
}

func (s *server) tokens() []api.TokenStatus {
	return append([]api.TokenStatus{}, xslices.Map(s.node.Tokens(), tokenStatus)...)
}

func tokenStatus(t ledger.Token) api.TokenStatus {
	return api.TokenStatus{Name: t.Name, Role: t.Role, Created: t.Created, By: t.By, Expires: t.Expires}
}

// createToken stores the hash of a new token, and answers with the token itself.
func (s *server) createToken(r *http.Request, q api.TokenRequest) (any, error) {
	role, err := access.ParseTokenRole(q.Role)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrBadInput, err)
	}
	if err := s.refuseTokens(q.Name); err != nil {
		return nil, err
	}
	now := s.Now()
	switch {
	case !q.Expires.IsZero() && !q.Expires.After(now):
		return nil, fmt.Errorf("%w: the expiry time %s is in the past (it is now %s)", api.ErrBadInput,
			q.Expires.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case callerOf(r).name == "" && role != access.Admin:
		return nil, api.Refusef("cannot create token %s: the first token must have the %s role, because you will need it "+
			"to create other tokens",
			q.Name, access.Admin)
	}
	secret := access.NewToken()
	t := ledger.Token{Name: q.Name, Role: string(role), Hash: access.HashToken(secret), Created: now.UTC(), By: q.By,
		Expires: q.Expires}
	if err := s.node.CreateToken(r.Context(), t); err != nil {
		return nil, err
	}
	return api.TokenReply{TokenStatus: tokenStatus(t), Token: secret}, nil
}

// refuseTokens refuses a new token while whoever has the old secret can act as any caller.
func (s *server) refuseTokens(name string) error {
	if s.AcceptsOld == nil || !s.AcceptsOld() {
		return nil
	}
	return api.Refusef("cannot create token %s while the fleet still accepts the old secret or certificates; "+
		"remove accept_old on all nodes first", name)
}
