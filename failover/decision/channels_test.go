package decision

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// alsoFrom adds a second source outside of the cluster.
func alsoFrom(name string) option {
	return with(func(st *topology.State) {
		zero := topology.Duration(0)
		st.Sources = append(st.Sources, topology.Source{
			Channel: "billing", Addr: at(name), IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true,
			Received: gtid.MustParse("7-9-30"), Lag: &zero, Heartbeat: st.Sources[0].Heartbeat, Silence: &zero,
		})
		st.Executed = st.Executed.Union(gtid.MustParse("7-9-30"))
	})
}

func TestAReplicaWithSeveralSourcesIsAFinding(t *testing.T) {
	b := primary("a").replica("b").replica("c", alsoFrom("x"))
	found := diagnosis.Analyze(b.assessed())
	if !slices.ContainsFunc(found, func(f failover.Finding) bool {
		return f.Code == "MultiSourceReplica" && f.Instance == at("c") &&
			strings.Contains(f.Message, "a:3306 on the default channel, x:3306 on channel billing")
	}) {
		t.Errorf("it is not told: %v", found)
	}
	if slices.ContainsFunc(found, func(f failover.Finding) bool { return f.Code == "ErrantGTIDStructureWarning" }) {
		t.Errorf("what came from its other source is called errant: %v", found)
	}
}

func TestAReplicaWithSeveralSourcesIsNotPromoted(t *testing.T) {
	b := primary("a").replica("c", alsoFrom("x")).kill("a")
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent != nil {
		t.Fatalf("it became the target: %s", d.Message)
	}
	if !slices.ContainsFunc(d.Refusals, func(r failover.Refusal) bool { return r.Rule == "channels" && r.Overridable }) {
		t.Errorf("%+v", d.Refusals)
	}
	b = primary("a").replica("b").replica("c", alsoFrom("x")).kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil || d.Intent.To != at("b") {
		t.Errorf("%+v", d)
	}
}

func TestRepairsDoNotChangeAReplicaWithSeveralSources(t *testing.T) {
	touched := func(steps []failover.Step) bool {
		return slices.ContainsFunc(steps, func(s failover.Step) bool {
			return s.Target == at("c") &&
				s.Act != failover.StopReceiving
		})
	}
	for name, b := range map[string]*build{
		"that is stopped":    primary("a").replica("b").replica("c", threads(topology.ThreadNo, topology.ThreadNo), alsoFrom("x")),
		"that was cut short": primary("a").replica("b").replica("c", threads(topology.ThreadNo, topology.ThreadNo), untried(), alsoFrom("x")),
	} {
		b.repair(func(r *policy.Repair) { r.WrongSource, r.Stopped, r.Grace = true, policy.StoppedStart, 0 })
		if steps := repair.Repairs(b.assessed()); touched(steps) {
			t.Errorf("one %s is repaired: %v", name, steps)
		}
	}
	b := primary("a").replica("b").replica("c", alsoFrom("x")).kill("a").begin()
	b.inst("b").State.Sources, b.inst("b").State.ReadOnly = nil, false
	for _, stage := range plan.Remaining(b.assessed()) {
		if touched(stage) {
			t.Errorf("a failover moves it: %v", stage)
		}
	}
	if _, refusal := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c")}); refusal == nil {
		t.Error("it is rejoined")
	}
}

func TestOnlyTheChannelOfTheClusterIsMoved(t *testing.T) {
	ahead := with(func(st *topology.State) { st.Executed = st.Executed.Union(gtid.MustParse("0-4-100000")) })
	for name, tc := range map[string]struct {
		b     *build
		moves bool
	}{
		"its source is dead":    {primary("a").replica("b").replica("d").replica("c", under("d"), alsoFrom("x")).kill("d"), true},
		"its source is wrong":   {primary("a").replica("b").orphan("d").replica("c", under("d"), alsoFrom("x")), true},
		"it is part of a chain": {primary("a").replica("b").replica("d").replica("c", under("d"), alsoFrom("x")), false},
		"it has more of its source than the primary": {primary("a").replica("b").
			orphan("d", with(func(st *topology.State) { st.ServerID = 4 })).replica("c", under("d"), alsoFrom("x"), ahead),
			false},
	} {
		tc.b.repair(func(r *policy.Repair) { r.WrongSource = true })
		steps := slices.DeleteFunc(repair.Repairs(assess.Of(&tc.b.c)), func(s failover.Step) bool {
			return s.Target != at("c")
		})
		moves := len(steps) == 1 && steps[0].Act == failover.Repoint && steps[0].Source == at("a") &&
			steps[0].Replaces == at("d")
		if moves != tc.moves || !moves && len(steps) > 0 {
			t.Errorf("%s: %+v", name, steps)
		}
	}
}

func TestARollbackStartsTheStoppedChannelAgain(t *testing.T) {
	b := primary("a").replica("b").replica("d").replica("c", alsoFrom("x")).semiSync(1).kill("a").begin()
	source(b.inst("c")).IO = topology.ThreadNo
	p := plan.NewPlanner(b.assessed())
	steps := plan.ReceiveAgain(p)
	if len(steps) != 1 || steps[0].Target != at("c") || steps[0].Act != failover.StartReplica ||
		steps[0].Source != at("a") {
		t.Errorf("%+v", steps)
	}
}

func TestAReplicaThatIsNotMovedDoesNotCountForAcknowledgements(t *testing.T) {
	ours := with(func(st *topology.State) { st.Executed, st.Sources[1].Received = gtid.MustParse("0-1-100"), gtid.Set{} })
	b := primary("a").replica("b").replica("c", alsoFrom("x"), ours).semiSync(1).kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil {
		t.Errorf("it is counted on: %s", d.Message)
	}
}

func TestAServerThatWouldStartWritableIsAFinding(t *testing.T) {
	b := primary("a").replica("b", with(func(st *topology.State) { st.PersistedWritable = []string{"read_only"} }))
	if found := diagnosis.Analyze(b.assessed()); !slices.ContainsFunc(found, func(f failover.Finding) bool {
		return f.Code == "OpenAtBoot" && f.Instance == at("b") && strings.Contains(f.Message, "read_only=OFF")
	}) {
		t.Errorf("%v", found)
	}
}
