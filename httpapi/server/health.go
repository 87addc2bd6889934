package server

import (
	"fmt"
	"net/http"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
)

// healthRoutes are for load balancers and for the probes of Kubernetes. They need no token, so the
// answers contain nothing confidential. The status code is 200 or 503.
func (s *server) healthRoutes() []route {
	answer := func(check func() error) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			if err := check(); err != nil {
				s.write(w, http.StatusServiceUnavailable, api.ErrorReply{Error: err.Error()})
				return
			}
			s.write(w, http.StatusOK, map[string]string{"node": s.node.Name()})
		}
	}
	live := answer(func() error {
		alive, _ := s.node.Health()
		return alive
	})
	ready := answer(func() error {
		_, ready := s.node.Health()
		return ready
	})
	leader := answer(func() error {
		if _, local := s.node.Leader(); !local {
			return api.ErrNotLeader
		}
		return nil
	})
	primary := s.serverHealth("this server is not the primary, or writes are paused",
		func(r topology.Route, a topology.Addr) bool {
			return r.Writer == a && !r.IsStandby && (r.Mode == topology.Open || r.Mode == topology.Observed)
		})
	reader := s.serverHealth("it gets no reads", topology.Route.Serves)
	return []route{
		{unlisted("GET /health/primary/{server}", anybody), primary}, {unlisted("OPTIONS /health/primary/{server}", anybody), primary},
		{unlisted("GET /health/reader/{server}", anybody), reader}, {unlisted("OPTIONS /health/reader/{server}", anybody), reader},
		{api.GetHealth.Endpoint, s.health},
		// OPTIONS is the default method of HAProxy's `option httpchk`.
		{unlisted("GET /health/live", anybody), live}, {unlisted("OPTIONS /health/live", anybody), live},
		{unlisted("GET /health/ready", anybody), ready}, {unlisted("OPTIONS /health/ready", anybody), ready},
		{unlisted("GET /health/leader", anybody), leader}, {unlisted("OPTIONS /health/leader", anybody), leader},
		{unlisted("GET /metrics", access.Read), s.Metrics.ServeHTTP},
	}
}

// serverHealth answers whether a load balancer may use a database server. An unknown server gets
// the same answer as one without the role.
func (s *server) serverHealth(otherwise string, hasRole func(topology.Route, topology.Addr) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a, err := topology.ParseAddr(r.PathValue("server"))
		if err != nil {
			s.fail(w, r, fmt.Errorf("%w: %w", api.ErrBadInput, err))
			return
		}
		switch route, err := s.node.RouteOf(a); {
		case err != nil:
			s.write(w, http.StatusServiceUnavailable, api.ErrorReply{Error: err.Error()})
		case !hasRole(route, a):
			s.write(w, http.StatusServiceUnavailable, api.ErrorReply{Error: otherwise})
		default:
			s.write(w, http.StatusOK, map[string]string{"node": s.node.Name()})
		}
	}
}

// health answers with the name of the node and whether there is a leader.
func (s *server) health(w http.ResponseWriter, _ *http.Request) {
	base, local := s.node.Leader()
	s.write(w, http.StatusOK, map[string]any{"node": s.node.Name(), "leader": local, "has_leader": base != ""})
}
