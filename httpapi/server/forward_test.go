package server

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/peer"
)

// atLeader contains requests that only a leader can answer.
var atLeader = map[string]func(context.Context, *api.Client) error{
	"snapshot": func(ctx context.Context, c *api.Client) error {
		_, err := api.GetSnapshot.Send(ctx, c, "main")
		return err
	},
	"recover": func(ctx context.Context, c *api.Client) error {
		_, err := c.Recover(ctx, "main", api.RecoveryRequest{Request: model.Request{Kind: model.KindFailover}})
		return err
	},
	"kv": func(ctx context.Context, c *api.Client) error { _, err := c.KV(ctx, "main", true); return err },
	"transfer": func(ctx context.Context, c *api.Client) error {
		_, err := api.TransferLeadership.Send(ctx, c, api.LeaderRequest{})
		return err
	},
	"repair": func(ctx context.Context, c *api.Client) error {
		_, err := api.ApplyFix.Send(ctx, c, api.FixRequest{})
		return err
	},
	"forget": func(ctx context.Context, c *api.Client) error {
		return api.ForgetServer.Send(ctx, c, "main", "db1:3306")
	},
}

func TestWithoutALeaderAFollowerAnswersSomeRequests(t *testing.T) {
	dead := httptest.NewServer(http.NotFoundHandler())
	dead.Close()
	for name, tc := range map[string]struct{ leader, want string }{
		"none known": {"", "no leader: n2 cannot forward the request. To elect a leader, a majority of the voters must be able to " +
			"reach each other"},
		"nobody listens": {dead.URL, "no leader: n2 got no response from the leader at " + dead.URL + ": " +
			dead.Listener.Addr().String() + ": it refused the connection"},
		"a bad address":    {"http://a b", `no leader: n2 got no response from the leader at http://a b: parse`},
		"an empty address": {"http://", "no leader: n2 got no response from the leader at http://: "},
	} {
		t.Run(name, func(t *testing.T) {
			n := &fakeNode{name: "n2", leader: tc.leader, status: api.Status{Node: "n2"}}
			c := client(t, serve(t, n, ""), "")
			for what, do := range atLeader {
				if err := do(t.Context(), c); !errors.Is(err, api.ErrNoLeader) || !strings.Contains(err.Error(), tc.want) {
					t.Errorf("%s: %v, want %s", what, err, tc.want)
				}
			}
			wantAsked(t, n)
			status, err := api.GetStatus.Send(t.Context(), c)
			wantAnswer(t, n.status, status, err)
			list, err := c.Recoveries(t.Context())
			wantAnswer(t, []model.Recovery{}, list, err)
			tree, err := api.GetTopology.Send(t.Context(), c, "main")
			if err != nil || tree.Node != "n2" {
				t.Errorf("the topology of node %q: %v", tree.Node, err)
			}
			report, err := c.Examine(t.Context(), "main") // operators need the checks also without a leader
			wantAnswer(t, n.report, report, err)
		})
	}
}

// If two nodes each consider the other one the leader, they must forward a request only once.
func TestARequestIsForwardedOnce(t *testing.T) {
	a, b := &fakeNode{name: "a"}, &fakeNode{name: "b", status: api.Status{Node: "b"}}
	var passed atomic.Int32
	count := func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			passed.Add(1)
			h.ServeHTTP(w, r)
		})
	}
	log := slog.New(slog.DiscardHandler)
	atA, atB := serveHandler(t, count(NewHandler(a, Options{}, log))),
		serveHandler(t, count(NewHandler(b, Options{}, log)))
	a.leader, b.leader = atB.URL, atA.URL
	c := client(t, atA, "")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for what, do := range atLeader {
		passed.Store(0)
		err := do(ctx, c)
		want := "no leader: a forwarded the request to b, which is no longer the leader; try again after the election"
		if !errors.Is(err, api.ErrNoLeader) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", what, err, want)
		}
		if n := passed.Load(); n != 2 {
			t.Errorf("%s: %d nodes were asked, want 2", what, n)
		}
	}
	status, err := api.GetStatus.Send(t.Context(), c)
	wantAnswer(t, b.status, status, err)
	wantAsked(t, a)
}

// Followers do not forward requests between sidecars. For example, the error for a report tells
// the sender that this node is not the leader.
func TestAFollowerAnswersSidecarsItself(t *testing.T) {
	n := leading()
	follower := leading()
	follower.leads, follower.leader, follower.err = false, serve(t, n, "").URL, api.ErrNotLeader
	c := client(t, serve(t, follower, ""), "")
	if _, err := (peer.Client{Client: c}).SubmitReport(t.Context(), peer.Report{Node: "n3"}); !errors.Is(err,
		api.ErrNoLeader) {
		t.Errorf("report: %v", err)
	}
	if _, err := (peer.Client{Client: c}).Probe(t.Context(), peer.ProbeRequest{Cluster: "main"}); err == nil {
		t.Error("probe: no error")
	}
	follower.err = nil
	examined, err := (peer.Client{Client: c}).ExamineNode(t.Context())
	wantAnswer(t, follower.examined, examined, err)
	fix := filled[diagnostics.Fix]()
	kept, err := (peer.Client{Client: c}).PinnedSessions(t.Context())
	wantAnswer(t, follower.kept, kept, err)
	wantAnswer(t, nil, error(nil), (peer.Client{Client: c}).FixProxy(t.Context(), fix))
	wantAnswer(t, nil, error(nil), (peer.Client{Client: c}).PrepareProxy(t.Context(),
		peer.PrepareRequest{Cluster: "main"}))
	wantAsked(t, n)
	wantAsked(t, follower, peer.Report{Node: "n3"}, peer.ProbeRequest{Cluster: "main"}, "node", "sessions", fix,
		peer.PrepareRequest{Cluster: "main"})
}

// If the leader does not respond, the follower answers the status request itself. Other requests
// end at the deadline of the client, also those from the follower to the leader.
func TestALeaderThatDoesNotRespond(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	left := make(chan struct{})
	leader := serveHandler(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/snapshot") {
			cancel() // the client gives up while the leader has its request
			defer close(left)
		}
		<-r.Context().Done()
	}))
	n := &fakeNode{name: "n2", leader: leader.URL, status: api.Status{Node: "n2"}}
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	s.patience = 50 * time.Millisecond
	c := client(t, serveHandler(t, s.handler()), "")
	status, err := api.GetStatus.Send(t.Context(), c)
	wantAnswer(t, n.status, status, err)

	if _, err := api.GetSnapshot.Send(ctx, c, "main"); !errors.Is(err, context.Canceled) {
		t.Errorf("%v, want a cancellation", err)
	}
	select {
	case <-left:
	case <-time.After(10 * time.Second):
		t.Error("the follower still waits for the leader")
	}
}

// If the leader fails during its answer, the client must get an error and not an incomplete answer.
func TestALeaderThatFailsDuringItsAnswer(t *testing.T) {
	leader := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte(`{"cluster": "main"}`))
	}))
	quiet := httptest.NewUnstartedServer(NewHandler(&fakeNode{name: "n2", leader: leader.URL}, Options{},
		slog.New(slog.DiscardHandler)))
	quiet.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	quiet.Start()
	t.Cleanup(quiet.Close)
	_, err := api.GetSnapshot.Send(t.Context(), client(t, quiet, ""), "main")
	if err == nil || !strings.Contains(err.Error(), "GET "+quiet.URL+"/v1/clusters/main/snapshot: ") {
		t.Errorf("%v", err)
	}
}
