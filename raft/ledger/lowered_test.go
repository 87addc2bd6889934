package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestTheRecordOfALonePrimaryAndARecoveryExcludeEachOther(t *testing.T) {
	alone := func(server topology.Addr) *LowerWait { return &LowerWait{Cluster: "main", Server: server} }
	failover := func() *Begin { return begin("f", model.KindFailover, 10) }
	forced := failover()
	forced.Intent.Waived = model.Waived{model.RuleDurability}
	for name, tt := range map[string]struct {
		first, second any
		isRefused     bool
	}{
		"no failover of a lone primary":      {alone(a), failover(), true},
		"an operator accepts the loss":       {alone(a), forced, false},
		"a switchover of a lone primary":     {alone(a), begin("s", model.KindSwitchover, 10), false},
		"one replica still acknowledges":     {&LowerWait{Cluster: "main", Server: a, WaitCount: 1}, failover(), false},
		"the old primary keeps waiting":      {failover(), alone(a), true},
		"the target may open alone":          {failover(), alone(b), false},
		"no other replica may":               {failover(), alone(c), true},
		"a proof from before a new lowering": {alone(a), &ProveWait{Cluster: "main", Server: a}, true},
	} {
		bk := routed(t)
		bk.s.Specs.Clusters = map[string]policy.Cluster{"main": {Policy: policy.Default()}}
		bk.must(tt.first)
		if got := bk.apply(tt.second); got.IsRefused() != tt.isRefused {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
