package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// logEnd is the end of the binary log of a. The logs of all other servers end at 5.
var logEnd = place(100)

func place(pos uint64) topology.Coordinates {
	return topology.Coordinates{File: "binlog.000007", Pos: pos}
}

// byPosition disables GTID positioning. Replicas without another position have applied the complete
// log of their source.
func (b *build) byPosition() *build {
	for n := range b.c.Snapshot.Instances {
		st := b.c.Snapshot.Instances[n].State
		st.Flavor, st.GTIDMode, st.Version, st.Executed = "mysql", "OFF", "9.7.0", gtid.Set{}
		st.SuperReadOnly, st.ServerUUID = st.ReadOnly, fmt.Sprintf("uuid-%d", st.ServerID)
		for k := range st.Sources {
			src := &st.Sources[k]
			src.GTID, src.Received = false, gtid.Set{}
			if src.ReadTo.IsZero() {
				src.ReadTo, src.AppliedTo = logEnd, logEnd
			}
		}
	}
	return b
}

// stands sets the positions in the source's log up to which a replica has received and applied it.
func stands(read, applied uint64) option {
	return func(_ *build, i *topology.Instance) {
		source(i).ReadTo, source(i).AppliedTo = place(read), place(applied)
	}
}

func (b *build) reaches(a topology.Addr) bool {
	i := b.c.Snapshot.Instance(a)
	return i != nil && i.Reach == topology.Up
}

// locate has the effect of the act Locate: everything is applied, replication stops, the anchor is
// committed.
func (b *build) locate(i *topology.Instance, s failover.Step) {
	src := source(i)
	if s.Source != "" {
		src.ReadTo = logEnd
	}
	src.IO, src.SQL, src.AppliedTo = topology.ThreadNo, topology.ThreadNo, src.ReceivedPosition()
	in := *b.c.Intent
	in.Anchor = &failover.Anchor{Target: i.Addr, Source: src.AppliedTo,
		At:       topology.Coordinates{File: "own.000001", Pos: 5},
		Complete: s.Source != ""}
	b.c.Intent = &in
}

// pointAt has the effect of a repoint by position. It changes nothing if the act would refuse it.
func (b *build) pointAt(i *topology.Instance, s failover.Step) {
	src := i.State.Source()
	if src != nil && src.AppliedTo != s.CurrentPosition || src == nil && i.Addr == at("a") && s.CurrentPosition != logEnd {
		return
	}
	i.State.Sources = []topology.Source{{
		Addr: s.Source, IO: topology.ThreadYes, SQL: topology.ThreadYes, ReadTo: s.Position, AppliedTo: s.Position,
		Lag:   ptr(topology.Duration(0)),
		Delay: delayOf(i.State),
	}}
	setSemiSync(i.State, s.SemiSync)
}

