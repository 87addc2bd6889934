package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
)

func TestTheStatusSaysWhatIsOffUntilTheUpgrade(t *testing.T) {
	for want, formats := range map[string][]int{
		"": {1, 1},
		"are off: the test. Upgrade Remora on r1, then run": {1, 2},
		"are off: the test. When you are sure":              {2, 2},
	} {
		got := pendingUpgrade(&api.Status{Format: 1, FeaturesOff: []string{"the test"},
			Nodes: []api.NodeStatus{{Name: "r1", Format: formats[0]}, {Name: "r2", Format: formats[1]}}})
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("formats %v: got %q", formats, got)
		}
	}
}

func TestACommandSkipsANodeThatCannotReadItsLedger(t *testing.T) {
	halted := &fakeNode{name: "r1", unreadable: errors.New("unknown field")}
	whole := &fakeNode{name: "r2", leads: true}
	cli{}.run(t, "recovery", "list", "--node", halted.serve(t), "--timeout", "1s").
		want(t, exitError, "cannot read its ledger", "unknown field", "remora config check")
	cli{}.run(t, "recovery", "list", "--node", halted.serve(t), "--node", whole.serve(t)).want(t, exitOK)
}
