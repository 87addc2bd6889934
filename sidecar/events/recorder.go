package events

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// recordInterval is the minimum interval between two commits.
	recordInterval = time.Second
	// urgentAge and otherAge are how long a finding must exist before an event announces it. The
	// first is for the most urgent findings. The cause of a recovery is announced at once, see
	// [Recorder.Unannounced].
	urgentAge = time.Second
	otherAge  = 3 * time.Second
	// clearedAge is how long a finding must be absent before an event says so. So a finding that
	// comes and goes causes only two events.
	clearedAge = 10 * time.Second
	// recoveryDelay is how long the recorder waits for open recoveries, so that its commits do not
	// delay theirs.
	recoveryDelay = 10 * time.Second
	// maxWaiting and maxFindings limit one commit.
	maxWaiting  = 200
	maxFindings = 4000
)

// Ledger is the replicated data.
type Ledger interface {
	State() *ledger.State
	Watch() (*ledger.State, <-chan struct{})
}

// Recorder commits events that only the leader notices. It commits at most once a second, and
// nothing while nothing changes.
type Recorder struct {
	Ledger Ledger
	Commit func(context.Context, ledger.Command) (ledger.Result, error)
	Log    *slog.Logger

	mu        sync.Mutex
	clusters  map[string]*observation
	changed   map[string]bool // clusters whose findings may differ from the announced ones
	waiting   []event.Event
	delivered map[string]uint64
	wake      chan struct{}
}

// observation are the findings of one cluster.
type observation struct {
	findings []ledger.Finding
	at       time.Time
	absent   []ledger.Finding // announced findings that no longer exist; At says since when
}

// NewRecorder returns a Recorder for one term.
func NewRecorder(l Ledger, commit func(context.Context, ledger.Command) (ledger.Result, error),
	log *slog.Logger) *Recorder {
	return &Recorder{Ledger: l, Commit: commit, Log: log, clusters: map[string]*observation{},
		changed: map[string]bool{}, wake: make(chan struct{}, 1)}
}

func (r *Recorder) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Add records an event soon. If too many events wait, it drops this one.
func (r *Recorder) Add(x event.Event) {
	if x.At.IsZero() {
		x.At = time.Now()
	}
	r.mu.Lock()
	full := len(r.waiting) >= maxWaiting
	if !full {
		r.waiting = append(r.waiting, x)
	}
	r.mu.Unlock()
	if full {
		r.Log.Warn("event not recorded", "event", x.Kind, "message", x.Message, "error", "too many events are queued")
	}
	r.notify()
}

// Observe replaces the findings of a cluster. Call it after each change, and once in each term.
func (r *Recorder) Observe(cluster string, findings []ledger.Finding, at time.Time) {
	r.mu.Lock()
	o := r.clusters[cluster]
	if o == nil {
		o = &observation{}
		r.clusters[cluster] = o
	}
	o.findings, o.at, r.changed[cluster] = findings, at, true
	r.mu.Unlock()
	r.notify()
}

// Unannounced returns the findings with a code that no event has announced yet.
func (r *Recorder) Unannounced(cluster string, code model.Code) []ledger.Finding {
	if code == "" {
		return nil
	}
	announced := announcedIn(r.Ledger.State(), cluster)
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.clusters[cluster]
	if o == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.findings), func(f ledger.Finding) bool {
		return f.Code != code || contains(announced, f)
	})
}

// Run commits events until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		}
		for delayed := time.Duration(0); ; delayed += recordInterval {
			async.Sleep(ctx, recordInterval)
			if ctx.Err() != nil {
				return
			}
			if delayed < recoveryDelay && r.Ledger.State().OpenIntent() != "" {
				continue
			}
			if !r.record(ctx) {
				break
			}
			delayed = 0
		}
	}
}

// Flush commits the waiting events now.
func (r *Recorder) Flush(ctx context.Context) { r.record(ctx) }

