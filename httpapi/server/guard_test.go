package server

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/peer"

	"github.com/remora-ha/remora/api"
)

// askOnly sends a request and does not read the answer.
func askOnly(t *testing.T, s *httptest.Server, path string) {
	t.Helper()
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
}

// Otherwise three such clients would prevent that Prometheus gets the metrics.
func TestAClientThatDoesNotReadLosesItsConnection(t *testing.T) {
	failed := make(chan error, 1)
	s := newServer(leading(), Options{Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for {
			if _, err := w.Write(make([]byte, 1<<20)); err != nil {
				failed <- err
				return
			}
		}
	})}, slog.New(slog.DiscardHandler))
	s.readTime = 50 * time.Millisecond
	askOnly(t, serveHandler(t, s.handler()), "/metrics")
	select {
	case <-failed:
	case <-time.After(10 * time.Second):
		t.Error("the server still waits for the client")
	}
}

func TestAnswersThatNobodyReadsTakeLittleMemory(t *testing.T) {
	n := leading()
	n.recoveries = []model.Recovery{{Error: strings.Repeat("x", maxUnsent/2)}}
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	web := serveHandler(t, s.handler())
	for range 2 {
		askOnly(t, web, "/v1/recoveries")
	}
	for end := time.Now().Add(10 * time.Second); s.unsent.Load() <= maxUnsent; {
		if time.Now().After(end) {
			t.Fatalf("%d bytes wait", s.unsent.Load())
		}
		runtime.Gosched()
	}
	if got := ask(t, web.URL, "GET", "/v1/recoveries", "", nil); got.status != http.StatusServiceUnavailable {
		t.Errorf("another large answer: %d", got.status)
	}
	if got := ask(t, web.URL, "GET", "/v1/events", "", nil); got.status != http.StatusOK {
		t.Errorf("a small answer: %d %s", got.status, got.sentence)
	}
}

func TestHeartbeatsAndOperatorsDoNotWaitForReaders(t *testing.T) {
	n := leading()
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	web := serveHandler(t, s.handler())
	for range maxTurns {
		s.turns <- struct{}{}
	}
	c := client(t, web, "")
	if _, err := (peer.Client{Client: c}).SubmitReport(t.Context(), peer.Report{Node: "n2"}); err != nil {
		t.Error(err)
	}
	if got := ask(t, web.URL, "POST", "/v1/clusters/main/acknowledge", `{"by": "ana"}`, nil); got.status != 204 {
		t.Errorf("an operator's request: %d %s", got.status, got.sentence)
	}
	n.requests()
	soon, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := api.GetFleet.Send(soon, c); err == nil || len(n.requests()) > 0 {
		t.Errorf("a user did not wait: %v", err)
	}
	<-s.turns
	n.feed = newFeed()
	for range 2 {
		if status, _ := follow(t, web, "/v1/fleet", ""); status != http.StatusOK || len(s.turns) >= maxTurns {
			t.Errorf("a stream: %d, %d turns", status, len(s.turns))
		}
	}
	if _, err := api.GetFleet.Send(t.Context(), c); err != nil {
		t.Error(err)
	}
}

func TestLargeRequestsOfAgentsTakeTurns(t *testing.T) {
	s := newServer(leading(), Options{}, slog.New(slog.DiscardHandler))
	for _, path := range []string{"/agent/v1/report", "/agent/v1/routes"} {
		r := httptest.NewRequestWithContext(t.Context(), "POST", path, bytes.NewReader(make([]byte, smallAgentBody+1)))
		s.serveAgent(httptest.NewRecorder(), r, caller{}, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			before := len(s.agentTurns)
			callerOf(r).endTurn()
			if kept, _ := io.ReadAll(r.Body); before != 1 || len(s.agentTurns) != 0 || len(kept) > 0 {
				t.Errorf("%s took %d turns, and keeps %d turns and %d bytes", path, before, len(s.agentTurns), len(kept))
			}
		}))
	}
}
