package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestEachActOnServersHasAFunction(t *testing.T) {
	for act, info := range model.StepKinds() {
		if info.Executor == model.ByServers && acts[act] == nil {
			t.Errorf("%s has no function", act)
		}
	}
}
