package diagnosis_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestEachClusterHasOneState(t *testing.T) {
	three := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c") }
	readOnly := scene.With(func(st *topology.State) { st.ReadOnly = true })
	manual := func(p *policy.Policy) { p.Failover = policy.Manual }
	leave := func(p *policy.Policy) { p.Repair.ReadOnlyPrimary = policy.ReadOnlyNever }
	unadopted := three()
	unadopted.Case.Snapshot.Route = topology.Route{Cluster: "main"}
	closed := three()
	for n := range closed.Case.Snapshot.Proxies {
		closed.Case.Snapshot.Proxies[n].Mode = topology.Fenced
	}
	oneClosed := three()
	oneClosed.Case.Snapshot.Proxies[0].Mode = topology.Fenced
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want model.State
	}{
		{"all is well", three(), model.StateHealthy},
		{"only advice", scene.Primary("a").Replica("b").Replica("c", scene.Version("11.4.2-MariaDB")), model.StateHealthy},
		{"a replica is dead", three().Kill("b"), model.StateDegraded},
		{"one proxy is closed", oneClosed, model.StateDegraded},
		{"all proxies are closed", closed, model.StateWritesBlocked},
		{"the primary is read-only", scene.Primary("a", readOnly).Replica("b").Policy(leave), model.StateWritesBlocked},
		{"the primary is dead, and a failover comes", three().Kill("a"), model.StateWriterDown},
		{"the primary is dead, and no failover comes", three().Kill("a").Policy(manual), model.StateWriterDown},
		{"nothing can be read", three().Kill("a", "b", "c"), model.StateWriterDown},
		{"the sidecars cannot reach the primary, replicas can", three().Unreachable("a", "s1", "s2", "s3"),
			model.StateUnknown},
		{"a failover", three().Kill("a").Begin(), model.StateFailingOver},
		{"a failover, and a replica is dead, too", three().Kill("a", "b").Begin(), model.StateFailingOver},
		{"a switchover", three().Ask(model.Request{Kind: model.KindSwitchover}).Begin(), model.StateSwitchingOver},
		{"no primary yet", unadopted, model.StateUnadopted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if v := explain.Examine(tt.b.Assessed()); v.State != tt.want {
				t.Errorf("got %s, want %s; findings %+v", v.State, tt.want, v.Findings)
			}
		})
	}
}
