package proxy

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// FuzzAcknowledged reads arbitrary files of acknowledged routes and adds a route.
func FuzzAcknowledged(f *testing.F) {
	f.Fuzz(func(t *testing.T, data []byte) {
		a := NewAcknowledged(nil)
		if a.parse(data) != nil {
			return
		}
		a.Note(topology.Route{Cluster: "main", Epoch: 7})
		if a.epoch("main") < 7 {
			t.Fatal("it was not noted")
		}
	})
}
