package lab

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/suite"
)

// TB is what ForTest needs of a *testing.T or *testing.B.
type TB interface {
	suite.TB
	Name() string
	Cleanup(f func())
	Failed() bool
	Logf(format string, args ...any)
}

// Must ends a test if there is an error.
func Must(t TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// NetworkForTest skips a test that needs a Network if the caller may not create one.
func NetworkForTest(t TB) {
	t.Helper()
	suite.Root(t)
	ns, err := newNamespace()
	if err != nil {
		suite.Unavailable(t, "network namespaces: "+err.Error())
		return
	}
	_ = ns.file.Close()
	if missing := MissingForNetwork(); len(missing) > 0 {
		suite.Missing(t, "the Debian packages "+strings.Join(missing, ", "))
	}
}

// needsServers ends a test if it cannot start servers of the default flavor, or with -short.
func needsServers(t TB) {
	t.Helper()
	if testing.Short() {
		t.Skipf("-short starts no servers")
	}
	if packages := Missing(); len(packages) > 0 {
		suite.Missing(t, "the Debian packages "+strings.Join(packages, ", "))
	}
	if _, err := Version(DefaultFlavor()).Program(); err != nil {
		suite.Missing(t, "a server: "+err.Error())
	}
}

// ForTest returns a lab that is closed at the end of a test, also after a signal. Its directory is
// in memory if there is room, so that tests do not depend on the speed of the disk. If the test has
// failed, it prints the ends of all logs, and keeps the logs in FailureDir. A missing server ends
// the test as [suite.Missing] says.
func ForTest(t TB, opts Options) *Lab {
	t.Helper()
	needsServers(t)
	if opts.Logf == nil {
		opts.Logf = t.Logf
	}
	if opts.Dir == "" && !opts.Keep && os.Getenv("REMORA_LAB_KEEP") == "" {
		opts.Dir = MemoryDir()
	}
	l, err := New(context.Background(), opts)
	if err != nil {
		t.Fatalf("%v", err)
	}
	stop := l.OnSignal()
	t.Cleanup(func() {
		if t.Failed() {
			for _, p := range l.Processes() {
				t.Logf("lab: %s", p.LogTail(15))
			}
			if dir, err := l.KeepLogs(FailureDir(), t.Name(), nil); err != nil {
				t.Logf("lab: %v", err)
			} else {
				t.Logf("lab: the whole logs are in %s", dir)
			}
		}
		err := l.Close()
		stop() // only now: a signal for other labs must not end the process before this one is gone
		if err != nil {
			t.Fatalf("close the lab: %v", err)
		}
	})
	return l
}
