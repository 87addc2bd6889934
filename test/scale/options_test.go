package scale

import (
	"slices"
	"testing"
)

func TestServersAreSpreadEvenlyOverClusters(t *testing.T) {
	sizes, err := Options{Clusters: 3, Servers: 10}.sizes()
	if err != nil || !slices.Equal(sizes, []int{4, 3, 3}) {
		t.Errorf("10 servers in 3 clusters: %v, %v", sizes, err)
	}
	if _, err := (Options{Clusters: 3, Servers: 5}).sizes(); err == nil {
		t.Error("a cluster without a replica was accepted")
	}
}
