package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// Options specify who may use the API, in addition to the tokens in the ledger.
type Options struct {
	// Token is the token in the configuration, or "". It has the role admin.
	Token string
	// RoleTokens are the other tokens in the configuration.
	RoleTokens map[access.Role]string
	// Certificates reports whether sidecars authenticate with certificates. If it is nil, they use
	// Token, or nothing if the API is open to everybody on the host.
	Certificates func() bool
	// AcceptsOld reports whether an old secret or authority is still accepted; nil: no.
	AcceptsOld func() bool
	// Now returns the time by which tokens expire; nil: that of this node.
	Now func() time.Time
	// Hosts are the host names under which clients may call the API. IP addresses and localhost are
	// always accepted.
	Hosts []string
	// ToLeader sends forwarded requests. If it is nil, the server uses plain HTTP.
	ToLeader http.RoundTripper
	Metrics  http.Handler // answers GET /metrics; nil: not found
	Archive  Archive      // nil: no transactions are saved
	// Files keeps the sessions of browsers; nil: they end with the process.
	Files interface {
		Load(name string, into any) error
		Save(name string, value any) error
	}
	// Pages are the files of the web UI; nil: none.
	Pages      fs.FS
	ProxyLogin *ProxyLogin // nil: none
	// Orchestrator serves orchestrator's API. With OrchestratorReadOnly, it changes nothing.
	Orchestrator, OrchestratorReadOnly bool
}

// NewHandler returns the HTTP handler for the API of a node. The declaration of each endpoint in
// package api has the role that it requires.
func NewHandler(node Node, options Options, log *slog.Logger) http.Handler {
	return newServer(node, options, log).handler()
}

// maxTurns is how many requests of users are processed at the same time. Each one that takes longer
// than a moment makes room for the next.
const maxTurns = 2

type server struct {
	Options
	node Node
	log  *slog.Logger
	// needs is the role that each route requires, by pattern.
	needs map[string]access.Role
	// drainRoutes are the patterns that also accept the role drain.
	drainRoutes []string
	failures    access.Failures
	wait        func(context.Context, time.Duration) bool // delays the answer to a failed login
	// patience is how long a request waits for the leader if this node can answer it too.
	patience time.Duration
	readTime time.Duration // how long a client may take to read a part of an answer
	streams  streamCounts
	sessions sessions
	// turns limits how many requests of users use the CPU, so that reports do not wait for them.
	turns, changeTurns async.Limit
	agentTurns         async.Limit  // for large requests of agents
	waiting            sync.Map     // by the name of a caller: a chan struct{} with its requests that wait for turns
	unsent             atomic.Int64 // size of the answers to users that are being sent, in bytes
}

func newServer(node Node, options Options, log *slog.Logger) *server {
	if options.ToLeader == nil {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		transport.Proxy = nil // sidecars connect to each other directly, not through a web proxy
		options.ToLeader = transport
	}
	if options.Certificates == nil {
		options.Certificates = func() bool { return false }
	}
	if options.Now == nil {
		options.Now = time.Now
	}
	if options.Metrics == nil {
		options.Metrics = http.NotFoundHandler()
	}
	s := &server{Options: options, node: node, log: log, needs: map[string]access.Role{}, wait: async.Sleep,
		patience: 2 * time.Second, readTime: 30 * time.Second,
		turns: make(async.Limit, maxTurns), changeTurns: make(async.Limit, maxTurns),
		agentTurns: make(async.Limit, maxLargeAgentBodies)}
	s.loadSessions()
	return s
}

// write sends an answer as JSON.
func (s *server) write(w http.ResponseWriter, status int, out any) {
	status, raw := s.encode(status, out)
	s.send(w, status, raw)
}

const (
	// maxUnsent limits the large answers in memory, in bytes. Many clients may read them slowly.
	maxUnsent = 64 << 20
	// largeAnswer is the size above which an answer is refused because of others.
	largeAnswer = 64 << 10
)

