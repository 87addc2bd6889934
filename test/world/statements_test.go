package world

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/remora-ha/remora/test/judge"
)

// TestStatements runs schedules with the judge, and checks the invariants too. It does not stop at
// a failure, because it counts the statements.
func TestStatements(t *testing.T) {
	n, from, bin := number(t, envN, 60), number(t, envSeed, 1), newSimulator(t)
	if os.Getenv(envSeed) != "" && os.Getenv(envN) == "" {
		replay(t, bin, scheduleOf(from).WithJudge())
		return
	}
	results, seeds := make([]result, n), make(chan uint64)
	var workers sync.WaitGroup
	for range runtime.NumCPU() {
		workers.Go(func() {
			for seed := range seeds {
				r := bin.play(t.Context(), scheduleOf(seed).WithJudge())
				r.Trace = nil
				results[seed-from] = r
			}
		})
	}
	for i := range n {
		seeds <- from + i
	}
	close(seeds)
	workers.Wait()

	var report judge.Report
	for i, r := range results {
		report.Add(r.Statements)
		for _, failure := range r.Failures {
			t.Errorf("make sim RUN=Statements FLAVOR=%s SEED=%d: %s", os.Getenv(envFlavor), from+uint64(i), failure)
		}
	}
	t.Logf("%d schedules from seed %d:\n%s", n, from, report)
}

// A seed means nothing after the generator has changed, so schedules that failed are stored.
func TestStoredSchedules(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil {
		t.Fatal(err)
	}
	bin := newSimulator(t)
	for _, file := range files {
		var s Schedule
		text, err := os.ReadFile(file)
		if err := errors.Join(err, json.Unmarshal(text, &s)); err != nil {
			t.Fatal(err)
		}
		for _, failure := range bin.play(t.Context(), s).Failures {
			t.Errorf("%s: %s", file, failure)
		}
	}
}
