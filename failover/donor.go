package failover

import (
	"math"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
)

// fetchRate is how many transactions per second a replica fetches from a donor and applies. It is a
// low estimate, because their size is unknown.
const fetchRate = 1000

// delay is the estimated time until x can accept writes.
func (x *candidate) delay() time.Duration {
	return x.lag + time.Duration(min(x.fetch/fetchRate, 1e6))*time.Second
}

// judgeDelay finds out whether x needs more time than allowed. If it does, and needs a donor, it
// also has to wait for the lag of the donor.
func (x *candidate) judgeDelay(limit time.Duration) {
	switch {
	case !x.lagKnown:
		x.slow = math.MaxInt64
	case x.delay() <= limit:
		return
	case x.donor != nil && !x.donor.lagKnown:
		x.slow = math.MaxInt64
	case x.donor != nil:
		x.slow = max(x.delay(), x.donor.lag)
	default:
		x.slow = x.delay()
	}
}

// findDonors finds for each candidate the donor of what it lacks, and counts the instances that
// have received transactions which it would lack even then.
func (s *selection) findDonors(sources []*candidate) {
	for _, x := range s.all {
		if x.donor = s.pickDonor(x, sources); x.donor != nil {
			x.fetch = x.counted.Missing(x.donor.counted).set.Count()
		}
		for _, o := range sources {
			if o == x || o.counted.Compare(x.counted) != gtid.Ahead {
				continue
			}
			if x.donor == nil || o.counted.Compare(x.donor.counted) == gtid.Ahead {
				x.level++
			}
		}
	}
}

// pickDonor finds the instance that can send x the most of what it lacks; of equal ones the
// quickest. Without GTID there is no donor.
func (s *selection) pickDonor(x *candidate, sources []*candidate) *candidate {
	if !s.usesGTID {
		return nil // without GTID, the position for x in the log of the donor is unknown
	}
	var donor *candidate
	for _, o := range sources {
		if o == x || !s.serves(o, x) || o.counted.Compare(x.counted) != gtid.Ahead {
			continue
		}
		if donor == nil || o.counted.Compare(donor.counted) == gtid.Ahead ||
			o.counted.Compare(donor.counted) == gtid.Equal && quicker(o, donor) {
			donor = o
		}
	}
	return donor
}

// serves says that x can replicate from a donor until it has all that the donor received. The donor
// sends what it has applied, so it must be able to apply the rest. The donor's own positioning does
// not matter if its log has GTIDs.
func (s *selection) serves(donor *candidate, x *candidate) bool {
	logs := donor.st.LogBin && donor.st.LogReplicaUpdates && (donor.st.GTIDMode == "ON" || !donor.refused("gtid"))
	return logs && !donor.refused("sql_error") && !donor.refused("filters") && !donor.refused("binlog_filters") &&
		!delayed(donor.st) && donor.errant.Empty() && s.compatible(donor.st, x.st) &&
		lacksForever(s.facts, donor.st, x.st).Empty()
}

func quicker(a, b *candidate) bool {
	if a.lagKnown != b.lagKnown {
		return a.lagKnown
	}
	return a.lag < b.lag || a.lag == b.lag && (a.backlog < b.backlog || a.backlog == b.backlog && a.addr() < b.addr())
}
