package promotion

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Choice is the new primary with its donor and the expected loss, or the reasons why no server
// can become the primary.
type Choice struct {
	*selection
	Best *Candidate // nil if no candidate is fit
	// Donor is the replica from which Best fetches what it lacks before the promotion; nil: none.
	Donor    *Candidate
	lost     []string        // what would be lost, in sentences
	Missing  gtid.Set        // the same as a set
	stopped  topology.Addr   // a server that has them, and whose applier a person has stopped
	Unread   topology.Addr   // the server that must be readable to know or fetch them; empty: none
	Refusals []model.Refusal // why best is not promoted
	Wait     bool            // this can change without an operator
	// Overridden are the refusals that force has lifted. It is empty if the choice needs no force.
	Overridden []model.Refusal
}

// Ok reports whether there is a best candidate, and no refusal prevents its promotion.
func (ch *Choice) Ok() bool { return ch.Best != nil && len(ch.Refusals) == 0 }

// Followers lists the replicas that could acknowledge the commits of the best candidate.
func (ch *Choice) Followers() []topology.Addr {
	list, _ := ch.acknowledging(ch.Best)
	return list
}

// Choose ranks the candidates and picks one.
//
// No received transaction may be lost, even if it is only in a relay log. A candidate that has
// received less can fetch the rest from a donor. So this does not prevent its promotion. Received
// transactions form a partial order: if two candidates each have what the other lacks, there is no
// best one, and Remora refuses instead of ranking them.
//
// In a switchover the primary is alive, and all replicas catch up.
//
// Force only lifts refusals. If a choice is possible without it, that is the result. Otherwise the
// candidate wins whose refusals cost least.
func Choose(c *assess.Cluster, q Criteria) Choice {
	unforced := q
	unforced.Force, unforced.waived = false, nil
	if ch := choose(c, unforced); ch.Ok() || !q.mayWaiveAny() {
		return ch
	}
	return choose(c, q)
}

func choose(c *assess.Cluster, q Criteria) Choice {
	s := newSelection(c, q)
	ch := Choice{selection: s}
	sources := s.DataSources()
	if q.Kind != model.KindSwitchover {
		s.findDonors(sources)
	}
	for _, x := range s.All {
		x.Refusals = append(x.Refusals, s.refusalsOf(x, outdatedness)...)
		x.lacks = c.MissingDatabase(x.Addr, c.PrimaryAddr)
	}
	ch.judgeLag()
	s.judgeUsability()
	s.judgeDoubts()
	slices.SortStableFunc(s.All, s.ranking())
	for _, x := range s.All {
		if s.Eligible(x) {
			ch.Best = x
			break
		}
	}
	if ch.Best == nil {
		ch.refuseNoCandidate()
		return ch
	}
	ch.Wait = false // the lag of other replicas no longer matters
	ch.checkLossAndApplyForce(sources)
	return ch
}

// checkLossAndApplyForce finds the donor of the best candidate, and the transactions that would be
// lost.
func (ch *Choice) checkLossAndApplyForce(sources []*Candidate) {
	if ch.Request.Kind == model.KindFailover {
		ch.refuseDivergent(sources)
		ch.Donor = ch.Best.donor
		ch.wouldLose()
		ch.refuseLoss()
	}
	if ch.Request.mayWaiveAny() {
		ch.liftRefusals()
	}
}

// judgeLag decides about lag before anything is changed. If a candidate does not lag, the lagging
// ones are refused; if all of them lag, the policy decides. After a recovery has started, lag
// refuses nobody any more, but still lowers the rank. A doubted candidate is no such alternative.
func (ch *Choice) judgeLag() {
	inTime := false
	for _, x := range ch.All {
		x.judgeDelay(ch.maxLag().D())
		whole := x.serversAhead == 0 || ch.Policy.Durability != policy.SemiSync
		isPrompt := x.excessiveCatchUp == 0 && !x.applyTime.IsStalled() && x.Doubt == nil
		inTime = inTime || (isPrompt && whole && ch.Fits(x))
	}
	ch.refusesLag = !ch.Request.Open && (inTime || ch.Request.Kind == model.KindSwitchover ||
		ch.Policy.Lag.IfAllLagging == policy.WhenAllFail)
	for _, x := range ch.All {
		x.Late = inTime && x.excessiveCatchUp > 0 && x.Fresh()
		if refusals := ch.refusalsOf(x, lagging); len(refusals) > 0 {
			ch.Wait = ch.Wait || ch.Fits(x)
			x.Refusals = append(x.Refusals, refusals...)
		}
	}
}

