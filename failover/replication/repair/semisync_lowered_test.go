package repair_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestEachChangeOfThePolicyReachesThePrimary(t *testing.T) {
	const off, waitForOne = "set semi-sync on a:3306 (off)", "set semi-sync on a:3306 (wait for 1)"
	isManaged := func(r *model.Record) { r.HasManagedSemiSync = true }
	async := func(p *policy.Policy) { p.Durability = policy.Async }
	working := func() *scene.Builder { return scene.Three().SemiSync(1) }
	alone := scene.BlockedFor(0, policy.BlockedWait, "b", "c").
		ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive, s.Waiting = false, false, 0 }).
		Ledger(scene.At("a"), func(r *model.Record) { r.Lowered = &model.LoweredWait{} })
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"async ends Remora's semi-sync": {working().Ledger(scene.At("a"), isManaged).Policy(async), off},
		"async keeps that of a person":  {working().Policy(async), ""},
		"wait ends a lone primary":      {alone, waitForOne},
		"a lower wait count while commits wait": {
			scene.WithWaitCount(2, scene.BlockedFor(time.Minute, policy.BlockedWait, "b")).
				Policy(func(p *policy.Policy) { p.WaitCount = 1 }), waitForOne},
	} {
		if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: the repairs are %q, want %q", name, got, tt.want)
		}
	}
}

func TestAServerThatDropsUnacknowledgedCommitsNeverRunsAlone(t *testing.T) {
	startsAsReplica := func(r *model.Record) { r.UnsafeStart.Variables = []string{"rpl_semi_sync_slave_enabled"} }
	for _, tt := range []struct {
		version                  string
		hasRole, isReplica, goes bool
	}{
		{"10.11.14-MariaDB", false, false, true},
		{"10.11.14-MariaDB", true, false, false},
		{"10.11.14-MariaDB", false, true, true},
		{"10.11.8-MariaDB", false, true, false},
		{"10.11.8-MariaDB", false, false, true},
	} {
		b := scene.BlockedFor(time.Minute, policy.BlockedDegrade, "b", "c").Change("a", func(st *topology.State) {
			st.Version, st.SemiSync.StartsAsReplica = tt.version, tt.hasRole
		})
		if tt.isReplica {
			b.Ledger(scene.At("a"), func(r *model.Record) {
				startsAsReplica(r)
				r.UnsafeStart.BootID = b.Inst("a").State.BootID()
			})
		}
		steps := repair.Repairs(b.Assessed())
		if goes := len(steps) > 0 && steps[0].Limits.LowersWait; goes != tt.goes {
			t.Errorf("%+v: the repairs are %q", tt, model.Stage(steps))
		}
	}
}
