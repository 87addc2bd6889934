package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
)

// fakeNode is an [api.Node] that records the requests and returns the answers of the test.
type fakeNode struct {
	unreadable  error
	server.Node // nil: the commands do not use the other methods
	name        string
	leader      string // base URL of another node; "" and !leads: none is known
	leads       bool

	status  api.Status
	reply   api.RecoveryReply
	refused error
	// rejoinFails is the error of a rejoin that fails after its start.
	rejoinFails error
	// history are the successive answers of Recoveries. The last one is repeated.
	history [][]model.Recovery

	mu        sync.Mutex
	asked     []api.RecoveryRequest
	acks      []api.AcknowledgeRequest
	downtimes []api.DowntimeRequest
	pauses    []string
	submits   []bool
	stored    []topology.Stored
	forgotten []topology.Addr
	transfers []api.LeaderRequest
	rejoins   []api.OperationRequest
	nodes     []string
	reports   []diagnostics.Report // the successive answers of Examine; the last one is repeated
	repairs   []api.FixRequest
	tokens    []ledger.Token
	events    *ledger.Events
	recorded  chan struct{} // closed after the next change of events; nil: they do not change
}

func (n *fakeNode) Routes() []server.Route {
	return []server.Route{
		server.Command(api.Acknowledge, n.Acknowledge), server.Command(api.SetDowntime, n.Downtime),
		server.Call(api.PauseFleet, n.Pause), server.Call(api.PauseCluster, n.Pause),
		server.Command(api.ResumeFleet, n.Resume), server.Command(api.ResumeCluster, n.Resume),
		server.Call(api.ManageCluster, n.Manage), server.Call(api.ReleaseCluster, n.Release),
		server.Call(api.TransferLeadership, n.TransferLeadership), server.Call(api.UpgradeFleet, n.Upgrade),
		server.Query(api.ListNodes, n.Nodes), server.Command(api.RemoveNode, n.RemoveNode),
		server.Action(api.ConfirmFenced, n.ConfirmFenced), server.Action(api.SendTestEvent, n.TestWebhook),
		server.Query(api.GetSnapshot, n.Snapshot), server.Call(api.ApplyFix, n.ApplyFix),
	}
}

func (n *fakeNode) Name() string           { return n.name }
func (n *fakeNode) Leader() (string, bool) { return n.leader, n.leads }

func (n *fakeNode) Status(clusters ...string) api.Status {
	s := n.status
	if len(clusters) > 0 {
		s.Clusters = slices.DeleteFunc(slices.Clone(s.Clusters), func(c api.ClusterStatus) bool {
			return !slices.Contains(clusters, c.Name)
		})
	}
	return s
}

func (n *fakeNode) Unreadable() error    { return n.unreadable }
func (n *fakeNode) Health() (_, _ error) { return nil, nil }
func (n *fakeNode) Cluster(name string) (api.ClusterStatus, error) {
	for _, c := range n.status.Clusters {
		if c.Name == name {
			return c, nil
		}
	}
	return api.ClusterStatus{}, api.ErrNotFound
}
func (n *fakeNode) SubmitReport(context.Context, peer.Report) (peer.ReportReply, error) {
	return peer.ReportReply{}, nil
}
func (n *fakeNode) Probe(context.Context, peer.ProbeRequest) (peer.ProbeReply, error) {
	return peer.ProbeReply{}, nil
}

func (n *fakeNode) Snapshot(_ context.Context, cluster string) (model.Input, error) {
	if cluster != "main" {
		return model.Input{}, api.ErrNotFound
	}
	rules := policy.Default()
	rules.Hooks.BeforeFailover = []policy.Hook{{Command: "may-fail-over {failureClusterAlias} {failedHost}"}}
	return model.Input{
		Version: model.InputVersion,
		Snapshot: topology.Snapshot{Cluster: cluster, TakenAt: noon, Observers: []string{"r1"},
			Route: topology.Route{Cluster: cluster, Epoch: 42, Writer: "a:3306", Mode: topology.Open}},
		Policy: rules,
	}, nil
}

func (n *fakeNode) Topology(cluster string) (topology.Snapshot, bool, error) {
	c, err := n.Snapshot(context.Background(), cluster)
	return c.Snapshot, !n.leads, err
}

func (n *fakeNode) Recover(_ context.Context, _ string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.asked = append(n.asked, r)
	if r.DryRun {
		return n.reply, nil
	}
	return api.RecoveryReply{Recovery: r.ID}, n.refused
}

func (n *fakeNode) Recoveries() []model.Recovery {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.history) == 0 {
		return []model.Recovery{}
	}
	now := n.history[0]
	if len(n.history) > 1 {
		n.history = n.history[1:]
	}
	return now
}

