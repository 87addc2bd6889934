package promotion_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// In these situations other tools promoted the wrong replica, waited, or lost transactions. Each
// case contains the correct new primary and its donor.
func TestWhichServerIsPromoted(t *testing.T) {
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadYes)
	behind := func(b *scene.Builder, i *topology.Server) {
		for _, option := range []scene.Option{scene.Has("0-1-99", "0-1-99"), scene.LastLag(0, 2*time.Second), stopped} {
			option(b, i)
		}
	}
	prefer, mustNot := policy.ServerRule{Promotion: policy.Prefer}, policy.ServerRule{Promotion: policy.MustNot}
	// places assigns data centers: a and b have the same one, c has another one, and d is in another
	// region.
	places := func(b *scene.Builder) *scene.Builder {
		b.Policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Allow })
		for name, r := range map[string]policy.ServerRule{"a": {DataCenter: "e1", Region: "e"}, "b": {DataCenter: "e1",
			Region: "e"}, "c": {DataCenter: "e2", Region: "e"}, "d": {DataCenter: "w", Region: "w"}} {
			b.Rule(name, r)
		}
		return b
	}
	forbid := func(p *policy.Policy) { p.DataCenter.Cross = policy.Forbid }
	failOver := func(limit time.Duration) func(*policy.Policy) {
		return func(p *policy.Policy) {
			p.Lag = policy.Lag{Max: policy.Duration(limit), IfAllLagging: policy.WhenAllFail}
		}
	}
	newer, old := scene.Version("11.4.2-MariaDB"), scene.Version("10.6.1-MariaDB")
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"a preferred replica", places(scene.Primary("a").Replica("b").Replica("c").Replica("d")).Rule("c", prefer), "c"},
		{"a preferred replica that is behind", places(scene.Primary("a").Replica("b").Replica("c", behind).Replica("d")).
			Rule("c", prefer), "c from b"},
		{"no failover to another data center, and the local replica is behind", places(scene.Primary("a").
			Replica("b", behind).Replica("c").Replica("d")).Rule("c", prefer).Policy(forbid), "b from c"},
		{"no failover to another region, and only its replica has everything",
			places(scene.Primary("a").Replica("b", behind).Replica("c", behind).Replica("d")).Rule("c", prefer), "c from d"},
		{"a replica with must_not is the donor", places(scene.Primary("a").Replica("b").Replica("c", behind).
			Replica("d", behind)).Rule("b", mustNot), "c from b"},
		{"all lag by more than the policy allows", scene.Primary("a").Replica("b", scene.Lag(61*time.Second)).
			Replica("c", scene.Lag(61*time.Second)).Policy(failOver(time.Minute)), ""},
		{"all lag by less than the policy allows", scene.Primary("a").Replica("b", scene.Lag(59*time.Second)).
			Replica("c", scene.Lag(59*time.Second)).Policy(failOver(time.Minute)), "b"},
		{"a newer replica received more, but the others could not replicate from it", scene.Primary("a").Replica("b", newer).
			Replica("c", behind).Replica("d", behind), "c"},
		{"most replicas are newer", scene.Primary("a").Replica("b", newer).Replica("c", newer, behind).Replica("d", behind),
			"b"},
		{"one old replica does not exclude the others", scene.Primary("a").Replica("b", old).Replica("c").
			Replica("d", behind), "c"},
		{"the replica that logs statements received less", scene.Primary("a").Replica("b").
			Replica("c", behind, scene.Logs("STATEMENT")).Replica("d", behind).OnMySQL(), "b"},
		{"the replica that logs statements received more", scene.Primary("a").Replica("b", scene.Logs("STATEMENT")).
			Replica("c", behind).Replica("d", behind).OnMySQL(), "b"},
		{"a replica with errant transactions", scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).
			Replica("c").Replica("d"), "c"},
		{"a replica without a binary log received more", scene.Primary("a").
			Replica("b", scene.With(func(st *topology.State) { st.LogReplicaUpdates = false })).Replica("c", behind).
			Replica("d", behind), "c"},
		{"prefer_not, and another replica can fetch the rest", scene.Primary("a").Replica("b").Replica("c", behind).
			Rule("b", policy.ServerRule{Promotion: policy.PreferNot}), "c from b"},
		{"prefer_not, and no other replica is left", scene.Primary("a").Replica("b").Replica("c", scene.Gone()).
			Rule("b", policy.ServerRule{Promotion: policy.PreferNot}), "b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := decision.Decide(assess.Of(&tt.b.Kill("a").Case))
			if d.Intent == nil {
				if tt.want != "" {
					t.Errorf("nobody: %s", d.Message)
				}
				return
			}
			got := d.Intent.To.Host()
			tt.b.Case.Intent = d.Intent
			for _, stage := range plan.Remaining(tt.b.Assessed()) {
				if stage[0].Kind == model.Promote {
					break
				}
				if stage[0].Kind == model.Repoint {
					got += " from " + stage[0].Source.Host()
				}
			}
			if got != tt.want {
				t.Errorf("promoted is %q, want %q: %s", got, tt.want, d.Message)
			}
		})
	}
}
