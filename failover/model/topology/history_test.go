package topology

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

func TestHistoryFindsLostTransactions(t *testing.T) {
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	replica := func(executed, received string) *State {
		return &State{GTIDStrict: true, Executed: gtid.MustParse(executed),
			Sources: []Source{{Addr: "a:3306", Received: gtid.MustParse(received)}}}
	}
	alone := func(executed string) *State { return &State{GTIDStrict: true, Executed: gtid.MustParse(executed)} }
	other := func(st *State) *State { st.ServerID = 9; return st }
	for _, tt := range []struct {
		name     string
		readings []*State
		lost     string
	}{
		{"No data has been lost", []*State{replica("0-1-5", "0-1-9"), replica("0-1-7", "0-1-9")}, ""},
		{"a relay log", []*State{replica("0-1-5", "0-1-9"), replica("0-1-5", "0-1-5")}, "0-1-(6..9)"},
		{"a relay log, some readings ago", []*State{replica("0-1-5", "0-1-9"), replica("0-1-5", "0-1-5"), replica("0-1-6", "0-1-6")}, "0-1-(7..9)"},
		{"a relay log that it has received again", []*State{replica("0-1-5", "0-1-9"), replica("0-1-5", "0-1-5"), replica("0-1-6", "0-1-9")}, ""},
		{"MySQL's relay log", []*State{replica(uuid+":1-5", uuid+":1-9"), replica(uuid+":1-5", "")}, uuid + ":6-9"},
		{"a primary's history", []*State{alone("0-1-7"), alone("")}, "0-1-7"},
		{"an old entry of a server that was restored from a backup", []*State{replica("0-3-5,0-1-7", "0-1-7"), replica("0-1-8", "0-1-8")}, ""},
		{"the unapplied relay log does not count at a promotion", []*State{replica("0-1-5", "0-1-9"), alone("0-1-5")}, ""},
		{"another server at the same address", []*State{replica("0-1-5", "0-1-9"), other(replica("0-1-5", "0-1-5"))}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var h History
			var st *State
			at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
			for _, reading := range tt.readings {
				at = at.Add(time.Second)
				st = h.Note(reading, at)
				if h.Note(reading, at) != st || h.Note(nil, time.Time{}) != st {
					t.Error("a view without a new reading has another state")
				}
			}
			if got := st.Lost.String(); got != tt.lost {
				t.Errorf("it has lost %q, want %q", got, tt.lost)
			}
		})
	}
}

func TestHistorySetsRunning(t *testing.T) {
	var h History
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for n, step := range []struct {
		boot    string
		running time.Duration
	}{{"x", 0}, {"x", time.Second}, {"x", 2 * time.Second}, {"y", 0}, {"y", time.Second}, {"", 0}, {"", 0}} {
		at = at.Add(time.Second)
		if st := h.Note(&State{Boot: step.boot}, at); st.ObservedUptime.D() != step.running {
			t.Errorf("reading %d: it runs for %v, want %v", n+1, st.ObservedUptime, step.running)
		}
	}
}

// New transactions of a primary may still wait for an acknowledgement. So they do not count as
// settled immediately.
func TestHistorySetsRecent(t *testing.T) {
	var h History
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for n, step := range []struct {
		executed string
		waiting  int
		settled  string
	}{
		{"0-1-10", 0, "0-1-10"},
		{"0-1-20", 1, "0-1-10"},
		{"0-1-30", 1, "0-1-10"},
		{"0-1-40", 1, "0-1-10"},
		{"0-1-50", 1, "0-1-20"},
		{"0-1-50", 1, "0-1-20"}, // no change
		{"0-1-50", 0, "0-1-50"},
		{"0-1-60", 0, "0-1-50"},
		{"0-1-60", 0, "0-1-60"},
	} {
		at = at.Add(time.Second)
		st := h.Note(&State{GTIDStrict: true, Executed: gtid.MustParse(step.executed),
			SemiSync: SemiSync{Waiting: step.waiting}}, at)
		if got := st.ReceivedEarlier().String(); got != step.settled {
			t.Errorf("reading %d: %q is settled, want %q", n+1, got, step.settled)
		}
	}
}

