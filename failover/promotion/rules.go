package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// behind says that `o` certainly lacks transactions that `x` has executed, so that it could not
// follow `x` without GTID. In a switchover, all replicas catch up.
func (s *selection) behind(o *Candidate, x *Candidate) string {
	if s.Request.Kind == failover.KindSwitchover || !x.Inst.Fresh() {
		return ""
	}
	src := facts.ChannelByPosition(s.Facts, x.Inst, s.PrimaryAddr)
	if src == nil || o.received.Log.Compare(src.AppliedTo) != gtid.Behind {
		return ""
	}
	return fmt.Sprintf("%s received up to %s, and %s has executed up to %s: without GTID it cannot fetch the rest there",
		o.Addr(), o.received, x.Addr(), src.AppliedTo)
}

func (s *selection) candidate(i *topology.Instance) *Candidate {
	x := &Candidate{Inst: i, St: i.State, rule: s.Policy.Server(i.Addr), errant: s.Errant(i)}
	if x.St == nil {
		x.St = &topology.State{}
	}
	x.received = s.Received(i)
	x.Counted = x.received
	if toleratesErrant(s.Facts, s.Request) && !x.errant.Empty() {
		x.Counted = s.Position(x.St, x.St.Received().Subtract(x.errant))
	}
	x.backlog = x.St.MissingFrom(x.St.Received(), x.St.Executed).Count()
	x.lag, x.lagKnown = facts.ApplyLag(s.Facts, x.St)
	x.direct = s.Snapshot.ChannelTo(i, s.PrimaryAddr) != nil
	// A place that the policy allows only as the last resort lowers the rank.
	home := s.Policy.Server(s.PrimaryAddr)
	if Crosses(home.DataCenter, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.LastResort {
		x.resort = 1
	}
	if Crosses(home.Region, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.LastResort {
		x.resort = 2
	}
	return x
}

// cannotFollow lists the readable replicas that could not replicate from x, or that lack
// transactions which x has purged. Without GTID, they lack transactions that x has executed.
func (s *selection) cannotFollow(x *Candidate) []topology.Addr {
	var lost []topology.Addr
	for _, o := range s.All {
		if o != x && canBeMoved(s.Facts, o) && x.Inst.Fresh() &&
			(facts.WhyCannotFollow(s.Facts, x.Inst, o.Inst) != "" || s.behind(o, x) != "") {
			lost = append(lost, o.Addr())
		}
	}
	return lost
}

// describe lists what determines the rank of a candidate.
func (s *selection) describe(x *Candidate) failover.Candidate {
	c := failover.Candidate{Addr: x.Addr(), Eligible: x.Fits(s.Request.Forced), Refusals: x.Refusals}
	if !c.Eligible {
		return c
	}
	switch {
	case s.Request.Kind == failover.KindSwitchover:
	case x.donor != nil:
		c.Rank = append(c.Rank, fmt.Sprintf("fetches from %s what it has not received", x.donor.Addr()))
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
	c.Rank = append(c.Rank, "version "+x.St.Version)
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

// Eligible says that a candidate can be chosen.
func (s *selection) Eligible(x *Candidate) bool {
	return x.Fits(s.Request.Forced) && (s.Request.Target == "" || s.Request.Target == x.Addr())
}

// Keep returns the choice for a candidate that an earlier decision has selected.
func (s *selection) Keep(a topology.Addr) Choice {
	ch := Choice{selection: s, Best: s.Find(a)}
	if ch.Best != nil && !ch.Best.Fits(s.Request.Forced) {
		ch.Best = nil
	}
	if ch.Best != nil {
		ch.weigh(s.DataSources())
	}
	return ch
}

func (s *selection) Find(a topology.Addr) *Candidate {
	for _, x := range s.All {
		if x.Addr() == a {
			return x
		}
	}
	return nil
}

// DataSources are the candidates whose transactions count: readable, of this cluster, without
// filters, and without errant transactions unless these are tolerated.
func (s *selection) DataSources() []*Candidate {
	var list []*Candidate
	for _, x := range s.All {
		excluded := x.foreign() || x.Refused("clone") || x.Refused("position") || x.Refused("filters") ||
			x.Refused("forgotten")
		if x.Inst.Fresh() && !excluded && (!x.Refused("errant") || s.Request.Forced) {
			list = append(list, x)
		}
	}
	return list
}

// maxLag is how far a new primary may lag before the recovery starts.
func (s *selection) maxLag() policy.Duration {
	if s.Request.Kind == failover.KindSwitchover {
		return s.Policy.Switchover.MaxLag
	}
	return s.Policy.Lag.Max
}

// judgeUsability refuses instances that could be promoted but not used. A switchover can wait
// until that has changed. A failover takes such an instance if no other one is fit: the
// promotion removes the causes that it can.
func (s *selection) judgeUsability() {
	if s.Request.Open && s.Request.Kind == failover.KindSwitchover {
		return // the promotion itself tests this, and is rolled back after a failure
	}
	unusable := map[*Candidate][]failover.Refusal{}
	alternative := false
	for _, x := range s.All {
		unusable[x] = s.refusals(x, usability)
		alternative = alternative || len(unusable[x]) == 0 && s.Eligible(x)
	}
	for _, x := range s.All {
		if list := unusable[x]; len(list) > 0 && (s.Request.Kind == failover.KindSwitchover || alternative) {
			x.Refusals = append(x.Refusals, list[0])
		}
	}
}

// ranking compares two candidates; negative puts a first. Candidates that could take over at once
// and without a loss come first, then those that the policy prefers.
func (s *selection) ranking() func(a, b *Candidate) int {
	home := s.Policy.Server(s.PrimaryAddr).DataCenter
	series, format := facts.MostCommon(s.Facts, facts.ReleaseSeries), facts.MostCommon(s.Facts,
		func(st *topology.State) string { return st.BinlogFormat })
	return func(a, b *Candidate) int {
		return cmp.Or(
			facts.FalseFirst(!a.Fits(s.Request.Forced), !b.Fits(s.Request.Forced)),
			facts.FalseFirst(a.Late, b.Late),
			cmp.Compare(a.resort, b.resort),
			cmp.Compare(a.level, b.level),
			cmp.Compare(a.slow, b.slow),
			facts.FalseFirst(a.Inst != s.CoPrimary, b.Inst != s.CoPrimary), // in a ring, prefer the other primary: that ends the ring
			cmp.Compare(promotionOrder[a.rule.Promotion], promotionOrder[b.rule.Promotion]),
			facts.FalseFirst(Crosses(home, a.rule.DataCenter), Crosses(home, b.rule.DataCenter)),
			cmp.Compare(len(a.lost), len(b.lost)),
			facts.FalseFirst(facts.ReleaseSeries(a.St) != series, facts.ReleaseSeries(b.St) != series),
			facts.FalseFirst(a.St.BinlogFormat != format, b.St.BinlogFormat != format),
			facts.FalseFirst(!a.direct, !b.direct),
			facts.FalseFirst(a.donor != nil, b.donor != nil), // fetching transactions takes time
			cmp.Compare(a.fetch, b.fetch),
			cmp.Compare(a.lag, b.lag),
			facts.FalseFirst(!facts.HasAppliedAll(s.Facts, a.St), !facts.HasAppliedAll(s.Facts, b.St)),
			cmp.Compare(a.backlog, b.backlog), // writes wait until it is applied
			cmp.Compare(a.Addr(), b.Addr()),
		)
	}
}

func (s *selection) List() []failover.Candidate {
	list := make([]failover.Candidate, len(s.All))
	for i, x := range s.All {
		list[i] = s.describe(x)
	}
	return list
}

// findDonors finds for each candidate the donor of what it lacks, and counts the instances that
// have received transactions which it would lack even then.
func (s *selection) findDonors(sources []*Candidate) {
	for _, x := range s.All {
		if x.donor = s.PickDonor(x, sources); x.donor != nil {
			x.fetch = x.Counted.Missing(x.donor.Counted).Set.Count()
		}
		for _, o := range sources {
			if o == x || o.Counted.Compare(x.Counted) != gtid.Ahead {
				continue
			}
			if x.donor == nil || o.Counted.Compare(x.donor.Counted) == gtid.Ahead {
				x.level++
			}
		}
	}
}

// PickDonor finds the instance that can send x the most of what it lacks; of equal ones the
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
			o.Counted.Compare(donor.Counted) == gtid.Equal && quicker(o, donor) {
			donor = o
		}
	}
	return donor
}

// serves says that x can replicate from a donor until it has all that the donor received. The donor
// sends what it has applied, so it must be able to apply the rest. The donor's own positioning does
// not matter if its log has GTIDs.
func (s *selection) serves(donor *Candidate, x *Candidate) bool {
	logs := donor.St.LogBin && donor.St.LogReplicaUpdates && (donor.St.GTIDMode == "ON" || !donor.Refused("gtid"))
	return logs && !donor.Refused("sql_error") && !donor.Refused("filters") && !donor.Refused("binlog_filters") &&
		!facts.Delayed(donor.St) && donor.errant.Empty() && s.Compatible(donor.St, x.St) &&
		facts.LacksForever(s.Facts, donor.St, x.St).Empty()
}

// Rule is a reason why Remora refuses something. A [Refusal] names its rule.
type Rule struct {
	Name        string `json:"name"`
	Overridable bool   `json:"overridable,omitempty"` // a forced request continues in spite of it
	Title       string `json:"title"`                 // at most twelve words; SUBJECT stands for a server
	Meaning     string `json:"meaning"`
	Remedy      string `json:"remedy"`            // what the operator can do; CLUSTER and INSTANCE stand for names
	Command     string `json:"command,omitempty"` // the command for Remedy, with the same placeholders
}

// WithNames replaces the placeholders CLUSTER and INSTANCE.
func WithNames(text, cluster string, instance topology.Addr) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "CLUSTER", cluster), "INSTANCE", string(instance))
}

