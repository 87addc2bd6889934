package promotion

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

func hasForgotten(_ *selection, x *Candidate) string { return facts.DescribeForgotten(x.Inst) }

func sharesServerID(s *selection, x *Candidate) string {
	return phrase.When(facts.HasIDOfPrimary(s.Facts, x.Inst), "%s has the same server_id as primary %s", x.Addr(),
		s.PrimaryAddr)
}

// These promotion rules are about replication and the data of an instance.

func notReplicating(s *selection, x *Candidate) string {
	switch {
	case !x.Inst.Fresh() || mayBeTarget(s.Facts, x.Addr()):
		return ""
	case !x.St.IsReplica():
		return fmt.Sprintf("%s does not replicate", x.Addr())
	default:
		return phrase.When(!s.Related(x.Addr()), "%s replicates from %s, not from primary %s", x.Addr(),
			s.Snapshot.SourceOf(x.Addr()), s.PrimaryAddr)
	}
}

func withoutGTID(s *selection, x *Candidate) string {
	return phrase.When(s.LacksGTID(x.St.Source()) && !facts.MayBeDraining(s.Facts, x.Inst),
		"%s does not use GTID positioning", x.Addr())
}

func severalSources(_ *selection, x *Candidate) string {
	return phrase.When(x.St.MultiSource(),
		"%s replicates from several sources: %s. A promotion would remove all of these replication "+
			"channels", x.Addr(), ChannelsOf(x.St))
}

// ChannelsOf lists the sources of a replica, each with the name of its channel.
func ChannelsOf(st *topology.State) string {
	var list []string
	for _, src := range st.Sources {
		name := "the default channel"
		if src.Channel != "" {
			name = "channel " + src.Channel
		}
		list = append(list, fmt.Sprintf("%s on %s", src.Addr, name))
	}
	return strings.Join(list, ", ")
}

func cannotApply(s *selection, x *Candidate) string {
	src := x.St.Source()
	if src == nil || src.SQL != topology.ThreadNo || src.SQLError == "" || facts.HasAppliedAll(s.Facts, x.St) ||
		stoppedInTransaction(s.Facts, x.Inst) || x.St.IsPastStrictError(src) {
		return ""
	}
	return fmt.Sprintf("%s cannot apply its relay log%s", x.Addr(), phrase.Colon(src.SQLError))
}

func filtered(_ *selection, x *Candidate) string {
	src := x.St.Source()
	if src == nil || src.Filters == "" {
		return ""
	}
	return fmt.Sprintf("%s may be missing data, because it has replication "+
		"filters%s", x.Addr(), phrase.Colon(src.Filters))
}

func delayedOnPurpose(_ *selection, x *Candidate) string {
	return phrase.When(facts.Delayed(x.St), "%s is configured with a replication delay of %s", x.Addr(), DelayOf(x.St))
}

// DelayOf returns the configured replication delay of a server; 0 without one.
func DelayOf(st *topology.State) topology.Duration {
	if src := st.Source(); src != nil {
		return src.Delay
	}
	return 0
}

func hasErrant(s *selection, x *Candidate) string {
	return phrase.When(!s.Policy.ToleratesErrant() &&
		!x.errant.Empty(), "%s has %s that primary %s did not write: %s",
		x.Addr(), phrase.Count(x.errant.Count(), "transaction"), s.PrimaryAddr, facts.ClipSet(x.errant))
}

func cloneUnfinished(s *selection, x *Candidate) string {
	return facts.DescribeUnfinishedClone(s.Facts, x.Addr())
}

func mayLackRows(s *selection, x *Candidate) string {
	if facts.DescribeForgotten(x.Inst) != "" || facts.HasIDOfPrimary(s.Facts, x.Inst) {
		return "" // rules of their own
	}
	return facts.DescribeMissingData(s.Facts, x.Addr())
}

func receivedNothing(s *selection, x *Candidate) string {
	executed := s.Primary != nil && s.Primary.State != nil && !s.Primary.State.Executed.Empty()
	return phrase.When(executed && x.Inst.Fresh() && x.received.Empty(),
		"%s has not received any transactions from primary %s", x.Addr(), s.PrimaryAddr)
}

func lacksPurged(s *selection, x *Candidate) string {
	if !s.beginsSwitchover() || !s.Primary.Fresh() || !x.Inst.Fresh() {
		return ""
	}
	gap := facts.LacksForever(s.Facts, s.Primary.State, x.St)
	return phrase.When(!gap.Empty(), "%s cannot catch up because it is missing %s that primary %s has purged: %s",
		x.Addr(), phrase.Count(gap.Count(), "transaction"), s.PrimaryAddr, facts.ClipSet(gap))
}

func indirect(s *selection, x *Candidate) string {
	return phrase.When(s.beginsSwitchover() && x.Inst.Fresh() &&
		!x.direct, "%s does not replicate directly from primary %s", x.Addr(), s.PrimaryAddr)
}

func replicationStopped(s *selection, x *Candidate) string {
	src := x.St.Source()
	if !s.beginsSwitchover() || src == nil || src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes {
		return ""
	}
	return fmt.Sprintf("%s is not replicating (IO thread: %s, SQL thread: %s)", x.Addr(), facts.OrUnknown(src.IO),
		facts.OrUnknown(src.SQL))
}

// outdated refuses, in an automatic failover, an instance that received nothing for long while the
// primary was alive, if no donor has the missing transactions.
func outdated(s *selection, x *Candidate) string {
	if s.Request.Kind != failover.KindFailover || s.Request.Open || s.Primary == nil || s.Primary.State == nil ||
		!x.Inst.Fresh() || x.foreign() || x.Refused("errant") {
		return ""
	}
	held := x.Counted
	if x.donor != nil {
		held = held.With(x.donor.Counted)
	}
	lacks := held.Missing(s.Position(s.Primary.State, s.Primary.State.Executed)).Set.Count()
	missed := time.Duration(min(lacks/FetchRate, 1e6)) * time.Second
	if src := x.St.Source(); src != nil && src.LastLag != nil && src.IO != topology.ThreadYes && x.donor == nil {
		missed = max(missed, facts.MissedTime(s.Facts, src).D())
	}
	return phrase.When(lacks > 0 && missed > s.Policy.Lag.Max.D(),
		"%s is missing %s from primary %s and is about %s behind. No other replica can supply the missing data",
		x.Addr(), phrase.Count(lacks, "transaction"), s.PrimaryAddr, phrase.Duration(missed))
}

func lagsTooMuch(s *selection, x *Candidate) string {
	if !s.refusesLag || x.slow == 0 || !x.Inst.Fresh() || !x.lagKnown && !x.Fits(s.Request.Forced) {
		return ""
	}
	switch limit := s.maxLag(); {
	case !x.lagKnown:
		return fmt.Sprintf("%s has not applied its entire relay log, and its lag is unknown", x.Addr())
	case x.lag <= limit.D():
		return fmt.Sprintf("%s must fetch %s from %s, which may take longer than the lag limit of %s", x.Addr(),
			phrase.Count(x.fetch, "transaction"), x.donor.Addr(), limit)
	default:
		return fmt.Sprintf("%s is lagging by %s, which exceeds the limit of %s", x.Addr(), phrase.Duration(x.lag), limit)
	}
}

// beginsSwitchover says that a switchover is requested and has not started.
func (s *selection) beginsSwitchover() bool {
	return s.Request.Kind == failover.KindSwitchover && !s.Request.Open
}
