package model

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestHowAttemptsAreCounted(t *testing.T) {
	start := Step{Kind: StartReplica, Target: "b:3306"}
	for name, tt := range map[string]struct {
		owner  Owner
		step   Step
		errors []string
		want   int
	}{
		"a repair that is needed again has not helped": {OwnerRepair, start, []string{"", "", "denied"}, 3},
		"a repair in parts counts only failures":       {OwnerRepair, Step{Kind: EnableEvents}, []string{"denied", ""}, 0},
		"a recovery counts failures since a success":   {OwnerRecovery, start, []string{"denied", "", "denied"}, 1},
		"a wait is no failure":                         {OwnerRecovery, Step{Kind: CatchUp, OnlyWaits: true}, []string{"late"}, 0},
	} {
		var list Attempts
		for _, text := range tt.errors {
			list = list.With(tt.owner, StepResult{Step: tt.step, Error: text}, nil)
		}
		if got := list.Find(tt.owner, tt.step).Count; got != tt.want || len(list) != 1 {
			t.Errorf("%s: the count is %d in %+v", name, got, list)
		}
	}
}

// A site is not sealed while its last attempt to set the primary read-only has failed.
func TestTheErrorOfASiteOutlastsTheWindowOfRepairs(t *testing.T) {
	noon, fence := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Step{Kind: SetReadOnly, Target: "a:3306"}
	list := Attempts{}.With(OwnerSite, StepResult{Step: fence, Started: noon, Error: "timeout"}, nil)
	list = list.With(OwnerRepair, StepResult{Step: fence, Started: noon.Add(2 * policy.RepairWindow)}, nil)
	if got := list.LastError(OwnerSite); got != "timeout" {
		t.Errorf("the last error is %q", got)
	}
}

func TestARevertEndsTheCountOfSaves(t *testing.T) {
	save, other := Step{Kind: SaveErrant, Target: "a:3306"}, Step{Kind: SaveErrant, Target: "b:3306"}
	for text, want := range map[string]int{"": 0, "denied": 1} {
		list := Attempts{}.With(OwnerRepair, StepResult{Step: save}, nil).With(OwnerRepair, StepResult{Step: other}, nil).
			With(OwnerRepair, StepResult{Step: Step{Kind: Revert, Target: "a:3306"}, Error: text}, nil)
		if list.Find(OwnerRepair, save).Count != want || list.Find(OwnerRepair, other).Count != 1 {
			t.Errorf("after the error %q: %+v", text, list)
		}
	}
}

func TestARemovedSourceEndsTheCountOfRepoints(t *testing.T) {
	repoint := Step{Kind: Repoint, Target: "a:3306", Source: "b:3306"}
	for target, want := range map[topology.Addr]int{"a:3306": 0, "c:3306": 1} {
		list := Attempts{}.With(OwnerRepair, StepResult{Step: repoint}, nil).
			With(OwnerSite, StepResult{Step: Step{Kind: Detach, Target: target}}, nil)
		if list.Find(OwnerRepair, repoint).Count != want {
			t.Errorf("after a step on %s: %+v", target, list)
		}
	}
}
