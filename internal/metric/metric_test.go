package metric_test

import (
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"

	"github.com/remora-ha/remora/internal/metric"
)

func TestValuesBecomeSeries(t *testing.T) {
	up, runs := metric.Gauge("up", "Up.", "cluster", "address"), metric.Counter("runs_total", "Runs.")
	families := metric.Collector{
		Metrics: []*metric.Metric{up, metric.Gauge("unsent", "No value."), runs},
		Values: func(send metric.Send) {
			send(up, 1, "main", "db1:3306")
			send(runs, 7)
			send(up, 0, "main", "db\xff\n\"")
		},
	}.Gather()
	var got strings.Builder
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&got, f); err != nil {
			t.Fatal(err)
		}
	}
	want := `# HELP remora_up Up.
# TYPE remora_up gauge
remora_up{address="db1:3306",cluster="main"} 1
remora_up{address="db` + "\uFFFD" + `\n\"",cluster="main"} 0
# HELP remora_runs_total Runs.
# TYPE remora_runs_total counter
remora_runs_total 7
`
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}
