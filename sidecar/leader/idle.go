package leader

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

const (
	// fleetIdleCycle is the interval between two cycles of an idle cluster in a large fleet.
	fleetIdleCycle = 2 * time.Second
	// settledCycle is the same in a small fleet. A failure does not wait for it: each change of a view
	// starts a cycle.
	settledCycle = 500 * time.Millisecond
	// unchangedFor is how long the leader may skip the cycles of an unchanged cluster without
	// findings. Then it runs one anyway, because the GTID sets have changed.
	unchangedFor = 20 * time.Second
	// cyclesAtOnce is how many active clusters of a large fleet get a cycle every IdleCycle. If more
	// are active, as at the start of a term, each gets fewer cycles.
	cyclesAtOnce = 15
	// activeAtOnce is the number of active clusters that is the load factor 1.
	activeAtOnce = 50
	// overload is the load factor from which the whole fleet is considered busy. The start of a term
	// with thousands of clusters reaches it, the failure of a rack does not.
	overload = 4
)

// idleState describes a cluster of a large fleet as of its last cycle.
type idleState struct {
	// isIdle is true if a cycle has nothing to do until something changes. Every change is reported.
	isIdle      bool
	isHealthy   bool // isIdle, and there are no findings
	at          time.Time
	freshViews  int    // number of views in which a server answered
	livenessKey string // which sidecars reported, see Evidence.LivenessKey
}

// idleStateOf returns the state that lets the leader examine a cluster less often after a cycle.
func (f *refresher) idleStateOf(c *model.Input, v *model.Examination, mayIdle bool) idleState {
	isRecoveryDue := v.Decision.Intent != nil || v.Decision.Wait ||
		slices.ContainsFunc(v.Findings, func(f model.Finding) bool { return f.Recovery != "" })
	if !mayIdle || c.Intent != nil || isRecoveryDue {
		return idleState{}
	}
	state := idleState{isIdle: true, isHealthy: len(v.Findings) == 0 && len(v.Repairs) == 0 &&
		len(c.Attempts.Of(model.OwnerRepair)) == 0 && len(c.Operations) == 0, at: c.Snapshot.TakenAt}
	if state.isHealthy {
		state.livenessKey = f.evidence.LivenessKey(state.at, f.clock().Boot)
		for i := range c.Snapshot.Servers {
			for _, w := range c.Snapshot.Servers[i].Views {
				if w.Reach == topology.Answered {
					state.freshViews++
				}
			}
		}
	}
	return state
}

// isSettled reports whether a cluster is healthy, and the leader waits for nothing.
func isSettled(c *model.Input, v *model.Examination) bool {
	hasWork := willChange(c, v) || v.Decision.Wait || c.Preparation != nil ||
		slices.ContainsFunc(c.Operations, func(op model.Operation) bool { return op.IsOpen() })
	return !hasWork && v.State == model.StateHealthy && v.Readiness.Level != model.ReadinessUnknown
}

// expectAnswer keeps the next cycle close, even if there are no findings. The leader waits for the
// answer of a sidecar before it can act, and that answer may be lost.
func (f *refresher) expectAnswer() {
	f.idle = idleState{}
	f.active.set(f.survey.shared())
	f.unsettled.set(true)
}

// nextCycle returns when the next cycle runs if no change is reported. The time is random, so that
// thousands of clusters do not run their cycles at the same moment.
func (f *refresher) nextCycle() time.Duration {
	if f.idle.isIdle {
		return fleetIdleCycle - rand.N(fleetIdleCycle/4) //nolint:gosec // it only spreads the load
	}
	if !f.unsettled.isSet {
		return settledCycle
	}
	return min(fleetIdleCycle, IdleCycle*time.Duration(max(1, f.activity.active.Load()/cyclesAtOnce)))
}

// isUnchanged reports whether the next cycle can be skipped: the cluster had no findings, nothing
// was reported since, no view is too old, and the same sidecars report. This check is much cheaper
// than a cycle.
func (f *refresher) isUnchanged(now time.Time) bool {
	if !f.idle.isHealthy || now.Sub(f.idle.at) > unchangedFor {
		return false
	}
	fresh, addrs := f.survey.ledger.State().Spec(f.cluster).Policy.Detection.MaxAge.D(), f.observer.Servers(f.cluster)
	return f.observer.CountAnswered(addrs, now, fresh)+f.evidence.CountAnswered(f.cfg.Node, addrs, now,
		fresh) >= f.idle.freshViews && f.evidence.LivenessKey(now, f.clock().Boot) == f.idle.livenessKey
}

// countedFlag is a flag of one cluster. The counter says in how many clusters it is set.
type countedFlag struct {
	counter *atomic.Int32
	isSet   bool
}

func (c *countedFlag) set(isSet bool) {
	switch {
	case isSet && !c.isSet:
		c.counter.Add(1)
	case !isSet && c.isSet:
		c.counter.Add(-1)
	}
	c.isSet = isSet
}
