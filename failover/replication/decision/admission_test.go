package decision_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestWhatKeepsANewClusterObserved(t *testing.T) {
	single := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", opts...)
	}
	waitsForTwo := func(b *scene.Builder) *scene.Builder {
		return b.OnMySQL().Change("a", func(s *topology.State) { s.SemiSync.SourceEnabled, s.SemiSync.WaitCount = true, 2 })
	}
	proxy := func(change func(*topology.Proxy)) *scene.Builder {
		return scene.Three().With(func(x *model.Input) { change(&x.Snapshot.Proxies[1]) })
	}
	const few, foreign = model.RuleTooFewReplicas, "foreign_servers"
	for name, x := range map[string]struct {
		b                         *scene.Builder
		plain, forced, wasManaged string
	}{
		"two replicas":           {b: scene.Three()},
		"no replica":             {b: scene.Primary("a"), plain: few},
		"one replica":            {b: scene.Primary("a").Replica("b"), plain: few},
		"a delayed replica":      {b: single(scene.Delay(time.Hour)), plain: few},
		"a stopped replica":      {b: single(scene.Threads(topology.ThreadNo, topology.ThreadNo)), plain: few},
		"waits for two of two":   {b: waitsForTwo(scene.Three()), plain: few},
		"waits for two of three": {b: waitsForTwo(scene.Three().Replica("d"))},
		"a silent sidecar":       {proxy(func(p *topology.Proxy) { p.Silent = true }), "proxies", "proxies", ""},
		"an old primary":         {proxy(func(p *topology.Proxy) { p.Writer = scene.At("b") }), "proxies", "proxies", ""},
		"own readers":            {b: proxy(func(p *topology.Proxy) { p.Readers = []topology.Addr{scene.At("b")} })},
		"another reader": {proxy(func(p *topology.Proxy) { p.Readers = []topology.Addr{scene.At("x")} }),
			foreign, "", foreign},
		"another writer": {proxy(func(p *topology.Proxy) { p.Writer = scene.At("x") }), foreign, foreign, foreign},
		"another paused writer": {proxy(func(p *topology.Proxy) { p.Writer, p.Mode = scene.At("x"), topology.Paused }),
			foreign, foreign, foreign},
	} {
		x.b.Case.Observed, x.b.Case.Policy.Durability = true, policy.SemiSync
		check := func(how string, isForced bool, want string) {
			c := x.b.Assessed()
			all := decision.ManageRefusals(c, decision.PlanManage(c).Refusals, isForced)
			if got := xslices.Join(all, " ", func(no model.Refusal) string { return no.Rule }); got != want {
				t.Errorf("%s, %s: refused by %q, want %q", name, how, got, want)
			}
		}
		check("plain", false, x.plain)
		check("forced", true, x.forced)
		x.b.Case.Snapshot.Proxies[0].WasManaged = true
		check("managed before", false, x.wasManaged)
		x.b.Case.Snapshot.Proxies[0].WasManaged, x.b.Case.Policy.Durability = false, policy.Async
		if x.plain == few {
			check("async", false, "")
		}
	}
}

func TestRemoraDoesNotManageByItselfWhatNeedsAPerson(t *testing.T) {
	var refused []string
	for name, change := range map[string]func(*scene.Builder){
		"healthy":  func(*scene.Builder) {},
		"dead":     func(b *scene.Builder) { b.Kill("a") },
		"released": func(b *scene.Builder) { b.Case.AwaitsChecks = false },
	} {
		b := scene.Three()
		b.Case.Observed, b.Case.AwaitsChecks = true, true
		if change(b); decision.RefuseUnattended(b.Assessed()) != nil {
			refused = append(refused, name)
		}
	}
	if slices.Sort(refused); !slices.Equal(refused, []string{"dead", "released"}) {
		t.Errorf("refused: %v", refused)
	}
}
