package stored

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

func (s sample) check() offline.DataCheck {
	return offline.CheckData(&config.Config{Node: "node1", DataDir: s.data})
}

func (s sample) edit(t *testing.T, pattern, old, now string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(s.data, pattern))
	must(t, err)
	for _, file := range files {
		must(t, os.WriteFile(file, bytes.ReplaceAll(read(t, file), []byte(old), []byte(now)), 0o600))
	}
}

func TestConfigCheckSaysWhetherTheDataOpen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sample, file, old, now string
		isRunning              bool
		warning, problem       string
	}{
		"previous release":          {sample: "5fe99f0a"},
		"previous release, running": {sample: "5fe99f0a", isRunning: true},
		"format 1":                  {sample: "c39fbaf1", warning: "Remora c39fbaf1, which cannot run in one fleet"},
		"format 1, running":         {sample: "c39fbaf1", isRunning: true, problem: "Stop the sidecars on all nodes"},
		"oldest release":            {sample: "51d0e16a", warning: "Stop the sidecars on all nodes"},
		"oldest release, running":   {sample: "51d0e16a", isRunning: true, problem: "Stop the sidecars on all nodes"},
		"open operation":            {sample: "51d0e16a-open", problem: "remora operation cancel"},
		"unknown command":           {sample: "c39fbaf1", file: "raft.db", old: `"conclude"`, now: `"finished"`, problem: "finished"},
		"damaged snapshot": {sample: "c39fbaf1", file: "snapshots/*/state.bin", old: "main", now: "mean",
			problem: "cannot read"},
		"damaged routes": {sample: "c39fbaf1", file: "acknowledged.json", old: "}", now: "", problem: "acknowledged.json"},
		"another node":   {sample: "c39fbaf1", file: "node.json", old: "node1", now: "node2", problem: "node2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := copySample(t, c.sample)
			if c.file != "" {
				s.edit(t, c.file, c.old, c.now)
			}
			if c.isRunning {
				dir, err := consensus.OpenDir(s.data, "node1")
				must(t, err)
				defer dir.Close()
			}
			before := digest(t, s.data)
			got := s.check()
			if !says(got.Error, c.problem) || !says(got.Warning, c.warning) || got.Unchecked != "" {
				t.Errorf("got %+v", got)
			}
			if digest(t, s.data) != before {
				t.Error("the check has changed the directory")
			}
		})
	}
}

// says reports whether a text contains a part, or whether both are empty.
func says(text, part string) bool {
	return strings.Contains(text, part) && (text == "") == (part == "")
}

// A sidecar starts with this copy if its file has a retired key.
func TestTheLastValidConfigurationOpens(t *testing.T) {
	for _, release := range releases {
		t.Setenv("STATE_DIRECTORY", copySample(t, release).data)
		cfg, err := config.ParseLastValid("/etc/remora/config.yaml")
		must(t, err)
		if cfg.Node != "node1" || cfg.Clusters["main"].Policy.Durability != "semi_sync" {
			t.Errorf("%s: the copy has become %+v", release, cfg)
		}
	}
}
