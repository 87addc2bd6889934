package proxysql

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

func TestAServerFailsOnlyIfClientsExperienceThat(t *testing.T) {
	for name, tc := range map[string]struct {
		at    func(n int) counters // the statistics of the writer in the nth reading
		fails bool
		errno int
	}{
		"it works":                      {func(n int) counters { return counters{queries: 100 * n} }, false, 0},
		"nobody uses it":                {func(int) counters { return counters{} }, false, 0},
		"it is shunned, without use":    {func(int) counters { return counters{isShunned: true} }, false, 0},
		"its errors are old":            {func(int) counters { return counters{connectErrors: 9, errors: map[int]int{1045: 9}} }, false, 0},
		"one connection failed":         {func(n int) counters { return counters{connectErrors: min(n, 1)} }, false, 0},
		"a few statements fail":         {func(n int) counters { return counters{queries: 100 * n, errors: map[int]int{1290: n}} }, false, 0},
		"its monitor says that it lags": {func(int) counters { return counters{isShunned: true, isLagged: true} }, true, 0},
		"someone mistypes twice":        {func(n int) counters { return counters{queries: min(n, 2), errors: map[int]int{1146: min(n, 2)}} }, false, 0},
		"no connection succeeds":        {func(n int) counters { return counters{connectErrors: n} }, true, 0},
		"every statement fails":         {func(n int) counters { return counters{queries: n, errors: map[int]int{1114: n}} }, true, 1114},
		"it failed, and it works again": {func(n int) counters { return counters{connectErrors: min(n, 4), queries: max(0, n-4)} }, false, 0},
	} {
		var e experience
		for n := range 6 {
			e.note(time.Unix(int64(n), 0), map[poolKey]counters{{tens.Writer, "db1:3306"}: tc.at(n)})
		}
		got := e.failures(topology.Route{Writer: "db1:3306"}, tens)
		if len(got) > 0 != tc.fails || tc.fails && (got[0].Errno != tc.errno || !got[0].Writer) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
