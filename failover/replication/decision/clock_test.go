package decision_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

// The clock of the leader during the last failover was wrong.
func TestAWrongClockDoesNotChangeTheAntiFlapPeriod(t *testing.T) {
	for name, tc := range map[string]struct {
		ended, seen time.Duration // before now
		refused     bool
	}{
		"a minute ago":                        {time.Minute, 0, true},
		"a little ahead":                      {-time.Second, 0, true},
		"a day ahead":                         {-24 * time.Hour, 0, false},
		"as late as a time can be":            {scene.Noon.Sub(time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)), 0, false},
		"a day ahead, and seen a minute ago":  {-24 * time.Hour, time.Minute, true},
		"a day behind, and seen a minute ago": {24 * time.Hour, time.Minute, true},
		"a day ahead, and seen hours ago":     {-24 * time.Hour, 5 * time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Last(ended(time.Minute, model.KindFailover, false))
			b.Case.Last.EndedAt = scene.Noon.Add(-tc.ended)
			if tc.seen != 0 {
				b.Case.FirstSeen.Ended = scene.Noon.Add(-tc.seen)
			}
			d := explain.Examine(b.Assessed()).Decision
			if refused := d.Intent == nil; refused != tc.refused {
				t.Errorf("%s", d.Message)
			}
		})
	}
}

func TestAHookWithAWrongClockDoesNotDelayAFailover(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a")
	b.Case.Stopped = ended(time.Second, model.KindFailover, false)
	b.Case.Stopped.Intent.From, b.Case.Stopped.Outcome = scene.At("a"), model.Aborted
	if d := explain.Examine(b.Assessed()).Decision; d.Intent != nil {
		t.Fatalf("a hook stopped it a second ago: %s", d.Message)
	}
	b.Case.Stopped.EndedAt = scene.Noon.Add(24 * time.Hour)
	if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
		t.Error(d.Message)
	}
}
