package runner

import (
	"reflect"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

func TestConflictingRepairs(t *testing.T) {
	step := func(do model.StepKind, a topology.Addr) model.Step {
		return model.Step{Kind: do, Target: a, SemiSync: &model.SemiSyncPlan{Replica: true}}
	}
	for _, tt := range []struct {
		a, b model.Step
		want bool
	}{
		{step(model.StartReplica, fake.B), step(model.SetReadOnly, fake.B), true},
		{step(model.StartReplica, fake.B), step(model.StartReplica, fake.C), false},
		{step(model.SetSemiSync, fake.B), step(model.SetSemiSync, fake.C), true},
		{step(model.SaveErrant, fake.B), step(model.SetReadOnly, fake.B), false},
		{step(model.SetReadOnly, fake.B), step(model.SaveErrant, fake.B), true},
		{step(model.SetReadOnly, fake.B), step(model.SaveErrant, fake.C), false},
		{step(model.SaveErrant, fake.B), step(model.SaveErrant, fake.B), true},
		{step(model.SetReadOnly, fake.B), step(model.Clone, fake.B), false},
	} {
		if got := (&Task{Step: tt.a}).conflictsWith(tt.b); got != tt.want {
			t.Errorf("%s beside %s: %v, want %v", tt.b, tt.a, got, tt.want)
		}
	}
}

func TestAttemptsAtRepairs(t *testing.T) {
	var m attempts
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	try := func(target topology.Addr, after time.Duration, err string) int {
		step := model.Step{Kind: model.StartReplica, Target: target}
		return m.Note(model.OwnerRepair, model.StepResult{Step: step, Started: noon.Add(after), Took: topology.Duration(time.Second),
			Error: err}, nil)
	}
	try("b:3306", 0, "refused")
	held := m.list
	if n := try("b:3306", time.Minute, ""); n != 2 {
		t.Errorf("the second attempt is number %d", n)
	}
	if n := try("c:3306", time.Minute, ""); n != 1 {
		t.Errorf("the first at another is number %d", n)
	}
	want := model.Attempt{Step: model.StepKey{Kind: model.StartReplica, Target: "b:3306"}, Owner: model.OwnerRepair,
		Count: 2, First: noon, HasSucceeded: true,
		Last: noon.Add(time.Minute + time.Second)}
	if !reflect.DeepEqual(m.list[0], want) {
		t.Errorf("remembered as %+v", m.list[0])
	}
	if held[0].Count != 1 {
		t.Errorf("a list that a case holds has changed: %+v", held)
	}
	if n := try("b:3306", policy.RepairWindow, ""); n != 1 {
		t.Errorf("the first of a new window is number %d", n)
	}

	m.list = nil
	try("b:3306", 0, "")
	came := func(run string) *topology.Snapshot {
		return &topology.Snapshot{Servers: []topology.Server{{Addr: "b:3306", State: &topology.State{Boot: run}}}}
	}
	m.ForgetRestarted(came("1"))
	if n := try("b:3306", time.Minute, ""); n != 2 {
		t.Errorf("the second attempt at a server that runs on is number %d", n)
	}
	m.ForgetRestarted(came("2"))
	if n := try("b:3306", 3*time.Minute, ""); n != 1 {
		t.Errorf("the first attempt at a server that has restarted is number %d", n)
	}
}
