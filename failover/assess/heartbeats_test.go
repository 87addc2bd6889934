package assess_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/scene"
)

func TestADatabaseThatDisappearsFromAReplica(t *testing.T) {
	// Each letter is one test: "x" has the database, "-" does not, and "?" has failed.
	for _, tt := range []struct {
		name, primary, replica string
		isMissing              bool
	}{
		{"dropped without logging", "xxx", "x--", true},
		{"and the primary died", "xxx??", "x----", true},
		{"seen only once", "xxx", "xx-", false},
		{"restored", "xxxx", "x--x", false},
		{"it never had it", "xxx", "---", false},
		{"a replicated DROP", "x--", "x--", false},
		{"a replicated DROP, then the primary died", "x???", "x---", false},
		{"dropped and created again", "x-xx", "x---", false},
		{"long after a drop on the primary", "x-" + strings.Repeat("x", 700), strings.Repeat("x", 699) + "---", true},
		{"tests are rare", "xxx" + strings.Repeat("?", 100), "x--" + strings.Repeat("?", 100), true},
	} {
		b := scene.Three()
		for name, history := range map[string]string{"a": tt.primary, "b": tt.replica} {
			var last model.ServerTest
			for n, letter := range history {
				now := model.ServerTest{Server: scene.At(name),
					At:        scene.Noon.Add(time.Duration(n-len(history)) * time.Second),
					Databases: map[rune][]string{'x': {"mysql", "shop"}, '-': {"mysql"}}[letter]}
				now.CompareDatabases(&last, now.At.Add(time.Millisecond))
				last = now
			}
			b.Case.ServerTests = append(b.Case.ServerTests, last)
		}
		if v := explain.Examine(b.Assessed()); scene.HasFinding(&v, "ReplicaIncomplete") != tt.isMissing {
			t.Errorf("%s: %s", tt.name, v.Decision.Message)
		}
	}
}

// A new leader has no measurements, and a dead primary writes no heartbeats.
func TestSkippedTransactionsAreRememberedWithoutAMeasurement(t *testing.T) {
	list, changed := scene.TaintsAfter(&scene.Three().Measured("b", 0, 3).Measured("c", time.Minute, 1).Case)
	if !changed || len(list) != 1 || list[0].Server != scene.At("b") {
		t.Fatalf("recorded: %+v", list)
	}
	recorded := func(c *model.Input) { c.Records = c.Records.WithTaints(list) }
	if v := explain.Examine(assess.Of(&scene.Primary("a").Replica("b").With(recorded).Kill("a").Case)); len(v.Plan) > 0 {
		t.Errorf("the replica is promoted: %s", v.Decision.Message)
	}
	for name, tt := range map[string]struct {
		b     *scene.Builder
		stays bool
	}{
		"no measurement":       {scene.Three(), true},
		"it still lacks them":  {scene.Three().Measured("b", 0, 3), true},
		"it has not caught up": {scene.Three().Measured("b", time.Second, 0), true},
		"a lag query does not read the table": {scene.Three().Measured("b", 0, 0).
			Policy(func(p *policy.Policy) { p.Heartbeat.LagQuery = "SELECT 0" }), true},
		"it was repaired": {scene.Three().Measured("b", 0, 0), false},
	} {
		now, changed := scene.TaintsAfter(&tt.b.With(recorded).Case)
		if changed == tt.stays || (len(now) == 1) != tt.stays {
			t.Errorf("%s: %+v", name, now)
		}
	}
}
