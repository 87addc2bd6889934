package reporting

import (
	"testing"
	"time"
	"unsafe"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

func TestALeaderWithAWrongClockUsesTheTimeOfTheOthers(t *testing.T) {
	const day = 24 * time.Hour
	for name, tc := range map[string]struct {
		ahead []time.Duration // how far the leader is ahead of each node; the leader first
		want  time.Duration
	}{
		"all clocks agree":              {[]time.Duration{0, time.Millisecond, -time.Second}, 0},
		"the leader is a day ahead":     {[]time.Duration{0, day, day + time.Second}, day},
		"the leader is a day behind":    {[]time.Duration{0, -day, -day}, -day},
		"another one is a day ahead":    {[]time.Duration{0, -day, 0}, 0},
		"two nodes have no majority":    {[]time.Duration{0, day}, 0},
		"no other node reports":         {[]time.Duration{0}, 0},
		"two of four agree with leader": {[]time.Duration{0, 0, day, day}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			e := NewEvidence(config.Default().Lease, 0)
			for i, ahead := range tc.ahead {
				e.Add(peer.Report{Node: string(rune('a' + i)), Seq: 1, Started: now, Clock: now.Add(-ahead)}, now)
			}
			if got := e.ClockError(now); got.Round(time.Minute) != tc.want {
				t.Errorf("the error of the clock is %s, want %s", got, tc.want)
			}
			list := e.Downtimes([]model.Downtime{{Server: fake.A, Until: now}}, now)
			if got := list[0].Until.Sub(now).Round(time.Minute); got != tc.want {
				t.Errorf("a downtime ends %s later, want %s", got, tc.want)
			}
		})
	}
}

// afterJump returns a time whose time of day is later, and whose monotonic reading is the same.
// Package time stores the seconds above bit 30 of its first field, and has no function for this.
func afterJump(at time.Time, d time.Duration) time.Time {
	*(*uint64)(unsafe.Pointer(&at)) += uint64(d/time.Second) << 30
	return at
}

func TestAJumpOfTheLeadersClockEndsNoPause(t *testing.T) {
	before := time.Now()
	e := NewEvidence(config.Default().Lease, 0)
	for _, node := range []string{"a", "b", "c"} {
		e.Add(peer.Report{Node: node, Seq: 1, Started: before, Clock: before}, before)
	}
	pause, now := &model.Paused{Until: before.Round(0).Add(time.Hour)}, afterJump(before, 2*time.Hour)
	if pause.Current(now) != nil {
		t.Fatal("the clock did not jump; adapt afterJump to this version of Go")
	}
	if e.Paused(pause, now) == nil {
		t.Error("the pause has ended before the next reports")
	}
}
