package promotion

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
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

// costOf has an entry for each promotion rule that force can override.
var costOf = map[string]cost{
	"lag":                 costsTime,
	"must_not":            breaksPolicy,
	"downtime":            breaksPolicy,
	"data_center":         breaksPolicy,
	"region":              breaksPolicy,
	"version":             harmsService,
	"binlog_format":       harmsService,
	"semi_sync_plugin":    harmsService,
	"promotion":           harmsService,
	"replication_account": harmsService,
	"users":               harmsService,
	"writes":              harmsService,
	"too_few_replicas":    harmsService,
	"durability":          harmsService,
	"doubted":             mayLoseDatabase,
	"channels":            undoesSetting,
	"delayed":             undoesSetting,
	"stopped_manually":    undoesSetting,
	"outdated":            losesTransactions,
	"flavor":              losesRows,
	"filters":             losesRows,
	"incomplete":          losesRows,
	"empty":               losesRows,
	"binlog_filters":      losesRows,
	"errant":              losesRows,
}

// DescribeOverridden gives a title and an effect to each refusal that a promotion overrides.
func DescribeOverridden(cluster string, promoted topology.Addr, list []model.Refusal) {
	catalogue.CompleteRefusals(cluster, list)
	for n, r := range list {
		list[n].Effect = catalogue.WithNames(cmp.Or(catalogue.OfRule(r.Rule).Effect,
			"SERVER takes all writes, and the other servers replicate them"), cluster, promoted)
	}
}

// LosesRows reports whether overriding a refusal can lose more than the newest transactions.
func LosesRows(r model.Refusal) bool { return costOf[r.Rule] == losesRows }

// costs lists what a forced promotion of a candidate costs, the worst first.
func (x *Candidate) costs() []cost {
	list := slices.Repeat([]cost{losesTransactions}, x.serversAhead)
	for _, r := range x.Refusals {
		list = append(list, costOf[r.Rule])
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

// nameErrant is the remedy for errant transactions if a forced request does not name the server.
func nameErrant(s *selection, x *Candidate) string {
	if !s.Request.Force || s.isNamed(x) {
		return ""
	}
	return fmt.Sprintf("choose another server, or name this one with `--to SERVER`. In that case, %s",
		catalogue.OfRule(model.RuleErrant).Effect)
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
