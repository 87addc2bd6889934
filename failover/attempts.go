package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// A recovery must continue after a step that was interrupted, or that fails again and again.

// attemptWait limits one attempt of a step that waits for replication. After it, all instances are
// read again, so that an operator's request, another candidate and the status need not wait for the
// end of the step.
const attemptWait = policy.Duration(5 * time.Second)

// mayBeDraining says that a step of the open recovery may have disabled GTID positioning on a
// replica, which MariaDB needs to apply a relay log without a source. The replica applies
// everything before it is promoted, so its position is known by then.
func mayBeDraining(f *facts, i *topology.Instance) bool {
	in, src := f.Case.Intent, i.State.Source()
	return in != nil && !in.Positions && slices.Contains(in.Replicas, i.Addr) && src != nil && src.IO == topology.ThreadNo
}

// failingFor returns for how long steps have failed on an instance that is to become the primary.
// Old failures do not count, because the cause may be gone.
func failingFor(f *facts, a topology.Addr) (d time.Duration) {
	for _, t := range f.Case.StepAttempts {
		if t.Instance == a && f.Snapshot.TakenAt.Sub(t.Last) < f.Policy.Lag.Wait.D() {
			d = max(d, f.Snapshot.TakenAt.Sub(t.First))
		}
	}
	return d
}

// replacement is a candidate that takes the place of a target which cannot be promoted for now. It
// must have received as much as the target. A candidate that can be opened at once does so after a
// short wait.
func replacement(p *planner, kept choice) *candidate {
	stuck := failingFor(p.facts, p.in.To)
	if !kept.ok() || kept.request.target != "" || stuck == 0 || !p.usesGTID {
		return nil
	}
	for _, x := range kept.all {
		other := kept.keep(x.addr())
		ready := stuck >= p.Policy.Lag.Wait.D() || stuck >= attemptWait.D() && x.inst.Fresh() && hasAppliedAll(p.facts, x.st)
		order := x.counted.Compare(kept.best.counted)
		if x != kept.best && ready && (order == gtid.Equal || order == gtid.Ahead) && failingFor(p.facts, x.addr()) == 0 &&
			other.ok() {
			return x
		}
	}
	return nil
}

// describeFailure says which step keeps the open recovery from continuing, for how long and why;
// empty if none does.
func describeFailure(f *facts, stage Stage) string {
	var last *RepairAttempt
	for i := range f.Case.StepAttempts {
		t := &f.Case.StepAttempts[i]
		if slices.ContainsFunc(stage, func(s Step) bool { return s.String() == t.Step }) {
			last = t
			break
		}
		recent := f.Snapshot.TakenAt.Sub(t.Last) < 2*attemptWait.D()
		if recent && (last == nil || t.Last.After(last.Last)) {
			last = t
		}
	}
	if last == nil {
		return ""
	}
	return fmt.Sprintf("; %s has failed for %s: %s", last.Step, phrase.Duration(f.Snapshot.TakenAt.Sub(last.First)), last.Error)
}
