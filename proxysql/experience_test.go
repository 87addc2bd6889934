package proxysql

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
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
		if len(got) > 0 != tc.fails || (tc.fails && (got[0].Errno != tc.errno || !got[0].Writer)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestSlowStatisticsDoNotDelayTheReportOfAFailure(t *testing.T) {
	const fast, slow = time.Millisecond, time.Second
	for name, tc := range map[string]struct {
		took          [3]time.Duration
		connectErrors []int // in readings that are one second apart
		want          time.Duration
	}{
		"one reading was slow":    {[3]time.Duration{slow, fast, fast}, []int{0, 0}, experienceEvery},
		"all readings are slow":   {[3]time.Duration{slow, slow, slow}, []int{0, 0}, usersEvery},
		"a server begins to fail": {[3]time.Duration{slow, slow, slow}, []int{0, 1}, experienceEvery},
		"its failure is reported": {[3]time.Duration{slow, slow, slow}, []int{0, 1, 2}, usersEvery},
	} {
		e := experience{took: tc.took}
		for n, count := range tc.connectErrors {
			e.note(time.Unix(int64(n), 0), map[poolKey]counters{{tens.Writer, "db1:3306"}: {connectErrors: count}})
		}
		if got := e.interval(); got != tc.want {
			t.Errorf("%s: the next reading is in %s, want %s", name, got, tc.want)
		}
	}
}

func TestASlowProxyReportsFailingStatementsOnANewWriterQuickly(t *testing.T) {
	e := experience{took: [3]time.Duration{time.Second, time.Second, time.Second}}
	start := time.Unix(1000, 0)
	e.note(start.Add(-time.Second), map[poolKey]counters{{10, "a:3306"}: {}})
	for n, now := 1, start; len(e.failures(topology.Route{Writer: "b:3306"}, Hostgroups{Writer: 10})) == 0; n++ {
		if now.Sub(start) > 2*time.Second {
			t.Fatalf("reading %d comes only after %v", n, now.Sub(start))
		}
		e.note(now, map[poolKey]counters{{10, "b:3306"}: {queries: 10 * n, errors: map[int]int{1146: 10 * n}}})
		now = now.Add(e.interval())
	}
}