// The newest reading is from a sidecar that has just started, and so knows no lost transactions.
// Merge must use those that the other sidecar knows.
func TestMergeCombinesLostTransactions(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	view := func(observer string, at time.Time, executed, lost string) View {
		return View{Observer: observer, Server: "a:3306", At: at, Reach: Answered, StateAt: at,
			State: &State{Executed: gtid.MustParse(executed), Lost: gtid.MustParse(lost)}}
	}
	views := []View{view("s1", now.Add(-time.Second), "0-1-2", "0-1-(3..9)"), view("s2", now, "0-1-4", "")}
	merged := Merge(now, []Addr{"a:3306"}, []string{"s1", "s2"}, views,
		MergeOptions{Fresh: Duration(time.Minute), Timeouts: 1})
	if lost := merged[0].State.Lost.String(); lost != "0-1-(5..9)" || !views[1].State.Lost.Empty() {
		t.Errorf("lost is %q", lost)
	}
}

func TestARestartIsHarmlessOnlyIfTheReplicaWasReadBetweenItsLastTransactionAndTheRestart(t *testing.T) {
	type reading struct {
		at, uptime float64 // seconds; the primary was last read at 0
		boot       string
		io         Thread
	}
	for name, tt := range map[string]struct {
		readings []reading
		harmless bool
	}{
		"still connected":       {[]reading{{1, 99, "a", ThreadYes}, {11, 3, "b", ThreadNo}}, false},
		"connecting":            {[]reading{{1, 99, "a", ThreadConnecting}, {11, 3, "b", ThreadNo}}, true},
		"stopped, read again":   {[]reading{{1, 99, "a", ThreadNo}, {11, 0, "b", ThreadNo}, {11.1, 0, "b", ThreadNo}}, true},
		"stopped too early":     {[]reading{{-1, 99, "a", ThreadNo}, {11, 3, "b", ThreadNo}}, false},
		"twice in one second":   {[]reading{{1, 0, "b", ThreadNo}, {1.05, 0, "b", ThreadNo}}, false},
		"after another restart": {[]reading{{-1, 99, "a", ThreadYes}, {5, 3, "b", ThreadNo}, {9, 1, "c", ThreadNo}}, false},
		"after an unseen one":   {[]reading{{5, 3, "b", ThreadNo}, {9, 1, "c", ThreadNo}}, false},
	} {
		var h History
		zero := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
		for _, r := range tt.readings {
			h.Note(&State{Boot: r.boot, Uptime: Duration(r.uptime * 1e9), Sources: []Source{{IO: r.io}}},
				zero.Add(time.Duration(r.at*1e9)))
		}
		st, at := h.Last()
		if got := st.RestartGap > 0 && st.FormerBootID == "a" && at.Add(-st.RestartGap.D()).After(zero); got != tt.harmless {
			t.Errorf("%s: harmless: %t", name, got)
		}
	}
}

func TestAReadOnlyServerDoesNotRegainLostTransactionsByWritingOthers(t *testing.T) {
	var h History
	var last *State
	for n, reading := range []struct{ boot, executed string }{{"1", "0-1-45"}, {"2", "0-1-8"}, {"2", "0-1-50"}} {
		last = h.Note(&State{Flavor: "mariadb", ServerID: 1, Boot: reading.boot, ReadOnly: true,
			Executed: gtid.MustParse(reading.executed)}, time.Unix(int64(n), 0))
	}
	if last.Lost.Intersect(last.Executed).Empty() {
		t.Errorf("it has lost %q", last.Lost)
	}
}

// RESET MASTER and the statement that sets the position again are not atomic.
func TestAReadingDuringAResetDoesNotChangeWhatIsLost(t *testing.T) {
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562:"
	for _, tt := range []struct{ before, during, after string }{
		{"0-1-25", "", "0-1-24"}, {"0-2-10,0-1-25", "0-2-10", "0-1-24"}, {uuid + "1-25", "", uuid + "1-24"},
	} {
		lostAfter := func(readings ...string) gtid.Set {
			var h History
			for n, executed := range readings {
				isEmpty := executed == tt.during || executed == uuid+"1-24" // MariaDB has a gtid_binlog_state again
				h.Note(&State{ServerID: 1, Boot: "1", ReadOnly: true, GTIDStrict: true, LogEmpty: isEmpty,
					Flavor:   string(gtid.MustParse(readings[0]).Flavor()),
					Executed: gtid.MustParse(executed)}, time.Unix(int64(n), 0))
			}
			return h.last.Lost
		}
		got, want := lostAfter(tt.before, tt.during, tt.after, tt.after), lostAfter(tt.before, tt.after)
		if !got.Equal(want) || want.Count() != 1 {
			t.Errorf("%+v: it has lost %q, want %q", tt, got, want)
		}
	}
}

