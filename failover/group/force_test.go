package group_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func TestForceKeepsThePreferenceAndListsWhatItOverrides(t *testing.T) {
	drained := func(name string) func(*build) {
		return func(b *build) {
			b.Downtime = append(b.Downtime, model.Downtime{Server: at(name), Operation: "op"})
		}
	}
	excludeB := func(b *build) { b.Policy.Servers = []policy.ServerRule{{Match: "b:3306", Promotion: policy.MustNot}} }
	manual := func(b *build) { b.Policy.Failover = policy.Manual }
	for name, tt := range map[string]struct {
		b                *build
		want, overridden string
	}{
		"manual":           {galera(kill("a"), manual, forced("")), "failover b", ""},
		"a drained member": {galera(kill("a"), drained("b"), forced("")), "failover c", ""},
		"the cheapest": {galera(kill("a"), drained("b"), excludeB, drained("c"), inState("c", topology.Donor),
			forced("")), "failover c", "downtime"},
		"a named one": {galera(drained("b"), excludeB, forced(at("b"))), "failover b", "alive downtime must_not"},
		"a separate one": {galera(view(9, "a", "b"), view(1, "c"), kill("a", "b"), forced(at("c"))),
			"failover c", "divergent"},
		"a living primary": {electing(drained("b"), forced("")), "failover c", "alive group"},
		"an election":      {electing(kill("a"), func(b *build) { b.elect("c") }, forced("")), "failover c", ""},
	} {
		d := tt.b.verdict().Decision
		rules := xslices.Join(d.Overridden, " ", func(r model.Refusal) string { return r.Rule })
		if tt.b.decided() != tt.want || rules != tt.overridden || d.Intent.Forced != (rules != "") {
			t.Errorf("%s: %s; it overrides %q", name, d.Message, rules)
		}
	}
}