func TestCandidatesByPosition(t *testing.T) {
	two := func(opts ...option) *build { return primary("a").replica("b", opts...).replica("c") }
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"equal candidates are ordered by address", two().byPosition(), []string{"b", "c"}},
		{"the candidate that received more goes first, applied or not", primary("a").replica("b", stands(90, 90)).replica("c", stands(95, 80)).byPosition(), []string{"c", "b"}},
		{"a later file is more", primary("a").replica("b").replica("c", func(_ *build, i *topology.Instance) {
			source(i).ReadTo, source(i).AppliedTo = topology.Coordinates{File: "binlog.000010", Pos: 4}, place(90)
		}).byPosition(), []string{"c", "b"}},
		{"a replica of a replica cannot be compared", primary("a").replica("b").replica("c", under("b")).byPosition(), []string{"b", "-c position"}},
		{"a replica that received from another server cannot be compared", two(func(_ *build, i *topology.Instance) { source(i).SourceID = "another" }).byPosition(), []string{"c", "-b position"}},
		{"a replica without positions cannot be compared", two(unplaced()).byPosition(), []string{"c", "-b position"}},
		{"it cannot apply its relay log", two(stands(100, 90), sqlError("1062 duplicate key")).byPosition(), []string{"c", "-b sql_error"}},
		{"a replica without GTIDs is no candidate if another one has them", two().byPosition().change("b", func(st *topology.State) { st.Sources[0].GTID = true }), []string{"b", "-c gtid"}},
		{"semi-sync: a replica that is behind could not acknowledge", primary("a").replica("b", stands(90, 90)).replica("c").semiSync(1).byPosition(), []string{"b", "-c durability"}},
		{"semi-sync: a replica that can still catch up could acknowledge, and goes last", primary("a").replica("b", stands(100, 90)).replica("c").semiSync(1).byPosition(), []string{"c", "b"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

// unplaced returns a replica with an unknown position.
func unplaced() option {
	return func(_ *build, i *topology.Instance) {
		source(i).ReadTo = topology.Coordinates{File: "nonsense", Pos: 1}
	}
}

func TestPlansByPosition(t *testing.T) {
	ask := failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b"), By: "ann"}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"a killed primary", primary("a").replica("b").replica("c").byPosition().kill("a").begin(), []string{
			"proxies: writer fenced", "read the position of b:3306", "promote b:3306", "route writes to b:3306",
			"repoint c:3306 to b:3306", "finish",
		}},
		{"a replica that is behind is not moved", primary("a").replica("b").replica("c", stands(90, 90)).replica("d").byPosition().kill("a").begin(), []string{
			"proxies: writer fenced", "read the position of b:3306", "promote b:3306", "route writes to b:3306",
			"repoint d:3306 to b:3306", "finish",
		}},
		{"semi-sync", primary("a").replica("b").replica("c").semiSync(1).byPosition().kill("a").begin(), []string{
			"proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306", "read the position of b:3306", "repoint c:3306 to b:3306",
			"promote b:3306", "route writes to b:3306", "finish",
		}},
		{"a switchover", primary("a").replica("b", stands(98, 98)).replica("c").byPosition().ask(ask).begin(), []string{
			"proxies: writer paused", "set a:3306 read-only", "read the position of b:3306", "promote b:3306", "route writes to b:3306",
			"repoint a:3306 to b:3306, repoint c:3306 to b:3306", "finish",
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			expectPlan(t, plan.Remaining(tt.b.assessed()), tt.want...)
			interrupt(t, tt.b)
		})
	}
}

// If a failover without GTID is refused or waits, the reason contains both positions.
func TestTheRefusalWithoutGTIDContainsThePositions(t *testing.T) {
	b := primary("a").replica("b", stands(90, 90)).replica("c", with(func(*topology.State) {})).semiSync(1).byPosition()
	b.rule("b", policy.ServerRule{Promotion: policy.MustNot}).kill("a")
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent != nil || !strings.Contains(toJSON(d),
		"but c:3306 has applied them up to binlog.000007:100") {
		t.Errorf("it goes on: %s", d.Message)
	}

	// After the start of the failover it turns out that the last transaction of b is incomplete.
	b = primary("a").replica("b", stands(95, 90)).replica("c", stands(100, 90)).semiSync(1).byPosition().kill("a").begin()
	for range 4 {
		b.perform(plan.Remaining(b.assessed())[0])
	}
	first := plan.Remaining(b.assessed())[0]
	if first[0].Act != failover.CatchUp || !strings.Contains(first[0].Reason,
		"b:3306: the replica is at position binlog.000007:90 in the binary log of a:3306. Without GTID, a replica can be repointed only if it has stopped exactly at position binlog.000007:100") {
		t.Errorf("it goes on with %s: %s", first, first[0].Reason)
	}
	b.pass(time.Hour)
	if again := plan.Remaining(b.assessed())[0]; again.String() != first.String() {
		t.Errorf("without patience it goes on with %s", again)
	}
	// The old primary answers, so the failover is rolled back.
	b.inst("a").Reach, b.inst("a").ReadAt, b.inst("a").State.SuperReadOnly = topology.Up, b.c.Snapshot.TakenAt, true
	plan := words(plan.Remaining(b.assessed()))
	if !strings.HasPrefix(plan[len(plan)-1], "roll back to a:3306, ") ||
		!strings.Contains(strings.Join(plan, "\n"), "start replication on b:3306") {
		t.Errorf("the plan is\n%s", indent(plan))
	}
}

