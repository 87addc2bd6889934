package cli

import (
	"runtime/debug"
	"testing"
)

func TestHeapGrowthDependsOnClustersUnlessGOGCIsSet(t *testing.T) {
	const before = 77
	was := debug.SetGCPercent(before)
	defer debug.SetGCPercent(was)
	for _, c := range []struct {
		gogc           string
		clusters, want int
	}{
		{"", 1, 400},
		{"", 400, 40},
		{"", 3000, 100},
		{"200", 3000, before},
	} {
		t.Setenv("GOGC", c.gogc)
		debug.SetGCPercent(before)
		collectGarbage(c.clusters)
		if got := debug.SetGCPercent(before); got != c.want {
			t.Errorf("with GOGC %q and %d clusters the heap grows by %d%%, want %d", c.gogc, c.clusters, got, c.want)
		}
	}
}