var promotionOrder = map[policy.Promotion]int{policy.Must: 0, policy.Prefer: 1, policy.Neutral: 2, policy.PreferNot: 3,
	policy.MustNot: 4}

// IsPreferredTo reports whether the policy prefers a candidate to another one, and neither a doubt
// nor a loss speaks against that.
func (x *Candidate) IsPreferredTo(o *Candidate) bool {
	isWorse := x.serversAhead > o.serversAhead || x.Yields || (x.otherResults != nil && o.otherResults == nil)
	return promotionOrder[x.rule.Promotion] < promotionOrder[o.rule.Promotion] && !isWorse
}

// refuseDivergent refuses if two candidates each have what the other lacks.
func (ch *Choice) refuseDivergent(sources []*Candidate) {
	if !ch.TrustsHistories() {
		return
	}
	for n, a := range sources {
		for _, b := range sources[n+1:] {
			if a.Counted.Compare(b.Counted) == gtid.Divergent {
				ch.Refusals = append(ch.Refusals, *model.RefuseServer(a.Addr, "divergent", "%s", divergence(a, b)).
					Advising("run `remora failover`, and choose the new primary with --to. Transactions that exist only on the server that " +
						"you do not choose will be lost").Waivable())
			}
		}
	}
}

func divergence(a, b *Candidate) string {
	only := func(x, other *Candidate) assess.History {
		if part := other.Counted.Missing(x.Counted); !part.Empty() {
			return part
		}
		return x.Counted // positions in different logs cannot be subtracted
	}
	return fmt.Sprintf("%s and %s have diverged: only %s has %s, and only %s has %s", a.Addr, b.Addr, a.Addr, only(a, b), b.Addr,
		only(b, a))
}

// refuseNoCandidate refuses because no candidate is fit, with the reasons.
func (ch *Choice) refuseNoCandidate() {
	if target := ch.Request.Target; target != "" {
		if x := ch.Find(target); x != nil {
			ch.Refusals = append(ch.Refusals, x.Refusals...)
			return
		}
		sentence := fmt.Sprintf("%s is not a server of cluster %s", target, ch.Snapshot.Cluster)
		switch {
		case target == ch.PrimaryAddr:
			sentence = fmt.Sprintf("%s is already the primary", target)
		case ch.Policy.Server(target).Ignore:
			sentence = fmt.Sprintf("%s is excluded, because a rule in `policy.servers` sets `ignore: true`", target)
		}
		ch.Refusals = append(ch.Refusals, *model.RefuseServer(target, "target", "%s", sentence).
			Advising("choose one of the primary's replicas"))
		return
	}
	change := "start a replica, or make sure that the sidecars can connect to one"
	if len(ch.All) > 0 {
		change = "fix the listed problems on at least one server"
	}
	if ch.Wait {
		change += "; Remora will check again while the replicas catch up"
	}
	ch.Refusals = append(ch.Refusals, *model.Refuse("no_candidate", "no server in cluster %s can be promoted",
		ch.Snapshot.Cluster).Advising("%s", change))
	for _, x := range ch.All {
		ch.Refusals = append(ch.Refusals, x.Refusals...)
	}
}

// Eligible reports whether a candidate can be chosen.
func (s *selection) Eligible(x *Candidate) bool {
	return s.Fits(x) && (s.Request.Target == "" || s.Request.Target == x.Addr)
}

// Keep returns the choice for a candidate that an earlier decision has selected.
func (s *selection) Keep(a topology.Addr) Choice {
	ch := Choice{selection: s, Best: s.Find(a)}
	if ch.Best != nil && !s.Fits(ch.Best) {
		ch.Best = nil
	}
	if ch.Best != nil {
		ch.checkLossAndApplyForce(s.DataSources())
	}
	return ch
}

func (s *selection) Find(a topology.Addr) *Candidate {
	x, _ := xslices.Find(s.All, func(x *Candidate) bool { return x.Addr == a })
	return x
}

// DataSources are the candidates whose transactions count: readable, of this cluster, without
// filters, and without errant transactions unless these are tolerated.
func (s *selection) DataSources() []*Candidate {
	var list []*Candidate
	for _, x := range s.All {
		isIncomparable := x.foreign() || x.Refused(model.RulePosition)
		isIncomplete := x.Refused(model.RuleClone) || x.Refused(model.RuleFilters) || x.Refused(model.RuleForgotten)
		if !x.Fresh() || isIncomparable || isIncomplete {
			continue
		}
		if !x.Refused(model.RuleErrant) || s.Request.mayWaive(model.RuleErrant) {
			list = append(list, x)
		}
	}
	return list
}

