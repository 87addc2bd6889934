package decision

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// trialTime is the time between two checks whether a target catches up fast enough.
const trialTime = 8 * time.Second

// throttledShare is the part of the target's speed at which throttled clients write. The rest
// reduces the backlog.
const throttledShare = 0.5

// PrepareTarget returns the preparation with which a request waits for a lagging replica, or the
// refusal with which it gives up. Both are nil if the replica is ready. It aims at a quarter of
// switchover.max_lag, so that the lag stays below the limit until the pause begins.
func PrepareTarget(c *assess.Cluster, x *assess.Server, r *model.Request) (*model.Preparation, *model.Refusal) {
	t, limits := x.ApplyTime(), c.Policy.Switchover
	keepsUp := !t.IsMeasured && t.WhyUnknown == nil
	if keepsUp || (t.IsMeasured && t.Longest <= limits.MaxLag.D()/4) {
		return nil, nil
	}
	now := c.Snapshot.TakenAt
	p := *cmp.Or(c.Preparation, &model.Preparation{Target: x.Addr, Since: now, CheckedAt: now, Backlog: x.Unapplied()})
	if p.Target != x.Addr {
		return nil, model.RefuseServer(x.Addr, "target", "another switchover is waiting for %s to catch up", p.Target).
			Advising("wait for its end")
	}
	state := fmt.Sprintf("%s left; it applies %.0f a second, and receives %.0f", phrase.Count(x.Unapplied(), "transaction"),
		t.ApplyRate, t.ReceiveRate)
	p.Request, p.Message = r.ID, fmt.Sprintf("%s has %s", x.Addr, state)
	if t.IsMeasured && t.ApplyRate > 0 {
		p.ApplyRate, p.ThrottleCost = t.ApplyRate, describeThrottleCost(t)
	}
	p.IsThrottled = MayThrottle(c, r.Throttle) && p.ApplyRate > 0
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
	return nil, model.RefuseServer(x.Addr, "lag",
		"%s is too slow to catch up within switchover.catch_up_timeout (%s). After %s it has %s", x.Addr, limits.CatchUpTimeout,
		phrase.Duration(now.Sub(p.Since)), state).Advising("%s", remedyForSlowTarget(c, x, &p))
}

// MayThrottle reports whether a request or the policy allows throttling, and the proxies can do it.
func MayThrottle(c *assess.Cluster, isRequested bool) bool {
	return (isRequested || c.Policy.Switchover.Throttle) && canThrottle(c)
}

// canThrottle is false in a standby, whose writes come from another site.
func canThrottle(c *assess.Cluster) bool {
	return c.UsesGTID && len(c.Snapshot.Proxies) > 0 && !c.Snapshot.Route.IsStandby
}

func describeThrottleCost(t assess.ApplyTime) string {
	rate := min(t.ReceiveRate, throttledShare*t.ApplyRate)
	took := time.Duration(float64(t.Usual) / (1 - rate/t.ApplyRate))
	return fmt.Sprintf("it takes about %s, writes fall from %.0f to about %.0f a second, and a statement waits for up to %s",
		phrase.UpperBound(max(time.Second, took.Round(time.Second))), t.ReceiveRate, rate, phrase.Duration(model.MaxHold))
}

// remedyForSlowTarget offers throttling, or says why it has not helped.
func remedyForSlowTarget(c *assess.Cluster, x *assess.Server, p *model.Preparation) string {
	t, otherwise := x.ApplyTime(), remedyForLag(c, x)
	switch {
	case t.IsStalled():
		return fmt.Sprintf("%s has been applying one transaction for %s, so slower writes do not help. Try again when it is done",
			x.Addr, phrase.Duration(t.StalledFor.D()))
	case !canThrottle(c) || p.ThrottleCost == "":
		return otherwise
	case !p.IsThrottled:
		return fmt.Sprintf("add --throttle to slow down the writes: %s. Otherwise %s", p.ThrottleCost, otherwise)
	case t.ReceiveRate > (1+throttledShare)/2*t.ApplyRate:
		return fmt.Sprintf("holds of up to %s have not slowed the writes enough. "+
			"See docs/operate/switchover.md#if-throttling-does-not-help, or %s", phrase.Duration(model.MaxHold), otherwise)
	}
	return fmt.Sprintf("raise switchover.catch_up_timeout, or %s", otherwise)
}

// NextHold returns how long the proxies must hold writes now, so that the target applies twice as
// many transactions as have `arrived` since the last hold began. It is 0 if a hold would not help.
func NextHold(c *assess.Cluster, p *model.Preparation, arrived uint64) time.Duration {
	x := c.Server(p.Target)
	isPrimaryOpen := c.Primary.Fresh() && c.Primary.IsOpen() && c.Snapshot.Route.Mode == topology.Open
	if !isPrimaryOpen || !x.Fresh() || !x.Replicates() {
		return 0
	}
	if x.HasAppliedAll() || x.ApplyTime().IsStalled() {
		return 0
	}
	seconds := min(float64(arrived)/(throttledShare*p.ApplyRate), time.Minute.Seconds())
	cycle := time.Duration(seconds * float64(time.Second))
	return max(0, min(cycle-model.HoldOpening, model.MaxHold, c.Policy.Switchover.Timeout.D()))
}
