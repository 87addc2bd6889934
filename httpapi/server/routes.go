package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/orchestrator"
	"github.com/remora-ha/remora/httpapi/peer"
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

func (s *server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range slices.Concat(s.healthRoutes(), s.sidecarRoutes(s.node), s.fleetRoutes(), s.memberRoutes(),
		s.clusterRoutes(), s.operationRoutes(), s.pairingRoutes(), s.trustRoutes(),
		s.tokenRoutes(), s.sessionRoutes(), s.pageRoutes()) {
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

// sidecarRoutes are the requests between sidecars. Only those of agents are forwarded.
func (s *server) sidecarRoutes(node PeerService) []route {
	return []route{
		{unlisted("POST /peer/v1/report", access.Sidecar), handle(s, func(r *http.Request, h peer.Report) (any, error) {
			if err := speaksFor(r, h.Node); err != nil {
				return nil, err
			}
			h.ShareTexts()
			return node.SubmitReport(r.Context(), h)
		})},
		{unlisted("POST /peer/v1/hello", access.Sidecar), handle(s, func(r *http.Request, h peer.Hello) (any, error) {
			if err := speaksFor(r, h.Name); err != nil {
				return nil, err
			}
			return node.Hello(r.Context(), h)
		})},
		{unlisted("GET /peer/v1/definitions", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.Definitions(r.Context())
		})},
		{unlisted("POST /agent/v1/report", access.Agent), onLeader(s, func(r *http.Request, h peer.AgentReport) (any, error) {
			if isLarge(r) {
				h.Wait = 0 // it would keep its turn
			}
			return node.SubmitAgentReport(r.Context(), h)
		})},
		{unlisted("POST /agent/v1/routes", access.Agent), onLeader(s, func(r *http.Request, q peer.RoutesRequest) (any, error) {
			callerOf(r).endTurn() // from now on it only waits
			return node.AwaitRoutes(r.Context(), q)
		})},
		{unlisted("POST /agent/v1/setup", access.Agent), onLeader(s, func(r *http.Request, q peer.SetupReport) (any, error) {
			return node.SubmitSetup(r.Context(), q)
		})},
		{unlisted("POST /peer/v1/proxy/setup", access.Sidecar), handle(s, func(r *http.Request, q peer.SetupRequest) (any, error) {
			return node.ProxySetup(r.Context(), q)
		})},
		{unlisted("GET /peer/v1/proxy/release", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.PlanRelease(r.Context(), r.URL.Query().Get("cluster"))
		})},
		{unlisted("POST /peer/v1/probe", access.Sidecar), handle(s, func(r *http.Request, p peer.ProbeRequest) (any, error) {
			return node.Probe(r.Context(), p)
		})},
		{unlisted("GET /peer/v1/doctor/node", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.ExamineNode(r.Context())
		})},
		{unlisted("GET /peer/v1/doctor/node/sessions", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.PinnedSessions(r.Context())
		})},
		{unlisted("POST /peer/v1/proxy/prepare", access.Sidecar),
			handle(s, func(r *http.Request, p peer.PrepareRequest) (any, error) {
				return nil, node.PrepareProxy(r.Context(), p)
			})},
		{unlisted("POST /peer/v1/proxy/drain", access.Sidecar),
			handle(s, func(r *http.Request, d peer.DrainRequest) (any, error) { return node.DrainProxy(r.Context(), d) })},
		{unlisted("POST /peer/v1/doctor/node/fix", access.Sidecar),
			handle(s, func(r *http.Request, fix diagnostics.Fix) (any, error) {
				return nil, node.FixProxy(r.Context(), fix)
			})},
	}
}

// speaksFor returns an error if a message names another node than the certificate of its sender.
// Without certificates it accepts every name.
func speaksFor(r *http.Request, name string) error {
	if id, certified := access.IdentityOf(r.Context()); certified && id.Node != name {
		return fmt.Errorf("%w: the message claims to be from node %.100q, but the certificate belongs to %s",
			api.ErrForbidden, name, id.Node)
	}
	return nil
}

