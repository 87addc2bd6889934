package world

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover"
)

func TestTheSimulationKnowsEachActOnServers(t *testing.T) {
	// No simulated policy clones or injects, and no simulated cluster is a site.
	unused := []failover.Act{failover.Clone, failover.Inject, failover.FollowUpstream, failover.StopUpstream,
		failover.LeaveUpstream}
	for act, info := range failover.Acts() {
		if info.Executor == failover.ByServers && !slices.Contains(unused, act) && serverActs[act] == nil {
			t.Errorf("%s has no function in serverActs", act)
		}
	}
}
