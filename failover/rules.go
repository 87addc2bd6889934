package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Rule is a reason why Remora refuses something. A [Refusal] names its rule.
type Rule struct {
	Name        string `json:"name"`
	Overridable bool   `json:"overridable,omitempty"` // a forced request continues in spite of it
	Title       string `json:"title"`                 // at most twelve words; SUBJECT stands for a server
	Meaning     string `json:"meaning"`
	Remedy      string `json:"remedy"`            // what the operator can do; CLUSTER and INSTANCE stand for names
	Command     string `json:"command,omitempty"` // the command for Remedy, with the same placeholders
}

// withNames replaces the placeholders CLUSTER and INSTANCE.
func withNames(text, cluster string, instance topology.Addr) string {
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
func CompleteRefusals(cluster string, list []Refusal) {
	for n := range list {
		r, rule := &list[n], rulesByName()[list[n].Rule]
		r.Title = phrase.Title(rule.Title, cmp.Or(string(r.Subject), "The server"))
		if r.Command == "" && cluster != "" && (r.Subject != "" || !strings.Contains(rule.Command, "INSTANCE")) {
			r.Command = withNames(rule.Command, cluster, r.Subject)
		}
	}
}

// Rules lists all rules, sorted by name, with sentences for operators.
func Rules() []Rule {
	list := slices.Clone(otherRules)
	for _, r := range promotionRules {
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
	check string // the check of a dry run that fails: a name in [promotionChecks]
	phase phase
	// find returns the sentence of the refusal; empty: the rule allows the promotion.
	find func(s *selection, x *candidate) string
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
	*facts
	request    criteria
	all        []*candidate
	refusesLag bool // candidates that lag are refused, not only ranked lower
}

// refusals lists the rules of a phase that forbid a promotion.
func (s *selection) refusals(x *candidate, p phase) []Refusal {
	var list []Refusal
	for _, r := range promotionRules {
		if r.phase != p {
			continue
		}
		if sentence := r.find(s, x); sentence != "" {
			list = append(list, Refusal{
				Rule: r.Name, Subject: x.addr(), Message: sentence, Remedy: withNames(r.Remedy, s.Snapshot.Cluster, x.addr()),
				Overridable: r.Overridable,
			})
		}
	}
	return list
}

// promotionCheck is a question that a dry run answers about a candidate.
type promotionCheck struct {
	name string
	met  func(s *selection, x *candidate) string // the answer if no rule forbids the promotion
}

var promotionChecks = []promotionCheck{
	{"candidate reachable", func(s *selection, x *candidate) string {
		return fmt.Sprintf("%s was read %s", x.addr(), s.Ago(x.inst.ReadAt))
	}},
	{"candidate replicates directly", func(s *selection, x *candidate) string {
		return fmt.Sprintf("%s replicates from %s, both threads run", x.addr(), s.PrimaryAddr)
	}},
	{"lag", func(s *selection, x *candidate) string {
		if !x.lagKnown {
			return fmt.Sprintf("%s does not report its lag", x.addr())
		}
		return fmt.Sprintf("%s lags by %s, at most %s", x.addr(), phrase.Duration(x.lag), s.Policy.Switchover.MaxLag)
	}},
	{"GTID", func(_ *selection, x *candidate) string {
		return fmt.Sprintf("%s received all transactions up to %s", x.addr(), x.received)
	}},
	{"binary log", func(_ *selection, x *candidate) string {
		return fmt.Sprintf("%s logs all that it replicates, in format %s", x.addr(), x.st.BinlogFormat)
	}},
	{"version", func(_ *selection, x *candidate) string {
		return fmt.Sprintf("%s runs %s, the others can follow", x.addr(), x.st.Version)
	}},
	{"complete data", func(s *selection, x *candidate) string {
		return fmt.Sprintf("%s has all data of %s, or can still receive them", x.addr(), s.PrimaryAddr)
	}},
	{"no errant transactions", func(s *selection, x *candidate) string {
		return fmt.Sprintf("%s has nothing that primary %s did not write", x.addr(), s.PrimaryAddr)
	}},
	{"promotion rule", func(_ *selection, x *candidate) string {
		return fmt.Sprintf("%s has promotion rule %s", x.addr(), x.rule.Promotion)
	}},
	{"data centre", func(s *selection, x *candidate) string {
		if x.resort > 0 {
			return fmt.Sprintf("%s is in another data centre or region than %s, as the last resort", x.addr(), s.PrimaryAddr)
		}
		return fmt.Sprintf("promoting %s crosses no border that the policy forbids", x.addr())
	}},
	{"writes", func(s *selection, x *candidate) string {
		if s.tested(x.addr()) == nil {
			return fmt.Sprintf("nothing is known to prevent writes to %s; no login was tested", x.addr())
		}
		return fmt.Sprintf("Remora can log in to %s, and nothing prevents writes there", x.addr())
	}},
	{"wait count", func(s *selection, x *candidate) string {
		if s.Policy.Durability != policy.SemiSync {
			return "durability is async: commits wait for no acknowledgement"
		}
		return fmt.Sprintf("%s will wait for %d", x.addr(), s.waitCount(x.inst))
	}},
}

// checks answers the questions for the chosen candidate. If no candidate is fit, it answers them
// for the requested one or for the first one.
func (s *selection) checks(ch *choice) []precondition {
	x := ch.best
	for _, o := range s.all {
		if x == nil && (s.request.target == "" || s.request.target == o.addr()) {
			x = o
		}
	}
	if x == nil {
		return []precondition{failedCheck("candidate reachable", ch.refusals[0])}
	}
	var list []precondition
	for _, q := range promotionChecks {
		failed := false
		for _, r := range x.refusals {
			if checkOf(r.Rule) == q.name {
				list, failed = append(list, failedCheck(q.name, r)), true
			}
		}
		if !failed {
			list = append(list, metCheck(q.name, "%s", q.met(s, x)))
		}
	}
	return list
}

// checkOf names the check that a promotion rule belongs to.
func checkOf(rule string) string {
	for _, r := range promotionRules {
		if r.Name == rule {
			return r.check
		}
	}
	return ""
}
