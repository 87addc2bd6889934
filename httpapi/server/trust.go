package server

import (
	"context"
	"fmt"
	"net/http"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
)

// Trust decides which servers may receive passwords. The server checks who may call it.
type Trust interface {
	// CheckServers contacts an address that the configuration excludes only if mayTrust is true.
	CheckServers(ctx context.Context, r api.CheckRequest, mayTrust bool) (api.CheckReply, error)
	Trusted() []policy.TrustedServer
	Trust(ctx context.Context, r api.TrustRequest) error
	// AssumeTrust trusts servers on this node until `end` is called.
	AssumeTrust(servers []policy.TrustedServer, by string) (end func(), err error)
}

// whyNoTrust returns why the sender of a request may not trust a server; empty if it may. Only the
// certificate of a node permits that, and it takes the fleet's secret to have one.
func (s *server) whyNoTrust(r *http.Request) string {
	// A follower forwards with its own certificate, also for a caller that it has let in without one.
	isOnlyForwarded := s.forwardedBy(r) != "" && r.Header.Get(onBehalfHeader) == ""
	switch {
	case !s.Certificates():
		return "the fleet accepts connections without `secret` or `tls`, so only the configuration files can trust a server"
	case callerOf(r).node == "" || isOnlyForwarded:
		return "no API token can trust a server; run the command on a voter, as a user who can read the fleet's secret"
	case s.AcceptsOld != nil && s.AcceptsOld():
		return "the fleet still accepts the old secret or certificates; remove accept_old on all nodes first"
	}
	return ""
}

// assuming calls do while the leader trusts the servers that a dry run names.
func (s *server) assuming(r *http.Request, servers []policy.TrustedServer, isDryRun bool, by string,
	do func() (any, error)) (any, error) {
	switch why := s.whyNoTrust(r); {
	case len(servers) == 0:
		return do()
	case why != "":
		return nil, fmt.Errorf("%w: %s", api.ErrForbidden, why)
	case !isDryRun:
		return nil, fmt.Errorf("%w: `trust` is only for a dry run; send %s first", api.ErrBadInput, api.TrustServers.Pattern)
	}
	end, err := s.node.AssumeTrust(servers, by)
	if err != nil {
		return nil, err
	}
	defer end()
	return do()
}

func (s *server) trustRoutes() []route {
	return []route{
		{api.CheckServers.Endpoint, onLeader(s, func(r *http.Request, q api.CheckRequest) (any, error) {
			return s.assuming(r, q.Trust, true, q.By, func() (any, error) {
				why := s.whyNoTrust(r)
				reply, err := s.node.CheckServers(r.Context(), q, why == "")
				if why != "" {
					reply.WhyNoTrust = why
				}
				return reply, err
			})
		})},
		{api.ListTrusted.Endpoint, s.orLocally(s.patience, handle(s, func(*http.Request, none) (any, error) {
			return s.node.Trusted(), nil
		}))},
		{api.TrustServers.Endpoint, onLeader(s, func(r *http.Request, q api.TrustRequest) (any, error) {
			if why := s.whyNoTrust(r); why != "" {
				return nil, fmt.Errorf("%w: %s", api.ErrForbidden, why)
			}
			return nil, s.node.Trust(r.Context(), q)
		})},
	}
}
