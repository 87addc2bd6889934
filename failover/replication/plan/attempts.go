package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// A recovery must continue after a step that was interrupted, or that fails again and again.

// attemptWait limits one attempt of a step that waits for replication. After it, all servers are
// read again, so that an operator's request, another candidate and the status need not wait for the
// end of the step.
const attemptWait = policy.Duration(5 * time.Second)

// failingFor returns for how long steps have failed on a server that is to become the primary.
// Old failures do not count, because the cause may be gone.
func failingFor(c *assess.Cluster, a topology.Addr) (d time.Duration) {
	for _, t := range c.Attempts.Failing() {
		if t.Step.Target == a && c.Snapshot.TakenAt.Sub(t.Last) < c.Policy.Lag.Wait.D() {
			d = max(d, c.Snapshot.TakenAt.Sub(t.First))
		}
	}
	return d
}

// replacement is a candidate that takes the place of a target which cannot be promoted for now. It
// must have received as much as the target. A candidate that can be opened at once does so after a
// short wait, unless it is doubted.
func replacement(p *Planner, kept promotion.Choice) *promotion.Candidate {
	stuck := failingFor(p.Cluster, p.In.To)
	if !kept.Ok() || kept.Request.Target != "" || stuck == 0 || !p.by.usesGTID() {
		return nil
	}
	for _, x := range kept.All {
		if x == kept.Best || kept.CompareCosts(x, kept.Best) > 0 {
			continue
		}
		canOpenAtOnce := x.Fresh() && x.HasAppliedAll() && !x.Yields
		hasWaitedEnough := stuck >= p.Policy.Lag.Wait.D() || (canOpenAtOnce && stuck >= attemptWait.D())
		hasAsMuch := x.Counted.Contains(kept.Best.Counted) == assess.Yes
		other := kept.Keep(x.Addr)
		isPromotable := failingFor(p.Cluster, x.Addr) == 0 && other.Ok()
		if hasWaitedEnough && hasAsMuch && isPromotable {
			return x
		}
	}
	return nil
}

// DescribeFailure describes which step keeps the open recovery from continuing, for how long and
// why; empty if none does.
func DescribeFailure(c *assess.Cluster, stage model.Stage) string {
	var last *model.Attempt
	for _, t := range c.Attempts.Failing() {
		if slices.ContainsFunc(stage, t.AppliesTo) {
			last = &t
			break
		}
		recent := c.Snapshot.TakenAt.Sub(t.Last) < 2*attemptWait.D() && !c.Intent.IsReversed()
		if recent && (last == nil || t.Last.After(last.Last)) {
			last = &t
		}
	}
	if last == nil {
		return ""
	}
	return fmt.Sprintf("; the step \"%s\" has been failing for %s: %s",
		last.Step, phrase.Duration(c.Snapshot.TakenAt.Sub(last.First)), last.Error)
}
