package fleet_test

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// kindsOf lists the kinds of the events of one recovery, each once in a row.
func kindsOf(list []event.Event, recovery string) (kinds []event.Kind) {
	for _, x := range list {
		if x.Recovery == recovery {
			kinds = append(kinds, x.Kind)
		}
	}
	return slices.Compact(kinds)
}

func eventsOfAFailover(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	r, err := f.ApplyFault(ctx, load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	id := r.Recovery.Intent.ID
	var first []event.Event
	for i := range f.Sidecars {
		var reply api.EventsReply
		eventually(t, ctx, "the events", func() (bool, string) {
			all := uint64(0)
			reply, err = f.Client(i).Events(ctx, api.EventQuery{After: &all, Limit: 1000})
			return err == nil && slices.Contains(kindsOf(reply.Events, id), event.RecoveryEnded), ""
		})
		want := []event.Kind{event.RecoveryStarted, event.RecoveryStep, event.RecoveryEnded}
		if got := kindsOf(reply.Events, id); !slices.Equal(got, want) {
			t.Errorf("node %d has %v, want %v", i+1, got, want)
		}
		started := slices.IndexFunc(reply.Events, func(x event.Event) bool { return x.Recovery == id })
		if cause := reply.Events[max(0, started-1)]; cause.Code != "DeadMaster" || cause.Kind != event.FindingAppeared {
			t.Errorf("before the failover there is %+v", cause)
		}
		if i == 0 {
			first = reply.Events
		}
		if !slices.EqualFunc(reply.Events[:started+2], first[:started+2], func(a, b event.Event) bool {
			return a.ID == b.ID && a.Message == b.Message
		}) {
			t.Errorf("node %d has other events than node 1", i+1)
		}
	}
	out := remora(t, ctx, f, "", "events", "--limit", "200")
	out.want(t, 0, "recovery_started", "Started the failover of cluster main", "Writes were unavailable for")
	_, err = f.ReturnServer(ctx, r.From)
	must(t, err)
}

// webhook is a receiver that fails for a time.
type webhook struct {
	mu     sync.Mutex
	down   bool
	events []event.Event
}

func (w *webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var x event.Event
	err := json.NewDecoder(r.Body).Decode(&x)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down || err != nil {
		out.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if !slices.ContainsFunc(w.events, func(old event.Event) bool { return old.ID == x.ID }) {
		w.events = append(w.events, x)
	}
}

func (w *webhook) set(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = down
}

func (w *webhook) received() []event.Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.events)
}

// The receiver fails during the failover, and the leader dies before it works again.
func TestAWebhookGetsEveryEventOfAFailoverInOrder(t *testing.T) {
	t.Parallel()
	w := &webhook{}
	s := httptest.NewServer(w)
	defer s.Close()
	ctx, f, load := start(t, fleet.Options{Config: "webhooks:\n  - {name: test, url: " + s.URL + "}\n"},
		lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	remora(t, ctx, f, "", "events", "test", "test").want(t, 0, "accepted the test event")
	primary, err := f.Primary(ctx)
	must(t, err)
	w.set(true)
	must(t, primary.Kill())
	eventually(t, ctx, "the start of the failover", func() (bool, string) {
		list, err := f.Recoveries(ctx)
		return err == nil && len(list) > 0, ""
	})
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, leader.Kill())
	must(t, leader.Start(ctx)) // clients use its proxy
	_, err = load.First(ctx, time.Now())
	must(t, err)
	id := newest(t, ctx, f).Intent.ID
	eventually(t, ctx, "the end of the failover", func() (bool, string) {
		list, err := f.Recoveries(ctx)
		return err == nil && len(list) > 0 && !list[0].EndedAt.IsZero(), ""
	})
	w.set(false)
	eventually(t, ctx, "all events", func() (bool, string) {
		return slices.Contains(kindsOf(w.received(), id), event.RecoveryEnded), ""
	})
	got := slices.DeleteFunc(w.received(), func(x event.Event) bool { return x.Kind == "test" })
	if !slices.IsSortedFunc(got, func(a, b event.Event) int { return cmp.Compare(a.ID, b.ID) }) {
		t.Error("the events are not in order")
	}
	all := uint64(0)
	reply, err := api.EventsReply{}, error(nil)
	eventually(t, ctx, "the events of the fleet", func() (bool, string) {
		for i := range f.Sidecars {
			if reply, err = f.Client(i).Events(ctx, api.EventQuery{After: &all, Limit: 1000}); err == nil {
				return true, ""
			}
		}
		return false, err.Error()
	})
	var want, have []string
	for _, x := range reply.Events {
		if x.Recovery == id || x.Code == "DeadMaster" {
			want = append(want, x.Message)
		}
	}
	for _, x := range got {
		if x.Recovery == id || x.Code == "DeadMaster" {
			have = append(have, x.Message)
		}
	}
	if len(want) < 5 || !slices.Equal(want, have[:min(len(have), len(want))]) {
		t.Errorf("received\n%s\nwant\n%s", strings.Join(have, "\n"), strings.Join(want, "\n"))
	}
	t.Logf("%d events of the failover arrived in order, after two leaders", len(have))
}
