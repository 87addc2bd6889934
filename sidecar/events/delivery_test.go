package events_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/test/fake"
)

// receiver records the messages of the events that it accepted.
type receiver struct {
	*httptest.Server
	mu       sync.Mutex
	accepted []string
	status   func(message string) int // the answer
}

func receive(t *testing.T, status func(string) int) *receiver {
	r := &receiver{status: status}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		code := r.status(string(body))
		if code == http.StatusOK {
			r.accepted = append(r.accepted, string(body))
		}
		w.WriteHeader(code)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) want(t *testing.T, messages ...string) {
	t.Helper()
	fake.Await(t, "the events "+strings.Join(messages, ", "), func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Equal(r.accepted, messages)
	})
}

// record adds events to the ledger.
func record(t *testing.T, l *fake.Raft, messages ...string) {
	cmd := ledger.RecordEvents{}
	for _, m := range messages {
		cmd.Events = append(cmd.Events, event.Event{Kind: event.LeaderChanged, Message: m})
		if m == "old" {
			cmd.Events[0].At = time.Now().Add(-time.Hour)
		}
	}
	l.MustApply(t, ledger.Command{RecordEvents: &cmd})
}

// deliver runs a webhook until the returned function is called.
func deliver(t *testing.T, l *fake.Raft, w events.Webhook) (all *events.Webhooks, end func()) {
	t.Helper()
	// The template fails for the message "short".
	body, err := events.ParseBody(`{{if eq .Message "short"}}{{slice .Message 0 9}}{{end}}{{.Message}}`)
	if err != nil {
		t.Fatal(err)
	}
	w.Name, w.Body = "w", body
	all, err = events.NewWebhooks([]events.Webhook{w}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		all.Run(ctx, l, func(name string, id uint64) {
			l.MustApply(t, ledger.Command{RecordEvents: &ledger.RecordEvents{Delivered: map[string]uint64{name: id}}})
		})
	})
	end = func() { cancel(); running.Wait() }
	t.Cleanup(end)
	return all, end
}

func TestAReceiverThatFailsForATimeGetsAllEventsInOrder(t *testing.T) {
	l, calls := fake.NewRaft("n1"), 0
	r := receive(t, func(string) int {
		if calls++; calls == 2 || calls == 3 {
			return http.StatusServiceUnavailable
		}
		return http.StatusOK
	})
	record(t, l, "old")
	all, end := deliver(t, l, events.Webhook{URL: r.URL})
	fake.Await(t, "the start", func() bool { return l.State().Events.Delivered["w"] > 0 })
	record(t, l, "a", "b", "c")
	r.want(t, "a", "b", "c")
	fake.Await(t, "the record", func() bool { return l.State().Events.Delivered["w"] == l.State().Events.Last })
	if got := all.Totals()[0]; got.Delivered != 3 || got.Failed != 2 || got.Dropped != 0 {
		t.Errorf("%+v", got)
	}
	end()
	record(t, l, "d")
	deliver(t, l, events.Webhook{URL: r.URL}) // the next leader
	r.want(t, "a", "b", "c", "d")
}

func TestAnEventThatIsRefusedDoesNotBlockTheNext(t *testing.T) {
	l := fake.NewRaft("n1")
	r := receive(t, func(message string) int {
		if message == "bad" {
			return http.StatusBadRequest
		}
		return http.StatusOK
	})
	record(t, l, "old")
	all, _ := deliver(t, l, events.Webhook{URL: r.URL})
	fake.Await(t, "the start", func() bool { return l.State().Events.Delivered["w"] > 0 })
	for i, refused := range []string{"bad", "short"} {
		record(t, l, refused, "good")
		r.want(t, slices.Repeat([]string{"good"}, i+1)...)
		if got := all.Totals()[0]; int(got.Dropped) != i+1 {
			t.Errorf("%s: %+v", refused, got)
		}
	}
}

func TestEventsAreCountedWhileTheyWaitForAReceiver(t *testing.T) {
	l := fake.NewRaft("n1")
	r := receive(t, func(string) int { return http.StatusServiceUnavailable })
	record(t, l, "old")
	all, end := deliver(t, l, events.Webhook{URL: r.URL})
	waits := func(want int) {
		t.Helper()
		fake.Await(t, fmt.Sprintf("%d events to wait", want), func() bool { return all.Totals()[0].Waiting == want })
	}
	fake.Await(t, "the start", func() bool { return l.State().Events.Delivered["w"] > 0 })
	record(t, l, "a")
	waits(1)
	record(t, l, "b", "c")
	waits(3)
	end() // another node leads
	waits(0)
}

func TestRequestsAreSignedAndSecretsStaySecret(t *testing.T) {
	var seen http.Header
	var body []byte
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		seen = q.Header
		body, _ = io.ReadAll(q.Body)
		http.Redirect(w, q, "http://other.example.com/", http.StatusTemporaryRedirect)
	}))
	t.Cleanup(s.Close)
	all, err := events.NewWebhooks([]events.Webhook{{Name: "w", URL: s.URL + "/SECRET", Token: "TOKEN", Secret: "KEY"}},
		slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	known, err := all.Test(t.Context(), "w")
	if !known || err == nil || strings.Contains(err.Error(), "SECRET") || !strings.Contains(err.Error(), "redirects") {
		t.Errorf("%v, %v", known, err)
	}
	at, _, _ := strings.Cut(strings.TrimPrefix(seen.Get("Remora-Signature"), "t="), ",")
	seconds, err := time.ParseDuration(at + "s")
	if err != nil || seen.Get("Authorization") != "Bearer TOKEN" ||
		seen.Get("Remora-Signature") != events.Sign("KEY", time.Unix(int64(seconds.Seconds()), 0), body) {
		t.Errorf("%v", seen)
	}
}

// Everybody with the role read can see the errors.
func TestAnErrorContainsNoSecretThatTheReceiverRepeats(t *testing.T) {
	answer := ""
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = io.WriteString(conn, answer+"\r\n\r\nCannot POST "+q.RequestURI+" with "+q.Header.Get("Authorization"))
		_ = conn.Close()
	}))
	t.Cleanup(s.Close)
	all, err := events.NewWebhooks([]events.Webhook{{Name: "w", URL: s.URL + "/hooks/SECRET-PATH?key=SECRET%2FKEY",
		Token: "SECRET-TOKEN"}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ answer, want string }{
		{"HTTP/1.1 404 SECRET-PATH", `it answered 404 Not Found "Cannot POST /hooks/…?key=… with Bearer …"`},
		{"HTTP/1.1 404 " + strings.Repeat("x", 1<<20), "server response headers exceeded"},
		{"POST /hooks/SECRET-PATH HTTP/1.1", `malformed HTTP status code "/hooks/…"`},
		{"HTTP/1.1 308 x\r\nLocation: https://host:port/SECRET-PATH", `Location header "https://host:port/…"`},
		{"HTTP/1.1 403 x\r\n\r\nwrong key SECRET/KEY", `wrong key …`},
	} {
		answer = tc.answer
		_, err := all.Test(t.Context(), "w")
		if err == nil || !strings.Contains(err.Error(), tc.want) || len(err.Error()) > 300 {
			t.Errorf("%.300v, want %s", err, tc.want)
		}
	}
}

func TestASignatureIsStable(t *testing.T) {
	// printf '1767225600.{}' | openssl dgst -sha256 -hmac key
	const want = "t=1767225600,v1=df344de429b8ee672e1863e0008fdbd0080000536fbccdf0e4f89846acbbe872"
	if got := events.Sign("key", time.Unix(1767225600, 0), []byte("{}")); got != want {
		t.Error(got)
	}
}
