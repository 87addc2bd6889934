package hooks_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/hooks"
)

func TestTheOutputOfAFailureIsOnlyInAPrivateFile(t *testing.T) {
	r := hooks.Runner{DataDir: t.TempDir()}.Run(t.Context(), hooks.Command{Name: "clone-main", Timeout: time.Minute,
		Args: hooks.Shell("set -x; : -phunter2; echo 'remora: no space' hunter2 | cut -c1-16; exit 3")})
	if got := r.Failure().Error(); got != "it exited with code 3: no space; its output is in "+r.File {
		t.Error(got)
	}
	text, err := os.ReadFile(r.File)
	info, _ := os.Stat(r.File)
	if err != nil || !strings.Contains(string(text), "-phunter2") || info.Mode().Perm() != 0o600 {
		t.Errorf("%q, %v, %v", text, info, err)
	}
}