var rulesByName = sync.OnceValue(func() map[string]Rule {
	byName := map[string]Rule{}
	for _, r := range Rules() {
		byName[r.Name] = r
	}
	return byName
})

// CompleteRefusals gives each refusal the title of its rule, and the command unless it has its own.
func CompleteRefusals(cluster string, list []failover.Refusal) {
	for n := range list {
		r, rule := &list[n], rulesByName()[list[n].Rule]
		r.Title = phrase.Title(rule.Title, cmp.Or(string(r.Subject), "The server"))
		if r.Command == "" && cluster != "" && (r.Subject != "" || !strings.Contains(rule.Command, "INSTANCE")) {
			r.Command = WithNames(rule.Command, cluster, r.Subject)
		}
	}
}

// Rules lists all rules, sorted by name, with sentences for operators.
func Rules() []Rule {
	list := slices.Clone(otherRules)
	for _, r := range PromotionRules {
		list = append(list, r.Rule)
	}
	for i := range list {
		list[i].Remedy = phrase.Sentence(list[i].Remedy)
	}
	slices.SortFunc(list, func(a, b Rule) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// promotionRule is a reason why an instance cannot become primary.
type promotionRule struct {
	Rule
	Check string // the check of a dry run that fails: a name in [PromotionChecks]
	phase phase
	// find returns the sentence of the refusal; empty: the rule allows the promotion.
	find func(s *selection, x *Candidate) string
}

// phase says when a rule is evaluated: some rules depend on the results of others.
type phase int

const (
	eligibility phase = iota // depends on no other rule
	outdatedness
	lagging
	usability
)

// selection is the search for a new primary among all candidates.
type selection struct {
	*facts.Facts
	Request    Criteria
	All        []*Candidate
	refusesLag bool // candidates that lag are refused, not only ranked lower
}

// refusals lists the rules of a phase that forbid a promotion.
func (s *selection) refusals(x *Candidate, p phase) []failover.Refusal {
	var list []failover.Refusal
	for _, r := range PromotionRules {
		if r.phase != p {
			continue
		}
		if sentence := r.find(s, x); sentence != "" {
			list = append(list, failover.Refusal{
				Rule: r.Name, Subject: x.Addr(), Message: sentence, Remedy: WithNames(r.Remedy, s.Snapshot.Cluster, x.Addr()),
				Overridable: r.Overridable,
			})
		}
	}
	return list
}

// PromotionCheck is a question that a dry run answers about a candidate.
type PromotionCheck struct {
	Name string
	met  func(s *selection, x *Candidate) string // the answer if no rule forbids the promotion
}

var PromotionChecks = []PromotionCheck{
	{"candidate reachable", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s was read %s", x.Addr(), s.Ago(x.Inst.ReadAt))
	}},
	{"candidate replicates directly", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s replicates from %s, both threads run", x.Addr(), s.PrimaryAddr)
	}},
	{"lag", func(s *selection, x *Candidate) string {
		if !x.lagKnown {
			return fmt.Sprintf("%s does not report its lag", x.Addr())
		}
		return fmt.Sprintf("%s lags by %s, at most %s", x.Addr(), phrase.Duration(x.lag), s.Policy.Switchover.MaxLag)
	}},
	{"GTID", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s received all transactions up to %s", x.Addr(), x.received)
	}},
	{"binary log", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s logs all that it replicates, in format %s", x.Addr(), x.St.BinlogFormat)
	}},
	{"version", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s runs %s, the others can follow", x.Addr(), x.St.Version)
	}},
	{"complete data", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s has all data of %s, or can still receive them", x.Addr(), s.PrimaryAddr)
	}},
	{"no errant transactions", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s has nothing that primary %s did not write", x.Addr(), s.PrimaryAddr)
	}},
	{"promotion rule", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s has promotion rule %s", x.Addr(), x.rule.Promotion)
	}},
	{"data centre", func(s *selection, x *Candidate) string {
		if x.resort > 0 {
			return fmt.Sprintf("%s is in another data centre or region than %s, as the last resort", x.Addr(), s.PrimaryAddr)
		}
		return fmt.Sprintf("promoting %s crosses no border that the policy forbids", x.Addr())
	}},
	{"writes", func(s *selection, x *Candidate) string {
		if s.Tested(x.Addr()) == nil {
			return fmt.Sprintf("nothing is known to prevent writes to %s; no login was tested", x.Addr())
		}
		return fmt.Sprintf("Remora can log in to %s, and nothing prevents writes there", x.Addr())
	}},
	{"wait count", func(s *selection, x *Candidate) string {
		if s.Policy.Durability != policy.SemiSync {
			return "durability is async: commits wait for no acknowledgement"
		}
		return fmt.Sprintf("%s will wait for %d", x.Addr(), s.WaitCount(x.Inst))
	}},
}