// record commits what has changed, and returns whether something remains to be recorded.
func (r *Recorder) record(ctx context.Context) (remains bool) {
	state, now := r.Ledger.State(), time.Now()
	r.mu.Lock()
	waiting := r.waiting
	cmd := ledger.RecordEvents{Events: slices.Clone(waiting), Delivered: r.delivered}
	r.waiting, r.delivered = nil, nil
	for cluster := range r.changed {
		appeared, cleared, later := r.clusters[cluster].difference(announcedIn(state, cluster), cluster, now)
		if len(cmd.Appeared)+len(cmd.Cleared)+len(appeared)+len(cleared) > maxFindings {
			remains = true
			break
		}
		cmd.Appeared, cmd.Cleared = append(cmd.Appeared, appeared...), append(cmd.Cleared, cleared...)
		remains = remains || later
		if !later {
			delete(r.changed, cluster)
		}
	}
	r.mu.Unlock()
	if len(cmd.Events)+len(cmd.Appeared)+len(cmd.Cleared)+len(cmd.Delivered) == 0 {
		return remains
	}
	sortFindings(cmd.Appeared)
	sortFindings(cmd.Cleared)
	_, err := r.Commit(ctx, ledger.Command{RecordEvents: &cmd})
	if err == nil {
		return remains
	}
	if ctx.Err() == nil {
		r.Log.Warn("events not recorded", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(waiting, r.waiting...)
	for name, id := range cmd.Delivered {
		if _, newer := r.delivered[name]; !newer {
			r.setDelivered(name, id)
		}
	}
	for _, f := range slices.Concat(cmd.Appeared, cmd.Cleared) {
		r.changed[f.Cluster] = true
	}
	return true
}

// difference returns the findings that must be announced, and the announced ones that have cleared.
// If later is true, others must be compared again later.
func (o *observation) difference(announced []ledger.Finding, cluster string, now time.Time) (appeared,
	cleared []ledger.Finding, later bool) {
	for _, f := range o.findings {
		age := otherAge
		if f.Priority == 1 {
			age = urgentAge
		}
		if i := slices.IndexFunc(announced, func(x ledger.Finding) bool { return x.Is(&f) }); i >= 0 {
			if (f.Priority == 1) != (announced[i].Priority == 1) { // a downtime ends a page, and its end begins one
				old := announced[i]
				old.Cluster, old.At = cluster, now
				appeared, cleared = append(appeared, f), append(cleared, old)
			}
			continue
		}
		if now.Sub(f.At) < age {
			later = true
		} else {
			appeared = append(appeared, f)
		}
	}
	var absent []ledger.Finding
	for _, f := range announced {
		if contains(o.findings, f) {
			continue
		}
		f.Cluster, f.At = cluster, o.at
		if i := slices.IndexFunc(o.absent, func(x ledger.Finding) bool { return x.Is(&f) }); i >= 0 {
			f.At = o.absent[i].At
		}
		absent = append(absent, f)
		if now.Sub(f.At) < clearedAge {
			later = true
		} else {
			cleared = append(cleared, f)
		}
	}
	o.absent = absent
	return appeared, cleared, later
}

func contains(list []ledger.Finding, f ledger.Finding) bool {
	return slices.ContainsFunc(list, func(x ledger.Finding) bool { return x.Is(&f) })
}

func sortFindings(list []ledger.Finding) {
	slices.SortStableFunc(list, func(a, b ledger.Finding) int { return a.At.Compare(b.At) })
}

func announcedIn(s *ledger.State, cluster string) []ledger.Finding {
	return s.Events.Findings[cluster]
}

// setDelivered stores the last event that a webhook has processed. The caller holds r.mu.
func (r *Recorder) setDelivered(webhook string, id uint64) {
	if r.delivered == nil {
		r.delivered = map[string]uint64{}
	}
	r.delivered[webhook] = id
}

// Delivered records the last event that a webhook has processed.
func (r *Recorder) Delivered(webhook string, id uint64) {
	r.mu.Lock()
	r.setDelivered(webhook, id)
	r.mu.Unlock()
	r.notify()
}
