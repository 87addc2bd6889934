package catalogue

import (
	"cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Waiving returns what remains of a guarantee if some rules do not apply. An unknown rule ends it.
func Waiving(g model.Guarantee, w model.Waived) model.Guarantee {
	risks := xslices.Filter(w, func(rule string) bool { return !OfRule(rule).KeepsGuarantee })
	if len(risks) == 0 {
		return g
	}
	return g.And(model.Guarantee{Reason: "an operator has waived rules that protect data: " + phrase.List(risks)})
}

// Waive adds the rules of refusals to an intent, and weakens its guarantee. Copies of the intent
// stay unchanged.
func Waive(in *model.Intent, refusals ...model.Refusal) {
	in.Waived = in.Waived.With(refusals...)
	in.Guarantee = Waiving(in.Guarantee, in.Waived)
}

// DescribeOverridden gives a title and an effect to each refusal that a promotion overrides.
func DescribeOverridden(cluster string, promoted topology.Addr, list []model.Refusal) {
	CompleteRefusals(cluster, list)
	for n, r := range list {
		list[n].Effect = model.WithNames(cmp.Or(OfRule(r.Rule).Effect,
			"SERVER takes all writes, and the other servers replicate them"), cluster, promoted)
	}
}
