package assess_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// The cases are those of "The guarantee of a recovery" in docs/internals/guarantees.md.
func TestWhatEndsTheGuarantee(t *testing.T) {
	safe := func() *scene.Builder { return scene.Three().SemiSync(1) }
	withPolicy := func(change func(*policy.Policy)) *scene.Builder { return safe().Policy(change) }
	withPrimary := func(change func(*topology.State)) *scene.Builder { return safe().Change("a", change) }
	holds := func(b *scene.Builder) bool {
		c := b.Kill("a").Assessed()
		return c.Guarantee(c.Server(scene.At("b"))).Holds
	}
	degrade := func(p *policy.Policy) { p.SemiSync.Blocked = policy.BlockedDegrade }
	if !holds(safe()) || !holds(withPolicy(degrade)) {
		t.Fatal("it does not hold under semi-sync")
	}
	for name, b := range map[string]*scene.Builder{
		"async":               withPolicy(func(p *policy.Policy) { p.Durability = policy.Async }),
		"degrade in format 2": withPolicy(degrade).With(func(x *model.Input) { x.LacksLonePrimary = true }),
		"a lone primary":      safe().Ledger(scene.At("a"), func(r *model.Record) { r.Lowered = &model.LoweredWait{} }),
		"declarative GTIDs":   safe().GTIDControl(policy.GTIDDeclarative),
		"an unread primary":   safe().Forgotten("a"),
		"a finite timeout":    withPrimary(func(st *topology.State) { st.SemiSync.Timeout = topology.Duration(time.Minute) }),
		"inactive semi-sync":  withPrimary(func(st *topology.State) { st.SemiSync.SourceActive = false }),
		"unsynced commits":    withPrimary(func(st *topology.State) { st.MayLoseCommits = true }),
		"a filtered log":      withPrimary(func(st *topology.State) { st.BinlogFilters = "binlog_do_db=shop" }),
		"a proxy that kills":  safe().Proxy("s1", func(p *topology.Proxy) { p.KillsOnDisconnect = true }),
		"a short time limit":  safe().Proxy("s1", func(p *topology.Proxy) { p.ShortLimit = "a limit is 1000 ms" }),
		"a wait of an hour":   withPrimary(func(st *topology.State) { st.SemiSync.Stalled = topology.Duration(time.Hour) }),
	} {
		if holds(b) {
			t.Errorf("it holds with %s", name)
		}
	}
}
