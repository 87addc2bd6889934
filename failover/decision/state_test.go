package decision

import (
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func TestEachClusterHasOneState(t *testing.T) {
	three := func() *build { return primary("a").replica("b").replica("c") }
	readOnly := with(func(st *topology.State) { st.ReadOnly = true })
	manual := func(p *policy.Policy) { p.Failover = policy.Manual }
	leave := func(p *policy.Policy) { p.Repair.ReadOnlyPrimary = policy.ReadOnlyNever }
	unadopted := three()
	unadopted.c.Snapshot.Route = topology.Route{Cluster: "main"}
	closed := three()
	for n := range closed.c.Snapshot.Proxies {
		closed.c.Snapshot.Proxies[n].Mode = topology.Fenced
	}
	oneClosed := three()
	oneClosed.c.Snapshot.Proxies[0].Mode = topology.Fenced
	for _, tt := range []struct {
		name string
		b    *build
		want failover.State
	}{
		{"all is well", three(), failover.StateHealthy},
		{"only advice", primary("a").replica("b").replica("c", version("11.4.2-MariaDB")), failover.StateHealthy},
		{"a replica is dead", three().kill("b"), failover.StateDegraded},
		{"one proxy is closed", oneClosed, failover.StateDegraded},
		{"all proxies are closed", closed, failover.StateWritesBlocked},
		{"the primary is read-only", primary("a", readOnly).replica("b").policy(leave), failover.StateWritesBlocked},
		{"the primary is dead, and a failover comes", three().kill("a"), failover.StateWriterDown},
		{"the primary is dead, and no failover comes", three().kill("a").policy(manual), failover.StateWriterDown},
		{"nothing can be read", three().kill("a", "b", "c"), failover.StateWriterDown},
		{"the sidecars cannot reach the primary, replicas can", three().unreachable("a", "s1", "s2", "s3"), failover.StateUnknown},
		{"a failover", three().kill("a").begin(), failover.StateFailingOver},
		{"a failover, and a replica is dead, too", three().kill("a", "b").begin(), failover.StateFailingOver},
		{"a switchover", three().ask(failover.Request{Kind: failover.KindSwitchover}).begin(), failover.StateSwitchingOver},
		{"no primary yet", unadopted, failover.StateUnadopted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if v := Examine(tt.b.assessed()); v.State != tt.want {
				t.Errorf("got %s, want %s; findings %+v", v.State, tt.want, v.Findings)
			}
		})
	}
}
