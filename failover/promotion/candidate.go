package promotion

import (
	"math"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Criteria contains the conditions for the selection of a new primary.
type Criteria struct {
	Kind   failover.Kind
	Forced bool
	Target topology.Addr // only this instance may be chosen; empty: the best one
	Open   bool          // an intent is open: conditions for starting a recovery do not count any more
}

func CurrentRequest(f *facts.Facts) Criteria {
	switch in, req := f.Case.Intent, f.Case.Request; {
	case in != nil:
		q := Criteria{Kind: in.Kind, Forced: in.Forced, Open: true}
		if in.Chosen {
			q.Target = in.To
		}
		return q
	case req != nil:
		return Criteria{Kind: req.Kind, Forced: req.Force, Target: req.To}
	default:
		return Criteria{Kind: failover.KindFailover}
	}
}

// Candidate is an instance with the reasons for and against its promotion.
type Candidate struct {
	Inst     *topology.Instance
	St       *topology.State // never nil; zero if the instance was never read
	rule     policy.Server
	errant   gtid.Set
	received facts.Position // all transactions that have arrived, executed or not
	Counted  facts.Position // the same without errant transactions if these are tolerated
	lag      time.Duration  // in applying what has arrived
	lagKnown bool
	backlog  uint64 // transactions that have arrived and are not applied yet
	direct   bool   // replicates directly from the primary
	resort   int    // 1: is in another data centre, 2: in another region, as the last resort
	Refusals []failover.Refusal
	comparison
}

// comparison is the result of comparing a candidate with the others.
type comparison struct {
	donor *Candidate      // can send the transactions that only others received; nil if none can or is needed
	fetch uint64          // transactions to fetch from the donor
	level int             // how many others received transactions that this one will lack, also with its donor
	Late  bool            // it lags, and another one does not
	slow  time.Duration   // its lag if that is more than allowed; otherwise 0
	lost  []topology.Addr // replicas that could not follow it
}

func (x *Candidate) Addr() topology.Addr { return x.Inst.Addr }

// Fits says that no rule forbids the promotion. A forced request overrides some rules.
func (x *Candidate) Fits(forced bool) bool {
	for _, r := range x.Refusals {
		if !forced || !r.Overridable {
			return false
		}
	}
	return true
}

// Refused says whether a rule forbids its promotion.
func (x *Candidate) Refused(rule string) bool {
	for _, r := range x.Refusals {
		if r.Rule == rule {
			return true
		}
	}
	return false
}

// foreign says that its transactions are not from this cluster.
func (x *Candidate) foreign() bool {
	return x.Refused("no_replica") || x.Refused("member") || x.Refused("flavor")
}

// newSelection evaluates every instance but the primary.
func newSelection(f *facts.Facts, q Criteria) *selection {
	s := &selection{Facts: f, Request: q}
	for _, i := range f.Members() {
		if i.Addr != f.PrimaryAddr {
			s.All = append(s.All, s.candidate(i))
		}
	}
	for _, x := range s.All {
		x.lost = s.cannotFollow(x)
	}
	for _, x := range s.All {
		x.Refusals = s.refusals(x, eligibility)
	}
	return s
}

// mayBeTarget says that an instance without a source may be the target of the open intent, or an
// earlier target.
func mayBeTarget(f *facts.Facts, a topology.Addr) bool {
	return f.Promoting(a) || f.Case.Intent != nil && slices.Contains(f.Case.Intent.Replicas, a)
}

// canBeMoved says that an instance can be made a replica of a new primary.
func canBeMoved(f *facts.Facts, x *Candidate) bool {
	return x.Inst.Fresh() && x.St.IsReplica() && f.Related(x.Addr()) && f.UnfinishedClone(x.Addr()) == nil
}

// delay is the estimated time until x can accept writes.
func (x *Candidate) delay() time.Duration {
	return x.lag + time.Duration(min(x.fetch/FetchRate, 1e6))*time.Second
}

// judgeDelay finds out whether x needs more time than allowed. If it does, and needs a donor, it
// also has to wait for the lag of the donor.
func (x *Candidate) judgeDelay(limit time.Duration) {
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
