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
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/report"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// events answers GET /v1/events from the ledger of this node, so it also works without a leader.
func (s *server) events(w http.ResponseWriter, r *http.Request) {
	q, err := readEventQuery(r)
	log, _ := s.node.Events()
	switch {
	case err != nil:
		s.fail(w, r, err)
	case !wantsStream(r):
		s.writeToUser(w, http.StatusOK, selectEvents(&q, s.node.LastKnownEvents()))
	case s.admitStream(w, r):
		defer s.streams.add(r, -1)
		feed := &eventFeed{node: s.node, q: q, began: time.Now()}
		if q.After != nil {
			feed.last = *q.After
		} else if log != nil {
			feed.last = log.Last
		}
		s.follow(w, r, feed)
	}
}

// report answers GET /v1/recoveries/{id}/report.
func (s *server) report(w http.ResponseWriter, r *http.Request) {
	format := r.URL.Query().Get("format")
	if !slices.Contains([]string{"", "markdown", "html"}, format) {
		s.fail(w, r, fmt.Errorf("%w: unknown format %.50q; use markdown or html", api.ErrBadInput, format))
		return
	}
	rec, err := s.recovery(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	in := report.Incident{Recovery: rec, History: s.recoveries(r)}
	for _, n := range s.node.Status().Nodes {
		if !n.Witness {
			in.Proxies = append(in.Proxies, n.Name)
		}
	}
	in.Events, _ = s.node.LastKnownEvents().After(0)
	var b bytes.Buffer
	content, write := "text/markdown; charset=utf-8", report.New(&in).Markdown
	if format == "html" {
		content, write = "text/html; charset=utf-8", report.New(&in).HTML
		w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	}
	if err := write(&b); err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", content)
	if _, err := w.Write(b.Bytes()); err != nil {
		s.log.Debug("answer not delivered", "error", err)
	}
}

func (s *server) rescuedFiles() []api.RescuedFile {
	if s.Archive == nil {
		return []api.RescuedFile{}
	}
	return s.Archive.RescuedFiles()
}

// rescuedFile answers GET /v1/rescued/{id} with SQL.
func (s *server) rescuedFile(w http.ResponseWriter, r *http.Request) {
	s.withRescued(w, r, func(_ string, content io.Reader) {
		w.Header().Set("Content-Type", "application/sql; charset=utf-8")
		w.Header().Set("Content-Disposition", "attachment")
		if _, err := io.Copy(w, content); err != nil {
			panic(http.ErrAbortHandler) // the client must not take a part for the whole file
		}
	})
}

// checkRescued answers GET /v1/rescued/{id}/check.
func (s *server) checkRescued(w http.ResponseWriter, r *http.Request) {
	s.withRescued(w, r, func(cluster string, content io.Reader) {
		handle(s, func(r *http.Request, _ none) (any, error) {
			return s.Archive.CheckRescued(r.Context(), cluster, content)
		})(w, r)
	})
}

// withRescued calls use with the file of a request, or forwards the request to the node that has
// it.
func (s *server) withRescued(w http.ResponseWriter, r *http.Request, use func(cluster string, content io.Reader)) {
	id, list := r.PathValue("id"), s.rescuedFiles()
	i := slices.IndexFunc(list, func(f api.RescuedFile) bool { return f.ID == id })
	if i < 0 {
		s.fail(w, r, fmt.Errorf("transaction file %.200q was %w; run `remora rescued list`", id, api.ErrNotFound))
		return
	}
	content, base, err := s.Archive.OpenRescued(list[i])
	switch {
	case err != nil:
		s.fail(w, r, err)
		return
	case base != "":
		s.forwardTo(w, r, base, func(err error) {
			s.fail(w, r, fmt.Errorf("node %s did not return the file %s: %w", list[i].Node, list[i].File, err))
		})
		return
	}
	defer content.Close()
	s.log.Info("saved transactions requested", "file", id, "by", callerOf(r).sign(""), "address", r.RemoteAddr)
	use(list[i].Cluster, content)
}

// Node is the sidecar that the server belongs to. The methods of [Client] with the same names send
// the requests, and are documented there.
type Node interface {
	PeerService
	Queries
	Operations
	Administration
	Trust
}

// PeerService answers the requests of other sidecars.
type PeerService interface {
	// SubmitReport processes the report of another sidecar. Only the leader can do that.
	SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error)
	Hello(ctx context.Context, h peer.Hello) (peer.HelloReply, error)
	Definitions(ctx context.Context) ([]string, error)
	SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error)
	AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error)
	PlanRelease(ctx context.Context, cluster string) ([]string, error)
	Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error)
	ExamineNode(ctx context.Context) (doctor.Node, error)
	PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error)
	PrepareProxy(ctx context.Context, r peer.PrepareRequest) error
	// DrainProxy makes one attempt to pause writes in this node's proxy.
	DrainProxy(ctx context.Context, r peer.DrainRequest) (peer.DrainReply, error)
	ProxySetup(ctx context.Context, r peer.SetupRequest) (*doctor.Setup, error)
	SubmitSetup(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error)
	FixProxy(ctx context.Context, fix diagnostics.Fix) error
}

