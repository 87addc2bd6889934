package server

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/orchestrator"
	"github.com/remora-ha/remora/internal/xslices"
)

// examinePatience is how long a follower waits for the leader's answer to GET /v1/doctor.
const examinePatience = 12 * time.Second

// route is an endpoint with its handler.
type route struct {
	api.Endpoint
	answer http.HandlerFunc
}

// unlisted is an endpoint outside of /v1, for sidecars, load balancers and browsers.
func unlisted(pattern string, need access.Role) api.Endpoint {
	return api.Endpoint{Pattern: pattern, Role: string(need)}
}

// ownRoutes are the routes whose handlers are in this package.
func (s *server) ownRoutes() []route {
	return slices.Concat(s.healthRoutes(), s.sidecarRoutes(s.node), s.fleetRoutes(), s.configRoutes(),
		s.clusterRoutes(), s.operationRoutes(), s.pairingRoutes(), s.trustRoutes(),
		s.tokenRoutes(), s.sessionRoutes(), s.pageRoutes())
}

func (s *server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range slices.Concat(s.ownRoutes(), xslices.Map(s.node.Routes(), s.routeOf)) {
		s.needs[r.Pattern] = access.Role(r.Role)
		if r.AllowsDrainRole {
			s.drainRoutes = append(s.drainRoutes, r.Pattern)
		}
		mux.HandleFunc(r.Pattern, r.answer)
	}
	mux.HandleFunc("/", s.noRoute(mux))
	own := s.guard(mux)
	if !s.Orchestrator {
		return limited(own, s.refuseLong)
	}
	translator := s.onOwnHost((&orchestrator.Handler{ReadOnly: s.OrchestratorReadOnly, ClusterOf: s.node.ClusterOf,
		Write:  s.writeToUser,
		Client: func(r *http.Request) *api.Client { return s.clientFor(own, r) }}).ServeHTTP)
	native, compatible := limited(own, s.refuseLong), limited(translator, s.refuseLongForOrchestrator)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The mux would redirect the empty segments that clients send.
		if r.URL.Path != orchestrator.Prefix && !strings.HasPrefix(r.URL.Path, orchestrator.Prefix+"/") {
			native.ServeHTTP(w, r)
			return
		}
		r.Body = bounded(w, r, anybody)
		compatible.ServeHTTP(newTimedWriter(w, s.readTime), r)
	})
}

// fleetRoutes are the requests about the fleet or about all clusters.
func (s *server) fleetRoutes() []route {
	node := s.node
	return []route{
		// Without a leader, the node answers with what it knows itself.
		{api.GetStatus.Endpoint, s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) {
			return node.Status(r.URL.Query()["cluster"]...), nil
		}))},
		{api.GetFleet.Endpoint, s.orStream(
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) {
				return node.Fleet(r.Context()), nil
			})),
			func(*http.Request) (Feed, error) { return node.FollowFleet() },
			func(r *http.Request) (Message, error) { return message("fleet", node.Fleet(r.Context())) })},
		{api.RunDoctor.Endpoint, s.orLocally(examinePatience,
			handle(s, func(r *http.Request, _ none) (any, error) {
				return node.Examine(r.Context(), r.URL.Query().Get("cluster"))
			}))},
		{api.ListRescued.Endpoint, handle(s, func(*http.Request, none) (any, error) {
			return s.rescuedFiles(), nil
		})},
		// The files contain rows of the database.
		{api.GetRescued, s.rescuedFile},
		{api.CheckRescued.Endpoint, s.checkRescued},
		{api.ListEvents.Endpoint, s.events},
		// Every node has the history in its ledger, so a follower can answer without a leader.
		{api.ListRecoveries.Endpoint,
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) {
				return selectRecoveries(s.recoveries(r), r.URL.Query())
			}))},
		{api.GetReport, s.orLocally(s.patience, s.report)},
		{api.GetRecovery.Endpoint, onLeader(s, func(r *http.Request, _ none) (any, error) {
			rec, err := s.recovery(r)
			return recordOf(&rec), err
		})},
	}
}

