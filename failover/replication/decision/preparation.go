package decision

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// trialTime is how long a target may try to catch up before its progress is judged.
const trialTime = 8 * time.Second

// prepareTarget says whether a switchover still waits for its target, or gives up. Both results are
// empty if writes can be paused now. It aims at a quarter of switchover.max_lag, so that the lag
// stays below the limit until the pause begins.
func prepareTarget(c *assess.Cluster, x *promotion.Candidate) (*model.Preparation, []model.Refusal) {
	t, limits := x.ApplyTime(), c.Policy.Switchover
	if !x.CanCatchUp() || t.Longest <= limits.MaxLag.D()/4 {
		return nil, nil
	}
	p := *cmp.Or(c.Preparation, &model.Preparation{Target: x.Addr, Since: c.Snapshot.TakenAt, Backlog: x.Unapplied()})
	if p.Target != x.Addr {
		return nil, []model.Refusal{{Rule: model.RuleTarget, Subject: x.Addr, Remedy: "wait for its end",
			Message: fmt.Sprintf("another switchover is waiting for %s to catch up", p.Target)}}
	}
	state := fmt.Sprintf("%s left; it applies %.0f a second, and receives %.0f", phrase.Count(x.Unapplied(), "transaction"),
		t.ApplyRate, t.ReceiveRate)
	elapsed := c.Snapshot.TakenAt.Sub(p.Since)
	done := 1 - float64(x.Unapplied())/float64(p.Backlog)
	isOnSchedule := done >= elapsed.Seconds()/limits.CatchUpTimeout.D().Seconds()
	switch {
	case isOnSchedule || elapsed < min(trialTime, limits.CatchUpTimeout.D()):
		p.Message = fmt.Sprintf("%s has %s", x.Addr, state)
		return &p, nil
	case t.Longest <= limits.MaxLag.D():
		return nil, nil
	}
	return nil, []model.Refusal{{Rule: model.RuleLag, Subject: x.Addr, Overridable: true,
		Message: fmt.Sprintf("%s will not catch up within switchover.catch_up_timeout (%s). After %s it has %s", x.Addr,
			limits.CatchUpTimeout, phrase.Duration(elapsed), state),
		Remedy: diagnosis.RemedyForLag(c, x.Server)}}
}
