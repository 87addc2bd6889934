package sidecar

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/raft/ledger"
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

func TestAReloadKeepsADefinitionUntilTheFleetNoLongerUsesIt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.yaml")
	write := func(cluster, command string) config.Config {
		text := fmt.Sprintf(`{node: a, data_dir: %q, nodes: [{name: a, raft: "127.0.0.1:3031", api: "127.0.0.1:3030"}],
proxysql: {admin: "127.0.0.1:6032"},
commands: {%s: "true"}, clusters: {%s: {seeds: ["db1:3306"], policy: {clone: {command: %[2]s}}}}}`,
			filepath.Dir(file), command, cluster)
		written := os.WriteFile(file, []byte(text), 0o600)
		cfg, err := config.Load(file)
		if err := errors.Join(written, err); err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	cfg := write("main", "old")
	cfg.EnableReload()
	fleet := &ledger.Specs{Version: 1, Clusters: cfg.Clusters}
	r := reloader{cfg: &cfg, specs: func() *ledger.Specs { return fleet }, log: slog.New(slog.DiscardHandler),
		apply: func(*config.Config) error { return nil }}

	write("other", "new")
	if _, err := r.reload(); err == nil {
		t.Error("the reload succeeds, although no `config apply` of this file would end the use")
	}
	next := write("main", "new")
	_, err := r.reload()
	if r.dropOldDefinitions(); err != nil || len(cfg.Current().Commands) != 2 {
		t.Errorf("before the apply, the commands are %v: %v", cfg.Current().Commands, err)
	}
	fleet.Clusters = next.Clusters
	if r.dropOldDefinitions(); len(cfg.Current().Commands) != 1 {
		t.Errorf("after the apply, the commands are %v", cfg.Current().Commands)
	}
}
