package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// These values come from `make bench WHAT=kill,busy-kill,backlog-kill`.
const (
	// stepsTime and stepsRoundTrips are what a failover takes if no replica lags.
	stepsTime, stepsRoundTrips = 200 * time.Millisecond, 25
	// usualSpeedup and highSpeedup are how much faster a replica applies with relaxed syncing.
	usualSpeedup, highSpeedup = 2, 10
	// resendTime is how long the new primary takes to send one transaction to a lagging replica.
	resendTime = 50 * time.Microsecond
)

// CanCatchUp reports whether a candidate is working through a backlog at a known speed. Once a
// switchover waits for it, one slow transaction does not change that.
func (s *selection) CanCatchUp(x *Candidate) bool {
	isAwaited := s.Preparation != nil && s.Preparation.Target == x.Addr
	return x.Unapplied() > 0 && (x.applyTime.IsMeasured || isAwaited)
}

// Outage estimates how long writes would stop if the primary failed now. The choice must be Ok.
func (ch *Choice) Outage() model.Estimate {
	slowest := ch.Slowest()
	apply := slowest.applyTime
	if apply.WhyUnknown != nil {
		return model.UnknownEstimate(apply.WhyUnknown.String())
	}
	if why := cmp.Or(ch.whyAcknowledgementIsLate(), ch.describeSchemaChange()); why != nil {
		return model.UnknownEstimate(why.String())
	}
	steps := stepsTime + stepsRoundTrips*ch.shortestRoundTrip() + ch.timeToAcknowledge()
	expected := apply.Usual / ch.speedup(slowest)
	most := ch.longestWaits() + 2*steps + ch.longestApplyTime()
	return model.NewEstimate(steps/2+expected/3, steps+expected, most, slowest.describeBacklog())
}

// speedup returns the factor by which the failover would make a replica faster.
func (ch *Choice) speedup(x *Candidate) time.Duration {
	hasOtherCopy := slices.ContainsFunc(ch.All, func(o *Candidate) bool {
		return o != x && o.IsDurableCopy() && o.Replicates() && ch.Fits(o)
	})
	switch t := ch.LastTest(x.Addr); {
	case x.MayLoseCommits || !ch.UsesGTID || !hasOtherCopy:
		return 1
	case t != nil && t.Preflight.GainsMostByRelaxing:
		return highSpeedup
	}
	return usualSpeedup
}

// Slowest returns the replica for whose applier the failover would wait: the candidate or its
// donor.
func (ch *Choice) Slowest() *Candidate {
	if ch.Best.fetch > 0 && quicker(ch.Best, ch.Donor) {
		return ch.Donor
	}
	return ch.Best
}

// longestApplyTime is that of all replicas that can receive the last transaction alone. The
// failover then has to wait for that replica.
func (ch *Choice) longestApplyTime() time.Duration {
	longest := ch.Slowest().applyTime.Longest
	for _, x := range ch.DataSources() {
		if x.Receives(ch.PrimaryAddr) && !x.IsDelayed() {
			longest = max(longest, x.applyTime.Longest)
		}
	}
	return longest
}

func (x *Candidate) describeBacklog() string {
	t := x.applyTime
	switch {
	case !t.IsMeasured:
		return ""
	case x.Unapplied() == 0:
		return fmt.Sprintf("%s must first apply its relay log", x.Addr)
	}
	return fmt.Sprintf("%s must first apply %s%s", x.Addr, phrase.Count(x.Unapplied(), "transaction"),
		phrase.When(t.Longest > 2*t.Usual+time.Second, ", and some of them are large"))
}

// shortestRoundTrip is that from the nearest sidecar to the candidate.
func (ch *Choice) shortestRoundTrip() (shortest time.Duration) {
	for _, v := range ch.Best.Views {
		if d := v.RoundTrip.D(); d > 0 && (shortest == 0 || d < shortest) {
			shortest = d
		}
	}
	return shortest
}

// timeToAcknowledge is how long the first commit waits under semi_sync. A repoint deletes the relay
// log, so the other replicas have to receive their backlog again. They need not apply it.
func (ch *Choice) timeToAcknowledge() time.Duration {
	var backlogs []uint64
	for _, x := range ch.All {
		if x != ch.Best && x.Fresh() && x.CanAcknowledge() {
			backlogs = append(backlogs, min(x.Unapplied(), 1e9))
		}
	}
	needed := ch.WaitCount(ch.Best.Server)
	if ch.Policy.Durability != policy.SemiSync || len(backlogs) < needed || needed == 0 {
		return 0
	}
	slices.Sort(backlogs)
	return time.Duration(backlogs[needed-1]) * resendTime
}

// whyAcknowledgementIsLate names a replica for which the first commit would wait, and which has yet
// to receive old transactions; nil if enough others are current. Nothing measures how fast it would
// receive them from another source.
func (ch *Choice) whyAcknowledgementIsLate() (why *reason.Reason) {
	current := 0
	for _, a := range ch.Followers() {
		s := ch.Server(a)
		if lag, _ := ch.ReceiveLag(s); lag == 0 {
			current++
			continue
		}
		why = reason.Newf("commits would wait until %s has received %s", a,
			phrase.Count(ch.CountMissing(s.Received, ch.Primary.Executed.Set()), "transaction"))
	}
	if ch.Policy.Durability != policy.SemiSync || current >= ch.WaitCount(ch.Best.Server) {
		return nil
	}
	return why
}

// describeSchemaChange names a long DDL statement on the primary; nil if there is none.
func (ch *Choice) describeSchemaChange() *reason.Reason {
	x, isRunning := xslices.Find(ch.LongStatements(), model.Load.ChangesSchema)
	return reason.If(isRunning, "the primary is running %s, which the replicas must then repeat", x)
}

// longestWaits is the time to detect a silent host, plus the limits of hooks and silent proxies.
func (ch *Choice) longestWaits() time.Duration {
	d := ch.Policy.Detection
	bySidecars := time.Duration(d.FailureThreshold) * d.Timeout.D()
	total := d.Interval.D() + max(bySidecars, ch.longestSilence())
	for _, hook := range ch.Policy.Hooks.At(model.HooksBefore(model.KindFailover)) {
		total += cmp.Or(hook.Timeout, ch.Policy.Hooks.Timeout).D()
	}
	if slices.ContainsFunc(ch.Snapshot.Proxies, func(p topology.Proxy) bool { return p.Silent }) {
		total += ch.LeaseTime.D()
	}
	return total
}

// longestSilence is how long the replicas take to notice that the primary sends nothing.
func (ch *Choice) longestSilence() (longest time.Duration) {
	for _, r := range ch.DirectReplicas {
		longest = max(longest, r.ChannelTo(ch.PrimaryAddr).SilenceLimit)
	}
	return longest
}
