package setup

import (
	"strings"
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

func TestAMemberOfAGroupIsRefused(t *testing.T) {
	for kind, table := range map[topology.GroupKind]string{
		topology.Galera: "mysql_galera_hostgroups", topology.GroupReplication: "mysql_group_replication_hostgroups",
	} {
		c := Cluster{seen: map[topology.Addr]*Server{
			"member:1":  {state: &topology.State{Group: kind}},
			"replica:1": {state: &topology.State{Sources: []topology.Source{{Addr: "member:1"}}}},
		}}
		for addr := range c.seen {
			if _, err := c.chain(t.Context(), addr); err == nil || !strings.Contains(err.Error(), table) {
				t.Errorf("%s of %s: %v", addr, kind, err)
			}
		}
	}
}
