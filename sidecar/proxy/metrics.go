package proxy

import (
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/metric"
)

var (
	proxyUp = metric.Gauge("proxy_up", "1 if this node's ProxySQL responds to Remora, otherwise 0.")
	routed  = metric.Gauge("proxy_clusters",
		"Number of clusters in each write mode in this node's ProxySQL. The modes are open (writes go to the primary), "+
			"paused, fenced (writes are rejected) and unknown.", "writes")
	behind = metric.Gauge("proxy_clusters_behind",
		"Number of clusters whose routing is out of date in this node's ProxySQL.")
	fencings = metric.Counter("proxy_fencings_total",
		"Number of times this node fenced a cluster in ProxySQL because it had no lease or its ledger was out of date.")
)

// writesUnknown is the label for a cluster whose writes may go anywhere.
const writesUnknown topology.Mode = "unknown"

// Metrics returns the metrics of this node's ProxySQL.
func (p *Local) Metrics() metric.Collector {
	return metric.Collector{
		Metrics: []*metric.Metric{proxyUp, routed, behind, fencings},
		Values: func(send metric.Send) {
			states, clusters := p.States.All(), p.Ledger.State().Clusters
			up, late := len(states) > 0, 0
			modes := map[topology.Mode]int{topology.Open: 0, topology.Paused: 0, topology.Fenced: 0, writesUnknown: 0}
			for name := range p.Specs().Clusters {
				s, cl := states[name], clusters[name]
				up = up && !s.Hung && !s.ProcessEnded
				if s.Epoch < cl.Desired().Epoch {
					late++
				}
				modes[writesOf(s)]++
			}
			send(proxyUp, metric.Bool(up))
			for mode, n := range modes {
				send(routed, float64(n), string(mode))
			}
			send(behind, float64(late))
			send(fencings, float64(p.States.fencings.Load()))
		},
	}
}

// writesOf returns what a proxy does with the writes of a cluster.
func writesOf(s topology.Proxy) topology.Mode {
	switch {
	case s.ProcessEnded, s.CutoffMethod != "":
		return topology.Fenced
	case s.Hung, s.Mode == "":
		return writesUnknown
	}
	return s.Mode
}
