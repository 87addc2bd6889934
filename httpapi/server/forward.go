package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// forwardedHeader marks a forwarded request. Without it, two nodes that each consider the other one
// the leader would forward the request endlessly.
const forwardedHeader = "X-Remora-Forwarded-By"

// onLeader is like [handle], but it forwards the request unless this node is the leader.
func onLeader[In any](s *server, do func(*http.Request, In) (any, error)) http.HandlerFunc {
	return s.forwarding(handle(s, do))
}

// forwarding calls local on the leader, and forwards the request on other nodes.
func (s *server) forwarding(local http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, here := s.node.Leader(); here {
			local(w, r)
			return
		}
		s.forward(w, r, func(err error) { s.fail(w, r, err) })
	}
}

// orLocally is like onLeader, but the follower answers the request itself if the leader has not
// answered after patience.
func (s *server) orLocally(patience time.Duration, local http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, here := s.node.Leader(); here {
			local(w, r)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), patience)
		defer cancel()
		s.forward(w, r.WithContext(ctx), func(error) { local(w, r) })
	}
}

// forwardedBy returns the follower that forwarded a request, or "". If sidecars have certificates,
// it ignores the header of other clients.
func (s *server) forwardedBy(r *http.Request) string {
	if _, certified := access.IdentityOf(r.Context()); s.Certificates() && !certified {
		return ""
	}
	return r.Header.Get(forwardedHeader)
}

// forward sends a request to the leader and copies the answer. If there is no answer, it calls
// failed, which must answer the request.
func (s *server) forward(w http.ResponseWriter, r *http.Request, failed func(error)) {
	base, _ := s.node.Leader()
	if base == "" {
		failed(fmt.Errorf("%w: %s cannot forward the request. To elect a leader, a majority of the voters must be "+
			"able to reach each other; see `remora status`", api.ErrNoLeader, s.node.Name()))
		return
	}
	if by := s.forwardedBy(r); by != "" {
		failed(fmt.Errorf("%w: %s forwarded the request to %s, which is no longer the leader; try again after the election",
			api.ErrNoLeader, by, s.node.Name()))
		return
	}
	s.forwardTo(w, r, base, func(err error) {
		failed(fmt.Errorf("%w: %s got no response from the leader at %s: %w", api.ErrNoLeader, s.node.Name(), base, err))
	})
}

// forwardTo is forward for any node. It does not forward a request a second time.
func (s *server) forwardTo(w http.ResponseWriter, r *http.Request, base string, failed func(error)) {
	target, err := url.Parse(base)
	if by := s.forwardedBy(r); by != "" {
		err = fmt.Errorf("the request was already forwarded by %.100s and cannot be forwarded again", by)
	}
	if err != nil {
		failed(err)
		return
	}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(target)
			// A client can name this header in Connection, so that it is not forwarded. Then the leader
			// would take the request for one of this node.
			p.Out.Header["Authorization"] = p.In.Header["Authorization"]
			p.Out.Header.Set(forwardedHeader, s.node.Name())
			p.Out.Header.Del("Cookie")
			if p.Out.Header.Del(userHeader); callerOf(r).user != "" {
				p.Out.Header.Set(userHeader, string(callerOf(r).role)+" "+callerOf(r).user)
				p.Out.Header.Del("Authorization")
			}
			p.Out.Header.Set(onBehalfHeader, callerOf(r).node) // even if empty: replaces a forged header
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failed(err) },
		Transport:    s.ToLeader,
		ErrorLog:     slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, r)
}
