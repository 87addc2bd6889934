package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"

	"github.com/remora-ha/remora/api/event"
)

// EventsReply is the answer to GET /v1/events.
type EventsReply struct {
	// Events are sorted with the oldest first.
	Events []event.Event `json:"events"`
	// Last is the ID of the newest event of the fleet.
	Last uint64 `json:"last"`
	// Missed is true if some events after the requested ID no longer exist.
	Missed bool `json:"missed"`
}

// EventQuery selects events.
type EventQuery struct {
	// After is the ID of the last known event. 0: from the oldest one. Nil: only the newest events,
	// and in a stream only new ones.
	After *uint64
	Limit int // 0: 100; not for streams
	event.Filter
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
	if q.Audit {
		v.Set("audit", "true")
	}
	return v.Encode()
}

// Events returns events that the node has recorded.
func (c *Client) Events(ctx context.Context, q EventQuery) (reply EventsReply, err error) {
	return reply, c.call(ctx, ListEvents.at().withQuery(q.encode()), nil, &reply)
}

// FollowEvents calls do for each event after q.After until ctx ends, the connection breaks or do
// returns an error. If the node no longer has some of the events, missed is true and the event is
// empty.
func (c *Client) FollowEvents(ctx context.Context, q EventQuery, do func(x event.Event, missed bool) error) error {
	return c.readStream(ctx, ListEvents.at().withQuery(q.encode()).path, func(kind string, data []byte) error {
		if kind == "missed" {
			return do(event.Event{}, true)
		}
		var x event.Event
		if err := json.Unmarshal(data, &x); err != nil {
			return fmt.Errorf("cannot parse an event received from %s: %w", c.name, err)
		}
		return do(x, false)
	})
}
