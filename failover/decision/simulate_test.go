package decision

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// effect applies the effect of a step to the simulated cluster.
func (b *build) effect(s failover.Step) {
	i := b.c.Snapshot.Instance(s.Target)
	if i != nil && s.Act != failover.CommitRoute && s.Act != failover.Retarget && s.Act != failover.HoldWrites &&
		s.Act != failover.Conclude && s.Act != failover.RollBack {
		b.c.Snapshot.TakenAt = b.c.Snapshot.TakenAt.Add(time.Millisecond)
		i.Reach, i.ReadAt = topology.Up, b.c.Snapshot.TakenAt // the step succeeded, so the server answers
	}
	if i != nil && refuses(i.State, s.SemiSync) {
		return
	}
	switch s.Act {
	case failover.CloseProxies:
		for n := range b.c.Snapshot.Proxies {
			p := &b.c.Snapshot.Proxies[n]
			p.Epoch, p.Mode = max(p.Epoch, b.c.Intent.Epoch), s.Mode
		}
	case failover.SetReadOnly:
		i.State.ReadOnly, i.State.SuperReadOnly = true, i.State.Flavor == "mysql"
	case failover.StopReceiving:
		for n := range i.State.Sources {
			if i.State.Sources[n].Addr == s.Source {
				i.State.Sources[n].IO = topology.ThreadNo
			}
		}
	case failover.SetSemiSync:
		setSemiSync(i.State, s.SemiSync)
	case failover.SetWritable:
		i.State.ReadOnly, i.State.SuperReadOnly = false, false
	case failover.Detach:
		i.State.Sources = nil
	case failover.CatchUp:
		b.catchUp(i, s)
	case failover.Drain:
		i.State.Executed = i.State.Received()
		for n := range i.State.Sources {
			src := &i.State.Sources[n]
			src.IO, src.GTID = topology.ThreadNo, true
			if s.BlocksWrites {
				src.Delay = 0
			}
		}
	case failover.Retarget:
		b.c.Intent.To = s.Target
	case failover.HoldWrites:
		b.c.Intent.Regroup, b.c.Intent.Epoch = nil, b.c.Intent.Epoch+1
	case failover.Promote:
		i.State.Sources, i.State.ReadOnly, i.State.SuperReadOnly = nil, false, false
		setSemiSync(i.State, s.SemiSync)
	case failover.Repoint:
		b.repoint(i, s)
	case failover.Locate:
		b.locate(i, s)
	case failover.StartReplica:
		for n := range i.State.Sources {
			i.State.Sources[n].IO, i.State.Sources[n].SQL = topology.ThreadYes, topology.ThreadYes
		}
	case failover.CommitRoute, failover.RollBack:
		epoch := b.c.Snapshot.Route.Epoch
		b.c.Snapshot.Route = routing.RouteTo(b.assessed(), s.Target)
		b.c.Snapshot.Route.Epoch = max(epoch, b.c.Intent.Epoch) + 1
		for n := range b.c.Snapshot.Proxies {
			p := &b.c.Snapshot.Proxies[n]
			p.Epoch, p.Writer, p.Mode = b.c.Snapshot.Route.Epoch, s.Target, topology.Open
		}
		if s.Act == failover.RollBack {
			b.c.Intent = nil
		}
	case failover.Conclude:
		b.c.Intent = nil
	}
}

func (b *build) catchUp(i *topology.Instance, s failover.Step) {
	if !s.Position.IsZero() {
		if source(i).IO == topology.ThreadYes && b.reaches(source(i).Addr) {
			source(i).ReadTo = logEnd
		}
		if source(i).ReceivedPosition().Compare(s.Position) != gtid.Behind {
			source(i).AppliedTo = s.Position
		}
		return
	}
	until := s.Until
	if until.Empty() {
		until = b.c.Snapshot.State(b.c.Intent.From).Executed
	}
	if src := i.State.Source(); src != nil && src.IO == topology.ThreadNo && !src.Received.Contains(until) {
		return // it receives nothing more
	}
	i.State.Executed = i.State.Executed.Union(until)
	for n := range i.State.Sources {
		i.State.Sources[n].Received = i.State.Sources[n].Received.Union(until)
	}
}

func (b *build) repoint(i *topology.Instance, s failover.Step) {
	if !s.Position.IsZero() {
		b.pointAt(i, s)
		return
	}
	i.State.Sources = []topology.Source{{
		Addr: s.Source, IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true, Received: i.State.Executed,
		Lag:   ptr(topology.Duration(0)),
		Delay: delayOf(i.State),
	}}
	if s.BlocksWrites {
		i.State.Sources[0].Delay = 0
	}
	setSemiSync(i.State, s.SemiSync)
}

