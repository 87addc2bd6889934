package explore

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/advice"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/test/lab"
)

func parse(t *testing.T, text string) Scenario {
	t.Helper()
	s, err := Parse([]byte(text))
	lab.Must(t, err)
	return s
}

func TestAGeneratedScenarioIsReplayedByItsFile(t *testing.T) {
	used := map[string]bool{}
	for seed := range uint64(1000) {
		s := Generate(seed)
		read := parse(t, s.String())
		read.Name = s.Name
		if diff := cmp.Diff(Generate(seed), read); diff != "" {
			t.Fatalf("seed %d: %s", seed, diff)
		}
		for _, step := range append(s.Steps, parse(t, Symptoms(seed).String()).Steps...) {
			used[step.Action] = true
		}
	}
	for name, a := range actions {
		isForFiles := slices.Contains([]string{"sql", "session", "run", "replicate", "wait", "empty-relay-info", healAction}, name)
		isRoutineWork := a.needs&tools != 0 || name == "slow-alter" || name == "hot-rows"
		if !used[name] && a.effect&expects == 0 && !isForFiles && !isRoutineWork {
			t.Errorf("the generator never uses %s", name)
		}
	}
}

func TestBadScenariosAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"steps: [explode primary]":                  `line 1: the action "explode" does not exist`,
		"steps: [kill]":                             "kill needs a target",
		"steps: [kill db3]":                         `"db3" is not a`,
		"steps: [kill follower]":                    `"follower" is not a`,
		"steps: [flush leader]":                     `"leader" is not a server`,
		"steps: [kill primary for ever]":            "positive duration",
		"steps: [flush primary for 2s]":             "does not take",
		"steps: [wait long]":                        "invalid duration",
		"steps: [change-password db0 root]":         "remora or repl",
		"environment: {server: 3}":                  "field server not found",
		"environment: {servers: 9}":                 "between 2 and 5",
		"environment: {version: mysql-5.7}":         "a version must be",
		"environment: {replica_version: mysql-8.4}": "same flavor",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestTheScenarioFilesAreValid(t *testing.T) {
	text, err := os.ReadFile("scenarios/known-failures.txt")
	lab.Must(t, err)
	known, err := ParseKnownFailures(string(text))
	lab.Must(t, err)
	for _, list := range []string{"scenarios/ci.txt", "scenarios/ci-mysql.txt"} {
		_, err = LoadAll(list)
		lab.Must(t, err)
	}
	files, err := LoadAll("scenarios")
	lab.Must(t, err)
	for _, s := range files {
		delete(known, s.Name)
	}
	if len(known) > 0 || len(files) == 0 {
		t.Errorf("of %d files, none is for the known failures %v", len(files), known)
	}
}

func TestAReducedScenarioHasOnlyWhatItsFailureNeeds(t *testing.T) {
	s := parse(t, `{environment: {servers: 5, semi_sync: true, tls: true, dns: true, nodes: 3, fast_disks: true},
		steps: [flush db4, lock replica1, switchover, kill primary, ack]}`)
	got := Reduce(s, func(s Scenario) bool {
		return s.Environment.TLS && strings.Contains(s.String(), "flush") && strings.Contains(s.String(), "kill")
	})
	if diff := cmp.Diff(parse(t, "{environment: {servers: 5, tls: true}, steps: [flush db4, kill primary]}"),
		got); diff != "" {
		t.Error(diff)
	}
}

func machineWithout(missing map[feature]error) Machine {
	return Machine{missing, func(lab.Version) (string, error) { return "server", nil }}
}

func TestWithoutRootOnlyThePartsThatNeedItAreSkipped(t *testing.T) {
	noRoot := errors.New("it needs root")
	got, skipped := machineWithout(map[feature]error{network: noRoot, disks: noRoot}).Fit(
		parse(t, "{environment: {tls: true, delay: 1ms}, steps: [isolate db1, kill primary, fill-disk db2]}"))
	if diff := cmp.Diff(parse(t, "{environment: {tls: true}, steps: [kill primary]}"), got); diff != "" {
		t.Error(diff)
	}
	want := []string{"network delay (it needs root)", "isolate (it needs root)", "fill-disk (it needs root)"}
	if !slices.Equal(skipped, want) {
		t.Errorf("skipped %q, want %q", skipped, want)
	}
}

func TestTheVerdictsOfWrittenScenarios(t *testing.T) {
	violates := func(violations ...Violation) Result { return Result{Violations: violations} }
	late, loss := Violation{Check: Progress}, Violation{Check: Durability}
	for _, tt := range []struct {
		name   string
		known  []Check
		result Result
		want   Verdict
	}{
		{"passes", nil, Result{}, Passed},
		{"late", nil, violates(late), Failed},
		{"slow start", nil, Result{Err: context.DeadlineExceeded}, Broken},
		{"known", []Check{Progress}, violates(late), Known},
		{"known, but another check fails", []Check{Progress}, violates(late, loss), Failed},
		{"known, but it passes", []Check{Progress}, Result{}, Fixed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			runs := 0
			b := Batch{Machine: machineWithout(nil), Jobs: 1, Written: true, Known: KnownFailures{"a": tt.known},
				Out: io.Discard,
				Run: func(context.Context, Scenario, bool) Result { runs++; return tt.result }}
			outcomes := b.Play(t.Context(), []Scenario{{Name: "a"}})
			var summary strings.Builder
			passed := Summarize(&summary, outcomes, time.Second)
			fails := tt.want == Failed || tt.want == Broken
			if runs != 1 || passed == fails || !strings.Contains(summary.String(), "1 "+string(tt.want)) {
				t.Errorf("after %d runs, passed is %t, want %s:\n%s", runs, passed, tt.want, &summary)
			}
		})
	}
}

func TestAFailurePrintsTheCommandThatRepeatsIt(t *testing.T) {
	b := Batch{Machine: machineWithout(nil), Jobs: 1, Variables: []string{"FLAVOR=mysql"}, Out: io.Discard,
		Run: func(context.Context, Scenario, bool) Result { return Result{Err: io.EOF, Logs: "logs"} }}
	var summary strings.Builder
	Summarize(&summary, b.Play(t.Context(), []Scenario{{Name: "a", File: "a.yaml"}, Generate(7)}), time.Second)
	for _, want := range []string{
		"make explore FILE=a.yaml FLAVOR=mysql", "make explore N=1 SEED=7 FLAVOR=mysql", "logs/scenario.yaml",
	} {
		if !strings.Contains(summary.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &summary)
		}
	}
}

// Remora may advise a step by hand only if a scenario follows it on real servers.
func TestEachManualStepIsProved(t *testing.T) {
	all, err := LoadAll("scenarios")
	if err != nil {
		t.Fatal(err)
	}
	followed := map[advice.Kind]bool{advice.Wait: true, advice.Read: true, advice.UseOtherTool: true} // they change nothing
	for _, s := range all {
		for _, step := range s.Steps {
			if step.Action == "expect-advice" {
				followed[advice.Kind(step.Text)] = true
			}
		}
	}
	for _, info := range advice.Kinds() {
		isCommand := strings.Contains(info.Command, "remora ") || strings.HasPrefix(string(info.Kind), "review_")
		if !isCommand && !followed[info.Kind] {
			t.Errorf("no scenario has `expect-advice %s`. Write one, or advise a page instead", info.Kind)
		}
	}
}
