package sidecar

import (
	"path/filepath"
	"testing"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/sidecar/config"
)

// Each comparison is made by a new process, as after a restart.
func TestOnlyAnEditedFileIsReported(t *testing.T) {
	type comparison struct {
		cluster                        string
		matches, fleetChanged, reports bool
	}
	for name, steps := range map[string][]comparison{
		"a command changes the fleet":   {{"a", true, false, false}, {"a", false, true, false}},
		"an edit is applied late":       {{"a", true, false, false}, {"b", false, true, true}, {"b", true, true, false}, {"b", false, true, false}},
		"a founder has another file":    {{"a", false, false, true}, {"a", false, false, true}},
		"a node joins with an old file": {{"a", false, true, false}, {"b", false, true, true}},
	} {
		dir := t.TempDir()
		for n, s := range steps {
			r := reloader{cfg: &config.Config{DataDir: dir, File: filepath.Join(dir, "config.yaml")}}
			reports := !r.isUnedited(map[string]policy.Cluster{s.cluster: {}}, s.matches, s.fleetChanged)
			if reports != s.reports {
				t.Errorf("%s, step %d: reported %t", name, n+1, reports)
			}
		}
	}
}
