package world

import (
	"testing"

	"github.com/remora-ha/remora/failover"
)

func TestTheSimulationKnowsEachActOnServers(t *testing.T) {
	for act, info := range failover.Acts() {
		simulated := act != failover.Clone && act != failover.Inject // no simulated policy uses these
		if info.Executor == failover.ByServers && simulated && serverActs[act] == nil {
			t.Errorf("%s has no function in serverActs", act)
		}
	}
}