func TestANewPositionDoesNotRestoreWhatACrashHasLost(t *testing.T) {
	var h History
	for n, r := range []struct{ boot, executed string }{{"1", "0-1-45"}, {"2", "0-1-40"}, {"2", ""}, {"2", "0-1-45"}} {
		h.Note(&State{Flavor: "mariadb", ServerID: 1, Boot: r.boot, ReadOnly: true, LogEmpty: n > 1,
			Executed: gtid.MustParse(r.executed)}, time.Unix(int64(n), 0))
	}
	if h.last.Lost.Count() != 5 {
		t.Errorf("it has lost %q", h.last.Lost)
	}
}

func TestHistoryTellsATruncatedLogFromOneThatWasReset(t *testing.T) {
	reading := func(boot, executed, unlogged string) *State {
		return &State{Boot: boot, Executed: gtid.MustParse(executed), Unlogged: gtid.MustParse(unlogged)}
	}
	before, reset, restarted := reading("1", "0-1-261,0-2-323", ""), reading("1", "0-1-6", "0-2-313"),
		reading("2", "0-1-6", "0-2-313")
	for name, tt := range map[string]struct {
		readings []*State
		want     bool
	}{
		"a crash":                 {[]*State{before, restarted, restarted}, true},
		"a reset, then a restart": {[]*State{before, reset, restarted}, false},
		"a crash, then a clone":   {[]*State{before, restarted, reading("3", "0-2-400", "")}, false},
	} {
		var h History
		for n, st := range tt.readings {
			h.Note(st, time.Unix(int64(n), 0))
		}
		if st, _ := h.Last(); st.LogTruncated != tt.want {
			t.Errorf("%s: LogTruncated is %t", name, st.LogTruncated)
		}
	}
}

// A failover once waited 9 s, because the sidecar with the newest reading had noticed the start of
// a replica later than the others.
func TestMergeKeepsWhatAnySidecarKnowsAboutTheRunOfAServer(t *testing.T) {
	now, unlogged := time.Now(), gtid.MustParse("0-1-7")
	for boot, want := range map[string]time.Duration{"same": 6 * time.Second, "earlier": time.Second} {
		got := mergeOne(now, "a:3306", nil, map[string]View{
			"n1": {StateAt: now, State: &State{Boot: "same", ObservedUptime: Duration(time.Second), Unlogged: unlogged}},
			"n2": {StateAt: now.Add(-time.Second),
				State: &State{Boot: boot, ObservedUptime: Duration(5 * time.Second), LogTruncated: true,
					BinlogFilters: "binlog_do_db=shop"}},
		}, MergeOptions{}).State
		if got.ObservedUptime.D() != want || got.LogTruncated != (boot == "same") {
			t.Errorf("%s run: observed for %v, truncated: %t", boot, got.ObservedUptime, got.LogTruncated)
		}
		if (got.BinlogFilters != "") != (boot == "same") {
			t.Errorf("%s run: the filters are %q", boot, got.BinlogFilters)
		}
	}
}

func TestANewSidecarDoesNotHideReusedGTIDs(t *testing.T) {
	fresh := State{Boot: "1", ReadOnly: true, Executed: gtid.MustParse("0-1-110")}
	informed := fresh
	informed.Lost = gtid.MustParse("0-1-(96..100)")
	if got := fresh.withLost(&informed).Lost; !got.Equal(informed.Lost) {
		t.Errorf("lost: %s", got)
	}
}

