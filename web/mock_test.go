package web_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// policyHeader is the Content-Security-Policy of the real server.
const policyHeader = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
	"img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// mock serves the UI and a stored state.
type mock struct {
	*httptest.Server
	mu       sync.Mutex
	state    *state
	changed  chan struct{}
	posted   []string // changing requests: "POST /v1/pause {…}"
	needed   bool     // a token is necessary
	loggedIn bool
}

func serve(t *testing.T, s *state) *mock {
	t.Helper()
	m := &mock{state: s, changed: make(chan struct{})}
	m.Server = httptest.NewServer(m.routes())
	t.Cleanup(func() {
		m.CloseClientConnections()
		m.Close()
	})
	return m
}

// set replaces the state and informs the streams.
func (m *mock) set(change func(*state)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(m.state)
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *mock) requests() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.posted, "\n")
}

// takeRequests is like requests, but the mock then forgets them.
func (m *mock) takeRequests() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := m.posted
	m.posted = nil
	return strings.Join(list, "\n")
}

func (m *mock) routes() http.Handler {
	mux := http.NewServeMux()
	get := func(path, event string, answer func(*state, *http.Request) any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) { m.answer(w, r, event, answer) })
	}
	get("/v1/fleet", "fleet", func(s *state, _ *http.Request) any { return s.fleet })
	get("/v1/status", "", func(s *state, _ *http.Request) any { // for the CLI, which must learn of no other node
		return api.Status{Node: "node1", Leader: "node1", Clusters: slices.Collect(maps.Values(s.clusters))}
	})
	get("/v1/clusters/{cluster}/operations", "", func(s *state, r *http.Request) any {
		return s.clusters[r.PathValue("cluster")].Operations
	})
	get("/v1/clusters/{cluster}", "cluster", func(s *state, r *http.Request) any {
		if c, ok := s.clusters[r.PathValue("cluster")]; ok {
			return c
		}
		return nil
	})
	mux.HandleFunc("GET /v1/clusters/{cluster}/kv", func(w http.ResponseWriter, r *http.Request) {
		if m.state.kv == nil {
			write(w, http.StatusBadRequest, map[string]string{"error": "bad input: no store is configured"})
			return
		}
		m.answer(w, r, "", func(s *state, _ *http.Request) any { return map[string]any{"stores": s.kv} })
	})
	get("/v1/clusters/{cluster}/snapshot", "", func(s *state, _ *http.Request) any {
		return model.Input{Snapshot: topology.Snapshot{Files: s.files, Route: topology.Route{Epoch: 119}}}
	})
	get("/v1/clusters/{cluster}/trend", "", func(*state, *http.Request) any {
		at, low, high := time.Now().Unix(), float32(0.004), float32(2)
		return api.Trend{Times: []int64{at - 600, at - 300, at}, Commit: []*float32{&low, nil, &low},
			Lags: map[topology.Addr][]*float32{"db3:3306": {&low, &high, &low}}}
	})
	get("/v1/recoveries", "", func(s *state, _ *http.Request) any { return s.records() })
	get("/v1/recoveries/{id}", "", func(s *state, r *http.Request) any {
		if s.fleet.Availability.HasNoLeader {
			return api.ErrorReply{Error: "no leader"}
		}
		for _, x := range s.records() {
			if x.Intent.Is(r.PathValue("id")) {
				return x
			}
		}
		for _, c := range s.clusters {
			if c.Recovery != nil && c.Recovery.Intent.Is(r.PathValue("id")) {
				return api.RecoveryRecord{Recovery: *c.Recovery}
			}
		}
		return nil
	})
	get("/v1/events", "none", func(s *state, _ *http.Request) any {
		if s.events == nil {
			return nil
		}
		return map[string]any{"events": s.events, "last": len(s.events)}
	})
	get("/v1/doctor", "", func(s *state, _ *http.Request) any {
		r := s.report
		r.Verdict = r.Judge()
		return r
	})
	mux.HandleFunc("GET /v1/session", func(w http.ResponseWriter, _ *http.Request) {
		name := ""
		if m.loggedIn {
			name = "token ops"
		}
		write(
			w,
			http.StatusOK,
			map[string]any{"needed": m.needed, "name": name, "role": "admin"},
		)
	})
	mux.HandleFunc("POST /v1/", m.change)
	mux.HandleFunc("DELETE /v1/", m.change)
	mux.HandleFunc("GET /ui/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policyHeader)
		name := strings.TrimPrefix(r.URL.Path, "/ui/")
		if name != "app.js" && name != "app.css" {
			name = "index.html"
		}
		http.ServeFileFS(w, r, os.DirFS("dist"), name) // TestFiles compares it with the embedded files
	})
	return mux
}

