package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// injectLimit bounds the empty transactions of one injection.
const injectLimit = 1000

// injectExtra lets the primary commit empty transactions with the GTIDs of errant ones, so that all
// histories are equal. The data of the replica still differ.
func injectExtra(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	extra, why := f.Errant(i), "the policy sets `errant: inject`"
	if s := savingsOf(f, i.Addr, extra); IsHarmless(f, i.Addr, extra) && !s.hasHeartbeats() {
		why = "the replica's binary log shows that no user data was affected"
	} else if f.Policy.Errant != policy.ErrantInject {
		return failover.Step{}, false
	}
	if WhyNotInject(f, i) != "" {
		return failover.Step{}, false
	}
	return failover.Step{
		Act: failover.Inject, Target: f.PrimaryAddr, Until: extra,
		Reason: fmt.Sprintf("replica %s has %s (%s) that primary %s did not write; %s", i.Addr,
			phrase.Count(extra.Count(), "transaction"), facts.ClipSet(extra), f.PrimaryAddr, why),
	}, !extra.Empty()
}

// WhyNotInject says why errant transactions cannot be injected; empty if they can.
func WhyNotInject(f *facts.Facts, i *topology.Instance) string {
	extra := f.Errant(i)
	switch {
	case i.State.Flavor == "mariadb":
		return "MariaDB orders the transactions in a domain by sequence number, so Remora cannot inject transactions " +
			"with earlier sequence numbers. Rejoin the replica with --discard to revert the errant transactions, or with " +
			"--clone to replace all data"
	case !f.Record(i.Addr).Errant.Empty():
		return "the transactions claim to be from the primary, which may need their GTIDs"
	case !f.Primary.Fresh() || !f.Primary.State.Writable():
		return fmt.Sprintf("primary %s is not writable", f.PrimaryAddr)
	case !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr):
		return fmt.Sprintf("the replica does not replicate from primary %s", f.PrimaryAddr)
	case f.Downtime(i.Addr) != nil:
		return promotion.DescribeDowntime(f, i.Addr)
	case extra.Count() > injectLimit:
		return fmt.Sprintf("there are %d errant transactions, and the limit is %d", extra.Count(), injectLimit)
	case f.Policy.Repair.SaveErrant && !isSaved(f, i.Addr, extra):
		return "it has not yet saved all errant transactions as SQL"
	}
	return ""
}
