package scale

import (
	"slices"
	"testing"
)

func TestInstancesAreSpreadEvenlyOverClusters(t *testing.T) {
	sizes, err := Options{Clusters: 3, Instances: 10}.sizes()
	if err != nil || !slices.Equal(sizes, []int{4, 3, 3}) {
		t.Errorf("10 instances in 3 clusters: %v, %v", sizes, err)
	}
	if _, err := (Options{Clusters: 3, Instances: 5}).sizes(); err == nil {
		t.Error("a cluster without a replica was accepted")
	}
}
