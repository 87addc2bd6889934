package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/repair"
)

// failing finds repairs that have failed as often as the policy allows.
func failing(f *facts.Facts) []hit {
	if len(f.Case.RepairAttempts) == 0 {
		return nil
	}
	var found []hit
	for _, step := range repair.WantedRepairs(f) {
		t := facts.LastTry(f, step)
		if t == nil || !repair.IsExhausted(f, step) {
			continue
		}
		words := fmt.Sprintf("%s was tried %s in %s and is needed again: %s", step, phrase.Count(t.Count, "time"),
			phrase.Duration(t.Last.Sub(t.First)), step.Reason)
		if t.Error != "" {
			words = fmt.Sprintf("%s failed, tried %s in %s: %s", step, phrase.Count(t.Count, "time"),
				phrase.Duration(t.Last.Sub(t.First)), t.Error)
		}
		if t.Solution != "" && !step.RetriesForever() {
			words = fmt.Sprintf("%s cannot succeed as it is: %s; "+
				"Remora does not repeat it before the cluster has changed, or", step,
				t.Error)
			words += fmt.Sprintf(" for %s", phrase.Duration(t.First.Add(f.Policy.Repair.Window.D()).Sub(f.Snapshot.TakenAt)))
		} else if !step.RetriesForever() {
			words += fmt.Sprintf("; Remora tries again in %s",
				phrase.Duration(t.First.Add(f.Policy.Repair.Window.D()).Sub(f.Snapshot.TakenAt)))
		}
		found = append(found, hitAt(step.Target, words, []string{step.Reason}...))
	}
	return found
}
