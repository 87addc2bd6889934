package survey

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// promotionValidity is how long a promotion outweighs readings that contradict it.
const promotionValidity = 10 * time.Second

// promotion is a successful [model.Promote] step of this leader.
type promotion struct {
	intent uint64 // the epoch
	server topology.Addr
	boot   string // of that server before the step; empty if it is unknown
	at     time.Time
}

// NoteStep records a step of the open recovery that has promoted a server, or has undone that.
func (m *Memory) NoteStep(res model.StepResult, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch step := res.Step; {
	case res.Error != "":
	case step.Kind == model.Promote:
		m.promoted = promotion{intent: m.intent, server: step.Target, boot: m.targetBoot, at: now}
	case step.Kind == model.SetReadOnly && step.Target == m.promoted.server:
		m.promoted = promotion{}
	}
}

// notePromotion adds to an input whether this leader has promoted the target of the intent. The
// caller holds m.mu.
//
// A reading gets its time when its report arrives. So a delayed one can show the target as it was
// before its promotion, and a rollback would then open a second writer. Such a target counts as
// promoted and unreadable.
func (m *Memory) notePromotion(c *model.Input, now time.Time) {
	in, route, last := c.Intent, c.Snapshot.Route, m.promoted
	isPromoted := last.intent == in.Epoch && last.server == in.To
	c.FirstSeen.Unpromoted = !isPromoted && route.Writer != in.To
	to := c.Snapshot.Server(in.To)
	if !to.Fresh() {
		return
	}
	m.targetBoot = to.State.BootID()
	isValid := isPromoted && now.Sub(last.at) < promotionValidity && last.boot != "" && !to.State.RestartedSince(last.boot)
	staysReadOnly := c.Site != nil && !c.Site.State.MayWrite()
	if !isValid || route.Writer == in.To || staysReadOnly || to.State.Writable() {
		return
	}
	state := *to.State
	state.ReadOnly, state.SuperReadOnly, state.Sources = false, false, nil
	to.State, to.Reach = &state, topology.Unclear
}