// configRoutes are the requests about the configuration.
func (s *server) configRoutes() []route {
	node := s.node
	return []route{
		{api.GetConfig.Endpoint, s.orLocally(s.patience, handle(s, func(*http.Request, none) (any, error) {
			return node.Config(), nil
		}))},
		{api.SetConfig.Endpoint, onLeader(s, func(r *http.Request, q api.ConfigRequest) (any, error) {
			return s.assuming(r, q.Trust, q.DryRun, q.By, func() (any, error) { return node.Configure(r.Context(), q) })
		})},
	}
}

// clusterRoutes are the requests about one cluster. Only the leader answers them, except the one
// for the topology.
func (s *server) clusterRoutes() []route {
	node := s.node
	cluster := func(r *http.Request) (api.ClusterStatus, error) { return node.Cluster(r.PathValue("cluster")) }
	return []route{
		{api.GetCluster.Endpoint, s.orStream(
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) { return cluster(r) })),
			func(r *http.Request) (Feed, error) { return node.FollowCluster(r.PathValue("cluster")) },
			func(r *http.Request) (Message, error) {
				c, err := cluster(r)
				if err != nil {
					return Message{}, err
				}
				return message("cluster", c)
			})},
		{api.GetTopology.Endpoint, s.orLocally(s.patience, handle(s, s.topology))},
		{api.StartSwitchover.Endpoint, s.recover(model.KindSwitchover)},
		{api.StartFailover.Endpoint, s.recover(model.KindFailover)},
		{api.ForgetServer.Endpoint,
			onLeader(s, func(r *http.Request, _ none) (any, error) {
				a, err := topology.ParseAddr(r.PathValue("server"))
				if err != nil {
					return nil, fmt.Errorf("%w: %w", api.ErrBadInput, err)
				}
				return nil, node.Forget(r.Context(), r.PathValue("cluster"), a)
			})},
		{api.CompareKV.Endpoint, s.kv(false)},
		{api.SubmitKV.Endpoint, s.kv(true)},
	}
}

func (s *server) topology(r *http.Request, _ none) (any, error) {
	snapshot, alone, err := s.node.Topology(r.PathValue("cluster"))
	if err != nil {
		return nil, err
	}
	reply := api.TopologyReply{Cluster: snapshot.Cluster, Lines: topology.Lines(&snapshot), Snapshot: snapshot}
	if alone {
		reply.Node = s.node.Name()
	}
	return reply, nil
}

func (s *server) recover(kind model.Kind) http.HandlerFunc {
	return onLeader(s, func(r *http.Request, q api.RecoveryRequest) (any, error) {
		q.Kind = kind
		return s.node.Recover(r.Context(), r.PathValue("cluster"), q)
	})
}

func (s *server) kv(submit bool) http.HandlerFunc {
	return onLeader(s, func(r *http.Request, _ none) (any, error) {
		stores, err := s.node.KV(r.Context(), r.PathValue("cluster"), submit, cmp.Or(callerOf(r).sign(""), "without login"))
		return api.KVReply{Cluster: r.PathValue("cluster"), Stores: stores}, err
	})
}

// noRoute answers requests for which there is no route: with 405 if the path exists for another
// method, otherwise with 404.
func (s *server) noRoute(mux *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var allowed []string
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
			other := r.Clone(r.Context())
			other.Method = method
			if _, pattern := mux.Handler(other); strings.HasPrefix(pattern, method+" ") {
				allowed = append(allowed, method)
			}
		}
		if len(allowed) == 0 {
			s.fail(w, r, fmt.Errorf("%s %s: %w; docs/reference/api.md lists the routes", r.Method, r.URL.Path, api.ErrNotFound))
			return
		}
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		s.write(w, http.StatusMethodNotAllowed,
			api.ErrorReply{Error: fmt.Sprintf("%s %s: method not allowed; use %s", r.Method, r.URL.Path,
				strings.Join(allowed, ", "))})
	}
}

// isInternal reports whether a role is for requests of Remora's own processes.
func isInternal(need access.Role) bool { return need == access.Sidecar || need == access.Agent }
