package topology

import (
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestTheSpeedOfAnApplier(t *testing.T) {
	const second = Duration(time.Second)
	for name, tt := range map[string]struct {
		readings [][2]int // received and executed, one for each second
		want     Applier
	}{
		"it keeps up":     {[][2]int{{10, 9}, {20, 19}, {30, 28}}, Applier{}},
		"it is behind":    {[][2]int{{50, 10}, {80, 20}, {110, 30}}, Applier{BehindFor: 2 * second, ApplyRate: 10, ReceiveRate: 30}},
		"it has stalled":  {[][2]int{{50, 10}, {50, 20}, {50, 20}}, Applier{BehindFor: 2 * second, StalledFor: second, ApplyRate: 5}},
		"it has finished": {[][2]int{{50, 10}, {50, 20}, {50, 50}}, Applier{}},
	} {
		var h History
		var last *State
		for n, r := range tt.readings {
			last = h.Note(&State{GTIDStrict: true, Executed: gtid.MustParse(fmt.Sprint("0-1-", r[1])),
				Sources: []Source{{GTID: true, SQL: ThreadYes, Received: gtid.MustParse(fmt.Sprint("0-1-", r[0]))}}}, time.Unix(int64(n), 0))
		}
		if last.Applier != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, last.Applier, tt.want)
		}
	}
}