// The test executes plans with random positions and failures. No instance may be promoted before
// the anchor is committed, no replica may continue from a wrong position, and with semi-sync no
// received transaction may be lost.
func TestPositionsAreNeverGuessed(t *testing.T) {
	promoted := 0
	rapid.Check(t, func(t *rapid.T) {
		b := primary("a")
		most := uint64(0)
		for k := range rapid.IntRange(1, 4).Draw(t, "replicas") {
			read := drawn(t, "read", uint64(100), 100, 90, 80)
			b.replica(string(rune('b'+k)), stands(read, drawn(t, "applied", read, read, 80)))
			most = max(most, read)
		}
		semiSync := drawn(t, "semi-sync", false, true)
		if semiSync {
			b.semiSync(drawn(t, "wait count", 1, 2))
		}
		b.byPosition()
		if drawn(t, "switchover", false, true) {
			b.ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")})
		} else {
			b.kill("a")
		}
		if !b.commit() {
			return
		}
		for round := range 60 {
			stages := plan.Remaining(b.assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				switch an, i := b.c.Intent.Anchor, b.c.Snapshot.Instance(s.Target); {
				case s.Act == failover.Promote && (an == nil || an.Target != s.Target):
					t.Fatalf("%s before it is known where it stands", s)
				case s.Act == failover.Promote && semiSync && an.Source.Pos < most:
					t.Fatalf("%s at %s, and somebody received up to %d", s, an.Source, most)
				case s.Act == failover.Repoint && (s.Position != an.At || s.CurrentPosition != an.Source):
					t.Fatalf("%s at %s from %s", s, s.Position, s.CurrentPosition)
				case s.Act == failover.Repoint && i.State.IsReplica() && source(i).AppliedTo != an.Source:
					t.Fatalf("%s, which stands at %s and not at %s", s, source(i).AppliedTo, an.Source)
				case s.Act == failover.Promote:
					promoted++
					if drawn(t, "cut short", true, false) {
						b.cutShort(t, s)
						continue
					}
				}
				if s.Optional && drawn(t, fmt.Sprintf("%d fails", round), true, false) {
					continue
				}
				b.effect(s)
				b.oneWriter(t)
				if b.c.Intent == nil {
					break
				}
			}
			b.pass(drawn(t, "time", time.Second, 8*time.Second))
		}
		if b.reaches(at("a")) {
			t.Fatalf("it does not end: %s", plan.Remaining(b.assessed())[0])
		}
	})
	if promoted == 0 {
		t.Error("nobody was ever promoted: nothing was tested")
	}
}

// An anchor is valid only for one target, and only while the target is at this position.
func TestAnInvalidAnchorIsReplaced(t *testing.T) {
	located := func() *build {
		b := primary("a").replica("b").replica("c").byPosition().kill("a").begin()
		for range 2 {
			b.perform(plan.Remaining(b.assessed())[0])
		}
		expectPlan(t, plan.Remaining(b.assessed()), "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306",
			"finish")
		return b
	}
	b := located()
	b.inst("b").State.Sources[0].SQL = topology.ThreadYes
	expectPlan(t, plan.Remaining(b.assessed())[:2], "read the position of b:3306", "promote b:3306")

	b = located()
	b.inst("b").State.Sources[0].AppliedTo = place(101)
	expectPlan(t, plan.Remaining(b.assessed())[:2], "read the position of b:3306", "promote b:3306")

	// Only a part of a transaction was received. The SQL thread was killed, and reports that as an
	// error.
	b = located()
	b.inst("b").State.Sources[0].ReadTo, b.inst("b").State.Sources[0].SQLError = place(105), "1756 the workers are stopped"
	expectPlan(t, plan.Remaining(b.assessed()), "promote b:3306", "route writes to b:3306", "repoint c:3306 to b:3306",
		"finish")

	// The same error before the commit of the anchor.
	b = primary("a").replica("b", stands(105, 100), failedBy(0, assess.ErrWorkersStopped), lastLag(0, time.Second)).
		replica("c", stands(90, 90)).byPosition().kill("a").begin()
	b.perform(plan.Remaining(b.assessed())[0])
	expectPlan(t, plan.Remaining(b.assessed())[:2], "read the position of b:3306", "promote b:3306")

	b = located()
	b.unreachable("b", "s1", "s2", "s3")
	source(b.inst("c")).IO, source(b.inst("c")).SQL = topology.ThreadNo, topology.ThreadNo
	expectPlan(t, plan.Remaining(b.assessed())[:3], "choose c:3306 as the new primary", "read the position of c:3306",
		"promote c:3306")
	b.perform(plan.Remaining(b.assessed())[0])
	expectPlan(t, plan.Remaining(b.assessed())[:2], "read the position of c:3306", "promote c:3306")
}

