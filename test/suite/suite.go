// Package suite tells a test in which suite it runs, and gives skipped tests the reasons that the
// summary reports. docs/internals/testing.md describes the suites.
package suite

import (
	"os"
	"strconv"
	"time"
)

// TB is what this package needs of a *testing.T.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Skipf(format string, args ...any)
}

const (
	// NotRun starts the message of a test that cannot run on this machine.
	NotRun = "NOT RUN: "
	// LongOnly starts the message of a test that only `make test-long` runs.
	LongOnly = "LONG TEST: "
)

// IsLong reports whether the long tests run. Only they use random seeds and the default timeouts,
// and only they check durations.
func IsLong() bool { return os.Getenv("REMORA_LONG") != "" }

// IsNightly reports whether the long tests have their full sizes. Otherwise they take about
// three hours on two cores.
func IsNightly() bool { return os.Getenv("REMORA_NIGHTLY") != "" }

// Size chooses the size of a long test.
func Size[T any](usual, nightly T) T {
	if IsNightly() {
		return nightly
	}
	return usual
}

// Long skips a test unless the long tests run. The reason says why its result is not repeatable, or
// why it takes minutes.
func Long(t TB, reason string) {
	t.Helper()
	if !IsLong() {
		t.Skipf("%s%s", LongOnly, reason)
	}
}

// Within fails a long test if something took longer than its limit. The other suites ignore the
// limit, because a busy machine can exceed any.
func Within(t TB, what string, took, limit time.Duration) {
	t.Helper()
	if IsLong() && took > limit {
		t.Errorf("%s took %v, and the limit is %v", what, took, limit)
	}
}

// Unavailable skips a test that needs something that the make targets cannot provide, such as root.
func Unavailable(t TB, need string) {
	t.Helper()
	t.Skipf("%sit needs %s", NotRun, need)
}

// Missing ends a test that needs a program that the make targets install. They set
// REMORA_LAB=required, and then the test fails. Under a plain `go test` it is skipped.
func Missing(t TB, need string) {
	t.Helper()
	if os.Getenv("REMORA_LAB") == "required" {
		t.Fatalf("it needs %s", need)
	}
	Unavailable(t, need)
}

// Root skips a test unless it runs as root.
func Root(t TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Unavailable(t, "root")
	}
}

// Seed returns the seed for random choices: REMORA_SEED, which `make test-long` sets, or else 1.
func Seed() uint64 {
	seed, err := strconv.ParseUint(os.Getenv("REMORA_SEED"), 10, 64)
	if err != nil {
		return 1
	}
	return seed
}