func write(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// answer sends a part of the state, as a stream if the client asks for one.
func (m *mock) answer(w http.ResponseWriter, r *http.Request, event string, part func(*state, *http.Request) any) {
	stream := strings.Contains(r.Header.Get("Accept"), "text/event-stream")
	for first := true; ; first = false {
		m.mu.Lock()
		body, changed, allowed := part(m.state, r), m.changed, !m.needed || m.loggedIn
		raw, err := json.Marshal(body)
		m.mu.Unlock()
		_, isUnavailable := body.(api.ErrorReply)
		switch {
		case isUnavailable:
			write(w, http.StatusServiceUnavailable, body)
			return
		case !allowed:
			write(w, http.StatusUnauthorized, map[string]string{"error": "the token is missing"})
			return
		case body == nil || err != nil:
			write(w, http.StatusNotFound, map[string]string{"error": fmt.Sprintf("%s: not found", r.URL.Path)})
			return
		case !stream:
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(raw)
			return
		case first:
			w.Header().Set("Content-Type", "text/event-stream")
		}
		if event != "none" {
			fmt.Fprintf(w, "event: %s\ndata: %s\n\n", event, raw)
		}
		for quiet := true; quiet; {
			_ = http.NewResponseController(w).Flush()
			select {
			case <-r.Context().Done():
				return
			case <-changed:
				quiet = false
			case <-time.After(api.KeepAlive):
				fmt.Fprint(w, ":\n\n")
			}
		}
	}
}

// change records a request that changes something. A switchover gets a plausible dry run.
func (m *mock) change(w http.ResponseWriter, r *http.Request) {
	var body map[string]any
	_ = json.NewDecoder(r.Body).Decode(&body)
	raw, _ := json.Marshal(body)
	if dry, _ := body["dry_run"].(bool); !dry {
		m.mu.Lock()
		m.posted = append(m.posted, fmt.Sprintf("%s %s %s", r.Method, r.URL.Path, raw))
		m.mu.Unlock()
	}
	switch path := r.URL.Path; {
	case path == "/v1/session":
		if r.Method == http.MethodPost && body["token"] != "remora_good" {
			write(w, http.StatusUnauthorized, map[string]string{"error": "the token is invalid or expired"})
			return
		}
		m.loggedIn = r.Method == http.MethodPost
		w.WriteHeader(http.StatusNoContent)
	case m.state.failure != "" && body["dry_run"] != true:
		write(w, http.StatusConflict, api.ErrorReply{Error: m.state.failure})
	case strings.HasSuffix(path, "/switchover"), strings.HasSuffix(path, "/failover"):
		if force, _ := body["force"].(bool); !force && len(m.state.refusals) > 0 {
			write(w, http.StatusOK, map[string]any{"decision": model.Decision{Refusals: m.state.refusals}})
			return
		}
		if m.state.lags && body["may_catch_up"] == true {
			write(w, http.StatusOK, catchingUp(body))
			return
		}
		write(w, http.StatusOK, dryRun(body))
	case strings.Contains(path, "/operations/"):
		write(w, http.StatusOK, model.Operation{State: model.OperationSucceeded,
			Plan: []model.Step{{Kind: model.Repoint, Reason: "db1:3306 follows primary db2:3306 again"}}})
	case strings.HasSuffix(path, "/manage"):
		write(
			w,
			http.StatusOK,
			map[string]any{"changes": []map[string]string{{"node": "node1", "description": "add 4 servers to hostgroup 10"}}},
		)
	case strings.HasSuffix(path, "/cancel"):
		write(w, http.StatusOK, api.CancelReply{Recovery: "orders-17", Effect: "writes return to db2:3306"})
	case strings.HasSuffix(path, "/set-writable"):
		write(w, http.StatusOK, api.WritableReply{Step: model.Step{Target: "db2:3306", Reason: "it is the primary"}})
	case strings.HasSuffix(path, "/kv"), strings.HasSuffix(path, "/fix"):
		write(w, http.StatusOK, struct{}{})
	case strings.HasSuffix(path, "/pause"):
		write(w, http.StatusOK, map[string]any{"running": []string{}})
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

func dryRun(request map[string]any) any {
	to, _ := request["to"].(string)
	if to == "" {
		to = "db3:3306"
	}
	reply := map[string]any{
		"decision": map[string]any{
			"message": "orders: switching over", "intent": map[string]string{"from": "db2:3306", "to": to},
			"candidates": []model.Candidate{
				{Addr: "db3:3306", Eligible: true, Rank: []string{"same data center", "lag 0s"}},
				{Addr: "db1:3306", Eligible: true, Rank: []string{"other data center", "lag 0s"}},
				{
					Addr: "db4:3306",
					Refusals: []model.Refusal{
						{Rule: "lag", Title: "db4:3306 is lagging too much",
							Message: "db4:3306 is lagging by 4.2s, which is more than 1s", Remedy: "wait until the server has caught up"},
					},
				},
			},
			"checks": []model.Check{{Name: "primary reachable", OK: true, Message: "primary db2:3306 was read 61ms ago"},
				{Name: "lag", OK: true, Message: to + " has applied everything"}},
		},
		"plan": []model.Stage{{{Kind: model.FenceProxies, Reason: "the proxies pause writes"}},
			{{Kind: model.Promote, Target: "db3:3306", Reason: to + " becomes the primary"}}},
	}
	if decision, _ := reply["decision"].(map[string]any); request["force"] == true {
		decision["overridden"] = []model.Refusal{{Rule: "lag", Message: to + " is lagging", Effect: "writes wait longer"}}
	}
	if dry, _ := request["dry_run"].(bool); !dry {
		reply["recovery"] = "orders-16"
	}
	return reply
}

// catchingUp is the reply while the target of a switchover lags.
func catchingUp(request map[string]any) map[string]any {
	reply, _ := dryRun(request).(map[string]any)
	delete(reply, "recovery")
	decision, _ := reply["decision"].(map[string]any)
	decision["preparation"] = model.Preparation{Message: "db3:3306 has 400 transactions left",
		IsThrottled: request["throttle"] == true, ThrottleCost: "it takes about 20 s"}
	return reply
}
