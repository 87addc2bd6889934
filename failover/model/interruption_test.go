package model_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

func TestInterruption(t *testing.T) {
	after := func(ms int) time.Time { return scene.Noon.Add(time.Duration(ms) * time.Millisecond) }
	for name, c := range map[string]struct {
		r    model.Recovery
		took int // milliseconds; 0: not known
		most bool
		// least is true if the last proxy opened later.
		least bool
	}{
		"switchover": {model.Recovery{WritesHeldAt: after(10), RoutedAt: after(90),
			WritesOpenedAt: after(110), Outcome: model.Succeeded}, 110, true, false},
		"a proxy is closed": {model.Recovery{WritesHeldAt: after(10), RoutedAt: after(90),
			Outcome: model.Succeeded}, 80, false, true},
		"dead primary": {model.Recovery{Intent: model.Intent{Failure: model.Failure{LastWritable: after(-500)}},
			WritesHeldAt: after(10), WritesOpenedAt: after(110), Outcome: model.Succeeded}, 610, true, false},
		"commits wait for a replica": {model.Recovery{WritesHeldAt: after(10), WritesOpenedAt: after(110),
			CommittedAt: after(16000), Outcome: model.Succeeded}, 16000, true, false},
		"nothing has committed": {model.Recovery{WritesHeldAt: after(10), WritesOpenedAt: after(110),
			EndedAt: after(946), AwaitsCommit: true, Outcome: model.NoCommit}, 936, false, true},
		"the primary died before this leader began": {model.Recovery{Intent: model.Intent{
			Failure: model.Failure{WasDead: true},
		},
			WritesHeldAt: after(10), RoutedAt: after(90), WritesOpenedAt: after(110), Outcome: model.Succeeded},
			90, false, true},
		"rolled back": {model.Recovery{WritesHeldAt: after(10), EndedAt: after(60),
			Outcome: model.RolledBack}, 50, false, true},
		"rolled back before writes were held": {model.Recovery{EndedAt: after(60), Outcome: model.RolledBack},
			0, false, false},
		"stopped before the start": {model.Recovery{EndedAt: after(60), Outcome: model.Aborted},
			0, false, false},
		"in progress": {model.Recovery{WritesHeldAt: after(10), Outcome: model.InProgress},
			0, false, false},
	} {
		c.r.Intent.At = scene.Noon
		w := c.r.Interruption()
		if w == nil {
			w = &model.Interruption{}
		}
		if int(w.Took.D().Milliseconds()) != c.took || w.AtMost != c.most || w.AtLeast != c.least {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestALongUnknownPeriodDoesNotJoinTwoOutages(t *testing.T) {
	s := model.Stopped{Last: model.WritesPossible}.Next(model.WritesImpossible, scene.Noon).
		Next(model.WritesUnknown, scene.Noon.Add(time.Second))
	for gap, want := range map[time.Duration]time.Time{2 * time.Second: scene.Noon, time.Hour: {}} {
		if got := s.Next(model.WritesImpossible, scene.Noon.Add(gap)).All; !got.Equal(want) {
			t.Errorf("after %s, the outage began at %s", gap, got)
		}
	}
}
