package routing_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestALaggingReplicaServesIfThePrimaryCannot(t *testing.T) {
	for name, change := range map[string]func(*scene.Builder){
		"dead": func(b *scene.Builder) { b.Kill("a") },
		"has lost transactions": func(b *scene.Builder) {
			b.Change("a", func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse("0-1-80")
			})
		},
	} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-90"), scene.Lag(time.Hour))
		route := &b.Case.Snapshot.Route
		route.Readers = []topology.Reader{{Addr: scene.At("a")}}
		change(b)
		for range 2 { // the result is stable
			route.Readers = routing.ReadersOf(b.Assessed())
			if route.Reads(scene.At("a")) || !route.Serves(scene.At("b")) {
				t.Errorf("%s: the readers are %v", name, route.Readers)
			}
		}
		if v := explain.Examine(b.Assessed()); !scene.HasFinding(&v, "ReadsAreOld") {
			t.Errorf("%s: the findings are %v", name, v.Findings)
		}
	}
}
