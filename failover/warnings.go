package failover

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
)

// warnings returns what belongs on the first screen even if clients can write: losses that nobody
// has acknowledged, dead servers, and what prevents the next failover.
func warnings(f *facts, v *Verdict) (list []string) {
	for n := range f.Case.Losses {
		r := &f.Case.Losses[n]
		if loss := r.Loss(f.Policy.Durability); loss.HasLoss {
			list = append(list, fmt.Sprintf("%s lost %s in %s %s. See `remora recoveries %s`, then run `remora ack %s`.",
				f.Snapshot.Cluster, loss.Summary, r.Intent.Kind, r.Intent.ID, r.Intent.ID, f.Snapshot.Cluster))
		}
	}
	for _, x := range v.Findings {
		if x.Code == "ReplicaDead" && f.downtime(x.Instance) == nil {
			list = append(list, fmt.Sprintf("%s of %s is dead.", x.Instance, f.Snapshot.Cluster))
		}
	}
	isIntended := f.Policy.Failover != policy.Automatic || refuseInactive(f) != nil
	if len(v.Blockers) > 0 && !isIntended && !needsFailover(f) {
		list = append(list, fmt.Sprintf("%s would not fail over: %s.", f.Snapshot.Cluster, mainReason(v.Blockers).Message))
	}
	return list
}

// warningsShown limits the warnings of a fleet.
const warningsShown = 5

// fleetWarnings returns the first warnings of all clusters, and says how many more there are.
func fleetWarnings(clusters []*Availability) (list []string) {
	for _, a := range clusters {
		list = append(list, a.Warnings...)
	}
	if more := len(list) - warningsShown; more > 0 {
		return append(slices.Clip(list[:warningsShown]), fmt.Sprintf("The clusters have %s.",
			phrase.Count(more, "more warning")))
	}
	return list
}
