package failover

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// RepairAttempt counts the recent attempts of a repair, including successful ones: if a repair is
// needed again, it did not help.
type RepairAttempt struct {
	Step     string        `json:"step"`     // as [Step.String] says it
	Instance topology.Addr `json:"instance"` // the instance
	Count    int           `json:"count"`
	First    time.Time     `json:"first"`
	Last     time.Time     `json:"last"`
	Error    string        `json:"error,omitempty"` // of the last one
	// Solution is what an operator must do before the step can succeed. Why was the reason of the
	// step at that time. Remora repeats the step only if it has another reason. Empty Solution: the
	// next attempt may succeed.
	Solution string `json:"solution,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

// AppliesTo says that the attempt counts for a step. A final failure does not count if the step has
// a new reason.
func (t *RepairAttempt) AppliesTo(step Step) bool {
	return t.Step == step.String() && (t.Solution == "" || t.Reason == step.Reason)
}

// FinalError is an error that remains until an operator has applied the solution.
type FinalError struct {
	Err      error
	Solution string
}

func (e *FinalError) Error() string { return e.Err.Error() + "; " + e.Solution }

// Unwrap returns the cause.
func (e *FinalError) Unwrap() error { return e.Err }

// ActiveFinding is since when a finding has existed without interruption, as far as this leader
// knows.
type ActiveFinding struct {
	Code     Code          `json:"code"`
	Instance topology.Addr `json:"instance,omitempty"`
	// TextKey is the sentence without numbers. It identifies a finding without an instance, because
	// it names the sidecar or proxy.
	TextKey string    `json:"text_key,omitempty"`
	Since   time.Time `json:"since"`
}

// ObservedWriter is what the current leader has observed of the routed writer.
type ObservedWriter struct {
	Since  time.Time     `json:"since"` // start of the leader's term; earlier changes are unknown
	Writer topology.Addr `json:"writer,omitempty"`
	Open   time.Time     `json:"open,omitzero"` // when the writer was last seen writable
	Writes Stopped       `json:"writes,omitzero"`
}

// lastTry returns the attempts of a step within repair.window of the policy; nil if there were
// none.
func lastTry(f *facts, step Step) *RepairAttempt {
	for i := range f.Case.RepairAttempts {
		if t := &f.Case.RepairAttempts[i]; t.AppliesTo(step) && f.Snapshot.TakenAt.Sub(t.First) < f.Policy.Repair.Window.D() {
			return t
		}
	}
	return nil
}

func (t *RepairAttempt) failed() bool { return t != nil && t.Error != "" }

// isExhausted says that a step was attempted as often as the policy allows, or cannot succeed.
func isExhausted(f *facts, step Step) bool {
	t := lastTry(f, step)
	return t != nil && (t.Count >= f.Policy.Repair.Attempts || t.Solution != "")
}

// retriesForever are repairs that are repeated without limit: they make instances read-only, and release
// blocked writes that must not wait.
func (s Step) retriesForever() bool {
	return s.Act == SetReadOnly || s.Act == SetSemiSync && s.SemiSync != nil && *s.SemiSync == (SemiSyncPlan{})
}

// Due says whether a repair may run now. The wait doubles after each attempt, except for the
// untiring repairs.
func Due(c *Case, step Step) bool {
	f := factsOf(c)
	t := lastTry(f, step)
	if t == nil {
		return true
	}
	wait := f.Policy.Repair.Backoff.D()
	if !step.retriesForever() {
		if isExhausted(f, step) {
			return false
		}
		wait <<= min(t.Count-1, 16)
	}
	return f.Snapshot.TakenAt.Sub(t.Last) >= wait
}

// lastsFor returns how long a finding has existed; 0 if it is new.
func lastsFor(f *facts, code Code, a topology.Addr) time.Duration {
	for _, n := range f.Case.ActiveFindings {
		if n.Code == code && n.Instance == a {
			return f.Snapshot.TakenAt.Sub(n.Since)
		}
	}
	return 0
}

// failing finds repairs that have failed as often as the policy allows.
func failing(f *facts) []hit {
	if len(f.Case.RepairAttempts) == 0 {
		return nil
	}
	var found []hit
	for _, step := range wantedRepairs(f) {
		t := lastTry(f, step)
		if t == nil || !isExhausted(f, step) {
			continue
		}
		words := fmt.Sprintf("%s was tried %s in %s and is needed again: %s", step, phrase.Count(t.Count, "time"),
			phrase.Duration(t.Last.Sub(t.First)), step.Reason)
		if t.Error != "" {
			words = fmt.Sprintf("%s failed, tried %s in %s: %s", step, phrase.Count(t.Count, "time"),
				phrase.Duration(t.Last.Sub(t.First)), t.Error)
		}
		if t.Solution != "" && !step.retriesForever() {
			words = fmt.Sprintf("%s cannot succeed as it is: %s; "+
				"Remora does not repeat it before the cluster has changed, or", step,
				t.Error)
			words += fmt.Sprintf(" for %s", phrase.Duration(t.First.Add(f.Policy.Repair.Window.D()).Sub(f.Snapshot.TakenAt)))
		} else if !step.retriesForever() {
			words += fmt.Sprintf("; Remora tries again in %s",
				phrase.Duration(t.First.Add(f.Policy.Repair.Window.D()).Sub(f.Snapshot.TakenAt)))
		}
		found = append(found, hitAt(step.Target, words, []string{step.Reason}...))
	}
	return found
}
