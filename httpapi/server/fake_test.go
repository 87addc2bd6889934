package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeNode is a [Node] that records the requests and returns the answers of the test.
type fakeNode struct {
	unreadable error
	name       string
	leader     string // base URL of the leader's API
	leads      bool
	err        error // returned by all methods with an error result

	hangs, unready error // returned by Health

	heartbeat   peer.ReportReply
	probe       peer.ProbeReply
	status      api.Status
	fleet       api.Fleet
	cluster     api.ClusterStatus
	feed        Feed
	snapshot    model.Input
	recovery    api.RecoveryReply
	recoveries  []model.Recovery
	stored      []topology.Stored
	transferred api.LeaderReply
	report      diagnostics.Report
	repaired    api.FixReply
	examined    doctor.Node
	kept        []diagnostics.PinnedSessions

	mu     sync.Mutex
	asked  []any
	tokens []ledger.Token
	events *ledger.Events
	// changed is closed when events changes.
	changed chan struct{}
}

func (n *fakeNode) note(what ...any) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.asked = append(n.asked, what...)
	return n.err
}

// requests returns the requests since the last call.
func (n *fakeNode) requests() []any {
	n.mu.Lock()
	defer n.mu.Unlock()
	asked := n.asked
	n.asked = nil
	return asked
}

// Routes has all endpoints that the server leaves to its node. Their handlers record the parameter
// and the request.
func (n *fakeNode) Routes() (list []Route) {
	own := newServer(n, Options{}, slog.New(slog.DiscardHandler)).ownRoutes()
	replies := map[string]any{api.TransferLeadership.Pattern: n.transferred, api.ApplyFix.Pattern: n.repaired}
	for _, e := range api.Endpoints() {
		if slices.ContainsFunc(own, func(r route) bool { return r.Pattern == e.Pattern }) {
			continue
		}
		list = append(list, Route{e, func(_ context.Context, name string, request any) (any, error) {
			if e.Pattern == api.GetSnapshot.Pattern {
				return n.Snapshot(name)
			}
			if reply, ok := replies[e.Pattern]; ok {
				return reply, n.note(name, request)
			}
			return e.Reply, n.note(name, request)
		}})
	}
	return list
}

func (n *fakeNode) Name() string { return n.name }

func (n *fakeNode) Leader() (string, bool) { return n.leader, n.leads }

func (n *fakeNode) Status(...string) api.Status { _ = n.note("status"); return n.status }

func (n *fakeNode) Unreadable() error { return n.unreadable }

func (n *fakeNode) Health() (alive, ready error) { return n.hangs, n.unready }

func (n *fakeNode) Fleet(context.Context) api.Fleet {
	_ = n.note("fleet")
	return n.fleet
}

func (n *fakeNode) FollowFleet() (Feed, error) { return n.feed, n.note("follow fleet") }

func (n *fakeNode) Cluster(name string) (api.ClusterStatus, error) {
	return n.cluster, n.note("cluster", name)
}

func (n *fakeNode) FollowCluster(name string) (Feed, error) {
	return n.feed, n.note("follow cluster", name)
}

func (n *fakeNode) SubmitReport(_ context.Context, h peer.Report) (peer.ReportReply, error) {
	return n.heartbeat, n.note(h)
}

func (n *fakeNode) Probe(_ context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	return n.probe, n.note(r)
}

// Snapshot knows only the cluster main.
func (n *fakeNode) Snapshot(cluster string) (model.Input, error) {
	if cluster != "main" {
		return model.Input{}, fmt.Errorf("cluster %q: %w; configured are main", cluster, api.ErrNotFound)
	}
	return n.snapshot, n.note("snapshot")
}

func (n *fakeNode) Topology(cluster string) (topology.Snapshot, bool, error) {
	c, err := n.Snapshot(cluster)
	return c.Snapshot, !n.leads, err
}

func (n *fakeNode) Recover(_ context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	return n.recovery, n.note(cluster, r)
}

func (n *fakeNode) Recoveries() []model.Recovery { _ = n.note("recoveries"); return n.recoveries }

func (n *fakeNode) Forget(_ context.Context, cluster string, instance topology.Addr) error {
	return n.note(cluster, instance)
}

func (n *fakeNode) Config() api.Config { return api.Config{} }

func (n *fakeNode) Configure(_ context.Context, r api.ConfigRequest) (api.ConfigReply, error) {
	return api.ConfigReply{}, n.note(r)
}

func (n *fakeNode) Definitions(context.Context) ([]string, error) { return nil, n.err }

func (n *fakeNode) Hello(_ context.Context, h peer.Hello) (peer.HelloReply, error) {
	return peer.HelloReply{}, n.note(h)
}

func (n *fakeNode) SubmitAgentReport(_ context.Context, h peer.AgentReport) (peer.AgentReply, error) {
	return peer.AgentReply{}, n.note(h)
}

func (n *fakeNode) AwaitRoutes(_ context.Context, r peer.RoutesRequest) (peer.Routes, error) {
	return peer.Routes{}, n.note(r)
}

func (n *fakeNode) KV(_ context.Context, cluster string, submit bool, _ string) ([]topology.Stored, error) {
	return n.stored, n.note(cluster, submit)
}

func (n *fakeNode) Examine(_ context.Context, cluster string) (diagnostics.Report, error) {
	return n.report, n.note("examine", cluster)
}