// An interrupted promotion leaves a target without a source. Its position is still known from the
// anchor. If another target replaces it, the plan must not wait for it.
func TestATargetWithoutASourceDoesNotBlockTheRecovery(t *testing.T) {
	forgot := func(opts ...option) *build {
		b := primary("a").replica("b").replica("c", opts...).byPosition().kill("a").begin()
		for range 2 {
			b.perform(plan.Remaining(b.assessed())[0])
		}
		b.inst("b").State.Sources = nil
		return b
	}
	expectPlan(t, plan.Remaining(assess.Of(&forgot(stands(100, 90)).c))[:2], "promote b:3306", "route writes to b:3306")

	behind := forgot(stands(90, 90)).policy(func(p *policy.Policy) { p.Durability = policy.SemiSync })
	behind.kill("b")
	behind.perform(plan.Remaining(assess.Of(&behind.c))[0]) // stops the IO thread of c
	first := plan.Remaining(assess.Of(&behind.c))[0][0]
	if !first.OnlyWaits || !strings.Contains(first.Reason, "missing transactions that b:3306") {
		t.Errorf("it goes on without what the dead target had: %s: %s", first, first.Reason)
	}

	b := forgot().kill("b")
	for _, want := range []string{"choose c:3306 as the new primary", "read the position of c:3306"} {
		if got := plan.Remaining(b.assessed())[0].String(); got != want {
			t.Errorf("its next is %s, want %s", got, want)
		}
		b.perform(plan.Remaining(b.assessed())[0])
	}
	b.inst("b").Reach, b.inst("b").ReadAt = topology.Up, b.c.Snapshot.TakenAt
	expectPlan(t, plan.Remaining(b.assessed())[:2], "promote c:3306", "route writes to c:3306")
}

// An instance that must not be promoted has received more transactions. Without GTID it cannot be a
// donor.
func TestTransactionsOfAnUnfitInstanceWithoutGTIDAreLost(t *testing.T) {
	const words = "b:3306 will be missing transactions that c:3306 (last seen 0 ms ago) received: " +
		"positions binlog.000007:90 to binlog.000007:100 in the binary log of a:3306"
	cluster := func() *build {
		return primary("a").replica("b", stands(90, 90)).replica("c").replica("d", stands(90, 90)).
			rule("c", policy.ServerRule{Promotion: policy.MustNot})
	}
	b := cluster().byPosition().kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil || d.Intent.To != at("b") ||
		!slices.Contains(d.Loss, words) {
		t.Errorf("under async: %s, the loss is %q", d.Message, d.Loss)
	}
	b = cluster().semiSync(1).byPosition().kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil || !strings.Contains(d.Message, words) {
		t.Errorf("under semi-sync: %s", d.Message)
	}
}

func TestSemiSyncThatWasOffRefusesWithoutGTID(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).byPosition()
	b.inst("a").State.SemiSync.SourceActive = false
	b.kill("a")
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent != nil || !strings.Contains(d.Message, "Without GTID, Remora cannot tell which transactions") {
		t.Errorf("it goes on: %s", d.Message)
	}
}
