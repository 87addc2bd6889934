package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/topology"
)

func TestInterruption(t *testing.T) {
	after := func(ms int) time.Time { return noon.Add(time.Duration(ms) * time.Millisecond) }
	closing := []failover.StepResult{{Step: failover.Step{Act: failover.CloseProxies}, Started: after(5)}}
	move := func(isAwaited bool) []failover.StepResult {
		return []failover.StepResult{{Step: failover.Step{Act: failover.Repoint, BlocksWrites: isAwaited}, Started: after(10),
			Took: topology.Duration(time.Second)}}
	}
	for name, c := range map[string]struct {
		r    failover.Recovery
		took int // milliseconds; 0: not known
		most bool
		// least says that the last proxy opened later
		least bool
	}{
		"switchover":                          {failover.Recovery{WritesHeldAt: after(10), RoutedAt: after(90), WritesOpenedAt: after(110), Outcome: failover.Succeeded}, 100, false, false},
		"a proxy is closed":                   {failover.Recovery{WritesHeldAt: after(10), RoutedAt: after(90), Outcome: failover.Succeeded}, 80, false, true},
		"dead primary":                        {failover.Recovery{Intent: failover.Intent{LastWritable: after(-500)}, WritesHeldAt: after(10), WritesOpenedAt: after(110), Outcome: failover.Succeeded}, 610, true, false},
		"recorded by an older version":        {failover.Recovery{Steps: closing, RoutedAt: after(90), Outcome: failover.Succeeded}, 85, true, true},
		"commits wait for a move":             {failover.Recovery{Steps: move(true), WritesHeldAt: after(10), WritesOpenedAt: after(110), EndedAt: after(2000)}, 1000, true, false},
		"they do not need that replica":       {failover.Recovery{Steps: move(false), WritesHeldAt: after(10), WritesOpenedAt: after(110), EndedAt: after(2000)}, 100, false, false},
		"without steps":                       {failover.Recovery{RoutedAt: after(90), Outcome: failover.Succeeded}, 90, true, true},
		"rolled back":                         {failover.Recovery{WritesHeldAt: after(10), EndedAt: after(60), Outcome: failover.RolledBack}, 50, false, true},
		"rolled back before writes were held": {failover.Recovery{EndedAt: after(60), Outcome: failover.RolledBack}, 0, false, false},
		"stopped before the start":            {failover.Recovery{EndedAt: after(60), Outcome: failover.Aborted}, 0, false, false},
		"in progress":                         {failover.Recovery{WritesHeldAt: after(10), Outcome: failover.InProgress}, 0, false, false},
	} {
		c.r.Intent.At = noon
		w := c.r.Interruption()
		if w == nil {
			w = &failover.Interruption{}
		}
		if int(w.Took.D().Milliseconds()) != c.took || w.AtMost != c.most || w.AtLeast != c.least {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestTheInterruptionContinuesWhileNoReplicaConnects(t *testing.T) {
	for routed, hasEnded := range map[time.Duration]bool{100 * time.Millisecond: true, time.Second: false} {
		b := primary("b").replica("a").replica("c").semiSync(1).
			change("b", func(st *topology.State) { st.SemiSync.Clients, st.SemiSync.Waiting = 0, 1 })
		b.c.Intent = &failover.Intent{ID: "main-11", Kind: failover.KindSwitchover, From: at("a"), To: at("b"), Epoch: 11,
			At: noon.Add(-2 * time.Second)}
		b.c.FirstSeen.Route = noon.Add(-routed)
		for i := range b.c.Snapshot.Proxies {
			b.c.Snapshot.Proxies[i].WritesOpenedAt = b.c.FirstSeen.Route
		}
		if _, opened := diagnosis.WriteInterruption(b.assessed()); opened.IsZero() == hasEnded {
			t.Errorf("%s after the route: opened %s", routed, opened)
		}
	}
}

func TestTheRecoveryEndsAfterTheProxiesHaveOpened(t *testing.T) {
	b := primary("b").replica("a").replica("c")
	b.c.Intent = &failover.Intent{ID: "main-11", Kind: failover.KindSwitchover, From: at("a"), To: at("b"), Epoch: 11,
		At: noon.Add(-time.Second)}
	b.c.FirstSeen.Route = noon.Add(-100 * time.Millisecond)
	end := failover.Stage{{Act: failover.Conclude}}
	proxies := b.c.Snapshot.Proxies
	for i := range proxies {
		proxies[i].WritesHeldAt, proxies[i].WritesOpenedAt = noon.Add(-time.Duration(500+i)*time.Millisecond),
			noon.Add(-time.Duration(50+i)*time.Millisecond)
	}
	held, opened := diagnosis.WriteInterruption(b.assessed())
	if !held.Equal(proxies[2].WritesHeldAt) || !opened.Equal(proxies[0].WritesOpenedAt) ||
		diagnosis.AwaitsWritableProxy(b.assessed(), end) {
		t.Errorf("all are open: held %s, opened %s", held, opened)
	}
	proxies[1].Mode = topology.Paused
	if _, opened := diagnosis.WriteInterruption(b.assessed()); !opened.IsZero() ||
		!diagnosis.AwaitsWritableProxy(b.assessed(), end) ||
		diagnosis.AwaitsWritableProxy(b.assessed(), failover.Stage{{Act: failover.Repoint}}) {
		t.Errorf("one is closed: opened %s", opened)
	}
	proxies[1].Silent = true
	if diagnosis.AwaitsWritableProxy(b.assessed(), end) {
		t.Error("a silent sidecar is waited for")
	}
	proxies[1].Silent, b.c.FirstSeen.Route = false, noon.Add(-failover.OpeningTime)
	if diagnosis.AwaitsWritableProxy(b.assessed(), end) {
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
		b := primary("b").orphan("a").replica("c").semiSync(1).
			change("b", func(st *topology.State) { st.SemiSync.Clients = c.clients })
		b.c.Intent = &failover.Intent{ID: "main-11", Kind: failover.KindSwitchover, From: at("a"), To: at("b"),
			Epoch: b.c.Snapshot.Route.Epoch - 1, At: noon.Add(-time.Second)}
		b.c.FirstSeen.Route, b.c.Snapshot.Proxies[1].Mode = noon.Add(-c.routed), topology.Paused
		if got := diagnosis.AwaitsWritableProxy(b.assessed(), failover.Stage{{Act: failover.Repoint}}); got != c.waits {
			t.Errorf("%s: the move waits: %v", name, got)
		}
	}
}

func TestASwitchoverSkipsTheWaitForIdleSessionsOnlyIfAllProxiesAreDrained(t *testing.T) {
	for drained := range 4 {
		b := primary("a").replica("b").replica("c").ask(failover.Request{Kind: failover.KindSwitchover}).begin().
			until(t, failover.CloseProxies)
		b.c.NeedsProxy = true
		for n := range 3 {
			p := &b.c.Snapshot.Proxies[n]
			if p.Drained = n < drained; !p.Drained {
				p.Attached = []topology.Connection{{User: "app", Port: 40000 + n}}
			}
		}
		if step := b.first(); step.Act != failover.SetReadOnly || step.ProxiesDrained != (drained == 3) ||
			len(step.Limits.Attached) != 3-drained {
			t.Errorf("%d drained proxies: %+v", drained, step)
		}
		// The ports in the report of an earlier pause may belong to other sessions by now.
		old := &b.c.Snapshot.Proxies[2]
		if old.Epoch, old.Agent, old.Silent = 1, true, true; drained < 3 {
			if step := b.first(); step.Act != failover.SetReadOnly || len(step.Limits.Attached) != 2-drained {
				t.Errorf("%d drained proxies and an old report: %+v", drained, step)
			}
		}
	}
}

func TestADeadOldPrimaryHasItsOwnRemedy(t *testing.T) {
	b := primary("b").replica("a").replica("c").replica("d").kill("a", "d").
		last(&failover.Recovery{Intent: failover.Intent{Kind: failover.KindFailover, From: at("a")}})
	remedies := map[topology.Addr]string{}
	for _, x := range Examine(b.assessed()).Findings {
		if x.Code == "ReplicaDead" {
			remedies[x.Instance] = inWords(x.Actions)
		}
	}
	if !strings.Contains(remedies[at("a")], "read_only=ON") ||
		!strings.Contains(remedies[at("d")], "remora forget") {
		t.Errorf("remedies: %q", remedies)
	}
}

func TestAForcedFailoverRecordsTheOutageBeforeIt(t *testing.T) {
	b := three().change("a", func(st *topology.State) { st.ReadOnly = true }).
		ask(failover.Request{Kind: failover.KindFailover, Force: true})
	since := noon.Add(-time.Minute)
	b.c.ObservedWriter.Writes = failover.Stopped{Last: failover.WritesImpossible, Some: since, All: since}
	if in := Examine(b.assessed()).Decision.Intent; !in.LastWritable.Equal(since) {
		t.Errorf("the outage began at %s", in.LastWritable)
	}
}

func TestALongUnknownPeriodDoesNotJoinTwoOutages(t *testing.T) {
	s := failover.Stopped{Last: failover.WritesPossible}.Next(failover.WritesImpossible, noon).
		Next(failover.WritesUnknown, noon.Add(time.Second))
	for gap, want := range map[time.Duration]time.Time{2 * time.Second: noon, time.Hour: {}} {
		if got := s.Next(failover.WritesImpossible, noon.Add(gap)).All; !got.Equal(want) {
			t.Errorf("after %s, the outage began at %s", gap, got)
		}
	}
}
