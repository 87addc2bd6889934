package model

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// Waived are the codes of the rules that a command has listed and a person has confirmed. All other
// rules apply until the recovery ends, also after a second fault.
type Waived []string

// AllRules is waived by a recovery that completes what a person has done without a leader.
const AllRules = "all"

// Has reports whether one of the rules is waived.
func (w Waived) Has(rules ...string) bool {
	return slices.ContainsFunc(w, func(rule string) bool { return rule == AllRules || slices.Contains(rules, rule) })
}

// With returns a list that also has the rules of the refusals.
func (w Waived) With(refusals ...Refusal) Waived {
	for _, r := range refusals {
		if !slices.Contains(w, r.Rule) {
			w = append(slices.Clip(w), r.Rule)
		}
	}
	return w
}

// AllowsFewerAcknowledgers reports whether the new primary may wait for fewer replicas than the
// policy requires.
func (w Waived) AllowsFewerAcknowledgers() bool {
	return w.Has(RuleTooFewReplicas, RuleDurability, RuleSemiSyncPlugin)
}

// postponing are the rules that only delay a recovery.
var postponing = []string{RuleAntiFlap, RuleHook, RulePaused, RulePrimaryDowntime}

// IsMoreThanPostponement reports whether a rule is waived that does more than delay a recovery.
func (w Waived) IsMoreThanPostponement() bool {
	return slices.ContainsFunc(w, func(rule string) bool { return !slices.Contains(postponing, rule) })
}

// Guarantee indicates whether every acknowledged transaction is on the new primary. Each statement
// about the loss of a recovery comes from it. The zero value guarantees nothing.
type Guarantee struct {
	// Holds is true if no acknowledged transaction is lost.
	Holds bool `json:"holds"`
	// Reason is the reason why that is not known, as a part of a sentence.
	Reason string `json:"reason,omitempty"`
}

// And returns the weaker guarantee. The first reason stays.
func (g Guarantee) And(other Guarantee) Guarantee {
	if !g.Holds {
		return g
	}
	return other
}

// keepGuarantee are the rules whose waiver cannot lose an acknowledged transaction. The ledger
// applies this list, so a rule must never leave or join it once it is released.
var keepGuarantee = []string{
	"anti_flap", "binlog_format", "channels", "data_center", "delayed", "doubted", "downtime", "hook", "kept_condition",
	"lag", "must_not", "paused", "primary_downtime", "promotion", "proxies", "region", "replication_account",
	"semi_sync_plugin", "sources", "stopped_manually", "too_few_replicas", "users", "version", "writes",
}

// Waiving returns what remains of a guarantee if some rules do not apply. An unknown rule ends it.
func (g Guarantee) Waiving(w Waived) Guarantee {
	risks := xslices.Filter(w, func(rule string) bool { return !slices.Contains(keepGuarantee, rule) })
	if len(risks) == 0 {
		return g
	}
	return g.And(Guarantee{Reason: "an operator has waived rules that protect data: " + phrase.List(risks)})
}

// Waive adds the rules of refusals to an intent, and weakens its guarantee. Copies of the intent
// stay unchanged.
func (in *Intent) Waive(refusals ...Refusal) {
	in.Waived = in.Waived.With(refusals...)
	in.Guarantee = in.Guarantee.Waiving(in.Waived)
}
