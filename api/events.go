package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/ledger"
)

// eventsInReply is the default number of events in one answer.
const eventsInReply = 100

// EventsReply is the answer to GET /v1/events.
type EventsReply struct {
	Events []ledger.Event `json:"events"` // oldest first
	Last   uint64         `json:"last"`   // ID of the newest event of the fleet
	// Missed says that some events after the requested ID no longer exist.
	Missed bool `json:"missed"`
}

// EventQuery selects events.
type EventQuery struct {
	// After is the ID of the last known event. 0: from the oldest one. Nil: only the newest events,
	// and in a stream only new ones.
	After *uint64
	Limit int // 0: 100; not for streams
	ledger.EventFilter
}

func (q *EventQuery) encode() string {
	v := url.Values{}
	if q.After != nil {
		v.Set("after", strconv.FormatUint(*q.After, 10))
	}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	for _, k := range q.Kinds {
		v.Add("kind", string(k))
	}
	v["cluster"] = q.Clusters
	if q.Priority > 0 {
		v.Set("priority", strconv.Itoa(q.Priority))
	}
	if q.Manual {
		v.Set("manual", "true")
	}
	return v.Encode()
}

// readEventQuery reads the parameters of GET /v1/events. A browser that reconnects sends the last
// ID in a header.
func readEventQuery(r *http.Request) (q EventQuery, err error) {
	v := r.URL.Query()
	number := func(name, text string) (n uint64) {
		if text != "" && err == nil {
			if n, err = strconv.ParseUint(text, 10, 63); err != nil {
				err = fmt.Errorf("%w: %s=%.50s is not a number", ErrBadInput, name, text)
			}
		}
		return n
	}
	after := v.Get("after")
	if id := r.Header.Get("Last-Event-ID"); id != "" {
		after = id
	}
	if id := number("after", after); after != "" {
		q.After = &id
	}
	q.Limit = int(min(number("limit", v.Get("limit")), ledger.KeptEvents+ledger.KeptManual))
	q.Priority, q.Manual = int(min(number("priority", v.Get("priority")), 9)), v.Get("manual") == "true"
	for _, k := range splitAll(v["kind"]) {
		if !slices.Contains(ledger.EventKinds, ledger.EventKind(k)) {
			return q, fmt.Errorf("%w: there is no event kind %.50q; docs/events.md lists them", ErrBadInput, k)
		}
		q.Kinds = append(q.Kinds, ledger.EventKind(k))
	}
	q.Clusters = splitAll(v["cluster"])
	if len(q.Clusters) > maxPatterns || len(strings.Join(q.Clusters, "")) > maxPatternBytes {
		return q, fmt.Errorf("%w: cluster: at most %d patterns and %d bytes are allowed: use * in a pattern", ErrBadInput,
			maxPatterns, maxPatternBytes)
	}
	for _, pattern := range q.Clusters {
		if _, err := path.Match(pattern, ""); err != nil {
			return q, fmt.Errorf("%w: cluster=%.50s: %w", ErrBadInput, pattern, err)
		}
	}
	return q, err
}

// These limit the clusters of a query, because each pattern is compared with each event.
const (
	maxPatterns     = 32
	maxPatternBytes = 1024
)

// splitAll splits lists with commas.
func splitAll(lists []string) (all []string) {
	for _, list := range lists {
		for text := range strings.SplitSeq(list, ",") {
			if text != "" {
				all = append(all, text)
			}
		}
	}
	return all
}

// reply selects events from the log. Without After it returns the newest ones.
func (q *EventQuery) reply(log *ledger.Events) EventsReply {
	reply := EventsReply{Events: []ledger.Event{}}
	if log == nil {
		return reply
	}
	reply.Last = log.Last
	var after uint64
	if q.After != nil {
		after = *q.After
	}
	list, missed := log.After(after)
	reply.Missed = missed
	for i := range list {
		if q.Selects(&list[i]) {
			reply.Events = append(reply.Events, list[i])
		}
	}
	limit := q.Limit
	if limit == 0 {
		limit = eventsInReply
	}
	switch n := len(reply.Events); {
	case n <= limit:
	case q.After == nil:
		reply.Events = reply.Events[n-limit:]
	default:
		reply.Events = reply.Events[:limit]
	}
	return reply
}

// events answers GET /v1/events from the ledger of this node, so it also works without a leader.
func (s *server) events(w http.ResponseWriter, r *http.Request) {
	q, err := readEventQuery(r)
	log, _ := s.node.Events()
	switch {
	case err != nil:
		s.fail(w, r, err)
	case !wantsStream(r):
		s.writeToUser(w, q.reply(log))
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

// Events returns events that the node has recorded.
func (c *Client) Events(ctx context.Context, q EventQuery) (reply EventsReply, err error) {
	return reply, c.call(ctx, http.MethodGet, "/v1/events?"+q.encode(), nil, &reply)
}

// TestWebhook sends a test event to a webhook, and returns the error of the receiver.
func (c *Client) TestWebhook(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodPost, "/v1/webhooks/"+url.PathEscape(name)+"/test", nil, nil)
}

// FollowEvents calls do for each event after q.After until ctx ends, the connection breaks or do
// returns an error. If the node no longer has some of the events, missed is true and the event is
// empty.
func (c *Client) FollowEvents(ctx context.Context, q EventQuery, do func(x ledger.Event, missed bool) error) error {
	return c.readStream(ctx, "/v1/events?"+q.encode(), func(kind string, data []byte) error {
		if kind == "missed" {
			return do(ledger.Event{}, true)
		}
		var x ledger.Event
		if err := json.Unmarshal(data, &x); err != nil {
			return fmt.Errorf("read an event of %s: %w", c.name, err)
		}
		return do(x, false)
	})
}
