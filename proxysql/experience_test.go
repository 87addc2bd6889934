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
	}{
		"it works":                      {func(n int) counters { return counters{queries: 100 * n} }, false},
		"nobody uses it":                {func(int) counters { return counters{} }, false},
		"it is shunned, without use":    {func(int) counters { return counters{isShunned: true} }, false},
		"its errors are old":            {func(int) counters { return counters{connectErrors: 9} }, false},
		"one connection failed":         {func(n int) counters { return counters{connectErrors: min(n, 1)} }, false},
		"its monitor says that it lags": {func(int) counters { return counters{isShunned: true, isLagged: true} }, true},
		"no connection succeeds":        {func(n int) counters { return counters{connectErrors: n} }, true},
		"it failed, and it works again": {func(n int) counters { return counters{connectErrors: min(n, 4), queries: max(0, n-4)} }, false},
	} {
		var e experience
		for n := range 6 {
			e.note(time.Unix(int64(n), 0), map[poolKey]counters{{tens.Writer, "db1:3306"}: tc.at(n)})
		}
		got := e.failures(topology.Route{Writer: "db1:3306"}, tens)
		if len(got) > 0 != tc.fails || (tc.fails && !got[0].Writer) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAReaderFailsIfItsStatementsGetNoAnswers(t *testing.T) {
	for name, tc := range map[string]struct {
		at    func(n int) counters
		fails bool
	}{
		"it returns rows":                 {func(n int) counters { return counters{queries: n, connects: n, rowBytes: n} }, false},
		"its results are empty":           {func(n int) counters { return counters{queries: n} }, false},
		"its pool is being filled":        {func(n int) counters { return counters{queries: n, connects: min(n, 2)} }, false},
		"each connection ends after one":  {func(n int) counters { return counters{queries: n, connects: n} }, true},
		"it is shunned, and tried anyway": {func(n int) counters { return counters{queries: n, isShunned: true} }, true},
		"it answers again":                {func(n int) counters { return counters{queries: n, connects: n, rowBytes: n / 5} }, false},
	} {
		var e experience
		for n := range 6 {
			e.note(time.Unix(int64(n), 0), map[poolKey]counters{
				{tens.Writer, "db1:3306"}: tc.at(n), {tens.Reader, "db1:3306"}: tc.at(n)})
		}
		got := e.failures(topology.Route{Writer: "db1:3306", Readers: []topology.Reader{{Addr: "db1:3306"}}}, tens)
		if len(got) > 0 != tc.fails || (tc.fails && got[0].Writer) {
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
