package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// HooksBefore returns the hook point before recoveries of a kind.
func HooksBefore(k Kind) policy.HookPoint {
	if k == KindSwitchover {
		return policy.BeforeSwitchover
	}
	return policy.BeforeFailover
}

// HooksAfter returns the hook point after a recovery with this kind and outcome.
func HooksAfter(k Kind, o Outcome) policy.HookPoint {
	switch {
	case o != Succeeded:
		return policy.OnFailure
	case k == KindSwitchover:
		return policy.AfterSwitchover
	default:
		return policy.AfterFailover
	}
}

// stoppedByHook prevents an automatic failover for a while after a hook has stopped one.
func stoppedByHook(f *facts) *Refusal {
	last := f.c.Stopped
	if last == nil || last.Intent.Kind != KindFailover || last.Intent.From != f.primary {
		return nil
	}
	until := localTime(f, last.EndedAt).Add(f.p.Hooks.Retry.D())
	if !until.After(f.s.TakenAt) {
		return nil
	}
	return &Refusal{
		Rule: "hook", Subject: f.primary, Overridable: true,
		Message: fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, f.ago(last.EndedAt), last.Error),
		Remedy: fmt.Sprintf("Remora tries again in %s; `remora recoveries %s` has the hook's output, "+
			"and a forced failover ignores it", phrase.Duration(until.Sub(f.s.TakenAt)), last.Intent.ID),
	}
}
