package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/access"
)

// onBehalfHeader names the node whose certificate a follower has verified before it forwarded the
// request. Only sidecars may set it. A follower forwards a token unchanged. The leader checks the
// token again, because its ledger has the newest tokens.
const onBehalfHeader = "X-Remora-On-Behalf-Of"

// caller is who sent a request.
type caller struct {
	// name describes how the caller was authenticated: "token oncall", "api.token" or "certificate of
	// n1". It is empty if no authentication is required.
	name string
	role access.Role
	node string // the node that the certificate belongs to; empty without a certificate
	user string // the name from a reverse proxy; empty for other callers
	// endTurn lets the next request of a user begin, see [server.turns].
	endTurn func()
}

type callerKey struct{}

func withCaller(r *http.Request, c caller) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, c))
}

func callerOf(r *http.Request) caller {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c
}

// CallerOf returns the name of the person who sent a request, for the event that it causes. The
// context is that of a method of [Node].
func CallerOf(ctx context.Context) string {
	c, ok := ctx.Value(callerKey{}).(caller)
	if ok && c.name == "" {
		return "someone (without login)"
	}
	return c.name
}

// maxNameLength bounds the name that a client gives, in bytes.
const maxNameLength = 100

// sign adds the authentication of the caller to the name that a client gives. The server always
// writes the last parentheses, so a client cannot claim another token.
func (c caller) sign(name string) string {
	name = printable(name)
	if name == "" {
		return c.name
	}
	return phrase.Clip(name, maxNameLength) + " (" + cmp.Or(c.name, "without login") + ")"
}

func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, text)
}

// authenticate determines who sent a request to a route that needs a role. Its errors are only
// logged, because an attacker must not learn why a token is refused.
func (s *server) authenticate(r *http.Request, need access.Role) (caller, error) {
	id, certified := access.IdentityOf(r.Context())
	authorization := r.Header.Get("Authorization")
	switch user, isUser := s.proxyUser(r); {
	case isUser: // a reverse proxy may also pass on the credentials of its own login
		return user, nil
	// A caller can send both a certificate and a token. On the routes for sidecars, the certificate
	// counts. On other routes, the token counts, because it may have fewer permissions.
	case certified && (need == access.Sidecar || authorization == ""):
		node := cmp.Or(r.Header.Get(onBehalfHeader), id.Node)
		return caller{name: "certificate of " + node, role: access.Sidecar, node: node}, nil
	case !s.Certificates() && s.Token == "" && (isInternal(need) || len(s.node.Tokens()) == 0):
		return caller{role: access.Sidecar}, nil
	case authorization == "":
		return caller{}, errors.New("no token")
	}
	scheme, token, _ := strings.Cut(authorization, " ")
	if !strings.EqualFold(scheme, "Bearer") || token == "" {
		return caller{}, errors.New("the Authorization header has no bearer token")
	}
	return s.byToken(access.HashToken(token))
}

// byToken finds the token with a hash.
func (s *server) byToken(hash string) (caller, error) {
	if s.Token != "" && access.SameHash(hash, access.HashToken(s.Token)) {
		role := access.Admin
		if !s.Certificates() {
			role = access.Sidecar // without certificates, sidecars authenticate with this token
		}
		return caller{name: "api.token", role: role}, nil
	}
	for role, token := range s.RoleTokens {
		if access.SameHash(hash, access.HashToken(token)) {
			return caller{name: "api.role_tokens." + string(role), role: role}, nil
		}
	}
	for _, t := range s.node.Tokens() {
		if !access.SameHash(hash, t.Hash) {
			continue
		}
		if !t.Expires.IsZero() && !s.Now().Before(t.Expires) {
			return caller{}, fmt.Errorf("token %s expired at %s", t.Name, t.Expires.Format(time.RFC3339))
		}
		role, err := access.ParseTokenRole(t.Role)
		if err != nil {
			return caller{}, fmt.Errorf("token %s: %w", t.Name, err)
		}
		return caller{name: "token " + t.Name, role: role}, nil
	}
	return caller{}, errors.New("unknown or revoked token")
}
