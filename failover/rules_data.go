package failover

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// These promotion rules are about replication and the data of an instance.

func notReplicating(s *selection, x *candidate) string {
	switch {
	case !x.inst.Fresh() || mayBeTarget(s.facts, x.addr()):
		return ""
	case !x.st.IsReplica():
		return fmt.Sprintf("%s does not replicate", x.addr())
	default:
		return phrase.When(!s.related(x.addr()), "%s replicates from %s, not from primary %s", x.addr(),
			s.Snapshot.SourceOf(x.addr()),
			s.PrimaryAddr)
	}
}

func withoutGTID(s *selection, x *candidate) string {
	return phrase.When(s.lacksGTID(x.st.Source()) && !mayBeDraining(s.facts, x.inst),
		"%s does not use GTID positioning", x.addr())
}

func severalSources(_ *selection, x *candidate) string {
	return phrase.When(x.st.MultiSource(),
		"%s replicates from several sources (%s), and a promotion would remove them all",
		x.addr(), channelsOf(x.st))
}

// channelsOf lists the sources of a replica, each with the name of its channel.
func channelsOf(st *topology.State) string {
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

func cannotApply(s *selection, x *candidate) string {
	src := x.st.Source()
	if src == nil || src.SQL != topology.ThreadNo || src.SQLError == "" || hasAppliedAll(s.facts, x.st) ||
		stoppedInTransaction(s.facts, x.inst) {
		return ""
	}
	return fmt.Sprintf("%s cannot apply what it received%s", x.addr(), phrase.Colon(src.SQLError))
}

func filtered(_ *selection, x *candidate) string {
	src := x.st.Source()
	if src == nil || src.Filters == "" {
		return ""
	}
	return fmt.Sprintf("%s replicates with filters%s: it lacks data", x.addr(), phrase.Colon(src.Filters))
}

func delayedOnPurpose(_ *selection, x *candidate) string {
	return phrase.When(delayed(x.st), "%s is delayed by %s on purpose", x.addr(), delayOf(x.st))
}

func delayOf(st *topology.State) topology.Duration {
	if src := st.Source(); src != nil {
		return src.Delay
	}
	return 0
}

func hasErrant(s *selection, x *candidate) string {
	return phrase.When(!toleratesErrant(s.facts, criteria{}) &&
		!x.errant.Empty(), "%s has %s that primary %s did not write: %s",
		x.addr(), phrase.Count(x.errant.Count(), "transaction"), s.PrimaryAddr, clipSet(x.errant))
}

func cloneUnfinished(s *selection, x *candidate) string {
	return describeUnfinishedClone(s.facts, x.addr())
}

func mayLackRows(s *selection, x *candidate) string {
	if describeForgotten(x.inst) != "" || hasIDOfPrimary(s.facts, x.inst) {
		return "" // rules of their own
	}
	return describeMissingData(s.facts, x.addr())
}

func receivedNothing(s *selection, x *candidate) string {
	executed := s.Primary != nil && s.Primary.State != nil && !s.Primary.State.Executed.Empty()
	return phrase.When(executed && x.inst.Fresh() && x.received.empty(),
		"%s has received none of the transactions of primary %s", x.addr(), s.PrimaryAddr)
}

func lacksPurged(s *selection, x *candidate) string {
	if !s.beginsSwitchover() || !s.Primary.Fresh() || !x.inst.Fresh() {
		return ""
	}
	gap := lacksForever(s.facts, s.Primary.State, x.st)
	return phrase.When(!gap.Empty(), "%s lacks %s that primary %s has purged, so it cannot catch up: %s",
		x.addr(), phrase.Count(gap.Count(), "transaction"), s.PrimaryAddr, clipSet(gap))
}

// beginsSwitchover says that a switchover is requested and has not started.
func (s *selection) beginsSwitchover() bool {
	return s.request.kind == KindSwitchover && !s.request.open
}

func indirect(s *selection, x *candidate) string {
	return phrase.When(s.beginsSwitchover() && x.inst.Fresh() &&
		!x.direct, "%s does not replicate directly from primary %s",
		x.addr(), s.PrimaryAddr)
}

func replicationStopped(s *selection, x *candidate) string {
	src := x.st.Source()
	if !s.beginsSwitchover() || src == nil || src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes {
		return ""
	}
	return fmt.Sprintf("%s does not replicate: IO thread %s, SQL thread %s", x.addr(), orUnknown(src.IO),
		orUnknown(src.SQL))
}

// outdated refuses, in an automatic failover, an instance that received nothing for long while the
// primary was alive, if no donor has the missing transactions.
func outdated(s *selection, x *candidate) string {
	if s.request.kind != KindFailover || s.request.open || s.Primary == nil || s.Primary.State == nil ||
		!x.inst.Fresh() || x.foreign() || x.refused("errant") {
		return ""
	}
	held := x.counted
	if x.donor != nil {
		held = held.with(x.donor.counted)
	}
	lacks := held.Missing(s.position(s.Primary.State, s.Primary.State.Executed)).set.Count()
	missed := time.Duration(min(lacks/fetchRate, 1e6)) * time.Second
	if src := x.st.Source(); src != nil && src.LastLag != nil && src.IO != topology.ThreadYes && x.donor == nil {
		missed = max(missed, missedTime(s.facts, src).D())
	}
	return phrase.When(lacks > 0 && missed > s.Policy.Lag.Max.D(),
		"%s lacks %s that primary %s had executed, and no instance can supply them: "+
			"it received nothing for about %s while the primary was alive",
		x.addr(), phrase.Count(lacks, "transaction"), s.PrimaryAddr, phrase.Duration(missed))
}

func lagsTooMuch(s *selection, x *candidate) string {
	if !s.refusesLag || x.slow == 0 || !x.inst.Fresh() || !x.lagKnown && !x.fits(s.request.forced) {
		return ""
	}
	switch limit := s.maxLag(); {
	case !x.lagKnown:
		return fmt.Sprintf("%s has not applied all that it received, and its lag is unknown", x.addr())
	case x.lag <= limit.D():
		return fmt.Sprintf("%s has to fetch %s from %s, for which it may need more than %s", x.addr(),
			phrase.Count(x.fetch, "transaction"),
			x.donor.addr(), limit)
	default:
		return fmt.Sprintf("%s lags by %s, more than %s", x.addr(), phrase.Duration(x.lag), limit)
	}
}
