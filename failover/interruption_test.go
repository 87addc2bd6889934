package failover_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/test/scene"
)

func TestInterruption(t *testing.T) {
	after := func(ms int) time.Time { return scene.Noon.Add(time.Duration(ms) * time.Millisecond) }
	for name, c := range map[string]struct {
		r    failover.Recovery
		took int // milliseconds; 0: not known
		most bool
		// least says that the last proxy opened later
		least bool
	}{
		"switchover": {failover.Recovery{WritesHeldAt: after(10), RoutedAt: after(90),
			WritesOpenedAt: after(110), Outcome: failover.Succeeded}, 110, true, false},
		"a proxy is closed": {failover.Recovery{WritesHeldAt: after(10), RoutedAt: after(90),
			Outcome: failover.Succeeded}, 80, false, true},
		"dead primary": {failover.Recovery{Intent: failover.Intent{LastWritable: after(-500)},
			WritesHeldAt: after(10), WritesOpenedAt: after(110), Outcome: failover.Succeeded}, 610, true, false},
		"commits wait for a replica": {failover.Recovery{WritesHeldAt: after(10), WritesOpenedAt: after(110),
			CommittedAt: after(16000), Outcome: failover.Succeeded}, 16000, true, false},
		"nothing has committed": {failover.Recovery{WritesHeldAt: after(10), WritesOpenedAt: after(110),
			EndedAt: after(946), AwaitsCommit: true, Outcome: failover.NoCommit}, 936, false, true},
		"the primary died before this leader began": {failover.Recovery{Intent: failover.Intent{WasDead: true},
			WritesHeldAt: after(10), RoutedAt: after(90), WritesOpenedAt: after(110), Outcome: failover.Succeeded},
			90, false, true},
		"rolled back": {failover.Recovery{WritesHeldAt: after(10), EndedAt: after(60),
			Outcome: failover.RolledBack}, 50, false, true},
		"rolled back before writes were held": {failover.Recovery{EndedAt: after(60), Outcome: failover.RolledBack},
			0, false, false},
		"stopped before the start": {failover.Recovery{EndedAt: after(60), Outcome: failover.Aborted},
			0, false, false},
		"in progress": {failover.Recovery{WritesHeldAt: after(10), Outcome: failover.InProgress},
			0, false, false},
	} {
		c.r.Intent.At = scene.Noon
		w := c.r.Interruption()
		if w == nil {
			w = &failover.Interruption{}
		}
		if int(w.Took.D().Milliseconds()) != c.took || w.AtMost != c.most || w.AtLeast != c.least {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestALongUnknownPeriodDoesNotJoinTwoOutages(t *testing.T) {
	s := failover.Stopped{Last: failover.WritesPossible}.Next(failover.WritesImpossible, scene.Noon).
		Next(failover.WritesUnknown, scene.Noon.Add(time.Second))
	for gap, want := range map[time.Duration]time.Time{2 * time.Second: scene.Noon, time.Hour: {}} {
		if got := s.Next(failover.WritesImpossible, scene.Noon.Add(gap)).All; !got.Equal(want) {
			t.Errorf("after %s, the outage began at %s", gap, got)
		}
	}
}
