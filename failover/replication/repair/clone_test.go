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

// refusedPosition stops a replica with the error for a position before the source's binary logs.
func refusedPosition(b *scene.Builder, i *topology.Server) {
	scene.FailedBy(1236, 0)(b, i)
	scene.Source(i).IOError = "Could not find GTID state requested by slave in any binlog files"
}

func TestWhichMembersAreRebuilt(t *testing.T) {
	clones := func(p *policy.Policy) { p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy" }
	hasTables := func(has bool) model.ServerTest { return model.ServerTest{HasTables: &has} }
	purged := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", append(opts, refusedPosition)...).Policy(clones)
	}
	replaced := func() *scene.Builder { return scene.Three().Replaced("c").Policy(clones) }
	withoutGTIDs := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Orphan("c").Change("c", scene.Executed("")).Policy(clones)
	}
	otherCopy := func(state model.OperationState) func(*model.Input) {
		return func(c *model.Input) {
			c.Operations = model.Operations{{State: state, Order: model.Order{Kind: model.AddServer, Server: "d:3306", Clone: true}}}
		}
	}
	const clone = "clone c:3306 from b:3306"
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"purged logs":        {purged(), clone},
		"not by default":     {purged().Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinAuto }), ""},
		"not for other 1236": {scene.Primary("a").Replica("b").Replica("c", scene.FailedBy(1236, 0)).Policy(clones), ""},
		"not if delayed":     {purged(scene.Delay(time.Hour)), ""},
		"not in a downtime":  {purged().Downtime("c"), ""},
		"not during a pause": {purged().Paused(time.Hour), ""},
		"not if stopped": {purged(scene.Threads(topology.ThreadNo, topology.ThreadNo)).
			Ledger("c:3306", func(r *model.Record) { r.Held.Applier = true }), ""},
		"not beside a copy":   {purged().With(otherCopy(model.OperationRunning)), ""},
		"not after a failure": {purged().With(otherCopy(model.OperationFailed)), ""},
		"one at a time":       {purged().Replica("d", refusedPosition), clone},
		"not beside a server that a copy has emptied": {purged().Orphan("d").Ledger("d:3306", func(r *model.Record) {
			r.Cloning = &model.Cloning{AwaitsOperator: true}
		}), ""},
		"not with a table of its own": {purged().With(func(c *model.Input) {
			c.OwnTables = &model.OwnTables{Server: scene.At("c"), Primary: scene.At("a"), Names: []string{"archive.old"}}
		}), ""},
		"not with filters": {purged(func(_ *scene.Builder, i *topology.Server) { scene.Source(i).Filters = "shop.log" }), ""},
		"not the only other copy of commits": {scene.Primary("a").Replica("c", refusedPosition).Policy(clones).
			Ledger("c:3306", func(r *model.Record) { r.Acks.May = true }), ""},
		"an old position is corrected": {purged(func(_ *scene.Builder, i *topology.Server) {
			scene.Source(i).HasOldPosition = true
		}), "repoint c:3306 to a:3306"},

		"a new server without tables":  {replaced().Tested("c", hasTables(false)), "clone c:3306 from a:3306"},
		"not a new server with tables": {replaced().Tested("c", hasTables(true)), ""},
		"not before a test":            {replaced(), ""},
		"not an empty drained server":  {replaced().Tested("c", hasTables(false)).Downtime("c"), ""},
		"no GTIDs and no tables":       {withoutGTIDs().Tested("c", hasTables(false)), clone},
		"no GTIDs, but tables":         {withoutGTIDs().Tested("c", hasTables(true)), "repoint c:3306 to a:3306"},
		"no GTIDs, and no test yet":    {withoutGTIDs(), ""},
	} {
		if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", name, got, tt.want)
		}
	}
}

func TestARevertIsNotAdvisedForAStatementThatCannotBeUndone(t *testing.T) {
	b := scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Rescued("a", "0-1-105", "").
		Policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
	b.Case.Rescued[0].Irreversible = 1
	no := repair.PredictRejoinFailure(b.Assessed(), model.RejoinRequest{Server: scene.At("a"), Discard: true})
	if no == nil || no.Remedy != "replace all data with --clone" {
		t.Errorf("a revert: %v", no)
	}
	if no := repair.PredictRejoinFailure(b.Assessed(), model.RejoinRequest{Server: scene.At("a"), Clone: true}); no != nil {
		t.Errorf("a clone: %v", no)
	}
}

func TestARevertIsNotAdvisedForTransactionsThatMariaDBHasReceived(t *testing.T) {
	for name, c := range map[string]struct {
		replica   scene.Option
		isRefused bool
	}{
		"from the old primary": {scene.Has("0-1-105", "0-1-105"), true},
		"written locally":      {scene.Has("0-1-100", "0-1-100,0-3-101"), false},
	} {
		b := scene.Primary("b").Replica("c", scene.Under("a"), c.replica).Orphan("a").Kill("a")
		if b.Assessed().ExtraOf(b.Assessed().Server(scene.At("c"))).Empty() {
			t.Fatalf("%s: c has no extra transactions", name)
		}
		no := repair.PredictRejoinFailure(b.Assessed(), model.RejoinRequest{Server: scene.At("c"), Discard: true})
		if (no != nil) != c.isRefused {
			t.Errorf("%s: %v", name, no)
		}
	}
}
