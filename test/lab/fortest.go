package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
)

// TB is what ForTest needs of a *testing.T or *testing.B.
type TB interface {
	Helper()
	Name() string
	Cleanup(f func())
	Failed() bool
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
	Skipf(format string, args ...any)
}

// MissedDeadline starts the message of a test whose only failure is that it ran out of time. The
// command gotest repeats such a test once.
const MissedDeadline = "MISSED DEADLINE: "

// Must ends a test if there is an error. An expired deadline of a context counts as TooSlow.
func Must(t TB, err error) {
	t.Helper()
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		TooSlow(t, "%v", err)
	case err != nil:
		t.Fatalf("%v", err)
	}
}

// TooSlow ends a test that has exceeded a time limit. Do not use it for a limit on which safety
// depends, such as the time to fence a proxy.
func TooSlow(t TB, format string, args ...any) {
	t.Helper()
	if t.Failed() { // an earlier failure must not be repeated
		t.Fatalf(format, args...)
	}
	t.Fatalf("%s%s", MissedDeadline, fmt.Sprintf(format, args...))
}

// NetworkForTest skips a test that needs a Network if the caller may not create one. With
// REMORA_LAB=required it fails if only packages are missing.
func NetworkForTest(t TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skipf("NOT RUN: %v", ErrNoNetwork)
	}
	ns, err := newNamespace()
	if err != nil {
		t.Skipf("NOT RUN: %v", err)
	}
	_ = ns.file.Close()
	if missing := MissingForNetwork(); len(missing) > 0 {
		if os.Getenv("REMORA_LAB") == "required" {
			t.Fatalf("NOT RUN: it needs the Debian packages %s", strings.Join(missing, ", "))
		}
		t.Skipf("NOT RUN: it needs the Debian packages %s", strings.Join(missing, ", "))
	}
}

// ForTest returns a lab that is closed at the end of a test, also after a signal. Its directory is
// in memory if there is room, so that tests do not depend on the speed of the disk. If the test has
// failed, it prints the ends of all logs, and keeps the logs in FailureDir. If the server of the
// default flavor is missing, the test is skipped, or fails with REMORA_LAB=required in the
// environment.
func ForTest(t TB, opts Options) *Lab {
	t.Helper()
	missing := ""
	if packages := Missing(); len(packages) > 0 {
		missing = "the Debian packages " + strings.Join(packages, ", ")
	} else if engine, err := engineOf(""); err != nil {
		missing = "another REMORA_FLAVOR: " + err.Error()
	} else if _, err := engine.program(); err != nil {
		missing = "a server: " + err.Error()
	}
	if missing != "" {
		if os.Getenv("REMORA_LAB") == "required" {
			t.Fatalf("NOT RUN: it needs %s", missing)
		}
		t.Skipf("NOT RUN: it needs %s", missing)
	}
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