func TestHistoryFindsTheTruncatedLogOfAPrimary(t *testing.T) {
	reading := func(boot, executed string, changes ...func(*State)) *State {
		st := &State{Flavor: "mariadb", Boot: boot, Executed: gtid.MustParse(executed), MayLoseCommits: true,
			ReadOnly: boot != "1"}
		for _, change := range changes {
			change(st)
		}
		return st
	}
	synced := func(st *State) { st.MayLoseCommits = false }
	semiSync := func(st *State) { st.SemiSync.SourceEnabled = true }
	readOnly := func(st *State) { st.ReadOnly = true }
	replicates := func(st *State) { st.Sources = []Source{{}} }
	saved := func(st *State) { st.LostTail = gtid.MustParse("0-3-110") }
	const all = "0-1-85,0-3-110"
	before, after, ahead := reading("1", all), reading("2", "0-1-85"), reading("2", "0-1-200")
	for name, tt := range map[string]struct {
		readings []*State // 40 s apart
		want     bool
	}{
		"a power failure":                {[]*State{before, after, after, after}, true},
		"its old source returns as well": {[]*State{before, reading("2", "0-1-85", replicates), after}, true},
		"a second restart":               {[]*State{before, after, reading("3", "0-1-85")}, true},
		"it has just begun to replicate": {[]*State{before, after, ahead}, true},
		"the leader had time to record":  {[]*State{before, after, ahead, ahead, ahead}, false},
		"a clone follows":                {[]*State{before, after, reading("3", "0-1-200")}, false},
		"only the last commit is lost":   {[]*State{before, reading("1", "0-1-85,0-3-111"), reading("2", all)}, true},
		"this sidecar missed the rejoin": {[]*State{before, ahead}, false},
		"a saved reading has the result": {[]*State{reading("2", "0-1-85", saved), after}, true},
		"nothing is lost":                {[]*State{before, reading("2", all)}, false},
		"the last commit is rolled back": {[]*State{before, reading("1", "0-1-85,0-3-111", semiSync), reading("2", all)}, false},
		"each commit was synced":         {[]*State{reading("1", all, synced), after}, false},
		"a diverged old primary's clone": {[]*State{reading("1", all, readOnly), after}, false},
	} {
		var h History
		for n, st := range tt.readings {
			h.Note(st, time.Unix(int64(40*n), 0))
		}
		if st, _ := h.Last(); st.LostTail.Empty() == tt.want {
			t.Errorf("%s: LostTail is %q", name, st.LostTail)
		}
	}
}

func TestARestoreSetsGTIDsAndASessionReusesThem(t *testing.T) {
	for after, isReused := range map[string]bool{"0-1-25,0-2-40": false, "0-1-3": true} {
		var h History
		for n, reading := range []struct{ boot, executed string }{{"1", "0-1-25"}, {"2", ""}, {"2", after}} {
			h.Note(&State{ServerID: 1, Boot: reading.boot, ReadOnly: true, GTIDStrict: true, Flavor: "mariadb",
				LogEmpty: reading.executed == "", Executed: gtid.MustParse(reading.executed)}, time.Unix(int64(n), 0))
		}
		if reused := h.last.Lost.Intersect(h.last.Executed); reused.Empty() == isReused {
			t.Errorf("at %s, it has reused %q", after, reused)
		}
	}
}

func TestTheLossOfARestoreLastsUntilTheServerHasBeenInUse(t *testing.T) {
	const old, restored = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"
	var h History
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for _, step := range []struct {
		uuid, executed string
		isReadOnly     bool
		after          time.Duration
		lost           string
	}{
		{old, old + ":1-9", false, 0, ""},
		{restored, old + ":1-5", true, time.Hour, old + ":6-9"},
		{restored, old + ":1-5", true, time.Hour, old + ":6-9"},
		{restored, old + ":1-5," + restored + ":1", false, time.Second, old + ":6-9"},
		{restored, old + ":1-5," + restored + ":1", false, time.Minute, ""},
		{restored, old + ":1-5," + restored + ":1", false, time.Second, ""},
	} {
		at = at.Add(step.after)
		st := h.Note(&State{ServerID: 1, ServerUUID: step.uuid, Boot: step.uuid[:8], ReadOnly: step.isReadOnly,
			Executed: gtid.MustParse(step.executed)}, at)
		if st.Lost.String() != step.lost {
			t.Errorf("%+v: it has lost %q", step, st.Lost)
		}
	}
}
