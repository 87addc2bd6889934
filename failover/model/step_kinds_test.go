package model_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// A step without a complete description would have no time limit, and the durability fence would
// ignore it.
func TestEachStepKindIsDescribed(t *testing.T) {
	source, err := os.ReadFile("step_kinds.go")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`(?m)^\t\w+ +StepKind = "(\w+)"`).FindAllSubmatch(source, -1)
	if len(names) != len(model.StepKinds()) {
		t.Errorf("%d acts have %d descriptions", len(names), len(model.StepKinds()))
	}
	for _, name := range names {
		if info := model.StepKind(name[1]).Info(); info.Name == "" || info.Executor == "" || info.Limit == 0 ||
			info.Starts == "" {
			t.Errorf("the description of %s lacks a field: %+v", name[1], info)
		}
	}
}

func TestStepsAreNamedByTheirActs(t *testing.T) {
	for want, step := range map[string]model.Step{
		"repoint b:3306 to c:3306": {Kind: model.Repoint, Target: "b:3306", Source: "c:3306"},
		"set a:3306 read-only":     {Kind: model.SetReadOnly, Target: "a:3306"},
		"proxies: writer paused":   {Kind: model.FenceProxies, Mode: topology.Paused},
		"finish":                   {Kind: model.Conclude, Target: "a:3306"},
		"set semi-sync on a:3306 (replica)": {Kind: model.SetSemiSync, Target: "a:3306",
			SemiSync: &model.SemiSyncPlan{Replica: true}},
	} {
		if got := step.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
