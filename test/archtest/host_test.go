package archtest_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheForcedCommandAcceptsOnlyItsVerbs(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "commands"), 0o700),
		os.Symlink("/bin/pwd", filepath.Join(dir, "commands", "patch"))); err != nil {
		t.Fatal(err)
	}
	for request, want := range map[string]string{
		"run patch":                    "/\n",
		"run other":                    "has no program",
		"":                             "unknown request",
		"bash -c id":                   "unknown request",
		"sql SELECT 1":                 "unknown request",
		"run patch now":                "invalid arguments",
		"run patch;id":                 "invalid arguments",
		"run patch\nid":                "invalid arguments",
		"run ../commands/patch":        "invalid arguments",
		"donor-send --plugin-dir=/tmp": "invalid arguments",
		"target-receive 1 2 a[$(id)]":  "invalid arguments",
		"target-receive 1 2 3 id id":   "invalid arguments",
		"target-history 0-1-2'":        "invalid arguments",
		"donor-send":                   "ALLOW_COPY",
	} {
		cmd := exec.CommandContext(t.Context(), "../../packaging/tools/remora-host", request)
		cmd.Env = append(os.Environ(), "REMORA_HOST_DIR="+dir)
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), want) || (err == nil) != (request == "run patch") {
			t.Errorf("%q: %v, %q; want %q", request, err, out, want)
		}
	}
}
