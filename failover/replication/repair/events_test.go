package repair_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestEventsFollowAfterARecovery(t *testing.T) {
	type events = topology.Events
	moved := func(next, old *events) *scene.Builder {
		b := scene.Primary("a", scene.With(func(st *topology.State) { st.Events = next })).
			Replica("b", scene.With(func(st *topology.State) { st.Events = old })).Replica("c")
		b.Case.Records = b.Case.Records.AfterRecovery(&model.Recovery{To: scene.At("a"), Outcome: model.Succeeded,
			Intent: model.Intent{Kind: model.KindSwitchover, From: scene.At("b"), To: scene.At("a")}})
		return b
	}
	const enable, disable = "enable events on a:3306", "disable events on b:3306"
	names := []string{"shop.e"}
	one, many := &events{Idle: names, Waiting: names, WaitingCount: 1}, &events{WaitingCount: 16400, LacksNames: true}
	stopped, running := &events{ReadOnly: true}, &events{ReadOnly: true, Enabled: true}
	forget := func(r *model.Record) { r.EventsDue = nil }
	reopened := func(r *model.Record) { r.EventsDue = &model.EventsDue{From: scene.At("a")} }
	for _, tt := range []struct {
		name, repairs     string
		isReported, isDue bool
		b                 *scene.Builder
	}{
		{"nothing is left", "", false, false, moved(&events{Enabled: true}, stopped)},
		{"one is left", enable, true, true, moved(one, stopped)},
		{"it did not run before", "", false, false, moved(one, &events{ReadOnly: true, Idle: names})},
		{"both servers have many", enable + ", " + disable, true, true, moved(many, running)},
		{"the old primary is dead", enable, true, true, moved(many, &events{Enabled: true}).Kill("b")},
		{"the listing of the new primary is old", "", false, true, moved(stopped, stopped)},
		{"the listing of the old primary is old", "", true, true, moved(one, &events{Enabled: true})},
		{"a person changed them later", "", false, false, moved(one, running).Ledger(scene.At("a"), forget).
			Ledger(scene.At("b"), forget)},
		{"a rollback enables only its own", "", false, false, moved(one, stopped).Ledger(scene.At("a"), reopened)},
	} {
		c := tt.b.Assessed()
		repairs := model.Stage(repair.Repairs(c)).String()
		isReported := slices.ContainsFunc(explain.Examine(c).Findings,
			func(x model.Finding) bool { return x.Code == "EventsLeft" })
		isDue := c.Primary.Record.EventsDue != nil
		if repairs != tt.repairs || isReported != tt.isReported || isDue != tt.isDue {
			t.Errorf("%s: repairs %q, reported: %t, still due: %t", tt.name, repairs, isReported, isDue)
		}
	}
}
