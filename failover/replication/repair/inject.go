package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/say"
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
	extra, why := server.Errant, say.PolicyInjects
	if s := c.SavingsOf(server.Addr, extra); c.IsHarmless(server.Addr, extra) && !s.HasHeartbeats() {
		why = say.NoUserData
	} else if c.Policy.Errant != policy.ErrantInject {
		return model.Step{}, false
	}
	if WhyNotInject(c, server) != nil {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.Inject, Target: c.PrimaryAddr, Until: extra,
		Reason: say.InjectBecause(server.Addr, phrase.Count(extra.Count(), "transaction"), assess.ClipSet(extra), c.PrimaryAddr, why),
	}, !extra.Empty()
}

// WhyNotInject returns the reason why errant transactions cannot be injected; nil if they can.
func WhyNotInject(c *assess.Cluster, s *assess.Server) *reason.Reason {
	extra := s.Errant
	switch {
	case !s.Traits.CanInject:
		return say.CannotInjectOnMariaDB.Reason()
	case !s.Record.Errant.Empty():
		return say.ErrantFromPrimary.Reason()
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		return say.PrimaryNotWritable.Reason(c.PrimaryAddr)
	case !c.ReplicatesFrom(s.Addr, c.PrimaryAddr):
		return say.NotBelowPrimary.Reason(c.PrimaryAddr)
	case c.Downtime(s.Addr) != nil:
		return c.DescribeDowntime(s.Addr)
	case extra.Count() > injectLimit:
		return say.TooManyErrant.Reason(extra.Count(), injectLimit)
	case c.Policy.Repair.SaveErrant && !c.IsSaved(s.Addr, extra):
		return say.ErrantNotSaved.Reason()
	}
	return nil
}
