package promotion_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// MariaDB would send such a replica the transactions after the gap, and report no error.
func TestNoReplicaIsMovedAcrossAGapInTheBinaryLog(t *testing.T) {
	for _, tt := range []struct {
		gap, received, position string
		isMoved                 bool
	}{
		{"0-1-(45..90)", "0-1-60", "0-1-60", false},
		{"0-1-(45..90)", "0-1-20", "0-1-20", false},
		{"0-1-(45..90)", "0-1-90", "0-1-90", true},
		{"0-1-(45..90)", "0-1-100", "0-1-60", false}, // the move would discard the relay log
		{"5-9-100", "0-1-60", "0-1-60", true},        // a domain of an earlier source, which no replica needs
	} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Has(tt.received, tt.position)).Kill("a").
			Change("b", func(st *topology.State) { st.LogGap = gtid.MustParse(tt.gap) })
		v := explain.Examine(assess.Of(&b.Ask(model.Request{Kind: model.KindFailover, Force: true,
			To: scene.At("b")}).Case))
		isMove := func(s model.Step) bool { return s.Kind == model.Repoint && s.Target == scene.At("c") }
		if len(v.Plan) == 0 || slices.ContainsFunc(slices.Concat(v.Plan...), isMove) != tt.isMoved {
			t.Errorf("gap %s, replica at %s: the plan is %v", tt.gap, tt.position, v.Plan)
		}
	}
}

func TestNoMySQLReplicaLosesARelayLogThatItCannotFetchAgain(t *testing.T) {
	for executed, isMoved := range map[string]bool{"a:1-60": false, "a:1-90": true} {
		b := scene.Three().MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": executed}).
			Purge("b", "a:1-90")
		b.Inst("c").State.Sources[0].Received = b.Inst("b").State.Executed
		v := explain.Examine(assess.Of(&b.Kill("a").
			Ask(model.Request{Kind: model.KindFailover, Force: true, To: scene.At("b")}).Case))
		isMove := func(s model.Step) bool { return s.Kind == model.Repoint && s.Target == scene.At("c") }
		if len(v.Plan) == 0 || slices.ContainsFunc(slices.Concat(v.Plan...), isMove) != isMoved {
			t.Errorf("it has applied %s: the plan is %v", executed, v.Plan)
		}
	}
}

func TestADeletedDomainOfThePrimaryIsNotMissing(t *testing.T) {
	b := scene.Three().With(scene.LogsStartAt("a", "5-9-7")).
		Change("a", func(st *topology.State) { st.Executed = st.Executed.Union(gtid.MustParse("5-9-7")) })
	if v := explain.Examine(b.Assessed()); scene.HasFinding(&v, "SourceHasPurged") {
		t.Error(v.Findings)
	}
}
