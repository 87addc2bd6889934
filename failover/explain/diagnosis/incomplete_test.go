package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAPrimaryWithAClosedBinaryLogIsReported(t *testing.T) {
	b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) { st.LogClosed, st.LogBin = true, false })
	if found := diagnosis.Analyze(b.Assessed()); len(found) == 0 || found[0].Code != "PrimaryLogClosed" {
		t.Errorf("found are %v", found)
	}
	b.Record(t, "b")
	b.Case.Records.Of(scene.At("b")).Taints[0].IsEnded = true // the log is still closed, but it must not be recorded again
	b.Record(t)
	b.Change("a", func(st *topology.State) { st.LogClosed = false }).Record(t)
	if len(b.Case.Records.Taints()) != 0 {
		t.Errorf("what is over stays recorded: %v", b.Case.Records.Taints())
	}
}

func TestAResetHistoryIsRestoredOnlyIfTheDatabasesExist(t *testing.T) {
	all := func(s gtid.Set) gtid.Set { return s }
	for name, tt := range map[string]struct {
		databases []string
		listed    time.Duration // after the last reading of the primary
		known     func(gtid.Set) gtid.Set
		isAdvised bool
	}{
		"a reset":               {[]string{"mysql", "shop"}, time.Second, all, true},
		"a part of the history": {[]string{"mysql", "shop"}, time.Second, gtid.Set.Ends, false},
		"an interrupted clone":  {[]string{"mysql"}, time.Second, all, false},
		"an old list":           {[]string{"mysql", "shop"}, -time.Second, all, false},
	} {
		b := scene.Primary("a").Replica("b").OnMySQL().Kill("a").Change("b", func(st *topology.State) {
			st.Executed, st.Sources[0].Forgotten = gtid.Set{}, tt.known(st.Executed)
		})
		b.Case.ServerTests = []model.ServerTest{{Server: scene.At("a"), Databases: []string{"mysql", "shop"}},
			{Server: scene.At("b"), Databases: tt.databases, ListedAt: b.Inst("a").ReadAt.Add(tt.listed)}}
		w := diagnosis.ClientWrites(b.Assessed())
		if strings.Contains(scene.Actions(w.Actions), "restore_gtids") != tt.isAdvised ||
			w.Actions[0].Kind != advice.StartServer {
			t.Errorf("%s: %+v", name, w)
		}
	}
}
