package decision_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

// benchmarkExamine calls Examine for 3,000 clusters, as a leader does after a change of all
// clusters.
func benchmarkExamine(b *testing.B, c *model.Input, wanted bool) {
	const clusters = 3000
	b.ReportAllocs()
	for b.Loop() {
		for range clusters {
			if v := explain.Examine(assess.Of(c)); (v.Decision.Intent != nil) != wanted {
				b.Fatalf("%+v", v.Decision)
			}
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(b.N)/clusters, "us/cluster")
}

// BenchmarkExamineHealthy examines 3,000 healthy clusters.
func BenchmarkExamineHealthy(b *testing.B) {
	benchmarkExamine(b, &scene.Primary("a").Replica("b").Replica("c").Case, false)
}

// BenchmarkExamineDead examines 3,000 clusters with dead primaries.
func BenchmarkExamineDead(b *testing.B) {
	benchmarkExamine(b, &scene.Primary("a").Replica("b").Replica("c").Kill("a").Case, true)
}
