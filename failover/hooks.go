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
	last := f.Case.Stopped
	if last == nil || last.Intent.Kind != KindFailover || last.Intent.From != f.PrimaryAddr {
		return nil
	}
	until := localTime(f, last.EndedAt).Add(f.Policy.Hooks.Retry.D())
	if !until.After(f.Snapshot.TakenAt) {
		return nil
	}
	return &Refusal{
		Rule: "hook", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, f.Ago(last.EndedAt), last.Error),
		Remedy: fmt.Sprintf("Remora tries again in %s; `remora recoveries %s` has the hook's output, "+
			"and a forced failover ignores it", phrase.Duration(until.Sub(f.Snapshot.TakenAt)), last.Intent.ID),
	}
}
