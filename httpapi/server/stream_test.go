package server

import (
	"bufio"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// fakeFeed sends what is put into it.
type fakeFeed struct {
	messages chan Message
	closed   chan struct{}
}

func newFeed() *fakeFeed { return &fakeFeed{make(chan Message, 10), make(chan struct{}, maxStreams)} }

func (f *fakeFeed) Next(ctx context.Context, _ uint64) (Message, error) {
	select {
	case m, open := <-f.messages:
		if !open {
			return m, api.ErrNotLeader
		}
		return m, nil
	case <-ctx.Done():
		return Message{}, ctx.Err()
	}
}

func (f *fakeFeed) Close() { f.closed <- struct{}{} }

// follow opens a stream. lines contains the lines of the answer, and is closed at its end.
func follow(t *testing.T, s *httptest.Server, path, token string) (status int, lines <-chan string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", "text/event-stream")
	if strings.Contains(token, "=") {
		req.Header.Set("Cookie", token)
	} else {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	out := make(chan string, 100)
	go func() {
		defer close(out)
		defer res.Body.Close()
		for in := bufio.NewScanner(res.Body); in.Scan(); {
			if in.Text() != "" {
				out <- in.Text()
			}
		}
	}()
	return res.StatusCode, out
}

func wantLine(t *testing.T, lines <-chan string, want string) {
	t.Helper()
	select {
	case line := <-lines:
		if line != want {
			t.Errorf("got %q, want %q", line, want)
		}
	case <-time.After(5 * time.Second):
		t.Errorf("no line, want %q", want)
	}
}

func TestAStreamPassesThroughAFollower(t *testing.T) {
	leader := leading()
	at := serve(t, leader, "secret")
	follower := &fakeNode{name: "n2", leader: at.URL}
	for _, s := range []*httptest.Server{at, serve(t, follower, "secret")} {
		feed := newFeed()
		leader.feed = feed
		status, lines := follow(t, s, "/v1/fleet", "secret")
		if status != http.StatusOK {
			t.Fatal(status)
		}
		wantLine(t, lines, "retry: 1000")
		feed.messages <- Message{Event: "fleet", Data: []byte(`{}`), Version: 1}
		wantLine(t, lines, "event: fleet")
		wantLine(t, lines, "data: {}")
		feed.messages <- Message{Event: "change", Data: []byte(`{"taken":1}`), Version: 2}
		wantLine(t, lines, "event: change")
		wantLine(t, lines, `data: {"taken":1}`)
	}
	wantAsked(t, leader, "follow fleet", "follow fleet")
}

func TestALogoutEndsOnlyTheStreamsOfItsSession(t *testing.T) {
	leader := leading()
	at := serve(t, leader, "secret")
	for _, s := range []*httptest.Server{at, serve(t, &fakeNode{name: "n2", leader: at.URL}, "secret")} {
		feed := newFeed()
		leader.feed = feed
		var cookies []string
		var streams []<-chan string
		for range 2 {
			c := browse(t, s, "POST", "/v1/session", `{"token": "secret"}`, "", nil).Cookies()[0]
			_, lines := follow(t, s, "/v1/fleet", c.Name+"="+c.Value)
			wantLine(t, lines, "retry: 1000")
			cookies, streams = append(cookies, c.Name+"="+c.Value), append(streams, lines)
		}
		browse(t, s, "DELETE", "/v1/session", "", cookies[0], nil)
		wantLine(t, streams[0], "") // the end
		<-feed.closed
		feed.messages <- Message{Event: "fleet", Data: []byte(`{}`), Version: 1}
		wantLine(t, streams[1], "event: fleet")
	}
}

func TestATokenThatCannotReadCannotLogIn(t *testing.T) {
	n := leading()
	token := withToken(n, "probe", access.Drain)
	res := browse(t, serve(t, n, "secret"), "POST", "/v1/session", `{"token": "`+token+`"}`, "", nil)
	if res.StatusCode != http.StatusForbidden || len(res.Cookies()) > 0 {
		t.Errorf("%d %v", res.StatusCode, res.Cookies())
	}
}

func TestAStreamEndsWithTheTerm(t *testing.T) {
	n := leading()
	feed := newFeed()
	n.feed = feed
	_, lines := follow(t, serve(t, n, "secret"), "/v1/clusters/main", "secret")
	wantLine(t, lines, "retry: 1000")
	close(feed.messages)
	wantLine(t, lines, "") // the end
	select {
	case <-feed.closed:
	case <-time.After(5 * time.Second):
		t.Error("the feed is still open")
	}
}

// Without a leader the client gets the view of the follower, and connects again.
func TestAStreamWithoutALeader(t *testing.T) {
	n := leading()
	n.leads, n.leader = false, ""
	n.fleet = api.Fleet{Node: "n1"}
	_, lines := follow(t, serve(t, n, "secret"), "/v1/fleet", "secret")
	wantLine(t, lines, "retry: 1000")
	wantLine(t, lines, "event: fleet")
	if line := <-lines; !strings.HasPrefix(line, `data: {"node":"n1"`) {
		t.Error(line)
	}
	wantLine(t, lines, "")
}

func TestTheNumberOfStreamsIsLimited(t *testing.T) {
	n := leading()
	feed := newFeed()
	n.feed = feed
	s := serve(t, n, "secret")
	token, other := withToken(n, "page", access.Read), withToken(n, "other", access.Read)
	var first <-chan string
	for i := range maxStreams {
		if i == maxOwnStreams {
			if status, _ := follow(t, s, "/v1/fleet", token); status != http.StatusServiceUnavailable {
				t.Errorf("one more for this token: %d", status)
			}
			token = other
		}
		status, lines := follow(t, s, "/v1/fleet", token)
		if status != http.StatusOK {
			t.Fatalf("stream %d: %d", i, status)
		}
		if first == nil {
			first = lines
		}
	}
	if status, lines := follow(t, s, "/v1/fleet", token); status != http.StatusServiceUnavailable {
		t.Errorf("one more: %d", status)
	} else {
		wantLine(t, lines,
			`{"error":"n1 allows at most 200 event streams in total and 150 per token; close some browser tabs, or stop other clients that follow events"}`)
	}
	if _, err := api.GetStatus.Send(t.Context(), client(t, s, token)); err != nil {
		t.Errorf("another request: %v", err)
	}
	wantLine(t, first, "retry: 1000")
}
