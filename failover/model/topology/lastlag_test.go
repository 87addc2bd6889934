package topology

import (
	"testing"
	"time"
)

func TestTheLastLagIsRemembered(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	lag := func(d time.Duration) *Duration { v := Duration(d); return &v }
	read := func(m *LagMemory, after time.Duration, src Source) *PastLag {
		st := &State{Sources: []Source{src}}
		m.Note(at.Add(after), st)
		return st.Sources[0].LastLag
	}
	var m LagMemory
	lost := Source{Addr: "a:1", IO: ThreadConnecting, SQL: ThreadYes}
	if got := read(&m, 0, lost); got != nil {
		t.Errorf("nobody has seen a lag, and it is %v", got)
	}
	if got := read(&m, 0, Source{Addr: "a:1", IO: ThreadYes, SQL: ThreadYes, Lag: lag(15 * time.Second)}); got != nil {
		t.Errorf("the lag is reported, and remembered as %v", got)
	}
	if got := read(&m, 2*time.Second, lost); got == nil ||
		*got != (PastLag{Lag: Duration(15 * time.Second), Age: Duration(2 * time.Second)}) {
		t.Errorf("the last lag is %v", got)
	}
	if got := read(&m, 3*time.Second, Source{Addr: "b:1", IO: ThreadConnecting}); got != nil {
		t.Errorf("with another source the last lag is %v", got)
	}

	// The sidecar with the newest reading knows no last lag, but the other one does.
	st := func(last *PastLag) *State { return &State{Sources: []Source{{Addr: "a:1", LastLag: last}}} }
	views := []View{
		{Observer: "s1", Server: "c:1", At: at, Reach: Answered, State: st(nil), StateAt: at},
		{Observer: "s2", Server: "c:1", At: at, Reach: Answered, State: st(&PastLag{Lag: 5, Age: 7}), StateAt: at.Add(-3)},
	}
	merged := Merge(at, []Addr{"c:1"}, []string{"s1", "s2"}, views,
		MergeOptions{Fresh: Duration(time.Second), Timeouts: 2})
	if got := merged[0].State.Source().LastLag; got == nil || *got != (PastLag{Lag: 5, Age: 10}) ||
		views[0].State.Source().LastLag != nil {
		t.Errorf("merged is %v", got)
	}
}