func (n *fakeNode) ExamineNode(context.Context) (doctor.Node, error) {
	return n.examined, n.note("node")
}

func (n *fakeNode) PinnedSessions(context.Context) ([]diagnostics.PinnedSessions, error) {
	return n.kept, n.note("sessions")
}

func (n *fakeNode) PrepareProxy(_ context.Context, r peer.PrepareRequest) error { return n.note(r) }

func (n *fakeNode) AttemptPause(_ context.Context, r peer.AttemptRequest) (peer.AttemptReply, error) {
	return peer.AttemptReply{}, n.note(r)
}

func (n *fakeNode) FixProxy(_ context.Context, fix diagnostics.Fix) error { return n.note(fix) }

func (n *fakeNode) Events() (*ledger.Events, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.events, n.changed
}

// setEvents replaces the events and notifies all streams.
func (n *fakeNode) setEvents(log *ledger.Events) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.changed != nil {
		close(n.changed)
	}
	n.events, n.changed = log, make(chan struct{})
}

func (n *fakeNode) Tokens() []ledger.Token {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.tokens
}

func (n *fakeNode) CreateToken(_ context.Context, t ledger.Token) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tokens = append(slices.Clone(n.tokens), t)
	return n.err
}

func (n *fakeNode) RevokeToken(_ context.Context, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tokens = slices.DeleteFunc(slices.Clone(n.tokens), func(t ledger.Token) bool { return t.Name == name })
	return n.err
}

// leading returns a leader. All fields of its answers have a value.
func leading() *fakeNode {
	n := &fakeNode{name: "n1", leader: "http://127.0.0.1:1", leads: true}
	for _, v := range []any{&n.heartbeat, &n.probe, &n.status, &n.fleet, &n.cluster,
		&n.snapshot, &n.recovery, &n.recoveries,
		&n.stored, &n.transferred, &n.report, &n.repaired, &n.examined} {
		fill(reflect.ValueOf(v).Elem())
	}
	return n
}

// serve starts a server with the API of a node. It stops at the end of the test.
func serve(t *testing.T, n *fakeNode, token string) *httptest.Server {
	t.Helper()
	return serveWith(t, n, Options{Token: token}, slog.DiscardHandler)
}

// serveWith is like serve, with more options. Its answers to failed logins are not delayed.
func serveWith(t *testing.T, n *fakeNode, options Options, log slog.Handler) *httptest.Server {
	t.Helper()
	s := newServer(n, options, slog.New(log))
	s.wait = func(context.Context, time.Duration) bool { return true }
	return serveHandler(t, s.handler())
}

func serveHandler(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

// client returns a client with its own connections. They are closed at the end of the test.
func client(t *testing.T, s *httptest.Server, token string) *api.Client {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return api.NewClient(s.URL, token, transport)
}

// filled returns a value in which no field is zero.
func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem())
	return v
}

// fill sets every field to a value that is not zero.
func fill(v reflect.Value) {
	switch v.Interface().(type) {
	case topology.Addr:
		v.SetString("db1:3306")
		return
	case gtid.Set:
		v.Set(reflect.ValueOf(gtid.MustParse("0-1-5")))
		return
	case time.Time:
		v.Set(reflect.ValueOf(time.Date(2027, 1, 8, 3, 12, 44, 5000, time.UTC)))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			recursive := f.Type == reflect.PointerTo(v.Type())
			if f.IsExported() && f.Tag.Get("json") != "-" && !recursive { // "-": not part of the message
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("a \"text\" <ü>")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(1.5)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(7)
	case reflect.Int, reflect.Int64:
		v.SetInt(1_500_000)
	default:
		panic("fill does not know " + v.Type().String())
	}
}

// same compares GTID sets by their text.
var same = cmp.Options{cmp.Comparer(func(a, b gtid.Set) bool { return a.String() == b.String() }),
	cmp.Exporter(func(reflect.Type) bool { return true })}

// wantAsked checks the requests that the node has received since the last check.
func wantAsked(t *testing.T, n *fakeNode, want ...any) {
	t.Helper()
	if diff := cmp.Diff(want, n.requests(), same); diff != "" {
		t.Errorf("the node was asked something else (-want +asked):\n%s", diff)
	}
}

func wantAnswer[T any](t *testing.T, want, have T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, have, same); diff != "" {
		t.Errorf("the answer is another one (-want +have):\n%s", diff)
	}
}

func (n *fakeNode) PlanRelease(context.Context, string) ([]string, error) { return nil, nil }

func (n *fakeNode) BeginOperation(_ context.Context, cluster string, r api.OperationRequest) (model.Operation,
	error) {
	return model.Operation{Order: r.Order}, n.note(cluster, r)
}

func (n *fakeNode) Operations(string) (model.Operations, error) {
	return model.Operations{{ID: "main-op9", Order: model.Order{Kind: model.RollingRestart}}}, nil
}

func (n *fakeNode) ControlOperation(_ context.Context, cluster, id string, r api.ControlRequest) (model.Operation,
	error) {
	return model.Operation{ID: id}, n.note(cluster, r)
}

func (n *fakeNode) ClusterOf(topology.Addr) string { return "main" }

func (n *fakeNode) RouteOf(topology.Addr) (topology.Route, error) {
	return n.snapshot.Snapshot.Route, n.err
}

func (n *fakeNode) LastKnownEvents() *ledger.Events { log, _ := n.Events(); return log }
