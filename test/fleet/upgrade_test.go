package fleet_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// buildRemora builds a program that supports the format versions up to a given one.
func buildRemora(t *testing.T, ctx context.Context, version string) string {
	dir := t.TempDir()
	source, err := filepath.Abs("../../raft/ledger/format.go")
	must(t, err)
	text, err := os.ReadFile(source)
	must(t, err)
	edited, overlay, program := filepath.Join(dir, "format.go"), filepath.Join(dir, "overlay"), filepath.Join(dir,
		"remora")
	files, err := json.Marshal(map[string]any{"Replace": map[string]string{source: edited}})
	must(t, errors.Join(err, os.WriteFile(overlay, files, 0o600),
		os.WriteFile(edited, bytes.Replace(text, []byte("const Version = 1"), []byte("const Version = "+version), 1), 0o600)))
	if out, err := exec.CommandContext(ctx, "go", "build", "-overlay", overlay, "-o", program, "../../cmd/remora").
		CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

func TestThePreviousBinaryWorksUntilTheFleetIsUpgraded(t *testing.T) {
	t.Parallel()
	suite.Long(t, "it builds two more programs")
	previous, next := buildRemora(t, t.Context(), "1"), buildRemora(t, t.Context(), "2")
	installed := filepath.Join(t.TempDir(), "remora")
	must(t, os.Symlink(previous, installed))
	ctx, f, load := start(t, fleet.Options{Binary: installed}, lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond})
	install := func(program string, nodes ...*lab.Process) {
		t.Helper()
		must(t, errors.Join(os.Remove(installed), os.Symlink(program, installed)))
		for _, p := range nodes {
			must(t, p.Restart(ctx))
			must(t, f.Converged(ctx))
		}
	}
	began := time.Now()
	install(next, f.Sidecars[:2]...)
	remora(t, ctx, f, "", "fleet", "upgrade").want(t, 3, "node3 supports only format version 1")
	install(next, f.Sidecars[2])
	outlastLease(ctx, f) // until then, the leader may have only the report of the previous process
	remora(t, ctx, f, "", "switchover", "main").want(t, 0)
	remora(t, ctx, f, "", "fleet", "upgrade", "--dry-run").want(t, 0, "would be raised from 1 to 2")
	install(previous, f.Sidecars...)
	remora(t, ctx, f, "", "recovery", "list").want(t, 0, "switchover")
	install(next, f.Sidecars...)
	remora(t, ctx, f, "", "fleet", "upgrade").want(t, 0, "from 1 to 2")
	if seen := load.Window(began, time.Now()); len(seen.Failures) > 0 {
		t.Errorf("clients noticed the upgrade: %v", seen.Samples(3))
	}
	install(previous)
	refuses := says(t, f.Sidecars[0], "newer version of Remora")
	_ = f.Sidecars[0].Restart(ctx) // it may end before it counts as started
	eventually(t, ctx, "the previous binary to refuse the ledger", refuses)
}
