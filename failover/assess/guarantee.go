package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Guarantee is the part of [Cluster.ExposureOf] that says whether the history of a server has every
// acknowledged transaction. During a recovery it is at most that of the intent. The
// server may be nil.
func (c *Cluster) Guarantee(to *Server) model.Guarantee {
	switch {
	case c.Intent == nil:
		return guaranteeUnless(c.whyPrimaryCannotGuarantee()).And(guaranteeUnless(c.whyOthersMayHaveMore(to)))
	case c.IsNewRouteCommitted():
		return c.Intent.Guarantee
	}
	// A proxy reports its settings only every few seconds.
	return c.Intent.Guarantee.And(guaranteeUnless(c.WhyProxyEndsWaits())).
		And(guaranteeUnless(c.whyOthersMayHaveMore(to)))
}

func guaranteeUnless(why *reason.Reason) model.Guarantee {
	return model.Guarantee{Holds: why == nil, Reason: why.String()}
}

// whyPrimaryCannotGuarantee returns the reason why the primary may confirm commits that no replica
// has.
func (c *Cluster) whyPrimaryCannotGuarantee() *reason.Reason {
	switch {
	case c.Policy.Durability != policy.SemiSync:
		return reason.New("the policy sets `durability: async`")
	case c.WhyAlone() != nil:
		return c.WhyAlone()
	case !c.Primary.WasRead():
		return reason.New("Remora has not read the primary")
	case !c.Primary.Commits.Wait:
		return reason.New("semi-sync is not in effect on the primary")
	case !c.Primary.Commits.WaitForever || c.degradesWithoutRecord():
		return reason.New("commits continue without a replica after a timeout")
	case c.Policy.GTID != policy.GTIDStrict:
		return reason.New("the `gtid` mode of the policy cannot prove that a replica has every transaction")
	case c.Primary.LogClosed:
		return reason.New("the primary does not write every transaction to its binary log")
	case c.hasWaitedTooLong():
		return c.describeLongWait()
	case c.mayLackReleasedCommits():
		return reason.New("a commit may have returned without an acknowledgement, as after a KILL, and no replica has it")
	}
	return c.whyRiskEndsGuarantee(c.PrimaryAddr)
}

// mayLackReleasedCommits reports whether a failover may be due, and the replicas lack a part of
// [topology.State.Released]. A primary that works sends them at once.
func (c *Cluster) mayLackReleasedCommits() bool {
	rest := c.Primary.state.Released
	for _, r := range c.DirectReplicas {
		rest = rest.Subtract(r.state.Received())
	}
	return !rest.Empty() && (c.NeedsFailover() || c.StoppedWrites() != nil)
}

// WhyProxyEndsWaits names a setting by which a proxy can make the primary confirm a waiting commit.
func (c *Cluster) WhyProxyEndsWaits() *reason.Reason { return c.whyRiskEndsGuarantee("") }

// whyRiskEndsGuarantee names such a risk of a proxy or of a primary, which may be empty.
func (c *Cluster) whyRiskEndsGuarantee(primary topology.Addr) *reason.Reason {
	for _, r := range c.risksOf(func(row Condition) bool { return row.harm == endsGuarantee }) {
		if ConditionOf(r.Condition).endsGuaranteeOf(primary, r) {
			return reason.New(DescribeRisk(r))
		}
	}
	return nil
}

// CanEndWaits reports whether a proxy can make the primary confirm commits that no replica has.
func (c *Cluster) CanEndWaits(p topology.Proxy) bool {
	return p.KillsOnDisconnect && c.killEndsWaits()
}

// whyOthersMayHaveMore returns the reason why the rules of a failover do not cover every server
// that may have acknowledged commits.
func (c *Cluster) whyOthersMayHaveMore(to *Server) *reason.Reason {
	if c.Primary == nil {
		return reason.Newf("the policy ignores primary %s", c.PrimaryAddr)
	}
	if o := c.OperatorsChoice(); o != nil && o.Primary != c.PrimaryAddr {
		return reason.New(o.String())
	}
	if why := c.whyShutdownEndsGuarantee(); why != nil {
		return why
	}
	var has gtid.Set
	if to.WasRead() {
		has = to.state.Received()
	}
	wasIgnoredSince := c.Intent != nil && slices.ContainsFunc(c.Intent.Replicas, c.isIgnored)
	return reason.If(wasIgnoredSince || c.countBeyond(c.Primary.Record.Excluded, has) > 0,
		"an ignored or forgotten server may have acknowledged transactions that no other replica has")
}

// ignoredAcknowledgers returns the records of ignored servers that may have acknowledged commits.
func (c *Cluster) ignoredAcknowledgers() []model.Record {
	return slices.DeleteFunc(slices.Clone(c.Records), func(r model.Record) bool {
		return !r.Acks.May || !c.Policy.Server(r.Addr).Ignore
	})
}

// IsInterruptedSwitchover reports whether the primary of the open switchover may have commits that
// a server lacks. To continue as a failover, it must pass the checks that one passes at its start.
func (c *Cluster) IsInterruptedSwitchover(to *Server) bool {
	return c.Intent != nil && c.Intent.Kind == model.KindSwitchover && !c.handedOver(to)
}
