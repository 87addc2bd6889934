package decision

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// In these situations other tools promoted the wrong replica, waited, or lost transactions. Each
// case contains the correct new primary and its donor.
func TestWhichInstanceIsPromoted(t *testing.T) {
	stopped := threads(topology.ThreadNo, topology.ThreadYes)
	behind := func(b *build, i *topology.Instance) {
		for _, option := range []option{has("0-1-99", "0-1-99"), lastLag(0, 2*time.Second), stopped} {
			option(b, i)
		}
	}
	prefer, mustNot := policy.ServerRule{Promotion: policy.Prefer}, policy.ServerRule{Promotion: policy.MustNot}
	// places assigns data centers: a and b have the same one, c has another one, and d is in another
	// region.
	places := func(b *build) *build {
		b.policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Allow })
		for name, r := range map[string]policy.ServerRule{"a": {DataCenter: "e1", Region: "e"}, "b": {DataCenter: "e1",
			Region: "e"}, "c": {DataCenter: "e2", Region: "e"}, "d": {DataCenter: "w", Region: "w"}} {
			b.rule(name, r)
		}
		return b
	}
	forbid := func(p *policy.Policy) { p.DataCenter.Cross = policy.Forbid }
	failOver := func(limit time.Duration) func(*policy.Policy) {
		return func(p *policy.Policy) {
			p.Lag = policy.Lag{Max: policy.Duration(limit), IfAllLagging: policy.WhenAllFail}
		}
	}
	newer, old := version("11.4.2-MariaDB"), version("10.6.1-MariaDB")
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"a preferred replica", places(primary("a").replica("b").replica("c").replica("d")).rule("c", prefer), "c"},
		{"a preferred replica that is behind", places(primary("a").replica("b").replica("c", behind).replica("d")).rule("c", prefer), "c from b"},
		{"no failover to another data center, and the local replica is behind", places(primary("a").replica("b", behind).replica("c").replica("d")).rule("c", prefer).policy(forbid), "b from c"},
		{"no failover to another region, and only its replica has everything", places(primary("a").replica("b", behind).replica("c", behind).replica("d")).rule("c", prefer), "c from d"},
		{"a replica with must_not is the donor", places(primary("a").replica("b").replica("c", behind).replica("d", behind)).rule("b", mustNot), "c from b"},
		{"all lag by more than the policy allows", primary("a").replica("b", lag(61*time.Second)).replica("c", lag(61*time.Second)).policy(failOver(time.Minute)), ""},
		{"all lag by less than the policy allows", primary("a").replica("b", lag(59*time.Second)).replica("c", lag(59*time.Second)).policy(failOver(time.Minute)), "b"},
		{"a newer replica received more, but the others could not replicate from it", primary("a").replica("b", newer).replica("c", behind).replica("d", behind), "c"},
		{"most replicas are newer", primary("a").replica("b", newer).replica("c", newer, behind).replica("d", behind), "b"},
		{"one old replica does not exclude the others", primary("a").replica("b", old).replica("c").replica("d", behind), "c"},
		{"the replica that logs statements received less", primary("a").replica("b").replica("c", behind, logs("STATEMENT")).replica("d", behind).onMySQL(), "b"},
		{"the replica that logs statements received more", primary("a").replica("b", logs("STATEMENT")).replica("c", behind).replica("d", behind).onMySQL(), "b"},
		{"a replica with errant transactions", primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).replica("c").replica("d"), "c"},
		{"a replica without a binary log received more", primary("a").replica("b", with(func(st *topology.State) { st.LogReplicaUpdates = false })).replica("c", behind).replica("d", behind), "c"},
		{"prefer_not, and another replica can fetch the rest", primary("a").replica("b").replica("c", behind).rule("b", policy.ServerRule{Promotion: policy.PreferNot}), "c from b"},
		{"prefer_not, and no other replica is left", primary("a").replica("b").replica("c", gone()).rule("b", policy.ServerRule{Promotion: policy.PreferNot}), "b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := Decide(assess.Of(&tt.b.kill("a").c), diagnosis.Analyze(tt.b.assessed()))
			if d.Intent == nil {
				if tt.want != "" {
					t.Errorf("nobody: %s", d.Message)
				}
				return
			}
			got := d.Intent.To.Host()
			tt.b.c.Intent = d.Intent
			for _, stage := range plan.Remaining(tt.b.assessed()) {
				if stage[0].Act == failover.Promote {
					break
				}
				if stage[0].Act == failover.Repoint {
					got += " from " + stage[0].Source.Host()
				}
			}
			if got != tt.want {
				t.Errorf("promoted is %q, want %q: %s", got, tt.want, d.Message)
			}
		})
	}
}
