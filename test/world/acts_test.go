package world

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestTheSimulationKnowsEachActOnServers(t *testing.T) {
	// No simulated cluster is a site.
	unused := []model.StepKind{model.SetVariables,
		model.FollowUpstream, model.StopUpstream,
		model.LeaveUpstream}
	for act, info := range model.StepKinds() {
		if info.Executor == model.ByServers && !slices.Contains(unused, act) && serverActs[act] == nil {
			t.Errorf("%s has no function in serverActs", act)
		}
	}
}
