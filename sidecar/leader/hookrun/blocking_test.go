package hookrun

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/remora-ha/remora/test/fake"
)

func TestTheProgramOfAHookIsCheckedWithoutRunningIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p programs
		path := filepath.Join(t.TempDir(), "hook")
		for _, mode := range []os.FileMode{0o700, 0o600} {
			if err := errors.Join(os.WriteFile(path, nil, mode), os.Chmod(path, mode)); err != nil {
				t.Fatal(err)
			}
			p.problem(path + " {failedHost}")
			fake.AdvanceTime(programCheck)
			synctest.Wait()
			if got := p.problem(path); (got == "") != (mode == 0o700) {
				t.Errorf("with the mode %v: %q", mode, got)
			}
			fake.AdvanceTime(programCheck)
		}
	})
}
