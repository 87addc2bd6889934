package plan_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// The test executes plans to their end. Proxies and servers fail at random times.
func TestAPlanIsSafeAndEnds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		if !b.Commit() {
			return
		}
		for k := range b.Case.Snapshot.Proxies {
			b.Case.Snapshot.Proxies[k].Epoch = scene.OneOf(t, "proxy epoch", uint64(scene.RouteEpoch), scene.RouteEpoch+1)
			b.Case.Snapshot.Proxies[k].LeaseExpired = scene.OneOf(t, "lease over", false, false, true)
		}
		for round := range 60 {
			stages := plan.Remaining(b.Assessed())
			if stages == nil {
				if w := b.Case.Snapshot.State(b.Case.Snapshot.Route.Writer); !w.Writable() {
					t.Fatalf("it ended with a writer that is closed: %s", b.Case.Snapshot.Route.Writer)
				}
				return
			}
			checkFirst(b, t, stages[0])
			for _, s := range stages[0] {
				if s.Optional && scene.OneOf(t, fmt.Sprintf("%d fails", round), true, false) {
					continue
				}
				b.Effect(s)
				b.OneWriter(t)
				if b.Case.Intent == nil {
					break
				}
			}
			b.Pass(scene.OneOf(t, "time", time.Second, 8*time.Second))
		}
		t.Fatalf("it does not end: %s", plan.Remaining(b.Assessed())[0])
	})
}

// checkFirst checks the first stage, which is the only one that is executed.
func checkFirst(b *scene.Builder, t *rapid.T, s model.Stage) {
	in := b.Case.Intent
	from := b.Inst("a")
	for _, step := range s {
		if step.Kind != model.Promote && step.Kind != model.CommitRoute {
			continue
		}
		for _, p := range b.Case.Snapshot.Proxies {
			if !p.Satisfies(in.Epoch) {
				t.Fatalf("%s while the proxy of %s does not hold", s, p.Node)
			}
		}
		if step.Kind == model.Promote && in.Kind == model.KindSwitchover && from.Reach == topology.Up &&
			from.State.Writable() {
			t.Fatalf("%s while %s is writable", s, from.Addr)
		}
	}
}
