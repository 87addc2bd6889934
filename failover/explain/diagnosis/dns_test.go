package diagnosis_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnOutageWithoutDNSNamesIt(t *testing.T) {
	for _, names := range [][]topology.Addr{nil, {scene.At("b")}} {
		b := scene.Primary("a").Replica("b").Replica("c").Kill("a")
		b.Case.WithoutDNS = names
		w := diagnosis.ClientWrites(b.Assessed())
		for _, text := range []string{w.Cause, advice.Describe("main", "", w.Actions...)[0].Text} {
			if strings.Contains(text, "DNS") != (names != nil) {
				t.Errorf("without DNS for %v: %s", names, text)
			}
		}
	}
}
