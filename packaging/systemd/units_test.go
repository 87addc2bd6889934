// Package systemd_test checks the example units.
package systemd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/remora-ha/remora/test/suite"
)

// exposure fails the test where systemd rates a unit above a limit, in tenths.
func exposure(t *testing.T, unit, limit string) {
	t.Helper()
	out, err := exec.Command("systemd-analyze", "security", "--offline=true", "--no-pager", "--threshold="+limit, unit).
		CombinedOutput()
	if err != nil {
		t.Errorf("%s: want an exposure of at most %s tenths: %v\n%s", unit, limit, err, out)
	}
}

func needAnalyze(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		suite.Unavailable(t, "the Debian package systemd")
	}
}

func TestUnitsAreHardened(t *testing.T) {
	needAnalyze(t)
	units, err := filepath.Glob("*.service")
	if err != nil || len(units) == 0 {
		t.Fatalf("no units: %v", err)
	}
	for _, unit := range units {
		exposure(t, unit, "19")
	}
}

func TestDropInFilesCostWhatTheySay(t *testing.T) {
	needAnalyze(t)
	for file, limit := range map[string]string{"haproxy.conf": "19", "credentials.conf": "19", "fencing.conf": "22"} {
		dir := t.TempDir()
		copyFile(t, "remora.service", filepath.Join(dir, "remora.service"))
		if err := os.Mkdir(filepath.Join(dir, "remora.service.d"), 0o700); err != nil {
			t.Fatal(err)
		}
		copyFile(t, file, filepath.Join(dir, "remora.service.d", file))
		exposure(t, filepath.Join(dir, "remora.service"), limit)
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