// maxLag is how far a new primary may lag before the recovery starts.
func (s *selection) maxLag() policy.Duration {
	if s.Request.Kind == model.KindSwitchover {
		return s.Policy.Switchover.MaxLag
	}
	return s.Policy.Lag.Max
}

// judgeUsability refuses servers that could be promoted but not used. A switchover can wait
// until that has changed. A failover takes such a server if no other one is fit: the
// promotion removes the causes that it can.
func (s *selection) judgeUsability() {
	if s.Request.Open && s.Request.Kind == model.KindSwitchover {
		return // the promotion itself tests this, and is rolled back after a failure
	}
	unusable := map[*Candidate][]model.Refusal{}
	alternative := false
	for _, x := range s.All {
		unusable[x] = s.Unusable(x)
		alternative = alternative || (len(unusable[x]) == 0 && s.Eligible(x))
	}
	for _, x := range s.All {
		if list := unusable[x]; len(list) > 0 && (s.Request.Kind == model.KindSwitchover || alternative) {
			x.Refusals = append(x.Refusals, list[0])
		}
	}
}

// judgeDoubts puts a doubted candidate last, also if it has received more: the others fetch that
// from it. Only if they cannot does it keep its place, so that a doubt never prevents a failover.
func (s *selection) judgeDoubts() {
	for _, x := range s.All {
		x.Yields = x.Doubt != nil && slices.ContainsFunc(s.All, func(o *Candidate) bool {
			return o.Doubt == nil && o.serversAhead <= x.serversAhead && s.Fits(o)
		})
	}
}

// Unusable returns what would hinder the use of a candidate as the primary.
func (s *selection) Unusable(x *Candidate) []model.Refusal { return s.refusalsOf(x, usability) }

// ranking compares two candidates; negative puts a first. Candidates that could take over at once
// and without a loss come first, then those that the policy prefers.
func (s *selection) ranking() func(a, b *Candidate) int {
	home := s.Policy.Server(s.PrimaryAddr).DataCenter
	series := s.MostCommon(func(x *assess.Server) string { return x.Series })
	format := s.MostCommon(func(x *assess.Server) string { return x.BinlogFormat })
	return func(a, b *Candidate) int {
		return cmp.Or(assess.FalseFirst(!s.Fits(a), !s.Fits(b)),
			s.CompareCosts(a, b), assess.FalseFirst(a.Yields, b.Yields),
			assess.FalseFirst(a.Record.Held.Applier, b.Record.Held.Applier),
			assess.FalseFirst(a.Record.Manual.IsSuspended(), b.Record.Manual.IsSuspended()),
			assess.FalseFirst(a.Late, b.Late), cmp.Compare(a.resort, b.resort), cmp.Compare(a.serversAhead, b.serversAhead),
			assess.FalseFirst(a.otherResults != nil, b.otherResults != nil), assess.FalseFirst(a.hasFault, b.hasFault),
			assess.FalseFirst(a.applyTime.IsStalled(), b.applyTime.IsStalled()),
			cmp.Compare(a.excessiveCatchUp, b.excessiveCatchUp),
			cmp.Compare(promotionOrder[a.rule.Promotion], promotionOrder[b.rule.Promotion]),
			assess.FalseFirst(Crosses(home, a.rule.DataCenter), Crosses(home, b.rule.DataCenter)),
			cmp.Compare(len(a.lost), len(b.lost)),
			assess.FalseFirst(a.Series != series, b.Series != series),
			assess.FalseFirst(a.BinlogFormat != format, b.BinlogFormat != format),
			assess.FalseFirst(a.lacks != "", b.lacks != ""),
			assess.FalseFirst(!a.direct, !b.direct),
			cmp.Compare(a.fetch, b.fetch), // fetching transactions takes time
			cmp.Compare(a.applyTime.Longest, b.applyTime.Longest),
			assess.FalseFirst(!a.HasAppliedAll(), !b.HasAppliedAll()),
			cmp.Compare(a.Backlog(), b.Backlog()), // writes wait until it is applied
			cmp.Compare(a.Addr, b.Addr),
		)
	}
}

func (s *selection) List() []model.Candidate {
	list := make([]model.Candidate, len(s.All))
	for i, x := range s.All {
		list[i] = s.describe(x)
	}
	return list
}
