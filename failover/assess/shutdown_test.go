package assess_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAPrimaryThatShutsDownIsDeadOnlyWithAllEvidence(t *testing.T) {
	const complete = "all evidence"
	for name, change := range map[string]func(*scene.Builder){
		complete:              func(*scene.Builder) {},
		"only a firewall":     func(b *scene.Builder) { b.Inst("a").Views[0].IsShuttingDown = false },
		"async":               func(b *scene.Builder) { b.Case.Policy.Durability = policy.Async },
		"no proxies":          func(b *scene.Builder) { b.Case.Snapshot.Proxies = nil },
		"a silent proxy":      func(b *scene.Builder) { b.ProxyOf("s2").Silent = true },
		"a proxy that hangs":  func(b *scene.Builder) { b.ProxyOf("s2").Hung = true },
		"direct clients":      func(b *scene.Builder) { b.Case.ServerTests[0].HasDirectClients = new(true) },
		"unknown clients":     func(b *scene.Builder) { b.Case.ServerTests[0].HasDirectClients = nil },
		"transactions arrive": func(b *scene.Builder) { b.Inst("c").State.UnchangedFor = 0 },
		"a large transaction": func(b *scene.Builder) { scene.Source(b.Inst("c")).PartialTransaction = true },
		"an older heartbeat":  func(b *scene.Builder) { b.Freeze("a", 600*time.Millisecond) },
	} {
		b := scene.Three().OnMySQL().SemiSync(1).Freeze("a", 0).Tested("a", model.ServerTest{HasDirectClients: new(false)})
		b.Inst("a").Views[0].IsShuttingDown = true
		b.Inst("b").State.UnchangedFor = topology.Duration(time.Minute)
		b.Inst("c").State.UnchangedFor = topology.Duration(time.Minute)
		change(b)
		if isDead := b.Assessed().IsDead(scene.At("a")); isDead != (name == complete) {
			t.Errorf("%s: dead is %t", name, isDead)
		}
	}
}
