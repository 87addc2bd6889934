package topology_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestAWaitThatEndsWithoutAnAcknowledgementIsRemembered(t *testing.T) {
	for counters, want := range map[[2]topology.WaitCounters]string{
		{}:                                   "",
		{{}, {Ended: 3, Acks: 1}}:            "",
		{{Acks: 1}, {Ended: 1, Acks: 1}}:     "", // the reading came between an acknowledgement and its effect
		{{}, {Ended: 1}}:                     "0-1-9",
		{{Acks: 1}, {Acks: 2, Fallbacks: 1}}: "0-1-9",
	} {
		var h topology.History
		at := time.Now()
		read := func(executed string, waits topology.WaitCounters) *topology.State {
			at = at.Add(200 * time.Millisecond)
			return h.Note(&topology.State{Flavor: "mariadb", Executed: gtid.MustParse(executed), Waits: waits,
				SemiSync: topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitsWithoutReplicas: true, Waiting: 1,
					Timeout: topology.Duration(1000000 * time.Hour)}}, at)
		}
		read("0-1-5", topology.WaitCounters{})
		read("0-1-6", counters[0])
		read("0-1-9", counters[1])
		if got := read("0-1-12", counters[1]).Released.String(); got != want {
			t.Errorf("after %+v, clients may know %s, want %s", counters, got, want)
		}
	}
}

// Remora turns semi-sync on again, so the last reading does not show that it was off.
func TestCommitsWithoutSemiSyncAreRememberedAfterItIsBack(t *testing.T) {
	waiting := topology.SemiSync{SourceEnabled: true, SourceActive: true, WaitsWithoutReplicas: true,
		Timeout: topology.Duration(1000000 * time.Hour)}
	for name, tt := range map[string]struct {
		change func(*topology.State)
		want   string
	}{
		"it was disabled":         {func(st *topology.State) { st.SemiSync = topology.SemiSync{} }, "0-1-9"},
		"it had fallen back":      {func(st *topology.State) { st.SemiSync.SourceActive = false }, "0-1-9"},
		"it had a timeout":        {func(st *topology.State) { st.SemiSync.Timeout = topology.Duration(time.Second) }, "0-1-9"},
		"it needed a replica":     {func(st *topology.State) { st.SemiSync.WaitsWithoutReplicas = false }, "0-1-9"},
		"the server was promoted": {func(st *topology.State) { st.SemiSync, st.ReadOnly = topology.SemiSync{}, true }, ""},
	} {
		var h topology.History
		var last *topology.State
		at := time.Now()
		for n, executed := range []string{"0-1-5", "0-1-6", "0-1-9", "0-1-12"} {
			st := &topology.State{Flavor: "mariadb", Executed: gtid.MustParse(executed), SemiSync: waiting}
			if n == 1 {
				tt.change(st)
			}
			last = h.Note(st, at.Add(time.Duration(n)*200*time.Millisecond))
		}
		if got := last.Released.String(); got != tt.want {
			t.Errorf("%s: clients may know %q, want %q", name, got, tt.want)
		}
	}
}
