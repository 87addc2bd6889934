package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnOutageWithoutDNSNamesIt(t *testing.T) {
	for _, names := range [][]topology.Addr{nil, {scene.At("b")}} {
		b := scene.Primary("a").Replica("b").Replica("c").Kill("a")
		b.Case.WithoutDNS = names
		w := diagnosis.ClientWrites(b.Assessed())
		for _, text := range []string{w.Cause, advice.Describe("main", "", w.Actions...)[0].Text} {
			if strings.Contains(text, "DNS") != (names != nil) {
				t.Errorf("without DNS for %v: %s", names, text)
			}
		}
	}
}

func TestWritesAreNotKnownWhileTheNameOfThePrimaryIsNotResolved(t *testing.T) {
	for name, want := range map[string]model.Possible{"a": model.WritesUnknown, "b": model.WritesPossible} {
		b := scene.Three()
		b.Case.WithoutDNS = []topology.Addr{scene.At(name)}
		w := diagnosis.ClientWrites(b.Assessed())
		if w.Possible != want || (strings.Count(w.Cause, "DNS") == 1) != (want == model.WritesUnknown) {
			t.Errorf("without DNS for %s: %+v", name, w)
		}
	}
}

func TestNewProxiesOfAnObservedClusterAreNoOutage(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c")
	b.Case.Observed = true
	for _, node := range []string{"s1", "s2", "s3"} {
		b.Proxy(node, func(p *topology.Proxy) { p.Agent, p.StoredEpoch, p.Epoch, p.Writer = true, 0, 0, "" })
	}
	if w := diagnosis.ClientWrites(b.Assessed()); w.Possible != model.WritesUnknown || w.Actions[0].Kind != advice.Manage {
		t.Errorf("%+v", w)
	}
}

func TestObserveModeDoesNotAdviseToEnableSemiSync(t *testing.T) {
	for _, isObserved := range []bool{true, false} {
		b := scene.Primary("a").Replica("b").Replica("c")
		b.Case.Observed, b.Case.Policy.Durability = isObserved, policy.SemiSync
		advisesManage := slices.ContainsFunc(diagnosis.Analyze(b.Assessed()), func(x model.Finding) bool {
			return x.Code == "NotEnoughValidSemiSyncReplicasStructureWarning" && strings.Contains(x.Actions[0].Command, "manage")
		})
		if advisesManage != isObserved {
			t.Errorf("observed: %t, advice to manage the cluster: %t", isObserved, advisesManage)
		}
	}
}
