package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestASilentProxyMustNoticeThePromotion(t *testing.T) {
	b := acknowledge(scene.Three().SilentProxy("a", "b", "c").Kill("a").Begin()).Until(t, model.Repoint)
	b.Case.FirstSeen.Sources = map[topology.Addr]time.Time{
		scene.At("b"): b.Case.Snapshot.TakenAt.Add(-time.Second), scene.At("c"): b.Case.Snapshot.TakenAt}
	if first := firstStep(b.Pass(scene.LeaseTime - time.Millisecond)); first.Kind != model.FenceProxies ||
		!strings.Contains(first.Reason, "no sidecar is reporting from s2") {
		t.Errorf("before its last confirmation has expired: %s (%s)", first, first.Reason)
	}
	if first := firstStep(b.Pass(time.Millisecond)); first.Kind != model.Promote {
		t.Errorf("afterwards: %s (%s)", first, first.Reason)
	}
}

func TestOnlyAProxyThatCanStillWriteDelaysAFailover(t *testing.T) {
	confirmedFenced := scene.Three().SilentProxy()
	confirmedFenced.ProxyOf("s2").CanConfirm = false
	for name, b := range map[string]*scene.Builder{
		"all proxies report": acknowledge(scene.Three().Kill("a").Begin()),
		"the durability fence holds": stopReceivers(acknowledge(scene.Three().SemiSync(1).SilentProxy("a", "b", "c").
			Kill("a").Begin()), "b", "c"),
		"the proxy is stopped": acknowledge(confirmedFenced.Kill("a").Begin()),
	} {
		if steps := fmt.Sprint(plan.Remaining(b.Assessed())); strings.Contains(steps, "detach") {
			t.Errorf("%s: %s", name, steps)
		}
	}
}

func TestAFailoverPreventsAMajorityForTheOldRoute(t *testing.T) {
	five := func() *scene.Builder { return scene.Three().Replica("d").Replica("e") }
	perhaps := func(b *scene.Builder, name string) *scene.Builder {
		b.Case.EverListed = append(b.Case.EverListed, scene.At(name))
		return b
	}
	for name, c := range map[string]struct {
		b    *scene.Builder
		want string // the steps before the wait; empty: refused
	}{
		"two servers":   {scene.Primary("a").Replica("b").SilentProxy("a", "b"), "detach b:3306"},
		"three servers": {scene.Three().SilentProxy("a", "b", "c"), "detach b:3306; repoint c:3306 to b:3306"},
		"four servers": {scene.Three().Replica("d").SilentProxy("a", "b", "c", "d"),
			"detach b:3306; repoint c:3306 to b:3306"},
		"a new replica": {perhaps(scene.Three().SilentProxy("a", "c"), "b"), "detach b:3306; repoint c:3306 to b:3306"},
		"a chain": {scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).SilentProxy("a", "b", "c"),
			"detach b:3306"},
		"a dead replica":    {scene.Three().SilentProxy("a", "b", "c").Kill("c"), ""},
		"it is unlisted":    {scene.Three().SilentProxy("a", "b").Kill("c"), "detach b:3306"},
		"it may be listed":  {perhaps(scene.Three().SilentProxy("a", "b").Kill("c"), "c"), ""},
		"no replica listed": {scene.Three().SilentProxy("a"), ""},
		"one of five is dead": {five().SilentProxy("a", "b", "c", "d", "e").Kill("c"),
			"detach b:3306; repoint d:3306 to b:3306, repoint e:3306 to b:3306"},
		"a diverged replica": {scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-90", "0-1-90,0-3-91")).
			SilentProxy("a", "b", "c"), "detach b:3306; detach c:3306"},
	} {
		d := scene.Decide(c.b.Kill("a"))
		if d.Intent == nil {
			if c.want != "" || !strings.Contains(fmt.Sprint(d.Refusals), "no sidecar is reporting from s2") {
				t.Errorf("%s: %s; %v", name, d.Message, d.Refusals)
			}
			continue
		}
		var stages []string
		for _, stage := range plan.Remaining(acknowledge(c.b.Begin()).Assessed()) {
			if stage[0].Kind == model.FenceProxies {
				break
			}
			if stage[0].Kind != model.ApplyRelayLog {
				stages = append(stages, strings.Join(xslices.Map(stage, model.Step.String), ", "))
			}
		}
		if got := strings.Join(stages, "; "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// The old primary returns before the failover has ended.
func TestAFailoverDoesNotRejoinAnOldPrimaryThatMayGetWrites(t *testing.T) {
	back := func(left bool) *scene.Builder {
		b := stopReceivers(acknowledge(stale()), "b", "c")
		if !left {
			b.ProxyOf("s2").LeaseExpired = true
		}
		a := b.Inst("a")
		a.Reach, a.State.ReadOnly = topology.Up, true
		return b
	}
	rest := []string{"repoint c:3306 to b:3306", "promote b:3306"}
	expectPlan(t, plan.Remaining(assess.Of(&back(true).Case)), append(rest, "route writes to b:3306", "finish")...)
	expectPlan(t, plan.Remaining(assess.Of(&back(false).Case)),
		append(rest, "route writes to b:3306, repoint a:3306 to b:3306", "finish")...)

	b := back(true)
	for n := 0; b.Case.Intent != nil && n < 10; n++ {
		stage := plan.Remaining(b.Assessed())[0]
		if strings.Contains(stage.String(), "repoint a:3306") {
			t.Fatalf("s2 may send writes to a, and yet: %s", stage)
		}
		b.Perform(stage)
		s2 := b.ProxyOf("s2") // gets no new route
		s2.Epoch, s2.Writer = scene.RouteEpoch, scene.At("a")
	}
}

func TestAFailoverWaitsForNoFenceThatCannotHold(t *testing.T) {
	b := scene.Three().SemiSync(1).SilentProxy("a", "b", "c")
	b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) })
	stopReceivers(acknowledge(b.Kill("a").Begin()), "b", "c")
	b.ProxyOf("s2").LeaseExpired = false
	if first := firstStep(b); first.Kind == model.FenceProxies {
		t.Errorf("the wait for the silent proxy begins before the replicas have left: %s", first.Reason)
	}
}
