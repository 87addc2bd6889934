package failover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// choice is the new primary with its donor and the expected loss, or the reasons why no instance
// can become the primary.
type choice struct {
	*selection
	best     *candidate    // nil if no candidate is fit
	donor    *candidate    // has received more than best, but is not fit itself; nil if there is none
	lost     []string      // what would be lost, in sentences
	missing  gtid.Set      // the same as a set
	unread   topology.Addr // the instance that must be readable to know or fetch them; empty: none
	refusals []Refusal     // why best is not promoted
	wait     bool          // this can change without an operator
}

// ok says that the best may be promoted.
func (ch *choice) ok() bool { return ch.best != nil && len(ch.refusals) == 0 }

// choose ranks the candidates and picks one.
//
// No received transaction may be lost, even if it is only in a relay log. A candidate that has
// received less can fetch the rest from a donor. So this does not prevent its promotion. Received
// transactions form a partial order: if two candidates each have what the other lacks, there is no
// best one, and Remora refuses instead of ranking them.
//
// In a switchover the primary is alive, and all replicas catch up.
func choose(f *facts, q criteria) choice {
	s := newSelection(f, q)
	ch := choice{selection: s}
	sources := s.dataSources()
	if q.kind != KindSwitchover {
		s.findDonors(sources)
	}
	for _, x := range s.all {
		x.refusals = append(x.refusals, s.refusals(x, outdatedness)...)
	}
	ch.judgeLag()
	s.judgeUsability()
	slices.SortStableFunc(s.all, s.ranking())
	for _, x := range s.all {
		if s.eligible(x) {
			ch.best = x
			break
		}
	}
	if ch.best == nil {
		ch.refuseNobody()
		return ch
	}
	ch.weigh(sources)
	return ch
}

// eligible says that a candidate can be chosen.
func (s *selection) eligible(x *candidate) bool {
	return x.fits(s.request.forced) && (s.request.target == "" || s.request.target == x.addr())
}

// weigh finds the donor of the best candidate, and the transactions that would be lost.
func (ch *choice) weigh(sources []*candidate) {
	if ch.request.kind != KindFailover {
		return
	}
	ch.refuseDivergent(sources)
	ch.donor = ch.best.donor
	ch.wouldLose()
	ch.refuseLoss()
}

// keep returns the choice for a candidate that an earlier decision has selected.
func (s *selection) keep(a topology.Addr) choice {
	ch := choice{selection: s, best: s.find(a)}
	if ch.best != nil && !ch.best.fits(s.request.forced) {
		ch.best = nil
	}
	if ch.best != nil {
		ch.weigh(s.dataSources())
	}
	return ch
}

func (s *selection) find(a topology.Addr) *candidate {
	for _, x := range s.all {
		if x.addr() == a {
			return x
		}
	}
	return nil
}

// dataSources are the candidates whose transactions count: readable, of this cluster, without
// filters, and without errant transactions unless these are tolerated.
func (s *selection) dataSources() []*candidate {
	var list []*candidate
	for _, x := range s.all {
		excluded := x.foreign() || x.refused("clone") || x.refused("position") || x.refused("filters") ||
			x.refused("forgotten")
		if x.inst.Fresh() && !excluded && (!x.refused("errant") || s.request.forced) {
			list = append(list, x)
		}
	}
	return list
}

// maxLag is how far a new primary may lag before the recovery starts.
func (s *selection) maxLag() policy.Duration {
	if s.request.kind == KindSwitchover {
		return s.Policy.Switchover.MaxLag
	}
	return s.Policy.Lag.Max
}

// judgeLag decides about lag before anything is changed. If a candidate does not lag, the lagging
// ones are refused; if all of them lag, the policy decides. After a recovery has started, lag
// refuses nobody any more, but still lowers the rank.
func (ch *choice) judgeLag() {
	inTime := false
	for _, x := range ch.all {
		x.judgeDelay(ch.maxLag().D())
		whole := x.level == 0 || ch.Policy.Durability != policy.SemiSync
		inTime = inTime || x.slow == 0 && whole && x.fits(ch.request.forced)
	}
	ch.refusesLag = !ch.request.open && (inTime || ch.request.kind == KindSwitchover ||
		ch.Policy.Lag.IfAllLagging == policy.WhenAllFail)
	for _, x := range ch.all {
		x.late = inTime && x.slow > 0 && x.inst.Fresh()
		if refusals := ch.selection.refusals(x, lagging); len(refusals) > 0 {
			ch.wait = ch.wait || x.fits(ch.request.forced)
			x.refusals = append(x.refusals, refusals...)
		}
	}
}

// judgeUsability refuses instances that could be promoted but not used. A switchover can wait
// until that has changed. A failover takes such an instance if no other one is fit: the
// promotion removes the causes that it can.
func (s *selection) judgeUsability() {
	if s.request.open && s.request.kind == KindSwitchover {
		return // the promotion itself tests this, and is rolled back after a failure
	}
	unusable := map[*candidate][]Refusal{}
	alternative := false
	for _, x := range s.all {
		unusable[x] = s.refusals(x, usability)
		alternative = alternative || len(unusable[x]) == 0 && s.eligible(x)
	}
	for _, x := range s.all {
		if list := unusable[x]; len(list) > 0 && (s.request.kind == KindSwitchover || alternative) {
			x.refusals = append(x.refusals, list[0])
		}
	}
}

