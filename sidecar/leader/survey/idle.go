package survey

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

const (
	// IdleCycle is the interval between two cycles of a cluster that is not settled.
	IdleCycle = 100 * time.Millisecond
	// fleetIdleCycle is the interval between two cycles of an idle cluster in a large fleet.
	fleetIdleCycle = 2 * time.Second
	// settledCycle is the same in a small fleet. A failure does not wait for it: each change of a view
	// starts a cycle.
	settledCycle = 500 * time.Millisecond
	// UnchangedFor is how long the leader may skip the cycles of an unchanged cluster without
	// findings. Then it runs one anyway, because the GTID sets have changed.
	UnchangedFor = 20 * time.Second
	// cyclesAtOnce is how many active clusters of a large fleet get a cycle every IdleCycle. If more
	// are active, as at the start of a term, each gets fewer cycles.
	cyclesAtOnce = 15
	// ActiveAtOnce is the number of active clusters that is the load factor 1.
	ActiveAtOnce = 50
	// Overload is the load factor from which the whole fleet is considered busy. The start of a term
	// with thousands of clusters reaches it, the failure of a rack does not.
	Overload = 4
)

// IdleState describes a cluster of a large fleet as of its last cycle.
type IdleState struct {
	// IsIdle is true if a cycle has nothing to do until something changes. Every change is reported.
	IsIdle      bool
	IsHealthy   bool // IsIdle, and there are no findings
	At          time.Time
	FreshViews  int    // number of views in which a server answered
	LivenessKey string // which sidecars reported, see Evidence.LivenessKey
}

// idleStateOf returns the state that lets the leader examine a cluster less often after a cycle.
func (f *Refresher) idleStateOf(c *model.Input, v *model.Examination, mayIdle bool) IdleState {
	isRecoveryDue := v.Decision.Intent != nil || v.Decision.Wait ||
		slices.ContainsFunc(v.Findings, func(f model.Finding) bool { return f.Recovery != "" })
	if !mayIdle || c.Intent != nil || isRecoveryDue {
		return IdleState{}
	}
	state := IdleState{IsIdle: true, IsHealthy: len(v.Findings) == 0 && len(v.Repairs) == 0 &&
		len(c.Attempts.Of(model.OwnerRepair)) == 0 && len(c.Operations) == 0, At: c.Snapshot.TakenAt}
	state.IsHealthy = state.IsHealthy && v.Readiness.Level != model.NotReady
	if state.IsHealthy {
		state.LivenessKey = f.Evidence.LivenessKey(state.At, f.Clock().Boot)
		for i := range c.Snapshot.Servers {
			for _, w := range c.Snapshot.Servers[i].Views {
				if w.Reach == topology.Answered {
					state.FreshViews++
				}
			}
		}
	}
	return state
}

// isSettled reports whether a cluster is healthy, and the leader waits for nothing.
func isSettled(c *model.Input, v *model.Examination) bool {
	hasWork := WillChange(c, v) || v.Decision.Wait || c.Preparation != nil ||
		slices.ContainsFunc(c.Operations, func(op model.Operation) bool { return op.IsOpen() })
	return !hasWork && v.State == model.StateHealthy && v.Readiness.Level != model.ReadinessUnknown
}

// ExpectAnswer keeps the next cycle close, even if there are no findings. The leader waits for the
// answer of a sidecar before it can act, and that answer may be lost.
func (f *Refresher) ExpectAnswer() {
	f.Idle = IdleState{}
	f.Active.Set(f.Survey.Shared())
	f.Unsettled.Set(true)
}

// NextCycle returns when the next cycle runs if no change is reported. The time is random, so that
// thousands of clusters do not run their cycles at the same moment.
func (f *Refresher) NextCycle() time.Duration {
	if f.Idle.IsIdle {
		return fleetIdleCycle - rand.N(fleetIdleCycle/4) //nolint:gosec // it only spreads the load
	}
	if !f.Unsettled.IsSet {
		return settledCycle
	}
	return min(fleetIdleCycle, IdleCycle*time.Duration(max(1, f.Activity.Active.Load()/cyclesAtOnce)))
}

// IsUnchanged reports whether the next cycle can be skipped: the cluster had no findings, nothing
// was reported since, no view is too old, and the same sidecars report. This check is much cheaper
// than a cycle.
func (f *Refresher) IsUnchanged(now time.Time) bool {
	if !f.Idle.IsHealthy || now.Sub(f.Idle.At) > UnchangedFor {
		return false
	}
	fresh, addrs := f.Survey.Ledger.State().Spec(f.Cluster).Policy.Detection.MaxAge.D(), f.Observer.Servers(f.Cluster)
	return f.Observer.CountAnswered(addrs, now, fresh)+f.Evidence.CountAnswered(f.Config.Node, addrs, now,
		fresh) >= f.Idle.FreshViews && f.Evidence.LivenessKey(now, f.Clock().Boot) == f.Idle.LivenessKey
}

// CountedFlag is a flag of one cluster. The counter says in how many clusters it is set.
type CountedFlag struct {
	Counter *atomic.Int32
	IsSet   bool
}

// Set changes the flag, and the counter with it.
func (c *CountedFlag) Set(isSet bool) {
	switch {
	case isSet && !c.IsSet:
		c.Counter.Add(1)
	case !isSet && c.IsSet:
		c.Counter.Add(-1)
	}
	c.IsSet = isSet
}

// WillChange reports whether the cycle is about to change something.
func WillChange(c *model.Input, v *model.Examination) bool {
	return c.Intent != nil || c.Snapshot.Route.Epoch == 0 || v.Decision.Intent != nil || len(v.Repairs) > 0
}
