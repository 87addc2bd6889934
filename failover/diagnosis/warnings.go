package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
)

// Warnings returns what belongs on the first screen even if clients can write: losses that nobody
// has acknowledged, dead servers, and what prevents the next failover.
func Warnings(f *facts.Facts, v *failover.Verdict) (list []string) {
	for n := range f.Case.Losses {
		r := &f.Case.Losses[n]
		if loss := r.Loss(f.Policy.Durability); loss.HasLoss {
			list = append(list, fmt.Sprintf("%s lost %s in %s %s. See `remora recoveries %s`, then run `remora ack %s`.",
				f.Snapshot.Cluster, loss.Summary, r.Intent.Kind, r.Intent.ID, r.Intent.ID, f.Snapshot.Cluster))
		}
	}
	for _, x := range v.Findings {
		if x.Code == "ReplicaDead" && f.Downtime(x.Instance) == nil {
			list = append(list, fmt.Sprintf("%s of %s is dead.", x.Instance, f.Snapshot.Cluster))
		}
	}
	isIntended := f.Policy.Failover != policy.Automatic || facts.RefuseInactive(f) != nil
	if len(v.Blockers) > 0 && !isIntended && !NeedsFailover(f) {
		list = append(list, fmt.Sprintf("%s would not fail over: %s.", f.Snapshot.Cluster, MainReason(v.Blockers).Message))
	}
	return list
}
