package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// criteria contains the conditions for the selection of a new primary.
type criteria struct {
	kind   Kind
	forced bool
	target topology.Addr // only this instance may be chosen; empty: the best one
	open   bool          // an intent is open: conditions for starting a recovery do not count any more
}

func currentRequest(f *facts) criteria {
	switch in, req := f.Case.Intent, f.Case.Request; {
	case in != nil:
		q := criteria{kind: in.Kind, forced: in.Forced, open: true}
		if in.Chosen {
			q.target = in.To
		}
		return q
	case req != nil:
		return criteria{kind: req.Kind, forced: req.Force, target: req.To}
	default:
		return criteria{kind: KindFailover}
	}
}

// candidate is an instance with the reasons for and against its promotion.
type candidate struct {
	inst     *topology.Instance
	st       *topology.State // never nil; zero if the instance was never read
	rule     policy.Server
	errant   gtid.Set
	received position      // all transactions that have arrived, executed or not
	counted  position      // the same without errant transactions if these are tolerated
	lag      time.Duration // in applying what has arrived
	lagKnown bool
	backlog  uint64 // transactions that have arrived and are not applied yet
	direct   bool   // replicates directly from the primary
	resort   int    // 1: is in another data centre, 2: in another region, as the last resort
	refusals []Refusal
	comparison
}

// comparison is the result of comparing a candidate with the others.
type comparison struct {
	donor *candidate      // can send the transactions that only others received; nil if none can or is needed
	fetch uint64          // transactions to fetch from the donor
	level int             // how many others received transactions that this one will lack, also with its donor
	late  bool            // it lags, and another one does not
	slow  time.Duration   // its lag if that is more than allowed; otherwise 0
	lost  []topology.Addr // replicas that could not follow it
}

func (x *candidate) addr() topology.Addr { return x.inst.Addr }

// fits says that no rule forbids the promotion. A forced request overrides some rules.
func (x *candidate) fits(forced bool) bool {
	for _, r := range x.refusals {
		if !forced || !r.Overridable {
			return false
		}
	}
	return true
}

// refused says whether a rule forbids its promotion.
func (x *candidate) refused(rule string) bool {
	for _, r := range x.refusals {
		if r.Rule == rule {
			return true
		}
	}
	return false
}

// foreign says that its transactions are not from this cluster.
func (x *candidate) foreign() bool {
	return x.refused("no_replica") || x.refused("member") || x.refused("flavor")
}

// newSelection evaluates every instance but the primary.
func newSelection(f *facts, q criteria) *selection {
	s := &selection{facts: f, request: q}
	for _, i := range f.members() {
		if i.Addr != f.PrimaryAddr {
			s.all = append(s.all, s.candidate(i))
		}
	}
	for _, x := range s.all {
		x.lost = s.cannotFollow(x)
	}
	for _, x := range s.all {
		x.refusals = s.refusals(x, eligibility)
	}
	return s
}

func (s *selection) candidate(i *topology.Instance) *candidate {
	x := &candidate{inst: i, st: i.State, rule: s.Policy.Server(i.Addr), errant: s.errant(i)}
	if x.st == nil {
		x.st = &topology.State{}
	}
	x.received = s.received(i)
	x.counted = x.received
	if toleratesErrant(s.facts, s.request) && !x.errant.Empty() {
		x.counted = s.position(x.st, x.st.Received().Subtract(x.errant))
	}
	x.backlog = x.st.MissingFrom(x.st.Received(), x.st.Executed).Count()
	x.lag, x.lagKnown = applyLag(s.facts, x.st)
	x.direct = s.Snapshot.ChannelTo(i, s.PrimaryAddr) != nil
	// A place that the policy allows only as the last resort lowers the rank.
	home := s.Policy.Server(s.PrimaryAddr)
	if crosses(home.DataCenter, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.LastResort {
		x.resort = 1
	}
	if crosses(home.Region, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.LastResort {
		x.resort = 2
	}
	return x
}

// related says that an instance belongs to the primary or to the target of the open intent: it
// replicates from one of them, or did so from the last primary or when the intent was decided.
func (f *facts) related(a topology.Addr) bool {
	orphan := func(o *topology.Instance) bool { return o.Addr == a }
	if f.Snapshot.ReplicatesFrom(a, f.PrimaryAddr) || f.promoting(a) || slices.ContainsFunc(f.orphans, orphan) {
		return true
	}
	in := f.Case.Intent
	if in == nil {
		return false
	}
	return f.Snapshot.ReplicatesFrom(a, in.To) || slices.ContainsFunc(in.Replicas,
		func(r topology.Addr) bool { return a == r || f.Snapshot.ReplicatesFrom(a, r) })
}

// mayBeTarget says that an instance without a source may be the target of the open intent, or an
// earlier target.
func mayBeTarget(f *facts, a topology.Addr) bool {
	return f.promoting(a) || f.Case.Intent != nil && slices.Contains(f.Case.Intent.Replicas, a)
}

// cannotFollow lists the readable replicas that could not replicate from x, or that lack
// transactions which x has purged. Without GTID, they lack transactions that x has executed.
func (s *selection) cannotFollow(x *candidate) []topology.Addr {
	var lost []topology.Addr
	for _, o := range s.all {
		if o != x && canBeMoved(s.facts, o) && x.inst.Fresh() &&
			(whyCannotFollow(s.facts, x.inst, o.inst) != "" || s.behind(o, x) != "") {
			lost = append(lost, o.addr())
		}
	}
	return lost
}

// canBeMoved says that an instance can be made a replica of a new primary.
func canBeMoved(f *facts, x *candidate) bool {
	return x.inst.Fresh() && x.st.IsReplica() && f.related(x.addr()) && f.unfinishedClone(x.addr()) == nil
}

// describe lists what determines the rank of a candidate.
func (s *selection) describe(x *candidate) Candidate {
	c := Candidate{Addr: x.addr(), Eligible: x.fits(s.request.forced), Refusals: x.refusals}
	if !c.Eligible {
		return c
	}
	switch {
	case s.request.kind == KindSwitchover:
	case x.donor != nil:
		c.Rank = append(c.Rank, fmt.Sprintf("fetches from %s what it has not received", x.donor.addr()))
	case x.level == 0:
		c.Rank = append(c.Rank, "no instance received more")
	default:
		c.Rank = append(c.Rank, fmt.Sprintf("%s received more", phrase.Count(x.level, "instance")))
	}
	c.Rank = append(c.Rank, "promotion rule "+string(x.rule.Promotion))
	if x.rule.DataCenter != "" {
		words := "data centre " + x.rule.DataCenter
		if s.Policy.Server(s.PrimaryAddr).DataCenter == x.rule.DataCenter {
			words += ", the primary's"
		}
		c.Rank = append(c.Rank, words)
	}
	c.Rank = append(c.Rank, "version "+x.st.Version)
	if len(x.lost) > 0 {
		c.Rank = append(c.Rank, topology.JoinAddrs(x.lost)+" could not follow it")
	}
	if x.lagKnown {
		c.Rank = append(c.Rank, "lag "+phrase.Duration(x.lag))
	} else {
		c.Rank = append(c.Rank, "lag unknown")
	}
	if x.backlog > 0 {
		c.Rank = append(c.Rank, fmt.Sprintf("%d still to apply", x.backlog))
	}
	return c
}
