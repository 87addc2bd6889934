package promotion_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

func TestAReplicaWithSeveralSourcesIsNotPromoted(t *testing.T) {
	b := scene.Primary("a").Replica("c", scene.AlsoFrom("x")).Kill("a")
	d := decision.Decide(b.Assessed())
	if d.Intent != nil {
		t.Fatalf("it became the target: %s", d.Message)
	}
	if !slices.ContainsFunc(d.Refusals, func(r model.Refusal) bool { return r.Rule == "channels" && r.Overridable }) {
		t.Errorf("%+v", d.Refusals)
	}
	b = scene.Primary("a").Replica("b").Replica("c", scene.AlsoFrom("x")).Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent == nil ||
		d.Intent.To != scene.At("b") {
		t.Errorf("%+v", d)
	}
}

func TestAReplicaThatIsNotMovedDoesNotCountForAcknowledgements(t *testing.T) {
	ours := scene.With(func(st *topology.State) {
		st.Executed, st.Sources[1].Received = gtid.MustParse("0-1-100"), gtid.Set{}
	})
	b := scene.Primary("a").Replica("b").Replica("c", scene.AlsoFrom("x"), ours).SemiSync(1).Kill("a")
	if d := decision.Decide(b.Assessed()); d.Intent != nil {
		t.Errorf("it is counted on: %s", d.Message)
	}
}
