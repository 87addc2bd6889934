// Package metric describes metrics for Prometheus. Each component lists its metrics and sends their
// current values when Prometheus asks, so that nothing has to be counted in between.
package metric

import (
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

// Metric is the description of a metric.
type Metric struct {
	Name, Help string
	Labels     []string
	kind       dto.MetricType
}

// Gauge describes a value that can go down.
func Gauge(name, help string, labels ...string) *Metric {
	return &Metric{"remora_" + name, help, labels, dto.MetricType_GAUGE}
}

// Counter describes a total since the start of the process. Its name ends in _total.
func Counter(name, help string, labels ...string) *Metric {
	return &Metric{"remora_" + name, help, labels, dto.MetricType_COUNTER}
}

// Send sends one value with the values of the labels.
type Send func(m *Metric, value float64, labels ...string)

// Collector sends the values of some metrics.
type Collector struct {
	Metrics []*Metric
	Values  func(Send)
}

// Gather returns the current values. Unlike a prometheus.Registry, it does not sort the series and
// does not look for duplicates, because that is slow with 10,000 servers.
func (c Collector) Gather() []*dto.MetricFamily {
	series := make(map[*Metric][]*dto.Metric, len(c.Metrics))
	pairs := labelPairs{}
	c.Values(func(m *Metric, value float64, labels ...string) {
		x := &dto.Metric{Label: pairs.of(m.Labels, labels)}
		if m.kind == dto.MetricType_COUNTER {
			x.Counter = &dto.Counter{Value: &value}
		} else {
			x.Gauge = &dto.Gauge{Value: &value}
		}
		series[m] = append(series[m], x)
	})
	var families []*dto.MetricFamily
	for _, m := range c.Metrics {
		if len(series[m]) > 0 {
			families = append(families, &dto.MetricFamily{Name: &m.Name, Help: &m.Help, Type: &m.kind, Metric: series[m]})
		}
	}
	return families
}

// labelPairs contains each pair of a name and a value once, because many series have the same ones.
type labelPairs map[[2]string]*dto.LabelPair

// of returns the pairs of a series, sorted by name.
func (known labelPairs) of(names, values []string) []*dto.LabelPair {
	list := make([]*dto.LabelPair, len(names))
	for i := range names {
		key := [2]string{names[i], values[i]}
		list[i] = known[key]
		if list[i] == nil {
			// Prometheus refuses the whole answer if a value is not UTF-8.
			list[i] = &dto.LabelPair{Name: &names[i], Value: new(strings.ToValidUTF8(values[i], "\uFFFD"))}
			known[key] = list[i]
		}
	}
	slices.SortFunc(list, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
	return list
}

// Bool returns 1 for true and 0 for false.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
