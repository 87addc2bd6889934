package scene

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
)

// Ask sets the request of an operator.
func (b *Builder) Ask(r model.Request) *Builder { b.Case.Request = &r; return b }

// Begin commits the intent of the decision. There must be one.
func (b *Builder) Begin() *Builder {
	d := decision.Decide(b.Assessed())
	if d.Intent == nil {
		panic("nothing is begun: " + d.Message)
	}
	in := *d.Intent
	in.Epoch = RouteEpoch + 1
	b.Case.Intent, b.Case.Request = &in, nil
	return b
}

// CutShort executes the first half of a promotion. Then the target has no source and is still
// read-only. The next plan must be the same.
func (b *Builder) CutShort(t interface {
	Helper()
	Fatalf(string, ...any)
}, s model.Step) {
	t.Helper()
	before := PlanLines(plan.Remaining(b.Assessed()))
	i := b.Case.Snapshot.Server(s.Target)
	i.State.Sources = nil
	i.ReadAt = b.Case.Snapshot.TakenAt
	if after := PlanLines(plan.Remaining(b.Assessed())); !slices.Equal(after, before) {
		t.Fatalf("%s was cut short when its source was forgotten; the plan was\n%sand is\n%s", s,
			Indent(before), Indent(after))
	}
}

// OneWriter checks invariant 1: there are never two servers that are writable and to which a
// proxy sends writes.
func (b *Builder) OneWriter(t interface {
	Helper()
	Fatalf(string, ...any)
}) {
	t.Helper()
	routed := map[topology.Addr]bool{}
	for _, p := range b.Case.Snapshot.Proxies {
		if p.Mode == topology.Open && !p.LeaseExpired && !p.RoutesNothing() && b.Case.Snapshot.State(p.Writer).Writable() {
			routed[p.Writer] = true
		}
	}
	for _, p := range b.Case.Snapshot.Proxies {
		held := b.Case.Intent != nil && p.Satisfies(b.Case.Intent.Epoch)
		to := topology.Addr("")
		if b.Case.Intent != nil {
			to = b.Case.Intent.To
		}
		from := b.Case.Snapshot.State(p.Writer)
		if b.Case.Intent != nil && !held && p.Writer != to && from.Writable() && b.Case.Snapshot.State(to).Writable() &&
			!b.Case.Snapshot.State(to).IsReplica() {
			t.Fatalf("%s is open while the proxy of %s still routes writes to %s", to, p.Node, p.Writer)
		}
	}
	if len(routed) > 1 {
		t.Fatalf("two writers are routed: %v", routed)
	}
}

// Ends continues the recovery to its end, and checks the new primary.
func (b *Builder) Ends(t *testing.T, want topology.Addr, after string) {
	t.Helper()
	var done []string
	for range 40 {
		stages := plan.Remaining(b.Assessed())
		if stages == nil {
			if b.Case.Snapshot.Route.Writer != want {
				t.Errorf("after %s %s became the primary: %s", after, b.Case.Snapshot.Route.Writer, strings.Join(done, "; "))
			}
			return
		}
		done = append(done, stages[0][0].String()+" ("+stages[0][0].Reason+")")
		b.Effect(stages[0][0])
		b.OneWriter(t)
	}
	t.Errorf("after %s the recovery does not end:\n%s", after, Indent(done[len(done)-3:]))
}

// Until executes the plan stage by stage until an act is done.
func (b *Builder) Until(t *testing.T, do model.StepKind) *Builder {
	t.Helper()
	for range 20 {
		stages := plan.Remaining(b.Assessed())
		if len(stages) == 0 {
			t.Fatalf("the plan has no %s", do)
		}
		b.Perform(stages[0])
		if slices.ContainsFunc(stages[0], func(s model.Step) bool { return s.Kind == do }) {
			return b
		}
	}
	t.Fatalf("the plan does not come to %s", do)
	return b
}

// Conclude ends the open recovery as the ledger does.
func (b *Builder) Conclude(problem string) {
	EndRecovery(&b.Case, &model.Recovery{Intent: *b.Case.Intent, Outcome: model.Succeeded, To: b.Case.Intent.To,
		EndedAt: b.Case.Snapshot.TakenAt,
		Error:   problem})
	b.Case.Intent = nil
}

// StepsOn plays a recovery to its end, and returns the steps on one server.
func StepsOn(t *testing.T, b *Builder, name string) (steps []model.Step) {
	t.Helper()
	for range 20 {
		stage := plan.Remaining(b.Assessed())[0]
		for _, step := range stage {
			if !step.Limits.IsChecked {
				t.Errorf("the guard has not allowed %s", step)
			}
			if step.Kind == model.Conclude {
				return steps
			}
			if step.Target == At(name) {
				steps = append(steps, step)
			}
		}
		b.Perform(stage)
	}
	t.Fatal("the recovery does not end")
	return nil
}

// Commit commits the intent of the decision, if there is one.
func (b *Builder) Commit() bool {
	d := decision.Decide(b.Assessed())
	if d.Intent == nil {
		return false
	}
	in := *d.Intent
	in.Epoch = RouteEpoch + 1
	b.Case.Intent, b.Case.Request = &in, nil
	return true
}

// SlowFailover waits for the relay log of b. The old primary has returned with all transactions.
func SlowFailover() *Builder {
	b := Primary("a").Replica("b", Has("0-1-100", "0-1-10"), Lag(10*time.Minute)).Kill("a").Begin()
	b.Effect(model.Step{Kind: model.FenceProxies, Mode: topology.Fenced})
	b.Pass(6 * time.Second)
	now, a := b.Case.Snapshot.TakenAt, b.Inst("a")
	Source(b.Inst("b")).IO = topology.ThreadNo
	step := model.StepKey{Kind: model.ApplyRelayLog, Target: At("b")}
	b.Case.Attempts = model.Attempts{{Step: step, Owner: model.OwnerRecovery, First: Noon,
		Last: now, Count: 1, Error: "timeout", IsTimeout: true}}
	a.Reach, a.ReadAt, a.State.ReadOnly, a.State.Boot = topology.Up, now, true, "2"
	return b
}

// ReopenedAt returns a failover that ended by making its old primary writable again.
func ReopenedAt(end time.Time) *model.Recovery {
	return &model.Recovery{Outcome: model.RolledBack, EndedAt: end,
		Intent: model.Intent{Kind: model.KindFailover, Course: model.Course{Reopening: model.ReopeningStarted}}}
}

// LateSwitchover starts a switchover from a to b, executes n stages, and advances the time to the
// deadline.
func LateSwitchover(n int) *Builder {
	b := Primary("a").Replica("b", Has("0-1-98", "0-1-98")).Replica("c").Ask(model.Request{ID: "r1",
		Kind: model.KindSwitchover,
		To:   At("b")}).Begin()
	for range n {
		b.Perform(plan.Remaining(b.Assessed())[0])
	}
	return b.Pass(time.Minute)
}

// SwitchingOver starts a switchover to b, and advances the time to its deadline.
func (b *Builder) SwitchingOver() *Builder {
	b.Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: At("b")}).Begin()
	b.Case.Intent.Regroup = nil
	return b.Pass(time.Minute)
}
