package publish

import "github.com/remora-ha/remora/internal/metric"

var (
	unpublished = metric.Gauge("store_clusters_failed",
		"Number of clusters for which the leader could not update a KV store.", "store")
	fileGood = metric.Gauge("rendered_file_valid",
		"1 if the file that this node generates from a template is up to date and the reload command succeeded, otherwise "+
			"0.", "file")
)

// StoreMetrics describes the metrics of [Publisher.SendMetrics].
var StoreMetrics = []*metric.Metric{unpublished}

// SendMetrics sends the state of the store.
func (p *Publisher) SendMetrics(send metric.Send) {
	failed := 0
	for name := range p.ledger.State().Specs.Clusters {
		if p.State(name).Error != "" {
			failed++
		}
	}
	send(unpublished, float64(failed), p.Store.Name)
}

// Metrics returns the metrics of the rendered files.
func (p *Renderers) Metrics() metric.Collector {
	return metric.Collector{
		Metrics: []*metric.Metric{fileGood},
		Values: func(send metric.Send) {
			for _, f := range p.Files() {
				send(fileGood, metric.Bool(f.Valid), f.Destination)
			}
		},
	}
}
