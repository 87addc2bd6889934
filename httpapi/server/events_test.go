package server

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/raft/ledger"
)

func eventsUntil(last uint64) *ledger.Events {
	log := &ledger.Events{Last: last, Dropped: 2}
	for id := log.Dropped + 1; id <= last; id++ {
		x := event.Event{ID: id, Kind: event.RecoveryStep, Cluster: "main", Message: "a step"}
		if id%2 == 0 {
			x.Kind, x.Cluster, x.By = event.Acknowledged, "orders-1", "ann"
		}
		log.List = append(log.List, x)
	}
	return log
}

func ids(list []event.Event) (ids []uint64) {
	for _, x := range list {
		ids = append(ids, x.ID)
	}
	return ids
}

func TestEvents(t *testing.T) {
	node := &fakeNode{name: "n1", events: eventsUntil(8)}
	c := client(t, serve(t, node, ""), "")
	id := func(n uint64) *uint64 { return &n }
	for name, tc := range map[string]struct {
		q      api.EventQuery
		want   []uint64
		missed bool
	}{
		"the newest":     {api.EventQuery{Limit: 2}, []uint64{7, 8}, false},
		"after an ID":    {api.EventQuery{After: id(4), Limit: 2}, []uint64{5, 6}, false},
		"all":            {api.EventQuery{After: id(0)}, []uint64{3, 4, 5, 6, 7, 8}, false},
		"dropped events": {api.EventQuery{After: id(1)}, []uint64{3, 4, 5, 6, 7, 8}, true},
		"of people":      {api.EventQuery{Filter: event.Filter{Audit: true}}, []uint64{4, 6, 8}, false},
		"of clusters":    {api.EventQuery{Filter: event.Filter{Clusters: []string{"orders-*"}}}, []uint64{4, 6, 8}, false},
		"of a kind":      {api.EventQuery{Filter: event.Filter{Kinds: []event.Kind{event.RecoveryStep}}}, []uint64{3, 5, 7}, false},
	} {
		t.Run(name, func(t *testing.T) {
			reply, err := c.Events(t.Context(), tc.q)
			diff := cmp.Diff(tc.want, ids(reply.Events))
			if err != nil || diff != "" || reply.Missed != tc.missed || reply.Last != 8 {
				t.Errorf("%+v, %v\n%s", reply, err, diff)
			}
		})
	}
	_, err := c.Events(t.Context(), api.EventQuery{Filter: event.Filter{Kinds: []event.Kind{"disaster"}}})
	if !errors.Is(err, api.ErrBadInput) || !strings.Contains(err.Error(), `unknown event kind "disaster"`) {
		t.Error(err)
	}
	for _, patterns := range [][]string{slices.Repeat([]string{"*x"}, 33), {strings.Repeat("*x", 600)}} {
		_, err := c.Events(t.Context(), api.EventQuery{Filter: event.Filter{Clusters: patterns}})
		if !errors.Is(err, api.ErrBadInput) {
			t.Errorf("%d patterns of %d bytes: %v", len(patterns), len(patterns[0]), err)
		}
	}
}

func TestAStreamContinuesAfterTheLastEvent(t *testing.T) {
	node := &fakeNode{name: "n1"}
	node.setEvents(eventsUntil(4))
	c := client(t, serve(t, node, ""), "")
	after := uint64(3)
	got := []uint64{}
	ctx, cancel := context.WithCancel(t.Context())
	err := c.FollowEvents(ctx, api.EventQuery{After: &after}, func(x event.Event, _ bool) error {
		got = append(got, x.ID)
		switch x.ID {
		case 4:
			node.setEvents(eventsUntil(6))
		case 6:
			return http.ErrAbortHandler
		}
		return nil
	})
	cancel()
	if diff := cmp.Diff([]uint64{4, 5, 6}, got); diff != "" || !errors.Is(err, http.ErrAbortHandler) {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestAStreamSaysThatEventsAreMissing(t *testing.T) {
	node := &fakeNode{name: "n1"}
	node.setEvents(eventsUntil(4))
	after := uint64(1)
	err := client(t, serve(t, node, ""), "").FollowEvents(t.Context(), api.EventQuery{After: &after},
		func(_ event.Event, missed bool) error {
			if !missed {
				t.Error("the first message does not say it")
			}
			return http.ErrAbortHandler
		})
	if !errors.Is(err, http.ErrAbortHandler) {
		t.Error(err)
	}
}

// After a lost connection, a client may reach a node that does not have its last event yet.
func TestAStreamWaitsForANodeThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		event := func(id uint64) *ledger.Events {
			return &ledger.Events{Last: id, List: []event.Event{{ID: id, Kind: event.Paused}}}
		}
		for name, tt := range map[string]struct {
			next uint64 // the next event of the node
			want string
		}{
			"it catches up":                 {8, "paused"},
			"the fleet has lost its ledger": {0, "missed"},
		} {
			node := &fakeNode{}
			node.setEvents(event(5))
			feed := &eventFeed{node: node, last: 7, began: time.Now()}
			if tt.next > 0 {
				time.AfterFunc(time.Second, func() { node.setEvents(event(tt.next)) })
			}
			if m, err := feed.Next(t.Context(), 0); err != nil || m.Event != tt.want {
				t.Errorf("%s: %q, %v, want %q", name, m.Event, err, tt.want)
			}
		}
	})
}

func TestAStreamEndsWhenItsTokenIsRevoked(t *testing.T) {
	node := &fakeNode{name: "n1", tokens: []ledger.Token{{Name: "r", Role: "read", Hash: access.HashToken("r")}}}
	node.setEvents(eventsUntil(4))
	s := serve(t, node, "admin")
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/v1/events?after=4", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer r")
	r.Header.Set("Accept", "text/event-stream")
	res, err := s.Client().Do(r)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatal(res, err)
	}
	defer res.Body.Close()
	node.mu.Lock()
	node.tokens = nil
	node.mu.Unlock()
	node.setEvents(eventsUntil(5))
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data") {
			t.Fatal("sent after the token was revoked:", lines.Text())
		}
	}
}
