package facts

import "github.com/remora-ha/remora/failover"

// LastTry returns the attempts of a step within repair.window of the policy; nil if there were
// none.
func LastTry(f *Facts, step failover.Step) *failover.RepairAttempt {
	for i := range f.Case.RepairAttempts {
		if t := &f.Case.RepairAttempts[i]; t.AppliesTo(step) && f.Snapshot.TakenAt.Sub(t.First) < f.Policy.Repair.Window.D() {
			return t
		}
	}
	return nil
}