// writeToUser is like write, but refuses a large answer while other users do not read theirs.
func (s *server) writeToUser(w http.ResponseWriter, status int, out any) {
	status, raw := s.encode(status, out)
	size := int64(len(raw))
	others := s.unsent.Add(size) - size
	defer s.unsent.Add(-size)
	if size > largeAnswer && others > maxUnsent {
		status, raw = s.encode(http.StatusServiceUnavailable,
			api.ErrorReply{Error: s.node.Name() + " is busy sending responses to slow API clients; try again, or use another " +
				"node"})
	}
	s.send(w, status, raw)
}

// encode returns an answer as JSON. An encoding error gives status 500, not an incomplete answer.
func (s *server) encode(status int, out any) (int, []byte) {
	raw, err := json.Marshal(out)
	if err != nil {
		s.log.Error("answer not encoded", "error", err)
		return http.StatusInternalServerError,
			[]byte(`{"error":"the response could not be encoded as JSON; this is a bug in Remora (see its log)"}`)
	}
	return status, raw
}

func (s *server) send(w http.ResponseWriter, status int, raw []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, err := w.Write(raw)
	if err == nil {
		_, err = io.WriteString(w, "\n")
	}
	if err != nil {
		s.log.Debug("answer not delivered", "error", err)
	}
}

// stream encodes and sends a status cluster by cluster. The status of thousands of clusters has
// several megabytes, and the leader would otherwise keep all of them in memory.
func (s *server) stream(w http.ResponseWriter, st api.Status) {
	clusters := st.Clusters
	st.Clusters = st.Clusters[:0]
	raw, err := json.Marshal(st)
	if err != nil || !bytes.HasSuffix(raw, []byte("[]}")) { // the list of clusters is the last field, or null
		st.Clusters = clusters
		s.write(w, http.StatusOK, st)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	out := json.NewEncoder(w)
	_, err = w.Write(raw[:len(raw)-len("]}")])
	for i := range clusters {
		if i > 0 && err == nil {
			_, err = io.WriteString(w, ",")
		}
		if err == nil {
			err = out.Encode(&clusters[i])
		}
	}
	if err == nil {
		_, err = io.WriteString(w, "]}\n")
	}
	if err != nil {
		s.log.Debug("status not delivered", "error", err)
		panic(http.ErrAbortHandler) // closes the connection, so that the client notices the incomplete answer
	}
}

// fail answers with the status code for an error of the [Node].
func (s *server) fail(w http.ResponseWriter, r *http.Request, err error) {
	status := http.StatusInternalServerError
	reply := api.ErrorReply{Error: topology.ErrorText(err)}
	var refused *api.RefusedError
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &refused):
		status, reply.Refusals, reply.Checks = http.StatusConflict, slices.Clone(refused.Refusals), refused.Checks
		catalogue.CompleteRefusals(r.PathValue("cluster"), reply.Refusals)
	case errors.Is(err, ledger.ErrOldFormat):
		status = http.StatusConflict
	case errors.As(err, &tooLarge):
		status = http.StatusRequestEntityTooLarge
		reply.Error = fmt.Sprintf("%v: the body is longer than %d KiB", api.ErrBadInput, tooLarge.Limit>>10)
	case errors.Is(err, api.ErrBadInput):
		status = http.StatusBadRequest
	case errors.Is(err, api.ErrForbidden):
		status = http.StatusForbidden
	case errors.Is(err, api.ErrNotFound):
		status = http.StatusNotFound
	case errors.Is(err, api.ErrNoLeader), errors.Is(err, api.ErrNotLeader):
		status = http.StatusServiceUnavailable
	}
	s.log.Debug("request failed", "method", r.Method, "path", fmt.Sprintf("%.200s", r.URL.Path), "status", status,
		"error", err)
	s.write(w, status, reply)
}