// fleetRoutes are the requests about the fleet or about all clusters.
func (s *server) fleetRoutes() []route {
	node := s.node
	return []route{
		// Without a leader, the node answers with what it knows itself.
		{api.GetStatus, s.orLocally(s.patience, handle(s, func(*http.Request, none) (any, error) {
			return node.Status(), nil
		}))},
		{api.GetFleet, s.orStream(
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) {
				return node.Fleet(r.Context()), nil
			})),
			func(*http.Request) (Feed, error) { return node.FollowFleet() },
			func(r *http.Request) (Message, error) { return message("fleet", node.Fleet(r.Context())) })},
		{api.RunDoctor, s.orLocally(examinePatience,
			handle(s, func(r *http.Request, _ none) (any, error) {
				return node.Examine(r.Context(), r.URL.Query().Get("cluster"))
			}))},
		{api.ApplyFix,
			onLeader(s, func(r *http.Request, q api.FixRequest) (any, error) {
				return node.ApplyFix(r.Context(), q)
			})},
		{api.TransferLeadership,
			onLeader(s, func(r *http.Request, q api.LeaderRequest) (any, error) {
				return node.TransferLeadership(r.Context(), q)
			})},
		{api.UpgradeFleet, onLeader(s, func(r *http.Request, q api.UpgradeRequest) (any, error) {
			return node.Upgrade(r.Context(), q)
		})},
		{api.PauseFleet, onCluster(s, node.Pause)},
		{api.ResumeFleet, s.resume()},
		{api.ListRescued, handle(s, func(*http.Request, none) (any, error) {
			return s.rescuedFiles(), nil
		})},
		// The files contain rows of the database.
		{api.GetRescued, s.rescuedFile},
		{api.CheckRescued, s.checkRescued},
		{api.ListEvents, s.events},
		{api.SendTestEvent,
			onLeader(s, func(r *http.Request, _ none) (any, error) {
				return nil, node.TestWebhook(r.Context(), r.PathValue("name"))
			})},
		// Every node has the history in its ledger, so a follower can answer without a leader.
		{api.ListRecoveries,
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) {
				return selectRecoveries(s.recoveries(r), r.URL.Query())
			}))},
		{api.GetReport, s.orLocally(s.patience, s.report)},
		{api.GetRecovery, onLeader(s, func(r *http.Request, _ none) (any, error) {
			rec, err := s.recovery(r)
			return recordOf(&rec), err
		})},
	}
}

// memberRoutes are the requests about the nodes and the configuration.
func (s *server) memberRoutes() []route {
	node := s.node
	return []route{
		{api.GetConfig, s.orLocally(s.patience, handle(s, func(*http.Request, none) (any, error) {
			return node.Config(), nil
		}))},
		{api.SetConfig, onLeader(s, func(r *http.Request, q api.ConfigRequest) (any, error) {
			return s.assuming(r, q.Trust, q.DryRun, q.By, func() (any, error) { return node.Configure(r.Context(), q) })
		})},
		{api.ReloadConfig, handle(s, func(*http.Request, none) (any, error) { return node.Reload() })},
		{api.GetBackup, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return node.Backup(r.Context())
		})},
		{api.ListNodes, onLeader(s, func(*http.Request, none) (any, error) { return node.Nodes() })},
		{api.DrainNode, onLeader(s, func(r *http.Request, q api.DrainRequest) (any, error) {
			return nil, node.DrainNode(r.Context(), r.PathValue("node"), q)
		})},
		// These two need the role admin: if the proxy of the node still sends writes, a failover can
		// lead to two writers.
		{api.RemoveNode, onLeader(s, func(r *http.Request, q api.RemoveRequest) (any, error) {
			return nil, node.RemoveNode(r.Context(), r.PathValue("node"), q)
		})},
		{api.ConfirmFenced, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return nil, node.ConfirmFenced(r.Context(), r.PathValue("node"))
		})},
	}
}

