package decision

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
)

// behind simulates a new leader whose clock is one hour behind that of the earlier leader.
func behind(b *build) *build {
	b.c.Intent.At = b.c.Intent.At.Add(time.Hour)
	if !b.c.Intent.Deadline.IsZero() {
		b.c.Intent.Deadline = b.c.Intent.Deadline.Add(time.Hour)
	}
	b.c.FirstSeen.Intent = b.c.Snapshot.TakenAt
	return b
}

func TestDeadlinesUseTheClockOfTheLeader(t *testing.T) {
	begun := func() *build {
		return behind(primary("a").replica("b").replica("c").ask(failover.Request{ID: "s", Kind: failover.KindSwitchover,
			To: at("b")}).begin())
	}
	timeout := policy.Default().Switchover.Timeout.D()
	b := begun().pass(timeout - time.Millisecond)
	if got := plan.Remaining(b.assessed())[0][0].Act; got != failover.CloseProxies {
		t.Errorf("before its time the plan is %s", got)
	}
	expectPlan(t, plan.Remaining(assess.Of(&begun().pass(timeout).c)), "roll back to a:3306")
	ahead := primary("a").replica("b").ask(failover.Request{ID: "s", Kind: failover.KindSwitchover,
		To: at("b")}).begin().pass(time.Hour)
	ahead.c.FirstSeen.Intent = ahead.c.Snapshot.TakenAt // the intent may be that old
	expectPlan(t, plan.Remaining(assess.Of(&ahead.c)), "roll back to a:3306")
}

func TestReadingsUseTheClockOfTheLeader(t *testing.T) {
	b := behind(stale()).acknowledge().stop("b", "c").pass(plan.Grace)
	if first := plan.Remaining(b.assessed())[0]; first[0].Act == failover.CloseProxies {
		t.Errorf("it waits: %s", first[0].Reason)
	}
	b.c.FirstSeen.Intent = b.c.Snapshot.TakenAt // the leader has seen the intent only now, so no reading is newer
	if first := plan.Remaining(b.assessed())[0]; first[0].Act != failover.CloseProxies {
		t.Errorf("it goes on: %s", first)
	}
}

func TestTheLastReadingOfAPrimaryUsesTheClockOfTheLeader(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1)
	b.c.Snapshot.Route.At = noon.Add(time.Hour)
	b.c.FirstSeen.Route = noon.Add(-time.Minute)
	b.kill("a")
	const unread = "its semi-sync settings are unknown"
	b.c.Intent = &failover.Intent{From: at("a"), To: at("b"), At: noon}
	if b.assessed().WhyMayCommit() == unread {
		t.Error("the primary counts as never read")
	}
	b.inst("a").ReadAt = noon.Add(-time.Hour)
	if b.assessed().WhyMayCommit() != unread {
		t.Error("a reading from before this leader saw the route counts")
	}
}

// The clock of the leader during the last failover was wrong.
func TestAWrongClockDoesNotChangeTheAntiFlapPeriod(t *testing.T) {
	for name, tc := range map[string]struct {
		ended, seen time.Duration // before now
		refused     bool
	}{
		"a minute ago":                        {time.Minute, 0, true},
		"a little ahead":                      {-time.Second, 0, true},
		"a day ahead":                         {-24 * time.Hour, 0, false},
		"as late as a time can be":            {noon.Sub(time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)), 0, false},
		"a day ahead, and seen a minute ago":  {-24 * time.Hour, time.Minute, true},
		"a day behind, and seen a minute ago": {24 * time.Hour, time.Minute, true},
		"a day ahead, and seen hours ago":     {-24 * time.Hour, 5 * time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := primary("a").replica("b").replica("c").kill("a").last(ended(time.Minute, failover.KindFailover, false))
			b.c.Last.EndedAt = noon.Add(-tc.ended)
			if tc.seen != 0 {
				b.c.FirstSeen.Ended = noon.Add(-tc.seen)
			}
			d := Examine(b.assessed()).Decision
			if refused := d.Intent == nil; refused != tc.refused {
				t.Errorf("%s", d.Message)
			}
		})
	}
}

func TestAHookWithAWrongClockDoesNotDelayAFailover(t *testing.T) {
	b := primary("a").replica("b").replica("c").kill("a")
	b.c.Stopped = ended(time.Second, failover.KindFailover, false)
	b.c.Stopped.Intent.From, b.c.Stopped.Outcome = at("a"), failover.Aborted
	if d := Examine(b.assessed()).Decision; d.Intent != nil {
		t.Fatalf("a hook stopped it a second ago: %s", d.Message)
	}
	b.c.Stopped.EndedAt = noon.Add(24 * time.Hour)
	if d := Examine(b.assessed()).Decision; d.Intent == nil {
		t.Error(d.Message)
	}
}

// A primary that is read-only after a restart becomes writable again, even if the time of its route
// is wrong.
func TestARouteWithAWrongClockDoesNotKeepAPrimaryReadOnly(t *testing.T) {
	b := primary("a").replica("b").replica("c")
	b.c.Snapshot.Route.At = noon.Add(24 * time.Hour)
	b.c.ObservedWriter = failover.ObservedWriter{Since: noon.Add(-time.Hour)}
	b.inst("a").State.ReadOnly = true
	b.inst("a").State.Boot = "2"
	if why := b.assessed().SetReadOnlyManually(); why != "" {
		t.Error(why)
	}
}
