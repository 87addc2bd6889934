package promotion

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

// FetchRate is how many transactions per second a replica fetches from a donor and applies. It is a
// low estimate, because their size is unknown.
const FetchRate = 1000

func quicker(a, b *Candidate) bool {
	if a.lagKnown != b.lagKnown {
		return a.lagKnown
	}
	return cmp.Or(cmp.Compare(a.applyTime.Longest, b.applyTime.Longest),
		cmp.Compare(a.Backlog(), b.Backlog()), cmp.Compare(a.Addr, b.Addr)) < 0
}

// delay is the estimated time until x can accept writes.
func (x *Candidate) delay() time.Duration {
	return x.applyTime.Longest + time.Duration(min(x.fetch/FetchRate, 1e6))*time.Second
}

// judgeDelay finds out whether x needs more time than allowed. If it does, and needs a donor, it
// also has to wait for the lag of the donor.
func (x *Candidate) judgeDelay(limit time.Duration) {
	switch {
	case !x.lagKnown:
		x.excessiveCatchUp = math.MaxInt64
	case x.delay() <= limit:
		return
	case x.fetch > 0 && !x.donor.lagKnown:
		x.excessiveCatchUp = math.MaxInt64
	case x.fetch > 0:
		x.excessiveCatchUp = max(x.delay(), x.donor.applyTime.Longest)
	default:
		x.excessiveCatchUp = x.delay()
	}
}

// findDonors finds for each candidate the donor of what it lacks, and counts the servers that
// have received transactions which it would lack even then.
func (s *selection) findDonors(sources []*Candidate) {
	for _, x := range s.All {
		x.donor = s.PickDonor(x, sources)
		if x.donor != nil && !s.keepsReceiving(x) {
			x.fetch = max(1, x.Counted.Missing(x.donor.Counted).Set().Count())
		}
		for _, o := range sources {
			if o == x || o.Counted.Compare(x.Counted) != gtid.Ahead {
				continue
			}
			if x.donor == nil || o.Counted.Compare(x.donor.Counted) == gtid.Ahead {
				x.serversAhead++
			}
		}
	}
}

// keepsReceiving reports whether a candidate may lack transactions of its donor only because it was
// read earlier, while the primary was writing.
func (s *selection) keepsReceiving(x *Candidate) bool {
	return s.Intent == nil && x.Receives(s.PrimaryAddr) && x.ReadAt.Before(x.donor.ReadAt)
}

// PickDonor finds the server that can send x the most of what it lacks; of equal ones the
// quickest. Without GTID there is no donor.
func (s *selection) PickDonor(x *Candidate, sources []*Candidate) *Candidate {
	if !s.UsesGTID {
		return nil // without GTID, the position for x in the log of the donor is unknown
	}
	var donor *Candidate
	for _, o := range sources {
		if o == x || !s.serves(o, x) || o.Counted.Compare(x.Counted) != gtid.Ahead {
			continue
		}
		if donor == nil || o.Counted.Compare(donor.Counted) == gtid.Ahead ||
			(o.Counted.Compare(donor.Counted) == gtid.Equal && quicker(o, donor)) {
			donor = o
		}
	}
	return donor
}

// serves reports whether x can replicate from a donor until it has all that the donor received. The
// donor sends what it has applied, so it must be able to apply the rest. The donor's own
// positioning does not matter if its log has GTIDs.
func (s *selection) serves(donor *Candidate, x *Candidate) bool {
	logsGTIDs := donor.LogsReplicated && (donor.GTIDMode == "ON" || !donor.Refused(model.RuleGTID))
	if !logsGTIDs || !donor.Errant.Empty() || donor.HasRestartedWhileRelaxed() {
		return false
	}
	hasFilters := donor.Refused(model.RuleFilters) || donor.Refused(model.RuleBinlogFilters)
	if hasFilters || isBelowRecordedFilter(s.Cluster, donor.Server) {
		return false
	}
	isStoppedWithBacklog := donor.Record.Held.Applier && !donor.HasAppliedAll()
	if isStoppedWithBacklog || donor.Refused(model.RuleSQLError) || donor.IsDelayed() {
		return false
	}
	return x.Below(donor.Server).FollowsAfterApplying().Answer == assess.Yes
}

// isBelowRecordedFilter reports whether a server has missed rows of the primary on their way to it.
func isBelowRecordedFilter(c *assess.Cluster, s *assess.Server) bool {
	return slices.ContainsFunc(s.Record.Taints, func(x model.Taint) bool {
		return x.Primary == c.PrimaryAddr && x.Reason == model.SourceWasFiltered
	})
}
