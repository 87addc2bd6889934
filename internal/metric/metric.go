// Package metric describes metrics for Prometheus. Each component lists its metrics and sends their
// current values when Prometheus asks, so that nothing has to be counted in between.
package metric

import "github.com/prometheus/client_golang/prometheus"

// Metric is the description of a metric.
type Metric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

// Gauge describes a value that can go down.
func Gauge(name, help string, labels ...string) *Metric {
	return &Metric{prometheus.NewDesc("remora_"+name, help, labels, nil), prometheus.GaugeValue}
}

// Counter describes a total since the start of the process. Its name ends in _total.
func Counter(name, help string, labels ...string) *Metric {
	return &Metric{prometheus.NewDesc("remora_"+name, help, labels, nil), prometheus.CounterValue}
}

// Send sends one value with the values of the labels.
type Send func(m *Metric, value float64, labels ...string)

// Collector sends the values of some metrics. It implements [prometheus.Collector].
type Collector struct {
	Metrics []*Metric
	Values  func(Send)
}

// Describe implements [prometheus.Collector].
func (c Collector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range c.Metrics {
		out <- m.desc
	}
}

// Collect implements [prometheus.Collector].
func (c Collector) Collect(out chan<- prometheus.Metric) {
	c.Values(func(m *Metric, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, value, labels...)
	})
}

// Bool returns 1 for true and 0 for false.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
