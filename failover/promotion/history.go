package promotion

import (
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
)

// toleratesErrant says that errant transactions do not forbid a promotion.
func toleratesErrant(f *facts.Facts, q Criteria) bool {
	return f.Policy.Errant == policy.ErrantTolerate || q.Forced || f.Policy.GTID == policy.GTIDLastExecuted ||
		f.Policy.GTID == policy.GTIDDeclarative
}
