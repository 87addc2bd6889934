package topology

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestStalledIsTheTimeWithoutACommit(t *testing.T) {
	var x Stall
	began := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		after    time.Duration
		mode     string
		waiting  int
		executed string
		want     time.Duration
	}{
		{0, "ON", 1, "0-1-7", 0},
		{900 * time.Millisecond, "ON", 1, "0-1-7", 0},
		{2500 * time.Millisecond, "ON", 4, "0-1-7", 2 * time.Second}, // more sessions wait
		{3 * time.Second, "ON", 4, "0-1-8", 0},                       // one transaction was committed
		{8 * time.Second, "ON", 4, "0-1-8", 5 * time.Second},
		{9 * time.Second, "ON", 0, "0-1-8", 0}, // all were committed
		{10 * time.Second, "ON", 1, "0-1-8", 0},
		{12 * time.Second, "ON", 1, "0-1-8", 2 * time.Second},
		{13 * time.Second, "OFF", 1, "0-1-8", 0}, // unknown without GTIDs
		{15 * time.Second, "OFF", 1, "0-1-8", 0},
	} {
		st := &State{GTIDMode: c.mode, Executed: gtid.MustParse(c.executed), SemiSync: SemiSync{Waiting: c.waiting}}
		x.Note(began.Add(c.after), st)
		if got := st.SemiSync.Stalled.D(); got != c.want {
			t.Errorf("after %s: %s, want %s", c.after, got, c.want)
		}
	}
}
