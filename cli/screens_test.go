package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/sidecar/status"
)

// TestScreens examines snapshots of real servers again, and compares the first screens. To record
// them:
//
//	REMORA_SCREENS=$PWD/cli/testdata/screens make explore
//
// FILE=test/explore/scenarios/screens
func TestScreens(t *testing.T) {
	for _, file := range storedScreens(t) {
		name := strings.TrimSuffix(filepath.Base(file), ".json")
		t.Run(name, func(t *testing.T) {
			p := &page{zone: time.UTC, columns: 100}
			viewStatus(p, examineStored(t, file, func(*model.Input) {}), detail{})
			golden(t, "screens/"+name, p.b.String())
			for n, line := range strings.Split(p.b.String(), "\n") {
				canBeWrapped := len(strings.Fields(line)) > 1 // a long path is never cut
				if n >= 24 || (canBeWrapped && utf8.RuneCountInString(line) > 100) {
					t.Errorf("line %d does not fit 100 × 24: %s", n+1, line)
				}
			}
		})
	}
}

func storedScreens(t *testing.T) []string {
	t.Helper()
	files, _ := filepath.Glob("testdata/screens/*.json")
	if len(files) < 12 {
		t.Fatalf("there are only %d screens", len(files))
	}
	return files
}

// examineStored returns the status of a stored state after a change of its input.
func examineStored(t *testing.T, file string, change func(*model.Input)) *api.Status {
	t.Helper()
	var x struct {
		Status api.Status
		Case   *model.Input
	}
	raw, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(raw, &x) != nil {
		t.Fatalf("%s cannot be read: %v", file, err)
	}
	if c := &x.Status.Clusters[0]; x.Case != nil {
		change(x.Case)
		c.Findings, c.FailoverBlockers, x.Status.TakenAt = nil, nil, x.Case.Snapshot.TakenAt
		status.ShowExamination(c, x.Case, new(explain.Examine(assess.Of(x.Case))), x.Status.TakenAt)
		c.Servers = status.ServersOf(x.Case, x.Case.Snapshot.Route, x.Status.TakenAt)
	}
	return &x.Status
}

func TestTheFirstScreenSaysHowOldTheReadsAre(t *testing.T) {
	s := api.Status{Leader: "n1", Clusters: []api.ClusterStatus{{Name: "main",
		Findings: []model.Finding{{Code: "ReadsAreOld", Message: "its data are at least 34 s old"}}}}}
	p := &page{zone: time.UTC, columns: 100}
	viewStatus(p, &s, detail{})
	if !strings.Contains(p.b.String(), "Reads     Its data are at least 34 s old.") {
		t.Error(p.b.String())
	}
}