func (n *fakeNode) Acknowledge(_ context.Context, _ string, r api.AcknowledgeRequest) error {
	n.acks = append(n.acks, r)
	return n.refused
}

func (n *fakeNode) Downtime(_ context.Context, _ string, r api.DowntimeRequest) error {
	n.downtimes = append(n.downtimes, r)
	for _, c := range n.status.Clusters {
		for i := range c.Servers {
			c.Servers[i].ServesReads = c.Servers[i].ServesReads && c.Servers[i].Addr != r.Server
		}
	}
	return n.refused
}

func (n *fakeNode) Pause(_ context.Context, cluster string, r api.PauseRequest) (api.PauseReply, error) {
	n.pauses = append(n.pauses, fmt.Sprintf("pause %s for %s: %s, %s", cluster, r.For, r.Reason, r.By))
	return api.PauseReply{Running: []string{"main-16"}}, n.refused
}

func (n *fakeNode) Resume(_ context.Context, cluster string, r api.ResumeRequest) error {
	n.pauses = append(n.pauses, fmt.Sprintf("resume %s: %s", cluster, r.By))
	return n.refused
}

func (n *fakeNode) Manage(_ context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error) {
	n.pauses = append(n.pauses, fmt.Sprintf("take over %s: %s, %v", cluster, r.By, r.DryRun))
	return api.ManageReply{ManagePlan: model.ManagePlan{
		Changes: []model.ManageChange{{Node: "r1",
			Description: "a:3306 in hostgroup 20: missing, expected OFFLINE_HARD"}},
		Warnings: []string{"Stop the tool that controls the cluster now."},
	}}, n.refused
}

func (n *fakeNode) BeginOperation(_ context.Context, cluster string, r api.OperationRequest) (model.Operation, error) {
	n.rejoins = append(n.rejoins, r)
	op := model.Operation{Cluster: cluster, Order: r.Order, State: model.OperationRunning}
	switch {
	case !r.DryRun:
		op.ID = cluster + "-op1"
	case r.Kind == model.RejoinServer:
		op.Plan, op.RowsToRevert = []model.Step{{Kind: model.Revert, Target: r.Server, Reason: "it holds 5 transactions"}}, 7
	}
	return op, n.refused
}

// Operations returns the result of the last request.
func (n *fakeNode) Operations(cluster string) (model.Operations, error) {
	op := model.Operation{ID: cluster + "-op1", Cluster: cluster, Order: n.rejoins[len(n.rejoins)-1].Order,
		State: model.OperationSucceeded}
	if n.rejoinFails != nil {
		op.State, op.Message = model.OperationFailed, n.rejoinFails.Error()
	}
	return model.Operations{op}, nil
}

func (n *fakeNode) Forget(_ context.Context, _ string, a topology.Addr) error {
	n.forgotten = append(n.forgotten, a)
	return n.refused
}

func (n *fakeNode) TransferLeadership(_ context.Context, _ string, r api.LeaderRequest) (api.LeaderReply, error) {
	n.transfers = append(n.transfers, r)
	if r.To == "" {
		r.To = "r3"
	}
	return api.LeaderReply{From: "r1", To: r.To}, n.refused
}

func (n *fakeNode) Nodes(context.Context, string) (api.NodeList, error) {
	return api.NodeList{Nodes: n.status.Nodes}, nil
}

func (n *fakeNode) RemoveNode(_ context.Context, name string, _ api.RemoveRequest) error {
	n.nodes = append(n.nodes, "remove "+name)
	return n.refused
}

func (n *fakeNode) ConfirmFenced(_ context.Context, name string) error {
	n.nodes = append(n.nodes, "fenced "+name)
	return n.refused
}

func (n *fakeNode) KV(_ context.Context, _ string, submit bool, _ string) ([]topology.Stored, error) {
	n.submits = append(n.submits, submit)
	return n.stored, n.refused
}

func (n *fakeNode) Examine(context.Context, string) (diagnostics.Report, error) {
	r := n.reports[0]
	if len(n.reports) > 1 {
		n.reports = n.reports[1:]
	}
	return r, n.refused
}

func (n *fakeNode) ApplyFix(_ context.Context, _ string, r api.FixRequest) (api.FixReply, error) {
	n.repairs = append(n.repairs, r)
	var reply api.FixReply
	for _, fix := range r.Fixes {
		reply.Results = append(reply.Results, api.FixResult{Fix: fix})
	}
	return reply, n.refused
}

func (n *fakeNode) ExamineNode(context.Context) (doctor.Node, error) { return doctor.Node{}, nil }
func (n *fakeNode) PinnedSessions(context.Context) ([]diagnostics.PinnedSessions, error) {
	return nil, nil
}
func (n *fakeNode) PrepareProxy(context.Context, peer.PrepareRequest) error { return nil }

