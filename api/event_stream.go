package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/remora-ha/remora/internal/ledger"
)

// catchUpTime is how long a stream waits for events that its client already has. After a lost
// connection, the client may reach a follower whose ledger is behind for a moment.
const catchUpTime = 2 * time.Second

// eventFeed is the stream of GET /v1/events.
type eventFeed struct {
	node    Node
	q       EventQuery
	last    uint64 // ID of the last event that was read from the ledger
	waiting []ledger.Event
	began   time.Time
}

// Next implements [Feed]. It continues after the last event that it has returned.
func (f *eventFeed) Next(ctx context.Context, _ uint64) (Message, error) {
	for {
		for len(f.waiting) > 0 { // they are encoded one by one, because many clients may read slowly
			x := &f.waiting[0]
			f.waiting = f.waiting[1:]
			if f.q.Selects(x) {
				m, err := message(string(x.Kind), x)
				m.ID = x.ID
				return m, err
			}
		}
		log, changed := f.node.Events()
		var caughtUp <-chan time.Time
		if left := catchUpTime - time.Since(f.began); log != nil && log.Last < f.last && left > 0 {
			caughtUp = time.After(left)
		} else if log != nil && log.Last != f.last {
			after, missed := f.last, false
			f.waiting, missed = log.After(after)
			if f.last = log.Last; missed {
				return message("missed", map[string]uint64{"after": after})
			}
			continue
		}
		select {
		case <-ctx.Done():
			return Message{}, ctx.Err()
		case <-changed:
		case <-caughtUp:
		}
	}
}

// Close implements [Feed].
func (f *eventFeed) Close() {}

// ErrConnectionClosed means that a stream worked and then ended.
var ErrConnectionClosed = errors.New("the connection was closed")

// maxStreamLine is the maximum size of a message in bytes.
const maxStreamLine = 64 << 20

// readStream reads server-sent events until ctx ends, the connection breaks or do returns an error.
func (c *Client) readStream(ctx context.Context, path string, do func(event string, data []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(3*keepAlive, cancel) // the host may have failed without closing the connection
	defer idle.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, http.NoBody)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "text/event-stream")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		raw, _ := io.ReadAll(io.LimitReader(res.Body, maxBody))
		return c.errorOf(http.MethodGet, path, response{code: res.StatusCode, status: res.Status, body: raw})
	}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxStreamLine)
	event := ""
	for lines.Scan() {
		idle.Reset(3 * keepAlive)
		switch name, value, _ := bytes.Cut(lines.Bytes(), []byte(": ")); string(name) {
		case "event":
			event = string(value)
		case "data":
			if err := do(event, value); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("%s: %w: %w", c.name, ErrConnectionClosed, cmp.Or(lines.Err(), io.EOF))
}
