package promotion

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
)

// cost orders the consequences of overridden refusals. A higher one is worse.
type cost int

const (
	costsTime         cost = iota + 1 // writes return later
	breaksPolicy                      // a person has excluded the server
	harmsService                      // clients or replicas cannot use the new primary
	mayLoseDatabase                   // it is doubted, or lacks a database that may be a local one of the primary
	undoesSetting                     // a state that a person has kept on purpose is gone
	losesTransactions                 // the newest transactions are lost
	losesRows                         // older rows or whole tables are lost
)

// LosesRows reports whether overriding a refusal can lose more than the newest transactions.
func LosesRows(r model.Refusal) bool { return ruleOf(r.Rule).cost == losesRows }

// costs lists what a forced promotion of a candidate costs, the worst first.
func (x *Candidate) costs() []cost {
	list := slices.Repeat([]cost{losesTransactions}, x.serversAhead)
	for _, r := range x.Refusals {
		list = append(list, ruleOf(r.Rule).cost)
	}
	if x.lacks != "" || x.Doubt != nil {
		list = append(list, mayLoseDatabase)
	}
	slices.Sort(list)
	slices.Reverse(list)
	return list
}

// CompareCosts is negative if force costs less for a than for b. It is zero without force.
func (s *selection) CompareCosts(a, b *Candidate) int {
	if !s.Request.mayWaiveAny() {
		return 0
	}
	return slices.Compare(a.costs(), b.costs())
}

// isNamed reports whether an operator has named the candidate as the new primary.
func (s *selection) isNamed(x *Candidate) bool {
	if s.Request.Target == x.Addr {
		return true
	}
	return s.IsBeingPromoted(x.Addr) && s.Intent.Chosen
}

// liftRefusals moves the refusals that a forced request overrides to Overridden. Between diverged
// servers, the operator must choose which transactions are lost.
func (ch *Choice) liftRefusals() {
	ch.Overridden, ch.Wait = slices.Clone(ch.Best.Refusals), false
	var remaining []model.Refusal
	for _, r := range ch.Refusals {
		needsName := r.Rule == model.RuleDivergent && ch.Request.Target == ""
		if needsName || !ch.Request.mayWaive(r.Rule) {
			remaining = append(remaining, r)
		} else {
			ch.Overridden = append(ch.Overridden, r)
		}
	}
	ch.Refusals = remaining
}
