package promotion

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// rule is a reason why a server cannot become primary, with all that Remora knows about it.
type rule struct {
	model.Problem
	check string // the check of a dry run that fails: a name in [PromotionChecks]
	phase phase
	cost  cost // of a waiver; it ranks the candidates of a forced request
	// find returns the sentence of the refusal; nil: the rule allows the promotion.
	find func(s *selection, x *Candidate) *reason.Reason
	// page is the part of the manual to which Remedy refers; it can be empty.
	page string
	// remedy returns what helps if Remedy would not; it can be nil or empty.
	remedy func(s *selection, x *Candidate) (text, page string)
}

// rules are all reasons why a server cannot become primary. Decisions and dry runs use them, and
// list refusals in this order.
var rules = slices.Concat(replicaRules, excludedRules, dataRules, serviceRules, progressRules, usabilityRules)

// Problems returns the entries of the rules for the catalogue.
func Problems() []model.Problem {
	return xslices.Map(rules, func(r rule) model.Problem {
		r.Remedy += phrase.When(r.page != "", " See %s.", r.page)
		return r.Problem
	})
}

// ruleOf returns the rule with a code; the zero value if there is none.
func ruleOf(code string) rule {
	r, _ := xslices.Find(rules, func(r rule) bool { return r.Rule == code })
	return r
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
	for _, r := range rules {
		if r.phase != p {
			continue
		}
		if sentence := r.find(s, x); sentence != nil {
			list = append(list, s.refusalOf(&r, x, sentence))
		}
	}
	return list
}

func (s *selection) refusalOf(r *rule, x *Candidate, why *reason.Reason) model.Refusal {
	no := model.Refusal{Rule: r.Rule, Subject: x.Addr, Message: why.String(), Overridable: r.IsWaivable}
	var text, page string
	if r.remedy != nil {
		text, page = r.remedy(s, x)
	}
	if text == "" {
		text, page, no.AdvisesCommand = phrase.Clause(r.Remedy), r.page, true
	}
	no.Remedy = model.WithNames(text, s.Snapshot.Cluster, x.Addr)
	return *no.Seeing(page)
}

// Violation returns the reason why a server violates a rule, whether it is a candidate or not; nil
// if it does not. The rule must not depend on a request or on other candidates.
func Violation(c *assess.Cluster, s *assess.Server, code string) *reason.Reason {
	return ruleOf(code).find(&selection{Cluster: c}, &Candidate{Server: s})
}

// beginsSwitchover reports whether a switchover is requested and has not started.
func (s *selection) beginsSwitchover() bool {
	return s.Request.Kind == model.KindSwitchover && !s.Request.Open
}
