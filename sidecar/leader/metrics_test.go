package leader

import (
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
)

// BenchmarkScrape measures the answer to Prometheus in a fleet of 3,000 clusters with 10,000
// instances. It must take at most one second.
func BenchmarkScrape(b *testing.B) {
	t := fleetOf(b, 3000)
	t.Config.Metrics.Instances = true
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
