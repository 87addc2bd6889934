package leader

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestOnlyAMuchCloserAndFitVoterGetsTheLeadership(t *testing.T) {
	fit := fitness{node: "b", heard: true, logIns: &topology.LoginFailures{}}
	troubled := fit
	troubled.trouble = []string{"its disk hangs"}
	for name, tt := range map[string]struct {
		other      fitness
		own, its   time.Duration // in milliseconds
		isTransfer bool
	}{
		"another region":   {fit, 30, 1, true},
		"less than twice":  {fit, 30, 16, false},
		"the same site":    {fit, 5, 1, false},
		"farther":          {fit, 1, 30, false},
		"no measurement":   {fit, 30, 0, false},
		"it has a problem": {troubled, 30, 1, false},
	} {
		got := closest(fitness{node: "a"}, []fitness{tt.other},
			map[string]time.Duration{"a": tt.own * time.Millisecond, "b": tt.its * time.Millisecond})
		if (got == "b") != tt.isTransfer {
			t.Errorf("%s: %q", name, got)
		}
	}
}