// Queries answer the requests that change nothing.
type Queries interface {
	// Name returns the name of the node in the configuration.
	Name() string
	// Leader returns the base URL of the leader's API, or "" if no leader is known. If local is true,
	// this node is the leader.
	Leader() (base string, local bool)
	// Health returns why the process does not work, and why clients should not use its ProxySQL.
	Health() (alive, ready error)
	// Unreadable returns an error if the node has read only a part of its ledger.
	Unreadable() error
	// RouteOf returns the confirmed route of a server's cluster, and ClusterOf the name of that
	// cluster. Both are empty for an unknown server.
	RouteOf(instance topology.Addr) (topology.Route, error)
	ClusterOf(instance topology.Addr) string
	// Status returns what this node knows of the fleet. Only the leader knows everything.
	Status() api.Status
	// Fleet returns the overview of all clusters. FollowFleet returns its changes, and FollowCluster
	// those of the status of one cluster. Only the leader can do that.
	Fleet(ctx context.Context) api.Fleet
	FollowFleet() (Feed, error)
	Cluster(name string) (api.ClusterStatus, error)
	FollowCluster(name string) (Feed, error)
	Snapshot(cluster string) (model.Input, error)
	// Topology returns a snapshot of the servers of a cluster. If alone is true, it contains only
	// the observations of this node.
	Topology(cluster string) (s topology.Snapshot, alone bool, err error)
	Recoveries() []model.Recovery
	Examine(ctx context.Context, cluster string) (diagnostics.Report, error)
	// Events returns the events in the ledger of this node, and a channel that is closed when the
	// ledger changes.
	Events() (log *ledger.Events, changed <-chan struct{})
	// LastKnownEvents is for lists, not for streams: after a restart, some may be uncommitted.
	LastKnownEvents() *ledger.Events
	// Tokens returns the API tokens in the ledger of this node, with the hashes of their secrets.
	Tokens() []ledger.Token
}

// Operations carry out the requests of operators. Only the leader can do that.
type Operations interface {
	Recover(ctx context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error)
	Pause(ctx context.Context, cluster string, r api.PauseRequest) (api.PauseReply, error)
	Resume(ctx context.Context, cluster string, r api.ResumeRequest) error
	Manage(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error)
	TestHook(ctx context.Context, cluster string, r api.HookTestRequest) (model.HookResult, error)
	Release(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error)
	Upgrade(ctx context.Context, r api.UpgradeRequest) (api.UpgradeReply, error)
	Acknowledge(ctx context.Context, cluster string, r api.AcknowledgeRequest) error
	Downtime(ctx context.Context, cluster string, r api.DowntimeRequest) error
	BeginOperation(ctx context.Context, cluster string, r api.OperationRequest) (model.Operation, error)
	Operations(cluster string) (model.Operations, error)
	ControlOperation(ctx context.Context, cluster, id string, r api.ControlRequest) (model.Operation, error)
	SiteReport(ctx context.Context, cluster string, q api.SiteQuestion) (model.SiteReport, error)
	Cancel(ctx context.Context, cluster string, r api.CancelRequest) (api.CancelReply, error)
	SetWritable(ctx context.Context, cluster string, r api.WritableRequest) (api.WritableReply, error)
	ConfirmData(ctx context.Context, cluster string, r api.ConfirmDataRequest) error
	Trend(cluster string) (api.Trend, error)
	SetProperties(ctx context.Context, cluster string, r api.PropertiesRequest) error
	Forget(ctx context.Context, cluster string, instance topology.Addr) error
	TransferLeadership(ctx context.Context, r api.LeaderRequest) (api.LeaderReply, error)
	ConfirmFenced(ctx context.Context, name string) error
	KV(ctx context.Context, cluster string, submit bool) ([]topology.Stored, error)
	ApplyFix(ctx context.Context, r api.FixRequest) (api.FixReply, error)
	TestWebhook(ctx context.Context, name string) error
	CreateToken(ctx context.Context, t ledger.Token) error
	RevokeToken(ctx context.Context, name string) error
}

// Administration changes the nodes and the configuration of a fleet.
type Administration interface {
	Config() api.Config
	Configure(ctx context.Context, r api.ConfigRequest) (api.ConfigReply, error)
	Reload() (api.ReloadReply, error)
	Backup(ctx context.Context) (*ledger.State, error)
	Nodes() (api.NodeList, error)
	DrainNode(ctx context.Context, name string, r api.DrainRequest) error
	RemoveNode(ctx context.Context, name string, r api.RemoveRequest) error
}

// Archive gives access to the saved transactions of a fleet.
type Archive interface {
	// RescuedFiles returns the files in the ledger, the newest first.
	RescuedFiles() []api.RescuedFile
	// OpenRescued opens a file of this node. For that of another node, it returns the base URL of
	// that node's API instead.
	OpenRescued(f api.RescuedFile) (content io.ReadCloser, base string, err error)
	// CheckRescued compares the content of a file with the primary of a cluster.
	CheckRescued(ctx context.Context, cluster string, content io.Reader) (api.RescuedCheck, error)
}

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

// NewHandler returns the HTTP handler for the API of a node. The lists of routes in routes.go and
// tokens.go contain the role that each route requires.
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
