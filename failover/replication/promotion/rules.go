package promotion

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// promotionRule is a reason why a server cannot become primary.
type promotionRule struct {
	Name  string // the rule in the catalogue
	Check string // the check of a dry run that fails: a name in [PromotionChecks]
	phase phase
	// find returns the sentence of the refusal; nil: the rule allows the promotion.
	find func(s *selection, x *Candidate) *reason.Reason
	// remedy returns what helps if the remedy of the catalogue would not; it can be nil or empty.
	remedy func(s *selection, x *Candidate) string
}

// phase describes when a rule is evaluated: some rules depend on the results of others.
type phase int

const (
	eligibility phase = iota // depends on no other rule
	outdatedness
	lagging
	usability
)

// selection is the search for a new primary among all candidates.
type selection struct {
	*assess.Cluster
	Request    Criteria
	All        []*Candidate
	refusesLag bool // candidates that lag are refused, not only ranked lower
}

// refusalsOf lists the rules of a phase that forbid a promotion.
func (s *selection) refusalsOf(x *Candidate, p phase) []model.Refusal {
	var list []model.Refusal
	for _, r := range PromotionRules {
		if r.phase != p {
			continue
		}
		if sentence := r.find(s, x); sentence != nil {
			subject := catalogue.OfRule(r.Name)
			remedy := phrase.Clause(subject.Remedy)
			if r.remedy != nil {
				remedy = cmp.Or(r.remedy(s, x), remedy)
			}
			list = append(list, model.Refusal{
				Rule: r.Name, Subject: x.Addr, Message: sentence.String(), Overridable: subject.IsWaivable,
				Remedy: catalogue.WithNames(remedy, s.Snapshot.Cluster, x.Addr),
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

// PromotionChecks are the questions of a dry run, in the order of its output.
var PromotionChecks = []PromotionCheck{
	{"candidate reachable", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s was last seen %s", x.Addr, s.Ago(x.ReadAt))
	}},
	{"candidate replicates directly", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s replicates from %s, and both threads are running", x.Addr, s.PrimaryAddr)
	}},
	{"lag", func(s *selection, x *Candidate) string {
		if x.applyTime.IsMeasured {
			return fmt.Sprintf("%s needs about %s to apply its relay log; writes are paused when that is at most %s",
				x.Addr, phrase.Duration(x.applyTime.Longest), s.Policy.Switchover.MaxLag)
		}
		if !x.lagKnown {
			return fmt.Sprintf("%s does not report its lag", x.Addr)
		}
		return fmt.Sprintf("%s is lagging by %s (limit: %s)", x.Addr, phrase.Duration(x.lag), s.Policy.Switchover.MaxLag)
	}},
	{"GTID", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s received all transactions up to %s", x.Addr, x.Progress())
	}},
	{"binary log", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s writes all replicated transactions to its binary log (binlog_format=%s)", x.Addr, x.BinlogFormat)
	}},
	{"version", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s runs %s, and at least half of the other replicas can replicate from that version", x.Addr, x.Version)
	}},
	{"complete data", func(s *selection, x *Candidate) string {
		if why := s.WhyTablesAreUnknown(x.Server); why != nil {
			return "Remora could not compare the names of the tables: " + why.String()
		}
		return fmt.Sprintf("%s has all data from %s or can still catch up", x.Addr, s.PrimaryAddr)
	}},
	{"no errant transactions", func(s *selection, x *Candidate) string {
		if !x.Errant.Empty() {
			return fmt.Sprintf("%s has errant transactions, but they do not prevent its promotion", x.Addr)
		}
		return fmt.Sprintf("%s has no errant transactions relative to primary %s", x.Addr, s.PrimaryAddr)
	}},
	{"promotion rule", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s has promotion rule %s", x.Addr, x.rule.Promotion)
	}},
	{"data center", func(s *selection, x *Candidate) string {
		if x.resort > 0 {
			return fmt.Sprintf("%s is in a different data center or region than %s; the policy allows this as a last resort",
				x.Addr, s.PrimaryAddr)
		}
		return fmt.Sprintf("%s is in a data center and region where the policy allows a primary", x.Addr)
	}},
	{"writes", func(s *selection, x *Candidate) string {
		if s.RecentTest(x.Addr) == nil {
			return fmt.Sprintf("Remora has not run a login test on %s, but has seen nothing that would block writes", x.Addr)
		}
		return fmt.Sprintf("Remora can log in to %s, and nothing is blocking writes", x.Addr)
	}},
	{"wait count", func(s *selection, x *Candidate) string {
		if s.Policy.Durability != policy.SemiSync {
			return "the policy uses asynchronous replication, so commits do not wait for acknowledgements"
		}
		return fmt.Sprintf("%s will wait for %s", x.Addr, phrase.Count(s.WaitCount(x.Server), "acknowledgement"))
	}},
}

// Checks answers the questions for the chosen candidate. If no candidate is fit, it answers them
// for the requested one or for the first one.
func (s *selection) Checks(ch *Choice) []assess.Precondition {
	x := ch.Best
	for _, o := range s.All {
		if x == nil && (s.Request.Target == "" || s.Request.Target == o.Addr) {
			x = o
		}
	}
	if x == nil {
		return []assess.Precondition{assess.FailedCheck("candidate reachable", ch.Refusals[0])}
	}
	var list []assess.Precondition
	for _, q := range PromotionChecks {
		failed := false
		for _, r := range x.Refusals {
			if CheckOf(r.Rule) == q.Name {
				list, failed = append(list, assess.FailedCheck(q.Name, r)), true
			}
		}
		if !failed {
			list = append(list, assess.MetCheck(q.Name, q.met(s, x)))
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

// Violation returns the reason why a server violates a rule, whether it is a candidate or not; nil
// if it does not. The rule must not depend on a request or on other candidates.
func Violation(c *assess.Cluster, s *assess.Server, rule string) *reason.Reason {
	r, _ := xslices.Find(PromotionRules, func(r promotionRule) bool { return r.Name == rule })
	return r.find(&selection{Cluster: c}, &Candidate{Server: s})
}
