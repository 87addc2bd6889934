package failover

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

func TestInterruption(t *testing.T) {
	after := func(ms int) time.Time { return noon.Add(time.Duration(ms) * time.Millisecond) }
	closing := []StepResult{{Step: Step{Act: CloseProxies}, Started: after(5)}}
	for name, c := range map[string]struct {
		r    Recovery
		took int // milliseconds; 0: not known
		most bool
		// least says that the last proxy opened later
		least bool
	}{
		"switchover":                          {Recovery{WritesHeldAt: after(10), RoutedAt: after(90), WritesOpenedAt: after(110), Outcome: Succeeded}, 100, false, false},
		"a proxy is closed":                   {Recovery{WritesHeldAt: after(10), RoutedAt: after(90), Outcome: Succeeded}, 80, false, true},
		"dead primary":                        {Recovery{Intent: Intent{LastWritable: after(-500)}, WritesHeldAt: after(10), WritesOpenedAt: after(110), Outcome: Succeeded}, 610, true, false},
		"recorded by an older version":        {Recovery{Steps: closing, RoutedAt: after(90), Outcome: Succeeded}, 85, true, true},
		"without steps":                       {Recovery{RoutedAt: after(90), Outcome: Succeeded}, 90, true, true},
		"rolled back":                         {Recovery{WritesHeldAt: after(10), EndedAt: after(60), Outcome: RolledBack}, 50, false, true},
		"rolled back before writes were held": {Recovery{EndedAt: after(60), Outcome: RolledBack}, 0, false, false},
		"stopped before the start":            {Recovery{EndedAt: after(60), Outcome: Aborted}, 0, false, false},
		"in progress":                         {Recovery{WritesHeldAt: after(10), Outcome: InProgress}, 0, false, false},
	} {
		c.r.Intent.At = noon
		w := c.r.Interruption()
		if w == nil {
			w = &Interruption{}
		}
		if int(w.Took.D().Milliseconds()) != c.took || w.AtMost != c.most || w.AtLeast != c.least {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestTheRecoveryEndsAfterTheProxiesHaveOpened(t *testing.T) {
	b := primary("b").replica("a").replica("c")
	b.c.Intent = &Intent{ID: "main-11", Kind: KindSwitchover, From: at("a"), To: at("b"), Epoch: 11,
		At: noon.Add(-time.Second)}
	b.c.FirstSeen.Route = noon.Add(-100 * time.Millisecond)
	end := Stage{{Act: Conclude}}
	proxies := b.c.Snapshot.Proxies
	for i := range proxies {
		proxies[i].WritesHeldAt, proxies[i].WritesOpenedAt = noon.Add(-time.Duration(500+i)*time.Millisecond),
			noon.Add(-time.Duration(50+i)*time.Millisecond)
	}
	held, opened := WriteInterruption(&b.c)
	if !held.Equal(proxies[2].WritesHeldAt) || !opened.Equal(proxies[0].WritesOpenedAt) || AwaitsWritableProxy(&b.c, end) {
		t.Errorf("all are open: held %s, opened %s", held, opened)
	}
	proxies[1].Mode = topology.Paused
	if _, opened := WriteInterruption(&b.c); !opened.IsZero() || !AwaitsWritableProxy(&b.c, end) ||
		AwaitsWritableProxy(&b.c, Stage{{Act: Repoint}}) {
		t.Errorf("one is closed: opened %s", opened)
	}
	proxies[1].Silent = true
	if AwaitsWritableProxy(&b.c, end) {
		t.Error("a silent sidecar is waited for")
	}
	proxies[1].Silent, b.c.FirstSeen.Route = false, noon.Add(-openingTime)
	if AwaitsWritableProxy(&b.c, end) {
		t.Error("it waits for too long")
	}
}
