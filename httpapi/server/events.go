package server

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// eventsInReply is the default number of events in one answer.
const eventsInReply = 100

// readEventQuery reads the parameters of GET /v1/events. A browser that reconnects sends the last
// ID in a header.
func readEventQuery(r *http.Request) (q api.EventQuery, err error) {
	v := r.URL.Query()
	number := func(name, text string) (n uint64) {
		if text != "" && err == nil {
			if n, err = strconv.ParseUint(text, 10, 63); err != nil {
				err = fmt.Errorf("%w: %s=%.50s is not a number", api.ErrBadInput, name, text)
			}
		}
		return n
	}
	after := cmp.Or(r.Header.Get("Last-Event-ID"), v.Get("after"))
	if id := number("after", after); after != "" {
		q.After = &id
	}
	q.Limit = int(min(number("limit", v.Get("limit")), ledger.KeptEvents+ledger.KeptAudit))
	q.Priority, q.Audit = int(min(number("priority", v.Get("priority")), 9)), v.Get("audit") == "true"
	for _, k := range splitAll(v["kind"]) {
		if !slices.Contains(event.Kinds, event.Kind(k)) {
			return q, fmt.Errorf("%w: unknown event kind %.50q; see docs/optional/hooks.md#events", api.ErrBadInput, k)
		}
		q.Kinds = append(q.Kinds, event.Kind(k))
	}
	q.Clusters = splitAll(v["cluster"])
	if len(q.Clusters) > maxPatterns || len(strings.Join(q.Clusters, "")) > maxPatternBytes {
		return q, fmt.Errorf("%w: the cluster filter is limited to %d patterns and %d bytes; use * to match several clusters",
			api.ErrBadInput, maxPatterns, maxPatternBytes)
	}
	for _, pattern := range q.Clusters {
		if _, err := path.Match(pattern, ""); err != nil {
			return q, fmt.Errorf("%w: cluster=%.50s: %w", api.ErrBadInput, pattern, err)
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
func splitAll(lists []string) []string {
	return strings.FieldsFunc(strings.Join(lists, ","), func(r rune) bool { return r == ',' })
}

// selectEvents selects events from the log. Without After it returns the newest ones.
func selectEvents(q *api.EventQuery, log *ledger.Events) api.EventsReply {
	reply := api.EventsReply{Events: []event.Event{}}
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
	reply.Events = append(reply.Events, xslices.Filter(list, func(x event.Event) bool { return q.Selects(&x) })...)
	limit := cmp.Or(q.Limit, eventsInReply)
	n := len(reply.Events)
	if n <= limit {
		return reply
	}
	if q.After == nil {
		reply.Events = reply.Events[n-limit:]
	} else {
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
		s.writeToUser(w, http.StatusOK, selectEvents(&q, s.node.LastKnownEvents()))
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
