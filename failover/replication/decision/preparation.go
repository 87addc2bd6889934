package decision

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// trialTime is the time between two checks whether a target catches up fast enough.
const trialTime = 8 * time.Second

// prepareTarget returns the preparation for which a switchover still waits, or the refusals with
// which it gives up. Both are empty if writes can be paused now. It aims at a quarter of
// switchover.max_lag, so that the lag stays below the limit until the pause begins.
func prepareTarget(c *assess.Cluster, x *promotion.Candidate) (*model.Preparation, []model.Refusal) {
	t, limits := x.ApplyTime(), c.Policy.Switchover
	keepsUp := !t.IsMeasured && t.WhyUnknown == nil
	if keepsUp || (t.IsMeasured && t.Longest <= limits.MaxLag.D()/4) {
		return nil, nil
	}
	now := c.Snapshot.TakenAt
	p := *cmp.Or(c.Preparation, &model.Preparation{Target: x.Addr, Since: now, CheckedAt: now, Backlog: x.Unapplied()})
	if p.Target != x.Addr {
		return nil, []model.Refusal{*refuse.OtherCatchUp(x.Addr, p.Target)}
	}
	state := say.Backlog(phrase.Count(x.Unapplied(), "transaction"), t.ApplyRate, t.ReceiveRate)
	p.Request, p.Message = c.Request.ID, fmt.Sprintf("%s has %s", x.Addr, state)
	trial, available := now.Sub(p.CheckedAt), p.Since.Add(limits.CatchUpTimeout.D()).Sub(p.CheckedAt)
	shareDone := 1 - float64(x.Unapplied())/float64(p.Backlog)
	switch {
	case trial < min(trialTime, available):
		return &p, nil
	case shareDone*available.Seconds() >= trial.Seconds():
		p.CheckedAt, p.Backlog = now, x.Unapplied()
		return &p, nil
	case t.Longest <= limits.MaxLag.D():
		return nil, nil
	}
	return nil, []model.Refusal{*refuse.TooSlowToCatchUp(x.Addr, limits.CatchUpTimeout, phrase.Duration(now.Sub(p.Since)),
		state, diagnosis.RemedyForLag(c, x.Server))}
}
