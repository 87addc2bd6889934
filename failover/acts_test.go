package failover

import (
	"os"
	"regexp"
	"testing"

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
	if len(names) != len(Acts()) {
		t.Errorf("%d acts have %d descriptions", len(names), len(Acts()))
	}
	for _, name := range names {
		if info := Act(name[1]).Info(); info.Name == "" || info.Executor == "" || info.Limit == 0 || info.Starts == "" {
			t.Errorf("the description of %s lacks a field: %+v", name[1], info)
		}
	}
}

func TestStepsAreNamedByTheirActs(t *testing.T) {
	for want, step := range map[string]Step{
		"repoint b:3306 to c:3306":       {Act: Repoint, Target: "b:3306", Source: "c:3306"},
		"set read only a:3306":           {Act: SetReadOnly, Target: "a:3306"},
		"proxies: writer paused":         {Act: CloseProxies, Mode: topology.Paused},
		"conclude":                       {Act: Conclude, Target: "a:3306"},
		"set semi-sync a:3306 (replica)": {Act: SetSemiSync, Target: "a:3306", SemiSync: &SemiSyncPlan{Replica: true}},
	} {
		if got := step.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
