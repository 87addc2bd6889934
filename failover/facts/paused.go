package facts

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
)

// In observe mode another tool controls the cluster. Remora monitors it, follows the changes of its
// primary, and changes nothing on servers, proxies and external stores.

// RefuseObserved is the refusal to change a cluster in observe mode.
func RefuseObserved(f *Facts) failover.Refusal {
	return failover.Refusal{
		Rule: "observed", Subject: f.PrimaryAddr, Message: fmt.Sprintf("cluster %s is in observe mode", f.Snapshot.Cluster),
		Remedy: fmt.Sprintf("stop the other failover tool, then run `remora manage %s`", f.Snapshot.Cluster),
	}
}

// RefuseInactive says why Remora does nothing on its own in this cluster; nil if it may. A recovery
// that has started is always completed.
func RefuseInactive(f *Facts) *failover.Refusal {
	p := f.Case.Paused
	if f.Case.Observed {
		r := RefuseObserved(f)
		return &r
	}
	if f.Case.Intent != nil || !p.Lasts(f.Snapshot.TakenAt) {
		return nil
	}
	resume := p.Resume(f.Snapshot.Cluster)
	ofFleet := slices.ContainsFunc(p.All(), func(p *failover.Paused) bool { return p.Fleet })
	change, command := "", resume
	switch {
	case !f.Dead(f.PrimaryAddr): // `remora failover` would replace a primary that works
		change = fmt.Sprintf("when the maintenance is finished, run `%s`", resume)
	case ofFleet:
		command = "remora failover " + f.Snapshot.Cluster
		change = fmt.Sprintf("run `remora failover %s` to fail over now. Alternatively, end the pause with `%s`, which "+
			"also resumes all other clusters",
			f.Snapshot.Cluster, resume)
	default:
		change = fmt.Sprintf("run `%s` to end the pause, or run `remora failover %s` to fail over now", resume,
			f.Snapshot.Cluster)
	}
	return &failover.Refusal{
		Rule: "paused", Subject: f.PrimaryAddr, Message: fmt.Sprintf("%s is %s", p.Subject(f.Snapshot.Cluster), p),
		Overridable: true, Remedy: change, Command: command,
	}
}
