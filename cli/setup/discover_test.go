package setup

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestOnlyRunningReplicasWithoutADelayAreWorking(t *testing.T) {
	const yes = topology.ThreadYes
	c := Cluster{Servers: []*Server{{}}}
	for _, x := range []topology.Source{{IO: yes, SQL: yes}, {IO: yes}, {SQL: yes}, {IO: yes, SQL: yes, Delay: 1}} {
		c.Servers = append(c.Servers, &Server{state: &topology.State{Sources: []topology.Source{x}}})
	}
	if n := c.WorkingReplicas(); n != 1 {
		t.Errorf("%d replicas count as working, want 1", n)
	}
}
