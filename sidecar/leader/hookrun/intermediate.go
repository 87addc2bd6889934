package hookrun

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// intermediateRecovery is the repair of the replicas of a dead intermediate primary. The ledger
// does not store it, so a new leader runs the first hooks again if replicas remain.
type intermediateRecovery struct {
	record model.Recovery
	// isRunning is true if the first hooks are running. retryAt is when they run again after one of
	// them has stopped the repair; zero: they have permitted it.
	isRunning bool
	retryAt   time.Time
	// repairedAt is the last time at which a repair remained.
	repairedAt time.Time
}

// replicaStartTime is how long the last hooks wait for all moved replicas to replicate. After that,
// one replica is enough.
const replicaStartTime = 10 * time.Second

// GateRepairs runs the hooks around the repair of an intermediate primary's replicas. It returns
// the repairs that may start now.
func (h *Runner) GateRepairs(ctx context.Context, c *assess.Cluster, v *model.Examination) []model.Step {
	if len(c.Policy.Hooks.BeforeIntermediate)+len(c.Policy.Hooks.AfterIntermediate) == 0 {
		return v.Repairs
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	remaining := map[topology.Addr]bool{}
	allowed := slices.DeleteFunc(slices.Clone(v.Repairs), func(step model.Step) bool {
		dead := repair.DeadIntermediate(c, step)
		if dead == "" {
			return false
		}
		remaining[dead] = true
		x := h.intermediates[dead]
		if x == nil || (!x.isRunning && !x.retryAt.IsZero() && time.Now().After(x.retryAt)) {
			x = &intermediateRecovery{record: recoveryOfIntermediate(c, v.Findings, dead, step.Source), isRunning: true}
			h.intermediates[dead] = x
			h.Background.Go(func() { h.beforeIntermediate(ctx, c, x) })
		}
		return x.isRunning || !x.retryAt.IsZero()
	})
	for dead, x := range h.intermediates {
		if x.isRunning || remaining[dead] {
			x.repairedAt = time.Now()
			continue
		}
		successor, isComplete := repair.Successor(c, dead, x.record.Intent.Replicas)
		isEarly := time.Since(x.repairedAt) < replicaStartTime
		hasSucceeded := successor != "" && (isComplete || !isEarly)
		hasEndedWithoutSuccessor := successor == "" && isComplete && !isEarly
		if !hasSucceeded && !hasEndedWithoutSuccessor {
			continue // a repair can also be missing for a moment, while a server has no current reading
		}
		delete(h.intermediates, dead)
		if hasSucceeded && x.retryAt.IsZero() {
			x.record.Outcome, x.record.To = model.Succeeded, successor
			h.Background.Go(func() { h.runAll(ctx, c, policy.AfterIntermediate, &x.record) })
		}
	}
	return allowed
}

func (h *Runner) beforeIntermediate(ctx context.Context, c *assess.Cluster, x *intermediateRecovery) {
	isPermitted := h.runAll(ctx, c, policy.BeforeIntermediate, &x.record)
	h.mu.Lock()
	x.isRunning = false
	if !isPermitted {
		x.retryAt = time.Now().Add(c.Policy.Hooks.Retry.D())
	}
	h.mu.Unlock()
	h.Evidence.Changed.Notify(h.Cluster)
}

// runAll runs the hooks of a point, and records each as an event. It returns false if one has
// stopped the repair.
func (h *Runner) runAll(ctx context.Context, c *assess.Cluster, p policy.HookPoint, rec *model.Recovery) bool {
	for n := range c.Policy.Hooks.At(p) {
		if h.Raft.Verify(ctx) != nil {
			return false
		}
		r := h.runHook(ctx, c, p, n, rec)
		x := event.Event{Kind: event.RecoveryStep, Cluster: h.Cluster, Server: rec.Intent.From, Title: "Ran a hook",
			Message: "Ran " + r.String() + " for " + string(rec.Intent.From) + "."}
		if r.Error != "" {
			x.Title, x.Message = "A hook failed", HookFailed(r)+"."
		}
		if h.Recorder.Add(x); p == policy.BeforeIntermediate && StopsRecovery(c.Input, r) {
			return false
		}
	}
	return true
}

// recoveryOfIntermediate describes for hooks that the replicas of a dead intermediate primary get
// the source `to`.
func recoveryOfIntermediate(c *assess.Cluster, findings []model.Finding, dead, to topology.Addr) model.Recovery {
	x, ok := xslices.Find(findings, func(x model.Finding) bool {
		return x.Server == dead && x.Problem() == "DeadIntermediateMaster"
	})
	if !ok {
		x = model.Finding{Code: "DeadIntermediateMaster", Server: dead, Message: string(dead) + " is dead"}
	}
	x.Recovery = model.KindFailover
	r := decision.RecoveryForFinding(c, x)
	r.Intent.ID, r.Intent.To = r.Intent.ID+"-"+string(dead), to
	return r
}
