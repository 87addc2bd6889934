package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestOnlyMySQLHasAWaitCount(t *testing.T) {
	plan := &model.SemiSyncPlan{Source: true, WaitCount: 2}
	st := &topology.State{Flavor: "mariadb", SemiSync: topology.SemiSync{SourceEnabled: true, WaitCount: 1}}
	if got := plan.Unmet(st).String(); got != "" {
		t.Error(got)
	}
	st.Flavor = "mysql"
	if got := plan.Unmet(st).String(); got != "the semi-sync wait count is 1 instead of 2" {
		t.Error(got)
	}
}
