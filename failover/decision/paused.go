package decision

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/repair"
)

// suppressedActions decides again as if nothing prevented automatic actions. It is nil if that makes no
// difference.
func suppressedActions(c *failover.Case, v *failover.Verdict) *failover.Suppressed {
	if facts.RefuseInactive(facts.FactsOf(c)) == nil {
		return nil
	}
	active := *c
	active.Paused, active.Observed, active.Request = nil, false, nil
	s := failover.Suppressed{Recovery: Decide(&active, v.Findings).Intent}
	if s.Recovery == nil {
		s.Repairs = slices.DeleteFunc(repair.Repairs(&active), func(step failover.Step) bool {
			return slices.ContainsFunc(v.Repairs, func(x failover.Step) bool { return x.String() == step.String() })
		})
	}
	if s.Recovery == nil && len(s.Repairs) == 0 {
		return nil
	}
	return &s
}

// SuppressedIn describes a suppressed failover for the history. `why` is the reason. It is nil if
// Remora would start none.
func SuppressedIn(c *failover.Case, v *failover.Verdict) (in *failover.Intent, why string) {
	if v.Suppressed == nil || v.Suppressed.Recovery == nil {
		return nil, ""
	}
	would := *v.Suppressed.Recovery
	would.Kind = failover.KindSuppressed
	return &would, diagnosis.RecordOf(c, *facts.RefuseInactive(facts.FactsOf(c)))
}
