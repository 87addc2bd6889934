package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/access"
)

const (
	// reconnectTime tells browsers when to connect again after the end of a stream.
	reconnectTime = time.Second
	// leaderInterval is how often a follower checks whether the leader of a stream has changed.
	leaderInterval = 500 * time.Millisecond
	// maxStreams is the maximum number of streams that a node serves at the same time.
	maxStreams = 200
	// maxOwnStreams is the maximum for each token, so that one token cannot use up all streams.
	maxOwnStreams = 150
)

// Message is an event of a stream.
type Message struct {
	Event string
	Data  []byte // JSON
	// Version increases with each message of a feed.
	Version uint64
	ID      uint64 // with it, a browser continues after a lost connection; 0: none
}

func message(event string, data any) (Message, error) {
	raw, err := json.Marshal(data)
	return Message{Event: event, Data: raw}, err
}

// Feed provides the events of a stream.
type Feed interface {
	// Next waits for an event with the changes after a version; 0 asks for everything. It returns
	// [ErrNotLeader] when the node no longer leads. The client then has to connect again.
	Next(ctx context.Context, after uint64) (Message, error)
	Close()
}

// wantsStream reports whether a client asks for server-sent events.
func wantsStream(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/event-stream")
}

// orStream answers with a stream if the client asks for one, and otherwise with plain. Only the
// leader has a stream. Without a leader, alone sends a single event, and the client tries again.
func (s *server) orStream(plain http.HandlerFunc, open func(*http.Request) (Feed, error),
	alone func(*http.Request) (Message, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !wantsStream(r) {
			plain(w, r)
			return
		}
		if !s.admitStream(w, r) {
			return
		}
		defer s.streams.add(r, -1)
		if _, here := s.node.Leader(); !here {
			s.forwardStream(w, r, alone)
			return
		}
		feed, err := open(r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		defer feed.Close()
		s.follow(w, r, feed)
	}
}

// streamCounts are the open streams, including forwarded ones.
type streamCounts struct {
	mu  sync.Mutex
	all int
	by  map[string]int // by the name of the caller
}

// add changes the number of streams, and returns whether the new one is permitted.
func (c *streamCounts) add(r *http.Request, n int) bool {
	name := callerOf(r).name
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by == nil {
		c.by = map[string]int{}
	}
	c.all += n
	c.by[name] += n
	if c.by[name] == 0 {
		delete(c.by, name)
	}
	return c.all <= maxStreams && c.by[name] <= maxOwnStreams
}

// admitStream counts a new stream. It refuses the stream if there are too many.
func (s *server) admitStream(w http.ResponseWriter, r *http.Request) bool {
	callerOf(r).endTurn() // a stream only waits
	if s.streams.add(r, 1) {
		return true
	}
	s.streams.add(r, -1)
	w.Header().Set("Retry-After", "10")
	s.write(w, http.StatusServiceUnavailable, api.ErrorReply{Error: fmt.Sprintf(
		"%s allows at most %d event streams in total and %d per token; close some browser tabs, or stop other clients "+
			"that follow events", s.node.Name(), maxStreams, maxOwnStreams)})
	return false
}

// follow sends the events of a feed until the client disconnects or the feed ends.
func (s *server) follow(w http.ResponseWriter, r *http.Request, feed Feed) {
	out := startStream(w)
	var version uint64
	for {
		ctx, cancel := context.WithTimeout(r.Context(), api.KeepAlive)
		m, err := feed.Next(ctx, version)
		cancel()
		if _, denied := s.authenticate(r, access.Read); denied != nil {
			return // the token was revoked or has expired
		}
		if s.node.Unreadable() != nil {
			return // the next request gets the reason
		}
		switch {
		case err == nil:
			version = m.Version
			err = out.send(m)
		case errors.Is(err, context.DeadlineExceeded) && r.Context().Err() == nil:
			err = out.text(":\n\n")
		}
		if err != nil {
			s.log.Debug("stream ended", "path", fmt.Sprintf("%.200s", r.URL.Path), "reason", err)
			return
		}
	}
}

// stream writes server-sent events.
type stream struct {
	http.ResponseWriter
	conn *http.ResponseController
}

func startStream(w http.ResponseWriter) stream {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx must not collect events
	out := stream{w, http.NewResponseController(w)}
	_ = out.text(fmt.Sprintf("retry: %d\n\n", reconnectTime.Milliseconds()))
	return out
}

// send writes an event. JSON contains no line breaks.
func (o stream) send(m Message) error {
	id := phrase.When(m.ID > 0, "id: %d\n", m.ID)
	return o.text(fmt.Sprintf("%sevent: %s\ndata: %s\n\n", id, m.Event, m.Data))
}

func (o stream) text(text string) error {
	_, err := o.Write([]byte(text))
	return errors.Join(err, o.conn.Flush())
}

// Unwrap lets http.ResponseController find the connection.
func (o stream) Unwrap() http.ResponseWriter { return o.ResponseWriter }

// forwardedStream is a stream from the leader.
type forwardedStream struct {
	stream
	answered atomic.Bool
}

func (o *forwardedStream) WriteHeader(status int) {
	o.answered.Store(true)
	o.stream.WriteHeader(status)
}

// forwardStream forwards a stream from the leader until another node leads.
func (s *server) forwardStream(w http.ResponseWriter, r *http.Request, alone func(*http.Request) (Message, error)) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	out := &forwardedStream{stream: stream{w, http.NewResponseController(w)}}
	go s.watchLeader(ctx, cancel, &out.answered)
	s.forward(out, r.WithContext(ctx), func(err error) {
		m, failed := alone(r)
		if failed != nil {
			s.fail(w, r, errors.Join(failed, err))
			return
		}
		_ = startStream(w).send(m)
	})
}

// watchLeader cancels a forwarded stream if another node leads, or if the leader does not answer. A
// leader whose host has failed does not close the connection.
func (s *server) watchLeader(ctx context.Context, cancel func(), answered *atomic.Bool) {
	leader, _ := s.node.Leader()
	ticker, began := time.NewTicker(leaderInterval), time.Now()
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if now, here := s.node.Leader(); here || now != leader || (!answered.Load() && time.Since(began) > s.patience) {
			cancel()
			return
		}
	}
}