// ranking compares two candidates; negative puts a first. Candidates that could take over at once
// and without a loss come first, then those that the policy prefers.
func (s *selection) ranking() func(a, b *candidate) int {
	home := s.Policy.Server(s.PrimaryAddr).DataCenter
	series, format := mostCommon(s.facts, releaseSeries), mostCommon(s.facts,
		func(st *topology.State) string { return st.BinlogFormat })
	return func(a, b *candidate) int {
		return cmp.Or(
			falseFirst(!a.fits(s.request.forced), !b.fits(s.request.forced)),
			falseFirst(a.late, b.late),
			cmp.Compare(a.resort, b.resort),
			cmp.Compare(a.level, b.level),
			cmp.Compare(a.slow, b.slow),
			falseFirst(a.inst != s.CoPrimary, b.inst != s.CoPrimary), // in a ring, prefer the other primary: that ends the ring
			cmp.Compare(promotionOrder[a.rule.Promotion], promotionOrder[b.rule.Promotion]),
			falseFirst(crosses(home, a.rule.DataCenter), crosses(home, b.rule.DataCenter)),
			cmp.Compare(len(a.lost), len(b.lost)),
			falseFirst(releaseSeries(a.st) != series, releaseSeries(b.st) != series),
			falseFirst(a.st.BinlogFormat != format, b.st.BinlogFormat != format),
			falseFirst(!a.direct, !b.direct),
			falseFirst(a.donor != nil, b.donor != nil), // fetching transactions takes time
			cmp.Compare(a.fetch, b.fetch),
			cmp.Compare(a.lag, b.lag),
			falseFirst(!hasAppliedAll(s.facts, a.st), !hasAppliedAll(s.facts, b.st)),
			cmp.Compare(a.backlog, b.backlog), // writes wait until it is applied
			cmp.Compare(a.addr(), b.addr()),
		)
	}
}

var promotionOrder = map[policy.Promotion]int{policy.Must: 0, policy.Prefer: 1, policy.Neutral: 2, policy.PreferNot: 3,
	policy.MustNot: 4}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}

// refuseDivergent refuses if two candidates each have what the other lacks. A forced request must
// name its target: the operator chooses which transactions are lost.
func (ch *choice) refuseDivergent(sources []*candidate) {
	if ch.request.forced && ch.request.target != "" || ch.Policy.GTID == policy.GTIDDeclarative {
		return
	}
	for n, a := range sources {
		for _, b := range sources[n+1:] {
			if a.counted.Compare(b.counted) == gtid.Divergent {
				ch.refusals = append(ch.refusals, Refusal{
					Rule: "divergent", Subject: a.addr(), Overridable: true, Message: divergence(a, b),
					Remedy: "a forced failover that names its target loses the transactions of the other one",
				})
			}
		}
	}
}

func divergence(a, b *candidate) string {
	only := func(x, other *candidate) position {
		if part := other.counted.Missing(x.counted); !part.empty() {
			return part
		}
		return x.counted // positions in different logs cannot be subtracted
	}
	return fmt.Sprintf("%s and %s have diverged: only %s has %s, only %s has %s", a.addr(), b.addr(),
		a.addr(), only(a, b), b.addr(), only(b, a))
}

// refuseNobody refuses because no candidate is fit, with the reasons.
func (ch *choice) refuseNobody() {
	if target := ch.request.target; target != "" {
		if x := ch.find(target); x != nil {
			ch.refusals = append(ch.refusals, x.refusals...)
			return
		}
		sentence := fmt.Sprintf("%s is not an instance of cluster %s", target, ch.Snapshot.Cluster)
		switch {
		case target == ch.PrimaryAddr:
			sentence = fmt.Sprintf("%s is already the primary", target)
		case ch.Policy.Server(target).Ignore:
			sentence = fmt.Sprintf("%s is ignored by a server rule", target)
		}
		ch.refusals = append(ch.refusals, Refusal{Rule: "target", Subject: target, Message: sentence,
			Remedy: "name one of its replicas"})
		return
	}
	change := "nothing can be promoted until a replica can be read"
	if len(ch.all) > 0 {
		change = "see the refusals of each instance"
	}
	if ch.wait {
		change += "; Remora decides again while they catch up"
	}
	ch.refusals = append(ch.refusals, Refusal{
		Rule: "no_candidate", Message: fmt.Sprintf("no instance of cluster %s can be promoted",
			ch.Snapshot.Cluster), Remedy: change,
	})
	for _, x := range ch.all {
		ch.refusals = append(ch.refusals, x.refusals...)
	}
}

// Candidates lists all instances but the primary, the best first. Each has the reasons for or
// against its promotion.
func Candidates(c *Case) []Candidate {
	f := factsOf(c)
	ch := choose(f, currentRequest(f))
	return ch.list()
}

func (s *selection) list() []Candidate {
	list := make([]Candidate, len(s.all))
	for i, x := range s.all {
		list[i] = s.describe(x)
	}
	return list
}
