package heartbeat

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestWhatTheLeaderMeasures(t *testing.T) {
	filter := scene.With(func(st *topology.State) { st.Sources[0].Filters = "do_db=shop" })
	tests := []struct {
		name  string
		b     *scene.Builder
		write string
		read  []topology.Addr
	}{
		{"usually", scene.Three(), "row", []topology.Addr{scene.At("b"), scene.At("c")}},
		{"not behind a filter", scene.Primary("a").Replica("b", filter).Replica("c", scene.Under("b")).Replica("d"),
			"row", []topology.Addr{scene.At("d")}},
		{"a read-only primary", scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).Replica("b"),
			"", nil},
		{"in a recovery", scene.Three().Kill("a").Begin(), "", nil},
		{"a recovery still moves replicas", scene.Three().With(func(c *model.Input) {
			c.Intent = &model.Intent{Kind: model.KindFailover, From: scene.At("z"), To: scene.At("a"), Epoch: scene.RouteEpoch - 1}
		}), "row", nil},
		{"observed", scene.Three().With(func(c *model.Input) { c.Observed = true }), "watch", nil},
		{"observed, with a lag query", scene.Three().With(func(c *model.Input) {
			c.Observed, c.Policy.Heartbeat.LagQuery = true, "SELECT 1"
		}), "watch", []topology.Addr{scene.At("b"), scene.At("c")}},
		{"turned off", scene.Three().Policy(func(p *policy.Policy) { p.Heartbeat.Interval = 0 }), "", nil},
		{"paused", scene.Three().With(func(c *model.Input) { c.Paused = &model.Paused{By: "ann"} }), "test", nil},
		{"a replica refuses rows", scene.Primary("a").Replica("b", scene.Logs("STATEMENT")).OnMySQL(), "test", nil},
	}
	for _, tt := range tests {
		plan, write := PlanFor(tt.b.Assessed()), ""
		if plan.Primary != "" {
			write = "test"
			if plan.Replicated {
				write = "row"
			}
		} else if plan.Watched != nil {
			write = "watch"
		}
		if write != tt.write || !slices.Equal(assess.Addrs(plan.Replicas), tt.read) {
			t.Errorf("%s: writes %q and reads %v", tt.name, write, assess.Addrs(plan.Replicas))
		}
	}
}
