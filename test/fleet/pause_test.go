package fleet_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The primary dies during a pause. Nobody fails over until the pause has ended, also not a new
// leader, and the history says what would have happened.
func TestAPausedClusterFailsOverAfterThePause(t *testing.T) {
	ctx, f, load := start(t, fleet.Options{Policy: "anti_flap: 0s"},
		lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	var kills []time.Time
	for _, changesLeader := range []bool{false, true} {
		old, err := f.Primary(ctx)
		must(t, err)
		remora(t, ctx, f, "", "pause", fleet.Cluster, "--for", "3m", "--reason", "new switch").want(t, 0,
			"Paused cluster main")
		must(t, old.Kill())
		kills = append(kills, time.Now())
		suppressed := func() {
			eventually(t, ctx, "the suppressed failover in the status", func() (bool, string) {
				c, err := state(ctx, f)
				return err == nil && len(c.Suppressed) > 0, c.Message
			})
		}
		suppressed()
		if changesLeader {
			leader, err := f.Leader(ctx)
			must(t, err)
			must(t, leader.Kill())
			suppressed()
			must(t, leader.Start(ctx))
		}
		hold(ctx, 10*time.Second)
		if c := ledState(t, ctx, f); string(c.Primary) != old.Addr || c.Recovery != nil || c.Paused == nil {
			t.Fatalf("a failover started during the pause: %+v", c)
		}
		remora(t, ctx, f, "", "recoveries").want(t, 0, "suppressed failover", "not started", old.Addr)
		out := remora(t, ctx, f, "", "status", "-v")
		out.want(t, 2, "new switch", "remora resume main", "Skipped   failover from "+old.Addr)
		t.Log(out.stdout)
		resumed := time.Now()
		remora(t, ctx, f, "", "resume", fleet.Cluster).want(t, 0, "Resumed cluster main")
		back, err := load.First(ctx, resumed)
		must(t, err)
		t.Logf("leader changed: %v; writes possible %s after the pause", changesLeader, back.Sub(resumed))
		_, err = f.ReturnServer(ctx, old)
		must(t, err)
	}
	load.Stop()
	p, err := f.Primary(ctx)
	must(t, err)
	v, err := load.Verify(ctx, p.DB())
	must(t, err)
	t.Log(v)
	// Replication is asynchronous, so a kill may lose the writes of its last moment, and no others.
	for _, w := range v.Lost {
		if !slices.ContainsFunc(kills, func(at time.Time) bool { return at.Sub(w.At).Abs() < time.Second }) {
			t.Errorf("a write was lost: %v", w)
		}
	}
	if v.Doubled > 0 || v.Acked == 0 {
		t.Errorf("%v", v)
	}
}
