package leader

import (
	"context"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestANewClusterWithAMemberOfAGroupIsRefused(t *testing.T) {
	var term Term
	term.Ports.ReadSeed = func(_ context.Context, _ policy.Cluster, a topology.Addr) topology.View {
		if a == "member:1" {
			return topology.View{Server: a, State: &topology.State{Group: topology.GroupReplication}}
		}
		return topology.View{Server: a}
	}
	clusters := map[string]policy.Cluster{"main": {Seeds: []topology.Addr{"away:1", "member:1"}}}
	_, err := term.checkNewClusters(t.Context(), &ledger.State{Specs: &ledger.Specs{}}, clusters)
	if err == nil || !strings.Contains(err.Error(), "mysql_group_replication_hostgroups") {
		t.Errorf("got %v", err)
	}
}
