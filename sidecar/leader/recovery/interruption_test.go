package recovery

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheInterruptionContinuesWhileNoReplicaConnects(t *testing.T) {
	for routed, hasEnded := range map[time.Duration]bool{100 * time.Millisecond: true, time.Second: false} {
		b := scene.Primary("b").Replica("a").Replica("c").SemiSync(1).
			Change("b", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Waiting = 0, 1 })
		b.Case.Intent = &model.Intent{ID: "main-11", Kind: model.KindSwitchover, From: scene.At("a"),
			To: scene.At("b"), Epoch: 11,
			At: scene.Noon.Add(-2 * time.Second)}
		b.Case.FirstSeen.Route = scene.Noon.Add(-routed)
		for i := range b.Case.Snapshot.Proxies {
			b.Case.Snapshot.Proxies[i].WritesOpenedAt = b.Case.FirstSeen.Route
		}
		if isBlocked := HasNoCommit(b.Assessed()); isBlocked == hasEnded {
			t.Errorf("%s after the route: blocked is %t", routed, isBlocked)
		}
	}
}

func TestTheRecoveryEndsAfterTheProxiesHaveOpened(t *testing.T) {
	b := scene.Primary("b").Replica("a").Replica("c")
	b.Case.Intent = &model.Intent{ID: "main-11", Kind: model.KindSwitchover, From: scene.At("a"), To: scene.At("b"),
		Epoch: 11,
		At:    scene.Noon.Add(-time.Second)}
	b.Case.FirstSeen.Route = scene.Noon.Add(-100 * time.Millisecond)
	end := model.Stage{{Kind: model.Conclude}}
	proxies := b.Case.Snapshot.Proxies
	for i := range proxies {
		proxies[i].WritesHeldAt, proxies[i].WritesOpenedAt = scene.Noon.Add(-time.Duration(500+i)*time.Millisecond),
			scene.Noon.Add(-time.Duration(50+i)*time.Millisecond)
	}
	held, opened := writeInterruption(b.Assessed())
	if !held.Equal(proxies[2].WritesHeldAt) || !opened.Equal(proxies[0].WritesOpenedAt) ||
		AwaitsWritableProxy(b.Assessed(), end) {
		t.Errorf("all are open: held %s, opened %s", held, opened)
	}
	proxies[1].Mode = topology.Paused
	if _, opened := writeInterruption(b.Assessed()); !opened.IsZero() ||
		!AwaitsWritableProxy(b.Assessed(), end) ||
		AwaitsWritableProxy(b.Assessed(), model.Stage{{Kind: model.Repoint}}) {
		t.Errorf("one is closed: opened %s", opened)
	}
	proxies[1].Silent = true
	if AwaitsWritableProxy(b.Assessed(), end) {
		t.Error("a silent sidecar is waited for")
	}
	proxies[1].Silent, b.Case.FirstSeen.Route = false, scene.Noon.Add(-model.OpeningTime)
	if AwaitsWritableProxy(b.Assessed(), end) {
		t.Error("it waits for too long")
	}
}

func TestMovesWaitForTheProxiesOnlyIfNoCommitNeedsThem(t *testing.T) {
	for name, c := range map[string]struct {
		clients int
		routed  time.Duration
		waits   bool
	}{
		"a replica acknowledges":    {1, 10 * time.Millisecond, true},
		"no replica acknowledges":   {0, 10 * time.Millisecond, false},
		"the proxies take too long": {1, 100 * time.Millisecond, false},
	} {
		b := scene.Primary("b").Orphan("a").Replica("c").SemiSync(1).
			Change("b", func(st *topology.State) { st.SemiSync.Clients = c.clients })
		b.Case.Intent = &model.Intent{ID: "main-11", Kind: model.KindSwitchover, From: scene.At("a"), To: scene.At("b"),
			Epoch: b.Case.Snapshot.Route.Epoch - 1, At: scene.Noon.Add(-time.Second)}
		b.Case.FirstSeen.Route, b.Case.Snapshot.Proxies[1].Mode = scene.Noon.Add(-c.routed), topology.Paused
		if got := AwaitsWritableProxy(b.Assessed(), model.Stage{{Kind: model.Repoint}}); got != c.waits {
			t.Errorf("%s: the move waits: %v", name, got)
		}
	}
}
