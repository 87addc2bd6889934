package promotion

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

func hasForgotten(_ *selection, x *Candidate) *reason.Reason {
	return x.Integrity.Why(assess.Forgotten)
}

func sharesServerID(_ *selection, x *Candidate) *reason.Reason { return x.Integrity.Why(assess.SameID) }

// These promotion rules are about replication and the data of a server.

func notReplicating(s *selection, x *Candidate) *reason.Reason {
	switch {
	case !x.Fresh() || s.MayBeTarget(x.Addr):
		return nil
	case !x.IsReplica():
		return reason.Newf("%s does not replicate", x.Addr)
	default:
		return reason.If(!s.Related(x.Addr), "%s replicates from %s, not from primary %s", x.Addr, s.SourceOf(x.Addr), s.PrimaryAddr)
	}
}

func withoutGTID(s *selection, x *Candidate) *reason.Reason {
	return reason.If(x.IsReplica() && x.Channel().LacksGTID && !s.MayHaveDisabledGTID(x.Server),
		"%s does not use GTID positioning", x.Addr)
}

func severalSources(_ *selection, x *Candidate) *reason.Reason {
	return reason.If(x.MultiSource(),
		"%s replicates from several sources: %s. A promotion would remove all of these replication channels", x.Addr, x.ChannelNames())
}

func cannotApply(_ *selection, x *Candidate) *reason.Reason {
	if !x.CannotApply() {
		return nil
	}
	return reason.Newf("%s cannot apply its relay log%s", x.Addr, phrase.Colon(assess.Gist(x.Channel().SQLError)))
}

// applierHeld refuses a promotion that would apply transactions although a person has stopped that.
func applierHeld(s *selection, x *Candidate) *reason.Reason {
	if !x.Record.Held.Applier || s.Request.Target == x.Addr || s.IsBeingPromoted(x.Addr) {
		return nil
	}
	hasAllOfPrimary := x.WasRead() && s.Primary.WasRead() && x.HasApplied(s.Primary.Executed)
	hasMore := func(o *Candidate) bool { return o.Counted.Compare(x.Counted) == gtid.Ahead }
	if hasAllOfPrimary && x.HasAppliedAll() && !slices.ContainsFunc(s.All, hasMore) {
		return nil
	}
	return reason.Newf("the SQL thread on %s was stopped manually", x.Addr)
}

func filtered(_ *selection, x *Candidate) *reason.Reason {
	src := x.Channel()
	if src == nil || src.Filters == "" {
		return nil
	}
	return reason.Newf("%s may be missing data, because it has replication filters%s", x.Addr, phrase.Colon(src.Filters))
}

func delayedOnPurpose(_ *selection, x *Candidate) *reason.Reason {
	if !x.IsDelayed() {
		return nil
	}
	return reason.Newf("%s is configured with a replication delay of %s", x.Addr, x.Channel().Delay)
}

func hasErrant(s *selection, x *Candidate) *reason.Reason {
	return reason.If(!s.Policy.ToleratesErrant() && !x.Errant.Empty(), "%s has %s that primary %s did not write: %s",
		x.Addr, phrase.Count(x.Errant.Count(), "transaction"), s.PrimaryAddr, assess.ClipSet(x.Errant))
}

func cloneUnfinished(_ *selection, x *Candidate) *reason.Reason {
	return x.Integrity.Why(assess.Cloning, assess.Unproved)
}

func mayLackRows(_ *selection, x *Candidate) *reason.Reason {
	return x.Integrity.Why(assess.Incomplete)
}

// isDoubted refuses only a switchover. In a failover, a doubt lowers the rank.
func isDoubted(s *selection, x *Candidate) *reason.Reason {
	if !s.beginsSwitchover() {
		return nil
	}
	return x.Doubt
}

func receivedNothing(s *selection, x *Candidate) *reason.Reason {
	executed := s.Primary.WasRead() && !s.Primary.Executed.Empty()
	return reason.If(executed && x.Fresh() && x.Progress().Empty(), "%s has not received any transactions from primary %s",
		x.Addr, s.PrimaryAddr)
}