// refuses says that a server does not support the semi-sync settings. Then the step changes
// nothing.
func refuses(st *topology.State, plan *failover.SemiSyncPlan) bool {
	return plan.Unmet(st) != "" && (plan.Source && st.SemiSync.NoSource || plan.Replica && st.SemiSync.NoReplica)
}

func setSemiSync(st *topology.State, plan *failover.SemiSyncPlan) {
	if plan != nil {
		st.SemiSync = topology.SemiSync{
			NoSource: st.SemiSync.NoSource, NoReplica: st.SemiSync.NoReplica,
			SourceEnabled: plan.Source, SourceActive: plan.Source, ReplicaEnabled: plan.Replica, ReplicaActive: plan.Replica,
			WaitCount: plan.WaitCount, Timeout: plan.Timeout, WaitPoint: failover.AfterSync, WaitsWithoutReplicas: true,
		}
	}
}

func (b *build) perform(stage failover.Stage) {
	for _, s := range stage {
		b.effect(s)
	}
}

// words returns the plan as text, one line for each stage.
func words(stages []failover.Stage) []string {
	var lines []string
	for _, s := range stages {
		lines = append(lines, s.String())
	}
	return lines
}

func expectPlan(t *testing.T, got []failover.Stage, want ...string) {
	t.Helper()
	if !slices.Equal(words(got), want) {
		t.Errorf("the plan is\n%s\nwant\n%s", indent(words(got)), indent(want))
	}
}

func indent(lines []string) string {
	text := ""
	for _, l := range lines {
		text += "  " + l + "\n"
	}
	return text
}

// interrupt executes a plan with a new leader after each stage. The next leader must always get
// exactly the remaining stages.
func interrupt(t *testing.T, b *build) {
	t.Helper()
	for range 40 {
		stages := plan.Remaining(b.assessed())
		if stages == nil {
			return
		}
		if step := stages[0][0]; step.Act == failover.Promote {
			b.cutShort(t, step)
		}
		b.perform(stages[0])
		expectPlan(t, plan.Remaining(b.assessed()), words(stages[1:])...)
		b.oneWriter(t)
	}
	t.Fatal("the plan does not end")
}

// cutShort executes the first half of a promotion. Then the target has no source and is still
// read-only. The next plan must be the same.
func (b *build) cutShort(t interface {
	Helper()
	Fatalf(string, ...any)
}, s failover.Step) {
	t.Helper()
	before := words(plan.Remaining(b.assessed()))
	i := b.c.Snapshot.Instance(s.Target)
	i.State.Sources = nil
	i.ReadAt = b.c.Snapshot.TakenAt
	if after := words(plan.Remaining(b.assessed())); !slices.Equal(after, before) {
		t.Fatalf("%s was cut short when its source was forgotten; the plan was\n%sand is\n%s", s,
			indent(before), indent(after))
	}
}

// interruptSteps interrupts the plan after every step, also within stages and within a promotion.
func interruptSteps(t *testing.T, b *build) {
	t.Helper()
	for range 80 {
		stages := plan.Remaining(b.assessed())
		if stages == nil {
			return
		}
		step := stages[0][0]
		if step.Act == failover.Promote {
			b.cutShort(t, step)
		}
		b.effect(step)
		b.oneWriter(t)
		for _, again := range plan.Remaining(b.assessed()) {
			for _, s := range again {
				if s.String() == step.String() && step.Act != failover.SetReadOnly && step.Act != failover.Repoint {
					t.Errorf("%s is planned again after it was done", step)
				}
			}
		}
		b.c.Snapshot.TakenAt = b.c.Snapshot.TakenAt.Add(time.Millisecond)
	}
	t.Fatal("the plan does not end")
}

// oneWriter checks invariant 1: there are never two instances that are writable and to which a
// proxy sends writes.
func (b *build) oneWriter(t interface {
	Helper()
	Fatalf(string, ...any)
}) {
	t.Helper()
	routed := map[topology.Addr]bool{}
	for _, p := range b.c.Snapshot.Proxies {
		if p.Mode == topology.Open && !p.LeaseExpired && !p.RoutesNothing() && b.c.Snapshot.State(p.Writer).Writable() {
			routed[p.Writer] = true
		}
	}
	for _, p := range b.c.Snapshot.Proxies {
		held := b.c.Intent != nil && p.Satisfies(b.c.Intent.Epoch)
		to := topology.Addr("")
		if b.c.Intent != nil {
			to = b.c.Intent.To
		}
		from := b.c.Snapshot.State(p.Writer)
		if b.c.Intent != nil && !held && p.Writer != to && from.Writable() && b.c.Snapshot.State(to).Writable() &&
			!b.c.Snapshot.State(to).IsReplica() {
			t.Fatalf("%s is open while the proxy of %s still routes writes to %s", to, p.Node, p.Writer)
		}
	}
	if len(routed) > 1 {
		t.Fatalf("two writers are routed: %v", routed)
	}
}
