package assess_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// The primary commits once a second, so the number of missing transactions is the true lag. The
// replica applies all that it receives, and reports no lag.
func TestTheLagCountsWhatAReplicaHasYetToReceive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var remembered model.Symptoms
		received, slowest := 100, rapid.IntRange(1, 8).Draw(t, "seconds for a transaction")
		for second := range rapid.IntRange(1, 90).Draw(t, "seconds") {
			written := 100 + second
			if rapid.IntRange(1, slowest).Draw(t, "receives") == 1 {
				received = min(written, received+rapid.IntRange(1, 3).Draw(t, "transactions"))
			}
			has := fmt.Sprint("0-1-", received)
			b := scene.Primary("a").Replica("b", scene.Has(has, has)).Change("a", scene.Executed(fmt.Sprint("0-1-", written)))
			b.Case.Snapshot.TakenAt = scene.Noon.Add(time.Duration(second) * time.Second)
			b.Inst("a").ReadAt, b.Inst("b").ReadAt = b.Case.Snapshot.TakenAt, b.Case.Snapshot.TakenAt
			b.Case.Symptoms = remembered
			c := b.Assessed()
			remembered.Checkpoints = c.NextCheckpoints()

			truth := time.Duration(written-received) * time.Second
			shown := c.LagOf(b.Inst("b")).D()
			if shown > truth || shown < min(truth, time.Minute)-3*time.Second {
				t.Fatalf("after %d s, the lag is %s, and %s is shown", second, truth, shown)
			}
		}
	})
}

func TestAFailedReaderWaitsLongerEachTime(t *testing.T) {
	var remembered model.Symptoms
	now := scene.Noon
	for _, seconds := range []time.Duration{15, 30, 60, 120, 240, 240} {
		b := scene.Three().Serving("b", "c").Proxy("s2", func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: scene.At("b")}, {Server: scene.At("c"), Lagged: true}}
		})
		b.Case.Symptoms, b.Case.Snapshot.TakenAt = remembered, now
		list := b.Assessed().NextFailedReaders()
		if len(list) != 1 || list[0].Server != scene.At("b") || list[0].Until.Sub(now) != seconds*time.Second {
			t.Fatalf("expected b for %d s at %s, got %+v", seconds, now, list)
		}
		remembered.FailedReaders, now = list, list[0].Until
	}
}

func TestAFailedReaderReturnsOnlyAfterATestOfThatNode(t *testing.T) {
	for node, isKeptOut := range map[string]bool{"s2": true, "s3": false} {
		b, due := scene.Three().Serving("c"), scene.Noon.Add(time.Second)
		b.Case.Symptoms.FailedReaders = []model.FailedReader{{Server: scene.At("b"), Node: "s2", Count: 1, Until: due}}
		b.Case.Snapshot.Sidecars = []topology.Sidecar{{Node: node,
			LoginFailures: &topology.LoginFailures{Servers: topology.Refusals{Count: 1, First: scene.At("b")}}}}
		if list := b.Assessed().NextFailedReaders(); list[0].Until.After(due) != isKeptOut {
			t.Errorf("the logins of %s fail: %+v", node, list)
		}
	}
}
