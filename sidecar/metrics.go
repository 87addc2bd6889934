package sidecar

import (
	"log/slog"
	"net/http"
	"regexp"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/remora-ha/remora/internal/metric"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/leader"
)

var (
	buildInfo = metric.Gauge("build_info", "Always 1. The version label contains the version of Remora.", "version")
	nodeReady = metric.Gauge("node_ready", "1 if /health/ready returns 200, otherwise 0.")
	nodeAble  = metric.Gauge("node_can_lead",
		"1 if this node can vote and become the leader. 0 if a disk or ledger failure prevents this.")
	configValid = metric.Gauge("config_valid",
		"Normally 1. The value is 0 while this node uses the last valid configuration because its configuration "+
			"file was invalid at startup.")
	dataDirFree = metric.Gauge("data_dir_free_bytes", "Free space on the file system that holds data_dir.")
)

// collectors returns the metrics of all components, except those in s.counters.
func (s *Sidecar) collectors() []metric.Collector {
	own := metric.Collector{
		Metrics: []*metric.Metric{buildInfo, nodeReady, nodeAble, configValid, dataDirFree},
		Values: func(send metric.Send) {
			_, ready := s.Health()
			send(buildInfo, 1, s.Version)
			send(nodeReady, metric.Bool(ready == nil))
			send(nodeAble, metric.Bool(len(s.Troubles()) == 0))
			send(configValid, metric.Bool(s.Settings.Current().Invalid == nil))
			if free := s.DiskHealth.Free.Load(); free != nil {
				send(dataDirFree, float64(*free))
			}
		},
	}
	list := []metric.Collector{own, consensus.Metrics(s.Ports.Consensus.Stats), s.Lease.Metrics(),
		leader.Metrics(s.Leading), s.rendering.Metrics(), s.Webhooks.Metrics()}
	if s.Ports.Proxy != nil {
		list = append(list, s.Local.Metrics())
	}
	return list
}

// scrapesAtOnce limits the simultaneous answers, which are large in a large fleet.
const scrapesAtOnce = 3

// gatherer returns all metrics of this node.
func (s *Sidecar) gatherer() prometheus.GathererFunc {
	registry, components := prometheus.NewRegistry(), s.collectors()
	registry.MustRegister(s.counters.Collectors()...)
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		// The name of this one breaks the naming rules.
		collectors.NewGoCollector(collectors.WithoutGoCollectorRuntimeMetrics(regexp.MustCompile("^/gc/gogc:percent$"))))
	return func() ([]*dto.MetricFamily, error) {
		families, err := registry.Gather()
		for _, c := range components {
			families = append(families, c.Gather()...)
		}
		return families, err
	}
}

// metricsHandler answers requests of Prometheus.
func (s *Sidecar) metricsHandler(log *slog.Logger) http.Handler {
	return promhttp.HandlerFor(s.gatherer(), promhttp.HandlerOpts{
		MaxRequestsInFlight: scrapesAtOnce, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		ErrorHandling: promhttp.ContinueOnError,
	})
}
