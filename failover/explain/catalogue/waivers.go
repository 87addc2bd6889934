package catalogue

import (
	"cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// DescribeOverridden gives a title and an effect to each refusal that a promotion overrides.
func DescribeOverridden(cluster string, promoted topology.Addr, list []model.Refusal) {
	CompleteRefusals(cluster, list)
	for n, r := range list {
		list[n].Effect = model.WithNames(cmp.Or(OfRule(r.Rule).Effect,
			"SERVER takes all writes, and the other servers replicate them"), cluster, promoted)
	}
}
