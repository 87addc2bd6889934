package history

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/raft/ledger"
)

// Counters count recoveries and hooks since the start of the process. Every node counts the
// recoveries in its copy of the ledger, so that none is missing after a change of the leader.
type Counters struct {
	started    time.Time
	Recoveries *prometheus.CounterVec
	phases     *prometheus.HistogramVec
	outages    *prometheus.HistogramVec
	hooks      *prometheus.CounterVec
}

// durations are the bounds of the histograms in seconds.
var durations = []float64{.1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}

// The phases of a recovery.
const (
	detecting  = "detection"  // from the last write of a dead primary to the decision
	promoting  = "promotion"  // from the decision to the new route
	completing = "completion" // from the new route to the end: the replicas follow the new primary
)

// NewCounters returns counters that ignore the recoveries before started.
func NewCounters(started time.Time) *Counters {
	c := &Counters{
		started: started,
		Recoveries: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "remora_recoveries_total",
			Help: "Number of finished recoveries. Every node counts all recoveries, so aggregate with max instead of sum."}, []string{"kind", "outcome"}),
		phases: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "remora_recovery_phase_seconds",
			Buckets: durations,
			Help:    "Duration of each phase of successful recoveries: detection, promotion and completion."},
			[]string{"kind", "phase"}),
		outages: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "remora_recovery_writes_stopped_seconds",
			Buckets: durations, Help: "How long clients could not write because of a recovery or an outage."},
			[]string{"kind"}),
		hooks: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "remora_hook_runs_total",
			Help: "Number of hooks that this node ran, by hook point and result (ok or failed)."},
			[]string{"hook", "result"}),
	}
	// Prometheus can only notice the first increase of a counter that it has seen before.
	for _, kind := range []model.Kind{model.KindFailover, model.KindSwitchover} {
		for _, outcome := range []model.Outcome{model.Succeeded, model.NoCommit, model.RolledBack,
			model.Aborted} {
			c.Recoveries.WithLabelValues(string(kind), label(outcome))
		}
	}
	c.Recoveries.WithLabelValues(string(model.KindOutage), label(model.Aborted))
	for _, point := range policy.HookPoints {
		c.hooks.WithLabelValues(string(point), "ok")
		c.hooks.WithLabelValues(string(point), "failed")
	}
	return c
}

func label(o model.Outcome) string { return strings.ReplaceAll(string(o), " ", "_") }

// Collectors returns the metrics.
func (c *Counters) Collectors() []prometheus.Collector {
	return []prometheus.Collector{c.Recoveries, c.phases, c.outages, c.hooks}
}

// Note counts the recoveries that ended between two states of the ledger.
func (c *Counters) Note(before, now *ledger.State, clusters []string) {
	for _, name := range clusters {
		old, list := before.Clusters[name].Recoveries, now.Clusters[name].Recoveries
		for i := len(list) - 1; i >= 0 && list[i].EndedAt.After(c.started); i-- {
			r := &list[i]
			if slices.ContainsFunc(old, func(x model.Recovery) bool { return x.Intent.ID == r.Intent.ID && x.EndedAt.Equal(r.EndedAt) }) {
				break
			}
			c.count(r)
		}
	}
}

func (c *Counters) count(r *model.Recovery) {
	kind := string(r.Intent.Kind)
	c.Recoveries.WithLabelValues(kind, label(r.Outcome)).Inc()
	if w := r.Interruption(); w != nil {
		c.outages.WithLabelValues(kind).Observe(w.Took.D().Seconds())
	}
	if !r.Outcome.HasPromoted() {
		return
	}
	phase := func(name string, from, to time.Time) {
		if !from.IsZero() && !to.IsZero() {
			c.phases.WithLabelValues(kind, name).Observe(max(0, to.Sub(from)).Seconds())
		}
	}
	phase(detecting, r.Intent.LastWritable, r.Intent.At)
	phase(promoting, r.Intent.At, r.RoutedAt)
	phase(completing, r.RoutedAt, r.EndedAt)
}

// HookRan counts a hook.
func (c *Counters) HookRan(r *model.HookResult) {
	if c == nil { // in tests
		return
	}
	result := "ok"
	if r.Error != "" {
		result = "failed"
	}
	c.hooks.WithLabelValues(string(r.Hook), result).Inc()
}
