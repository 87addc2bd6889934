package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAReplicaWithSeveralSourcesIsAFinding(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.AlsoFrom("x"))
	found := diagnosis.Analyze(b.Assessed())
	if !slices.ContainsFunc(found, func(f model.Finding) bool {
		return f.Code == "MultiSourceReplica" && f.Server == scene.At("c") &&
			strings.Contains(f.Message, "a:3306 on the default channel, x:3306 on channel billing")
	}) {
		t.Errorf("it is not told: %v", found)
	}
	if slices.ContainsFunc(found, func(f model.Finding) bool { return f.Code == "ErrantGTIDStructureWarning" }) {
		t.Errorf("what came from its other source is called errant: %v", found)
	}
}

func TestAServerThatWouldStartWritableIsAFinding(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.With(func(st *topology.State) {
		st.PersistedWritable = []string{"read_only"}
	}))
	if found := diagnosis.Analyze(b.Assessed()); !slices.ContainsFunc(found, func(f model.Finding) bool {
		return f.Code == "OpenAtBoot" && f.Server == scene.At("b") && strings.Contains(f.Message, "read_only=OFF")
	}) {
		t.Errorf("%v", found)
	}
}