// clusterRoutes are the requests about one cluster. Only the leader answers them, except the one
// for the topology.
func (s *server) clusterRoutes() []route {
	node := s.node
	cluster := func(r *http.Request) (api.ClusterStatus, error) { return node.Cluster(r.PathValue("cluster")) }
	return []route{
		{api.GetCluster, s.orStream(
			s.orLocally(s.patience, handle(s, func(r *http.Request, _ none) (any, error) { return cluster(r) })),
			func(r *http.Request) (Feed, error) { return node.FollowCluster(r.PathValue("cluster")) },
			func(r *http.Request) (Message, error) {
				c, err := cluster(r)
				if err != nil {
					return Message{}, err
				}
				return message("cluster", c)
			})},
		{api.GetSnapshot,
			onLeader(s, func(r *http.Request, _ none) (any, error) {
				return node.Snapshot(r.PathValue("cluster"))
			})},
		{api.GetTopology, s.orLocally(s.patience, handle(s, s.topology))},
		{api.StartSwitchover, s.recover(model.KindSwitchover)},
		{api.StartFailover, s.recover(model.KindFailover)},
		{api.Acknowledge,
			onLeader(s, func(r *http.Request, q api.AcknowledgeRequest) (any, error) {
				return nil, node.Acknowledge(r.Context(), r.PathValue("cluster"), q)
			})},
		{api.SetDowntime,
			onLeader(s, func(r *http.Request, q api.DowntimeRequest) (any, error) {
				if q.Server == "" {
					return nil, fmt.Errorf("%w: specify the server (host:port) for the downtime", api.ErrBadInput)
				}
				return nil, node.Downtime(r.Context(), r.PathValue("cluster"), q)
			})},
		{api.PauseCluster, onCluster(s, node.Pause)},
		{api.ResumeCluster, s.resume()},
		{api.ManageCluster, onCluster(s, node.Manage)},
		{api.RunHookTest, onCluster(s, node.TestHook)},
		{api.ReleaseCluster, onCluster(s, node.Release)},
		{api.CancelRecovery, onCluster(s, node.Cancel)},
		{api.SetWritable, onCluster(s, node.SetWritable)},
		{api.ConfirmData, onLeader(s, func(r *http.Request, q api.ConfirmDataRequest) (any, error) {
			return nil, node.ConfirmData(r.Context(), r.PathValue("cluster"), q)
		})},
		{api.GetTrend, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return node.Trend(r.PathValue("cluster"))
		})},
		{api.SetProperties,
			onLeader(s, func(r *http.Request, q api.PropertiesRequest) (any, error) {
				return nil, node.SetProperties(r.Context(), r.PathValue("cluster"), q)
			})},
		{api.ForgetServer,
			onLeader(s, func(r *http.Request, _ none) (any, error) {
				a, err := topology.ParseAddr(r.PathValue("server"))
				if err != nil {
					return nil, fmt.Errorf("%w: %w", api.ErrBadInput, err)
				}
				return nil, node.Forget(r.Context(), r.PathValue("cluster"), a)
			})},
		{api.CompareKV, s.kv(false)},
		{api.SubmitKV, s.kv(true)},
	}
}

// isPlainDrain reports whether a request neither chooses a primary nor schedules anything.
func isPlainDrain(q api.OperationRequest) bool {
	order := model.Order{Kind: q.Kind, Server: q.Server, Timeout: q.Timeout, EndReadsAfter: q.EndReadsAfter,
		Reason: q.Reason, By: q.By}
	return reflect.DeepEqual(q, api.OperationRequest{ID: q.ID, Order: order, DryRun: q.DryRun, Wait: q.Wait})
}

// operationRoutes are the requests about long operations. To resume one, a caller needs the same
// role as to begin it.
func (s *server) operationRoutes() []route {
	roleFor := func(kind model.OperationKind) access.Role { return access.Role(api.BeginOperation(kind).Role) }
	begin := func(kind model.OperationKind) route {
		return route{api.BeginOperation(kind),
			onLeader(s, func(r *http.Request, q api.OperationRequest) (any, error) {
				q.Kind = kind
				if callerOf(r).role == access.Drain && !isPlainDrain(q) {
					return nil, fmt.Errorf("%w: the %s role can set only the server, the reason and the time limits",
						api.ErrForbidden, access.Drain)
				}
				// A forced takeover closes a site that works, and the caller may have no role there.
				if kind == model.SiteTakeover && q.Force && !callerOf(r).role.Includes(access.Admin) {
					return nil, fmt.Errorf("%w: a forced takeover requires the %s role", api.ErrForbidden, access.Admin)
				}
				return s.assuming(r, q.Trust, q.DryRun, q.By, func() (any, error) {
					return s.node.BeginOperation(r.Context(), r.PathValue("cluster"), q)
				})
			})}
	}
	others := []route{
		{api.ListOperations, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return s.node.Operations(r.PathValue("cluster"))
		})},
		{api.AskSite, onCluster(s, s.node.SiteReport)},
		{api.ControlOperation,
			onLeader(s, func(r *http.Request, q api.ControlRequest) (any, error) {
				list, err := s.node.Operations(r.PathValue("cluster"))
				if err != nil {
					return nil, err
				}
				if op := list.Find(r.PathValue("id")); op != nil && q.Action != "pause" && q.Action != "cancel" &&
					!callerOf(r).role.Includes(roleFor(op.Kind)) {
					return nil, fmt.Errorf("%w: resuming %s requires the %s role", api.ErrForbidden, op, roleFor(op.Kind))
				}
				return s.node.ControlOperation(r.Context(), r.PathValue("cluster"), r.PathValue("id"), q)
			})},
	}
	return append(xslices.Map(api.OperationKinds(), begin), others...)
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

