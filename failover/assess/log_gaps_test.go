package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/test/scene"
)

func TestWhoCanFollowAMariaDBServerThatHasPurgedLogs(t *testing.T) {
	for position, canFollow := range map[string]bool{"0-1-50": false, "0-1-90": true, "0-7-95": true, "0-7-80": false} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Has(position, position)).
			With(scene.LogsStartAt("b", "0-1-90"))
		gap := b.Assessed().Server(scene.At("c")).Below(b.Assessed().Server(scene.At("b"))).Unavailable()
		if gap.Empty() != canFollow {
			t.Errorf("a replica at %s lacks %q", position, gap)
		}
	}
}