// Checks answers the questions for the chosen candidate. If no candidate is fit, it answers them
// for the requested one or for the first one.
func (s *selection) Checks(ch *Choice) []facts.Precondition {
	x := ch.Best
	for _, o := range s.All {
		if x == nil && (s.Request.Target == "" || s.Request.Target == o.Addr()) {
			x = o
		}
	}
	if x == nil {
		return []facts.Precondition{facts.FailedCheck("candidate reachable", ch.Refusals[0])}
	}
	var list []facts.Precondition
	for _, q := range PromotionChecks {
		failed := false
		for _, r := range x.Refusals {
			if CheckOf(r.Rule) == q.Name {
				list, failed = append(list, facts.FailedCheck(q.Name, r)), true
			}
		}
		if !failed {
			list = append(list, facts.MetCheck(q.Name, "%s", q.met(s, x)))
		}
	}
	return list
}

// CheckOf names the check that a promotion rule belongs to.
func CheckOf(rule string) string {
	for _, r := range PromotionRules {
		if r.Name == rule {
			return r.Check
		}
	}
	return ""
}

// beginsSwitchover says that a switchover is requested and has not started.
func (s *selection) beginsSwitchover() bool {
	return s.Request.Kind == failover.KindSwitchover && !s.Request.Open
}

// countLost counts the readable replicas, including x, and those that could not replicate from x. A
// few unusual replicas never prevent a promotion.
func (s *selection) countLost(x *Candidate, cannotFollow func(*Candidate) bool) (lost, of int) {
	if !x.Inst.Fresh() {
		return 0, 0
	}
	for _, o := range s.All {
		if o != x && !canBeMoved(s.Facts, o) {
			continue
		}
		of++
		if o != x && cannotFollow(o) {
			lost++
		}
	}
	return lost, of
}

// acknowledging lists the readable replicas that can acknowledge writes of x. `behind` says why
// others cannot follow x.
func (s *selection) acknowledging(x *Candidate) (list []topology.Addr, behind []string) {
	for _, o := range s.All {
		if o != x && o.Inst.Fresh() && facts.Delayed(o.St) {
			behind = append(behind, fmt.Sprintf("%s is delayed, so it does not count", o.Addr()))
			continue
		}
		if o == x || !canBeMoved(s.Facts, o) || s.LeftAlone(o.Inst) || !facts.CanAcknowledge(o.St) ||
			!x.St.Executed.Contains(o.errant) {
			continue
		}
		if words := cmp.Or(facts.WhyCannotFollow(s.Facts, x.Inst, o.Inst), s.behind(o, x)); words != "" {
			behind = append(behind, words)
			continue
		}
		list = append(list, o.Addr())
	}
	return list, behind
}
