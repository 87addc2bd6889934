package promotion

import (
	"cmp"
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
	mayLoseDatabase                   // it lacks a database, which may be a local one of the primary
	undoesSetting                     // a state that a person has kept on purpose is gone
	losesTransactions                 // the newest transactions are lost
	losesRows                         // older rows or whole tables are lost
)

// override describes what happens if force lifts the refusal of a rule.
type override struct {
	cost   cost   // zero for a rule that does not depend on the candidate
	effect string // SERVER stands for the new primary
}

const (
	followsAnyway = "SERVER takes all writes, and the other servers replicate them"
	rowsMissing   = "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error"
	newestLost    = "transactions that SERVER has not received are lost, and servers that have them cannot follow it"
	cannotFollow  = "these replicas may stop replicating, and then serve no reads"
)

// overrides has an entry for each overridable promotion rule, and for other rules with an effect.
var overrides = map[string]override{
	"lag":                 {costsTime, "writes wait until SERVER has caught up"},
	"must_not":            {breaksPolicy, followsAnyway},
	"downtime":            {breaksPolicy, followsAnyway + ", and the downtime continues"},
	"data_center":         {breaksPolicy, followsAnyway},
	"region":              {breaksPolicy, followsAnyway},
	"version":             {harmsService, cannotFollow},
	"binlog_format":       {harmsService, cannotFollow},
	"semi_sync_plugin":    {harmsService, "commits wait for no replica, so the next failover can lose them"},
	"promotion":           {harmsService, "Remora tries SERVER again, and writes stay down while that fails"},
	"replication_account": {harmsService, "the other servers cannot replicate until the account is corrected"},
	"users":               {harmsService, "these users cannot write until their accounts are corrected"},
	"writes":              {harmsService, "Remora changes the settings and ends the sessions that block writes"},
	"too_few_replicas":    {harmsService, "commits wait only for the replicas that follow SERVER, or for none"},
	"durability": {harmsService, "acknowledged transactions that SERVER lacks are lost, and its commits wait " +
		"only for the replicas that can follow it"},
	"channels":         {undoesSetting, "no server receives the transactions of the other sources any more"},
	"delayed":          {undoesSetting, "SERVER applies its whole relay log, so its delayed data are gone"},
	"stopped_manually": {undoesSetting, "SERVER applies its whole relay log, so its earlier state is gone"},
	"outdated":         {losesTransactions, newestLost},
	"flavor":           {losesRows, "the other servers stop replicating, and serve no reads"},
	"filters":          {losesRows, rowsMissing},
	"incomplete":       {losesRows, rowsMissing},
	"empty":            {losesRows, rowsMissing},
	"binlog_filters":   {losesRows, "the other servers receive no more changes of the filtered databases"},
	"errant":           {losesRows, "its errant transactions can change or delete acknowledged rows on all servers"},

	"divergent":          {effect: newestLost},
	"known_loss":         {effect: newestLost},
	"alive":              {effect: "Remora fences the old primary, and its open transactions are lost"},
	"proxies":            {effect: "clients of these proxies can get errors"},
	"sources":            {effect: "SERVER does not replicate from the external source"},
	"privileged_session": {effect: "later writes of that client exist only on the old primary"},
	"hook":               {effect: "the hooks run, but cannot stop the recovery"},
	"primary_downtime":   {effect: "the downtime of the old primary continues"},
	"paused":             {effect: "the pause continues, so Remora repairs nothing after the failover"},
}

// DescribeOverridden gives a title and an effect to each refusal that a promotion overrides.
func DescribeOverridden(cluster string, promoted topology.Addr, list []model.Refusal) {
	catalogue.CompleteRefusals(cluster, list)
	for n, r := range list {
		list[n].Effect = catalogue.WithNames(cmp.Or(overrides[r.Rule].effect, followsAnyway), cluster, promoted)
	}
}

// LosesRows reports whether overriding a refusal can lose more than the newest transactions.
func LosesRows(r model.Refusal) bool { return overrides[r.Rule].cost == losesRows }

// costs lists what a forced promotion of a candidate costs, the worst first.
func (x *Candidate) costs() []cost {
	list := slices.Repeat([]cost{losesTransactions}, x.serversAhead)
	for _, r := range x.Refusals {
		list = append(list, overrides[r.Rule].cost)
	}
	if x.lacks != "" {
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
	return "choose another server, or name this one with `--to SERVER`. In that case, " + overrides["errant"].effect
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