func lacksPurged(s *selection, x *Candidate) *reason.Reason {
	if !s.beginsSwitchover() || !s.Primary.Fresh() || !x.Fresh() {
		return nil
	}
	gap := x.Below(s.Primary).Unavailable()
	return reason.If(!gap.Empty(), "%s cannot catch up because it is missing %s that primary %s has purged: %s",
		x.Addr, phrase.Count(gap.Count(), "transaction"), s.PrimaryAddr, assess.ClipSet(gap))
}

func indirect(s *selection, x *Candidate) *reason.Reason {
	return reason.If(s.beginsSwitchover() && x.Fresh() && !x.direct, "%s does not replicate directly from primary %s",
		x.Addr, s.PrimaryAddr)
}

func replicationStopped(s *selection, x *Candidate) *reason.Reason {
	src := x.Channel()
	if !s.beginsSwitchover() || src == nil || src.Runs() {
		return nil
	}
	return reason.Newf("%s is not replicating (IO thread: %s, SQL thread: %s)", x.Addr, assess.OrUnknown(src.IO),
		assess.OrUnknown(src.SQL))
}

// outdated refuses, in an automatic failover, a server that received nothing for long while the
// primary was alive, if no donor has the missing transactions.
func outdated(s *selection, x *Candidate) *reason.Reason {
	isNewFailover := s.Request.Kind == model.KindFailover && !s.Request.Open
	if !isNewFailover || !s.Primary.WasRead() {
		return nil
	}
	if !x.Fresh() || x.foreign() || x.Refused(model.RuleErrant) { // other rules refuse it
		return nil
	}
	held := x.Counted
	if x.donor != nil {
		held = held.With(x.donor.Counted)
	}
	lacks := held.Missing(s.Primary.Executed).Set().Count()
	missed := time.Duration(min(lacks/FetchRate, 1e6)) * time.Second
	if x.donor == nil {
		missed = max(missed, x.Disconnected())
	}
	return reason.If(lacks > 0 && missed > s.Policy.Lag.Max.D(),
		"%s is missing %s from primary %s and is about %s behind. No other replica can supply the missing data",
		x.Addr, phrase.Count(lacks, "transaction"), s.PrimaryAddr, phrase.Duration(missed))
}

func lagsTooMuch(s *selection, x *Candidate) *reason.Reason {
	if !s.refusesLag || x.excessiveCatchUp == 0 || !x.Fresh() {
		return nil
	}
	if !x.lagKnown && !s.Fits(x) { // another rule refuses it for a certain reason
		return nil
	}
	switch limit := s.maxLag(); {
	case s.Request.MayCatchUp && s.CanCatchUp(x):
		return nil
	case !x.lagKnown:
		return reason.Newf("%s has not applied its entire relay log, and its lag is unknown", x.Addr)
	case x.applyTime.IsMeasured && x.applyTime.Longest > limit.D():
		return reason.Newf("%s needs about %s to apply its relay log, which exceeds the limit of %s",
			x.Addr, phrase.Duration(x.applyTime.Longest), limit)
	case x.applyTime.IsStalled() && x.lag > limit.D():
		return reason.Newf("%s, and is lagging by %s, which exceeds the limit of %s", x.applyTime.WhyUnknown, phrase.Duration(x.lag),
			limit)
	case x.applyTime.Longest <= limit.D():
		return reason.Newf("%s must fetch %s from %s, which may take longer than the lag limit of %s",
			x.Addr, phrase.Count(x.fetch, "transaction"), x.donor.Addr, limit)
	default:
		return reason.Newf("%s is lagging by %s, which exceeds the limit of %s", x.Addr, phrase.Duration(x.lag), limit)
	}
}

// beginsSwitchover reports whether a switchover is requested and has not started.
func (s *selection) beginsSwitchover() bool {
	return s.Request.Kind == model.KindSwitchover && !s.Request.Open
}

func incomparable(s *selection, x *Candidate) *reason.Reason {
	if !x.Fresh() {
		return nil
	}
	return s.DescribeIncomparable(x.Server)
}
