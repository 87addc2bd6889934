package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
)

// injectLimit bounds the empty transactions of one injection.
const injectLimit = 1000

// injectExtra lets the primary commit empty transactions with the GTIDs of errant ones, so that all
// histories are equal. The data of the replica still differ.
func injectExtra(c *assess.Cluster, server *assess.Server) (model.Step, bool) {
	extra, why := server.Errant, "the policy sets `errant: inject`"
	if s := c.SavingsOf(server.Addr, extra); c.IsHarmless(server.Addr, extra) && !s.HasHeartbeats() {
		why = "the replica's binary log shows that no user data was affected"
	} else if c.Policy.Errant != policy.ErrantInject {
		return model.Step{}, false
	}
	if WhyNotInject(c, server) != nil {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.Inject, Target: c.PrimaryAddr, Until: extra,
		Reason: fmt.Sprintf("replica %s has %s (%s) that primary %s did not write; %s",
			server.Addr, phrase.Count(extra.Count(), "transaction"), assess.ClipSet(extra), c.PrimaryAddr, why),
	}, !extra.Empty()
}

// WhyNotInject returns the reason why errant transactions cannot be injected; nil if they can.
func WhyNotInject(c *assess.Cluster, s *assess.Server) *reason.Reason {
	extra := s.Errant
	switch {
	case !s.Traits.CanInject:
		return reason.New("MariaDB orders the transactions in a domain by sequence number, so Remora cannot inject transactions " +
			"with earlier sequence numbers. Rejoin the replica with --discard to revert the errant transactions, " +
			"or with --clone to replace all data")
	case !s.Record.Errant.Empty():
		return reason.New("the transactions claim to be from the primary, which may need their GTIDs")
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		return reason.Newf("primary %s is not writable", c.PrimaryAddr)
	case !c.ReplicatesFrom(s.Addr, c.PrimaryAddr):
		return reason.Newf("the replica does not replicate from primary %s", c.PrimaryAddr)
	case c.Downtime(s.Addr) != nil:
		return c.DescribeDowntime(s.Addr)
	case extra.Count() > injectLimit:
		return reason.Newf("there are %d errant transactions, and the limit is %d", extra.Count(), injectLimit)
	case c.Policy.Repair.SaveErrant && !c.IsSaved(s.Addr, extra):
		return reason.New("it has not yet saved all errant transactions as SQL")
	}
	return nil
}

// reserveRemoved lets the primary commit empty transactions with the GTIDs of removed ones.
func reserveRemoved(c *assess.Cluster) (model.Step, bool) {
	due := c.DueReservation()
	return model.Step{
		Kind: model.Inject, Target: c.PrimaryAddr, Until: due,
		Reason: fmt.Sprintf("the transactions %s were removed, and their server must not use these GTIDs again", assess.ClipSet(due)),
	}, !due.Empty() && !c.Primary.HasWaitingCommits()
}
