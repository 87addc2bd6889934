package leader

import (
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/metric"
)

// BenchmarkScrape measures the answer to Prometheus in a fleet of 3,000 clusters with 10,000
// servers. It must take at most one second.
func BenchmarkScrape(b *testing.B) {
	t := fleetOf(b, 3000)
	t.Config.Metrics.Servers = true
	metrics := Metrics(func() *Term { return t })
	b.ReportAllocs()
	began, series := cpuTime(b), 0
	for b.Loop() {
		series = 0
		for _, f := range metrics.Gather() {
			series += len(f.GetMetric())
			if _, err := expfmt.MetricFamilyToText(io.Discard, f); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(series), "series")
	// The CPU time of all threads does not depend on other processes.
	b.ReportMetric(float64((cpuTime(b)-began).Milliseconds())/float64(b.N), "cpu-ms/op")
}

func cpuTime(tb testing.TB) time.Duration {
	tb.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func TestTheMetricsShowEveryLossThatTheHistoryShows(t *testing.T) {
	saved := model.LostPart{Set: gtid.MustParse("0-1-50"), Precision: model.LossExact}
	for name, tt := range map[string]struct {
		durability           policy.Durability
		part                 model.LostPart
		losses, transactions float64
	}{
		"found when the old primary returned": {policy.Async, saved, 1, 50},
		"of unknown size":                     {policy.Async, model.LostPart{Precision: model.LossPossible}, 1, 0},
		"never acknowledged to a client":      {policy.SemiSync, model.LostPart{Set: saved.Set, IsUnacknowledged: true}, 0, 0},
	} {
		got := map[*metric.Metric]float64{}
		sendRecoveries(func(m *metric.Metric, v float64, _ ...string) { got[m] = v }, "main",
			[]model.Recovery{{Intent: model.Intent{Kind: model.KindFailover,
				Guarantee: model.Guarantee{Holds: tt.durability == policy.SemiSync}},
				Outcome: model.Succeeded, Lost: []model.LostPart{tt.part}}})
		if got[losses] != tt.losses || got[lostTransactions] != tt.transactions {
			t.Errorf("%s: %v losses, %v transactions", name, got[losses], got[lostTransactions])
		}
	}
}
