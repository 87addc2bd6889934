package sidecar

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
)

func TestAPrimaryIsIdleUntilItsTransactionsChange(t *testing.T) {
	var w commitWatch
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for second, tt := range []struct {
		executed string // empty: there is a leader
		want     time.Duration
	}{{"0-1-5", 0}, {"0-1-5", time.Second}, {"0-1-5", 2 * time.Second}, {"0-1-6", 0}, {"", 0}, {"0-1-6", 0}} {
		now, executed := start.Add(time.Duration(second)*time.Second), map[string]gtid.Set{}
		if tt.executed != "" {
			executed["main"] = gtid.MustParse(tt.executed)
		}
		if w.note(now, executed); w.idleFor("main", now) != tt.want {
			t.Errorf("second %d: it is idle for %s, want %s", second, w.idleFor("main", now), tt.want)
		}
	}
}
