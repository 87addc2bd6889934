package repair_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestGTIDControlOfReplicas(t *testing.T) {
	old := func() *scene.Builder { // the old primary a returns
		return scene.Primary("b").Replica("c").Orphan("a").
			MySQLHistories(map[string]string{"a": "a:1-101,b:1-50", "b": "a:1-100,b:1-50", "c": "a:1-100,b:1-50"})
	}
	gap := func() *scene.Builder { // b has purged the transactions that it lacks
		return scene.Primary("b").Replica("c").Orphan("a").
			MySQLHistories(map[string]string{"a": "c:1-90,b:1-50", "b": "c:1-100,b:1-50", "c": "c:1-100,b:1-50"}).
			Purge("b", "c:1-95")
	}
	const moved = "repoint a:3306 to b:3306"
	tests := []struct {
		name  string
		b     *scene.Builder
		level policy.GTIDControl
		want  string
	}{
		{"extra transactions", old(), policy.GTIDStrict, ""},
		{"extra transactions, but the primary's last one", old(), policy.GTIDLastExecuted, moved},
		{"extra transactions", old(), policy.GTIDDeclarative, moved},
		{"purged", gap(), policy.GTIDStrict, ""},
		{"purged", gap(), policy.GTIDLastExecuted, moved},
		{"purged", gap(), policy.GTIDDeclarative, moved},
		{"all kept", gap().Purge("b", "c:1-90"), policy.GTIDStrict, moved},
	}
	for _, tt := range tests {
		b := tt.b.GTIDControl(tt.level).Policy(func(p *policy.Policy) { p.Repair.SaveErrant = false })
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != tt.want {
			t.Errorf("%s, %s: repairs are %q, want %q", tt.name, tt.level, got, tt.want)
		}
	}
}
