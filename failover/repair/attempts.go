package repair

import (
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/topology"
)

// IsExhausted says that a step was attempted as often as the policy allows, or cannot succeed.
func IsExhausted(f *facts.Facts, step failover.Step) bool {
	t := facts.LastTry(f, step)
	return t != nil && (t.Count >= f.Policy.Repair.Attempts || t.Solution != "")
}

// Due says whether a repair may run now. The wait doubles after each attempt, except for the
// untiring repairs.
func Due(c *failover.Case, step failover.Step) bool {
	f := facts.FactsOf(c)
	t := facts.LastTry(f, step)
	if t == nil {
		return true
	}
	wait := f.Policy.Repair.Backoff.D()
	if !step.RetriesForever() {
		if IsExhausted(f, step) {
			return false
		}
		wait <<= min(t.Count-1, 16)
	}
	return f.Snapshot.TakenAt.Sub(t.Last) >= wait
}

// lastsFor returns how long a finding has existed; 0 if it is new.
func lastsFor(f *facts.Facts, code failover.Code, a topology.Addr) time.Duration {
	for _, n := range f.Case.ActiveFindings {
		if n.Code == code && n.Instance == a {
			return f.Snapshot.TakenAt.Sub(n.Since)
		}
	}
	return 0
}
