package failover_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// An act without a complete description would have no time limit, and the durability fence would
// ignore it.
func TestEachActIsDescribed(t *testing.T) {
	source, err := os.ReadFile("acts.go")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`(?m)^\t\w+ +Act = "(\w+)"`).FindAllSubmatch(source, -1)
	if len(names) != len(failover.Acts()) {
		t.Errorf("%d acts have %d descriptions", len(names), len(failover.Acts()))
	}
	for _, name := range names {
		if info := failover.Act(name[1]).Info(); info.Name == "" || info.Executor == "" || info.Limit == 0 ||
			info.Starts == "" {
			t.Errorf("the description of %s lacks a field: %+v", name[1], info)
		}
	}
}

func TestStepsAreNamedByTheirActs(t *testing.T) {
	for want, step := range map[string]failover.Step{
		"repoint b:3306 to c:3306": {Act: failover.Repoint, Target: "b:3306", Source: "c:3306"},
		"set a:3306 read-only":     {Act: failover.SetReadOnly, Target: "a:3306"},
		"proxies: writer paused":   {Act: failover.CloseProxies, Mode: topology.Paused},
		"finish":                   {Act: failover.Conclude, Target: "a:3306"},
		"set semi-sync on a:3306 (replica)": {Act: failover.SetSemiSync, Target: "a:3306",
			SemiSync: &failover.SemiSyncPlan{Replica: true}},
	} {
		if got := step.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