// onCluster handles a request about a cluster on the leader. Routes for the whole fleet have no
// cluster in their path.
func onCluster[In, Out any](s *server, do func(context.Context, string, In) (Out, error)) http.HandlerFunc {
	return onLeader(s, func(r *http.Request, q In) (any, error) { return do(r.Context(), r.PathValue("cluster"), q) })
}

func (s *server) resume() http.HandlerFunc {
	return onLeader(s, func(r *http.Request, q api.ResumeRequest) (any, error) {
		return nil, s.node.Resume(r.Context(), r.PathValue("cluster"), q)
	})
}

func (s *server) kv(submit bool) http.HandlerFunc {
	return onLeader(s, func(r *http.Request, _ none) (any, error) {
		stores, err := s.node.KV(r.Context(), r.PathValue("cluster"), submit)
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

// none is the request type of a route without a body.
type none struct{}

// handle reads the request body into an In, calls do, and sends its result as JSON. A nil result
// gives status 204.
func handle[In any](s *server, do func(*http.Request, In) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		if _, empty := any(in).(none); !empty {
			if err := decode(r.Body, !isInternal(s.needs[r.Pattern]), &in); err != nil {
				s.fail(w, r, fmt.Errorf("%w: invalid JSON body for %s %s: %w", api.ErrBadInput, r.Method, r.URL.Path, err))
				return
			}
			if err := checkBody(in, isInternal(s.needs[r.Pattern])); err != nil {
				s.fail(w, r, err)
				return
			}
		}
		s.record(r, &in)
		out, err := runPlanned(s, w, r, in, do)
		switch st, isStatus := out.(api.Status); {
		case err != nil:
			s.fail(w, r, err)
		case out == nil:
			w.WriteHeader(http.StatusNoContent)
		case isStatus:
			s.stream(w, st)
		case isInternal(s.needs[r.Pattern]):
			s.write(w, http.StatusOK, out)
		default:
			s.writeToUser(w, http.StatusOK, out)
		}
	}
}

// textField returns a string field of the request to which in points; nil if it has none.
func textField(in any, name string) *string {
	field := reflect.ValueOf(in).Elem().FieldByName(name)
	if !field.IsValid() {
		return nil
	}
	text, _ := field.Addr().Interface().(*string)
	return text
}

// record writes the name of the caller into the request, and logs requests that change something.
func (s *server) record(r *http.Request, in any) {
	by := cmp.Or(textField(in, "By"), new(string))
	*by = callerOf(r).sign(*by)
	need := s.needs[r.Pattern]
	if r.Method != http.MethodGet && r.Method != http.MethodHead && !isInternal(need) && need != access.Site {
		s.log.Info("operator request", "method", r.Method, "path", fmt.Sprintf("%.200s", r.URL.Path), "by", *by, "address",
			r.RemoteAddr, "forwarded_by", s.forwardedBy(r))
	}
}

// decode reads exactly one JSON value. Requests of users are strict, because a misspelled "dry_run"
// must not start a switchover. Sidecars may have another version, and send unknown fields.
func decode(body io.Reader, isStrict bool, in any) error {
	dec := json.NewDecoder(body)
	if isStrict {
		dec.DisallowUnknownFields()
	}
	switch err := dec.Decode(in); {
	case errors.Is(err, io.EOF):
		return errors.New("it is empty")
	case err != nil:
		return shortened(err)
	}
	var tooLarge *http.MaxBytesError
	if _, err := dec.Token(); errors.As(err, &tooLarge) {
		return err
	} else if !errors.Is(err, io.EOF) {
		return errors.New("something follows it")
	}
	if !isStrict {
		return nil
	}
	// Go reads some times that it cannot write to the ledger, such as those with the offset +24:00.
	_, err := json.Marshal(in)
	return err
}