func (*fakeNode) AttemptPause(context.Context, peer.AttemptRequest) (peer.AttemptReply, error) {
	return peer.AttemptReply{}, nil
}
func (n *fakeNode) FixProxy(context.Context, diagnostics.Fix) error { return nil }

func (n *fakeNode) Tokens() []ledger.Token { return n.tokens }

func (n *fakeNode) TestWebhook(_ context.Context, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes = append(n.nodes, "webhook "+name)
	return nil
}

func (n *fakeNode) Events() (*ledger.Events, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.events, n.recorded
}

// record replaces the events.
func (n *fakeNode) record(log *ledger.Events) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.recorded != nil {
		close(n.recorded)
	}
	n.events, n.recorded = log, make(chan struct{})
}

func (n *fakeNode) CreateToken(_ context.Context, t ledger.Token) error {
	if n.refused == nil {
		n.tokens = append(n.tokens, t)
	}
	return n.refused
}

func (n *fakeNode) RevokeToken(_ context.Context, name string) error {
	n.tokens = slices.DeleteFunc(n.tokens, func(t ledger.Token) bool { return t.Name == name })
	return n.refused
}

// handler returns the API of the node for use without a network.
func (n *fakeNode) handler() http.Handler {
	return server.NewHandler(n, server.Options{Hosts: []string{"r1", "r2", "r3"}, Archive: archive{}},
		slog.New(slog.DiscardHandler))
}

// serve starts an HTTP server with the API of the node, and returns its URL.
func (n *fakeNode) serve(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(n.handler())
	t.Cleanup(s.Close)
	return s.URL
}

// wire replaces the network in tests with virtual time. It contains the handler of each host. Other
// hosts refuse connections.
type wire map[string]http.Handler

func (w wire) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	h, ok := w[r.URL.Host]
	if !ok {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	rec := httptest.NewRecorder()
	h.ServeHTTP(rec, r)
	if rec.Code == lostAnswer {
		return nil, io.ErrUnexpectedEOF
	}
	return rec.Result(), nil
}

// lostAnswer is a status code with which a handler simulates a connection that breaks before the
// answer.
const lostAnswer = 999

// loseAnswers executes all POST requests, but the first answers get lost.
func loseAnswers(times int, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && times > 0 {
			times--
			h.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(lostAnswer)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// outcome is the exit code and the output of a command.
type outcome struct {
	code     int
	out, err string
}

// cli is the environment in which a test runs commands.
type cli struct {
	env         map[string]string
	in          string
	interactive bool
	live        bool
	transport   http.RoundTripper
	ctx         context.Context
	reader      io.Writer // also gets stdout while the command runs; can be nil
}

func (c cli) run(t *testing.T, args ...string) outcome {
	t.Helper()
	var out, errs bytes.Buffer
	a := &app{
		in: strings.NewReader(c.in), out: &out, err: &errs, interactive: c.interactive, live: c.live, zone: time.UTC,
		getenv: func(key string) string { return c.env[key] }, transport: c.transport,
		newID: func() string { return "S1" }, user: func() string { return "alice" },
	}
	if c.reader != nil {
		a.out = io.MultiWriter(&out, c.reader)
	}
	ctx := c.ctx
	if ctx == nil {
		ctx = t.Context()
	}
	code := a.run(ctx, args)
	return outcome{code, out.String(), errs.String()}
}

// want checks the exit code, and that the output contains each of the texts.
func (o outcome) want(t *testing.T, code int, texts ...string) {
	t.Helper()
	if o.code != code {
		t.Errorf("exit code %d, want %d", o.code, code)
	}
	for _, text := range texts {
		if !strings.Contains(o.out+o.err, text) && !strings.Contains(strings.Join(strings.Fields(o.out), " "), text) {
			t.Errorf("the output lacks %q", text)
		}
	}
	if t.Failed() {
		t.Logf("stdout:\n%s\nstderr:\n%s", o.out, o.err)
	}
}

func (n *fakeNode) PlanRelease(context.Context, string) ([]string, error) { return nil, nil }

func (n *fakeNode) Release(_ context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error) {
	n.pauses = append(n.pauses, fmt.Sprintf("release %s: %s, %v", cluster, r.By, r.DryRun))
	return api.ManageReply{ManagePlan: model.ManagePlan{
		Changes:  []model.ManageChange{{Node: "r1", Description: "remove query rule 1"}},
		Warnings: []string{"The heartbeat table remains on the servers."},
	}}, n.refused
}

func (n *fakeNode) Upgrade(_ context.Context, _ string, r api.UpgradeRequest) (api.UpgradeReply, error) {
	n.pauses = append(n.pauses, fmt.Sprintf("upgrade: %v", r.DryRun))
	return api.UpgradeReply{From: 1, To: 2}, n.refused
}

func (n *fakeNode) LastKnownEvents() *ledger.Events { log, _ := n.Events(); return log }
