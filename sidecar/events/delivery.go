package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// firstRetry is the pause after the first failed request. It doubles up to lastRetry.
	firstRetry = time.Second
	lastRetry  = time.Minute
	// maxRefusals is how often a receiver must refuse an event before the next one is sent.
	maxRefusals = 3
	// noticeAfter is how long a webhook must fail before `remora status` reports it.
	noticeAfter = 30 * time.Second
	// newWebhook is the age of the oldest events that a new webhook gets.
	newWebhook = time.Minute
	// recordSkipped is how many events a webhook can skip because of its filter before this is
	// recorded.
	recordSkipped = ledger.KeptEvents / 4
)

// Totals are the counters of a webhook since the start of this process.
type Totals struct {
	Webhook   string
	Delivered uint64 // events that the receiver accepted
	Failed    uint64 // requests that failed; they are repeated
	Dropped   uint64 // events that the receiver refused, or that no longer existed
	Waiting   int    // events that are not delivered yet
}

// Webhooks sends events to the configured webhooks while this node leads. Each webhook gets its
// events in order, and each event at least once: the next leader continues after the last recorded
// one.
type Webhooks struct {
	list []*delivery
}

// NewWebhooks checks the webhooks. It sends nothing before Run.
func NewWebhooks(list []Webhook, log *slog.Logger) (*Webhooks, error) {
	all := &Webhooks{}
	for _, w := range list {
		client, err := w.client()
		if err != nil {
			return nil, fmt.Errorf("webhook %s: %w", w.Name, err)
		}
		all.list = append(all.list, &delivery{Webhook: w, client: client, log: log, totals: Totals{Webhook: w.Name}})
	}
	return all, nil
}

// Run sends events until ctx ends.
func (all *Webhooks) Run(ctx context.Context, l Ledger, delivered func(webhook string, id uint64)) {
	var running sync.WaitGroup
	for _, d := range all.list {
		running.Go(func() { d.run(ctx, l, func(id uint64) { delivered(d.Name, id) }) })
	}
	running.Wait()
}

// Test sends a test event to a webhook. known is false if there is none with this name.
func (all *Webhooks) Test(ctx context.Context, name string) (known bool, err error) {
	for _, d := range all.list {
		if d.Name == name {
			return true, d.send(ctx, d.client, testEvent(time.Now()))
		}
	}
	return false, nil
}

// Names returns the names of the webhooks.
func (all *Webhooks) Names() []string {
	return xslices.Map(all.list, func(d *delivery) string { return d.Name })
}

// Totals returns the counters of all webhooks.
func (all *Webhooks) Totals() (list []Totals) {
	for _, d := range all.list {
		d.mu.Lock()
		list = append(list, d.totals)
		d.mu.Unlock()
	}
	return list
}

// Notices describes which webhooks fail.
func (all *Webhooks) Notices() (list []string) {
	for _, d := range all.list {
		d.mu.Lock()
		if !d.failing.IsZero() && time.Since(d.failing) > noticeAfter {
			list = append(list, fmt.Sprintf("webhook %s has been failing since %s. Queued events: %d. Last error: %v. To "+
				"test the webhook, run `remora events test %s`",
				d.Name, d.failing.UTC().Format(time.RFC3339), d.totals.Waiting, d.err, d.Name))
		}
		d.mu.Unlock()
	}
	return list
}

// delivery sends events to one webhook.
type delivery struct {
	Webhook
	client *http.Client
	log    *slog.Logger

	mu      sync.Mutex
	totals  Totals
	failing time.Time // since when all requests have failed; zero: the last one succeeded
	err     error     // of the last request
}

func (d *delivery) run(ctx context.Context, l Ledger, record func(id uint64)) {
	defer d.client.CloseIdleConnections()
	defer d.reset()
	var last, recorded uint64
	for {
		state, changed := l.Watch()
		if log := state.Events; log != nil {
			if last == 0 {
				last, recorded = log.Delivered[d.Name], log.Delivered[d.Name]
			}
			if last == 0 {
				last = startOf(log, time.Now())
				record(last)
			}
			list, missed := log.After(last)
			if missed {
				d.drop("events expired before delivery", nil)
			}
			selected := d.selected(list)
			for i := range selected {
				d.count(func(t *Totals) { t.Waiting = len(selected) - i })
				if !d.deliver(ctx, l, &selected[i]) {
					return
				}
				last, recorded = selected[i].ID, selected[i].ID
				record(last)
			}
			d.count(func(t *Totals) { t.Waiting = 0 })
			last = log.Last
			if last-recorded > recordSkipped {
				recorded = last
				record(last)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// startOf returns the ID after which a new webhook gets events. It is not the last one, because the
// previous leader may have died before it recorded the new webhook.
func startOf(log *ledger.Events, now time.Time) uint64 {
	id := log.Last
	for i := len(log.List) - 1; i >= 0 && now.Sub(log.List[i].At) < newWebhook; i-- {
		id = log.List[i].ID - 1
	}
	return id
}

func (d *delivery) selected(list []event.Event) []event.Event {
	return xslices.Filter(list, func(x event.Event) bool { return d.Filter.Selects(&x) })
}

func (d *delivery) count(change func(*Totals)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.totals)
}

// reset forgets what is only true while this node leads. The next leader continues.
func (d *delivery) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.totals.Waiting, d.failing, d.err = 0, time.Time{}, nil
}

func (d *delivery) drop(message string, x *event.Event) {
	d.count(func(t *Totals) { t.Dropped++ })
	if x == nil {
		d.log.Error("events not delivered", "webhook", d.Name, "error", message)
		return
	}
	d.log.Error("event not delivered", "webhook", d.Name, "event", x.ID, "kind", x.Kind, "error", message)
}

// deliver sends an event until the receiver accepts it, or refuses it several times. It returns
// false if ctx has ended.
func (d *delivery) deliver(ctx context.Context, l Ledger, x *event.Event) bool {
	pause, refusals := firstRetry, 0
	for {
		err := d.send(ctx, d.client, x)
		if ctx.Err() != nil {
			return false
		}
		d.note(err)
		if err == nil {
			return true
		}
		if list, _ := l.State().Events.After(x.ID); len(list) > 0 { // more events may wait by now
			d.count(func(t *Totals) { t.Waiting = 1 + len(d.selected(list)) })
		}
		if refused(err) {
			refusals++
			if refusals >= maxRefusals {
				d.drop(err.Error(), x)
				return true
			}
		}
		// A random time, so that the receivers of many fleets do not get all requests at once.
		wait := pause/2 + rand.N(pause) //nolint:gosec // it only spreads the load
		if answer, ok := errors.AsType[*statusError](err); ok {
			wait = max(wait, min(answer.after, lastRetry))
		}
		async.Sleep(ctx, wait)
		pause = min(2*pause, lastRetry)
	}
}

// note counts the result of a request. It logs only the first failure, and the next success.
func (d *delivery) note(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
	switch {
	case err == nil:
		d.totals.Delivered++
		if !d.failing.IsZero() {
			d.log.Info("webhook works again", "webhook", d.Name, "failed_for", time.Since(d.failing).Round(time.Second))
		}
		d.failing = time.Time{}
		return
	case d.failing.IsZero():
		d.failing = time.Now()
		d.log.Warn("webhook failed", "webhook", d.Name, "error", err)
	}
	d.totals.Failed++
}
