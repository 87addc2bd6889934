package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
)

// StoppedByHook prevents an automatic failover for a while after a hook has stopped one.
func StoppedByHook(f *Facts) *failover.Refusal {
	last := f.Case.Stopped
	if last == nil || last.Intent.Kind != failover.KindFailover || last.Intent.From != f.PrimaryAddr {
		return nil
	}
	until := LocalTime(f, last.EndedAt).Add(f.Policy.Hooks.Retry.D())
	if !until.After(f.Snapshot.TakenAt) {
		return nil
	}
	return &failover.Refusal{
		Rule: "hook", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, f.Ago(last.EndedAt), last.Error),
		Remedy: fmt.Sprintf("Remora tries again in %s; `remora recoveries %s` has the hook's output, "+
			"and a forced failover ignores it", phrase.Duration(until.Sub(f.Snapshot.TakenAt)), last.Intent.ID),
	}
}
