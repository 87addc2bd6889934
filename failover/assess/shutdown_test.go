package assess_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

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

// The views come from the histories of the sidecars. A shutdown is possible if a probe was refused,
// or if the sidecars have started after the last answer.
func TestWaitingCommitsStayAtRiskHoweverThePrimaryLooksLater(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		failures := rapid.SliceOfN(rapid.SampledFrom([]topology.Reach{topology.Refused, topology.TimedOut}), 1, 4).Draw(t, "probes")
		hasRestarted := rapid.Bool().Draw(t, "the sidecars have restarted")
		b := scene.Three().OnMySQL().SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting, s.Clients = 3, 0 }).
			Freeze("a", time.Minute)
		for n := range b.Inst("a").Views {
			var history topology.History
			if !hasRestarted {
				history.NoteReach(&topology.View{Reach: topology.Refused}) // an earlier restart of the server
				history.NoteReach(&topology.View{Reach: topology.Answered})
			}
			for _, reach := range failures {
				b.Inst("a").Views[n].Reach = reach
				history.NoteReach(&b.Inst("a").Views[n])
			}
		}
		want := hasRestarted || slices.Contains(failures, topology.Refused)
		if why := b.Assessed().MayHaveReleasedCommits(); (why != nil) != want {
			t.Fatalf("the reason is %q", why)
		}
	})
}

func TestAShutdownKeepsTheGuaranteeOnlyIfTheFenceCameFirst(t *testing.T) {
	const holds, inDoubt, refused = "holds", "in doubt", "refused"
	fenceAfter := func(b *scene.Builder, d time.Duration) {
		for n := range b.Case.Snapshot.Proxies {
			p := &b.Case.Snapshot.Proxies[n]
			p.Epoch, p.Mode, p.FencedAt = b.Case.Shutdown.Epoch, topology.Fenced, b.Inst("a").ReadAt.Add(d)
		}
	}
	missOne := func(b *scene.Builder) { b.ProxyOf("s2").Epoch = scene.RouteEpoch }
	haveAll := func(b *scene.Builder) {
		b.Inst("b").State.UnchangedFor = topology.Duration(time.Minute)
		b.Inst("c").State.UnchangedFor = topology.Duration(time.Minute)
	}
	direct := func(b *scene.Builder) { b.Case.ServerTests[0].HasDirectClients = new(true) }
	waitAlone := func(b *scene.Builder) {
		b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting, s.Clients = 3, 0 })
	}
	for name, tt := range map[string]struct {
		change func(*scene.Builder)
		want   string
	}{
		"in time":                       {func(*scene.Builder) {}, holds},
		"commits were stalled":          {func(b *scene.Builder) { b.Inst("a").State.SemiSync.Stalled = 5e9 }, holds},
		"too late":                      {func(b *scene.Builder) { fenceAfter(b.Pass(8*time.Second), 7*time.Second) }, refused},
		"one proxy is missing":          {missOne, refused},
		"also, but nothing waits":       {func(b *scene.Builder) { missOne(b); haveAll(b) }, inDoubt},
		"direct clients":                {direct, refused},
		"they have nothing to wait for": {func(b *scene.Builder) { direct(b); haveAll(b) }, holds},
		"the clients of an agent":       {func(b *scene.Builder) { direct(b); b.ProxyOf("s2").Agent = true }, inDoubt},
		"unknown clients":               {func(b *scene.Builder) { b.Case.ServerTests = nil }, inDoubt},
		"no replica was connected":      {waitAlone, refused},
		"the fence was older than that": {func(b *scene.Builder) { waitAlone(b); fenceAfter(b, -time.Second) }, holds},
		"the replicas were stopped first": {func(b *scene.Builder) {
			scene.Source(b.Inst("b")).IO, scene.Source(b.Inst("c")).IO = topology.ThreadNo, topology.ThreadNo
		}, refused},
		"no sidecar got the sign": {func(b *scene.Builder) {
			b.Inst("a").Views[0].IsShuttingDown, b.Case.Shutdown = false, nil
			b.Pass(4 * time.Second)
		}, refused},
	} {
		b := scene.Three().OnMySQL().SemiSync(1).Freeze("a", 0).Tested("a", model.ServerTest{HasDirectClients: new(false)})
		b.Inst("a").Views[0].IsShuttingDown = true
		b.Case.Shutdown = &model.Shutdown{IsAnnounced: true, Epoch: scene.RouteEpoch + 1}
		fenceAfter(b, 100*time.Millisecond)
		tt.change(b)
		b.Case.Shutdown = b.Assessed().NextShutdown()
		// MySQL drops the replicas. The next leader has neither the sign nor the times of the fence.
		readAt := b.Inst("a").ReadAt
		b.Kill("a").Pass(time.Minute).Inst("a").ReadAt = readAt
		b.Inst("a").Views[0].IsShuttingDown = false
		for n := range b.Case.Snapshot.Proxies {
			b.Case.Snapshot.Proxies[n].FencedAt = b.Case.Snapshot.TakenAt
		}
		c, got := b.Assessed(), holds
		if c.MayHaveReleasedCommits() != nil {
			got = refused
		} else if !c.Guarantee(c.Server(scene.At("b"))).Holds {
			got = inDoubt
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s; the record is %+v", name, got, tt.want, b.Case.Shutdown)
		}
	}
}

func TestASidecarThatMissesARestartFencesNothing(t *testing.T) {
	for failures, want := range map[int]bool{1: true, 50: false} {
		b := scene.Three().OnMySQL().SemiSync(1)
		v := &b.Inst("a").Views[0]
		v.IsShuttingDown, v.Reach, v.Failures = true, topology.Refused, failures
		if got := b.Assessed().NextShutdown(); (got != nil) != want {
			t.Errorf("after %d failures: %+v", failures, got)
		}
	}
}
