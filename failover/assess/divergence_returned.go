package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// An old primary can return while its successor is dead, and the next failover may need its
// acknowledgements. Remora then compares it with what the successor had at its promotion. A
// difference to the surviving replicas proves nothing, because they may lack confirmed commits.

// IsReturnedPrimary reports whether a server was replaced as the primary, answers, and has no
// source.
func (c *Cluster) IsReturnedPrimary(s *Server) bool {
	if !s.Fresh() || s == c.Primary || s.IsReplica() {
		return false
	}
	h := s.Record.PrimaryChange
	return h != nil && h.From == s.Addr
}

// promotedWith returns what the dead primary had at its promotion. It is empty if that is unknown,
// or if the primary is not dead.
func (c *Cluster) promotedWith() gtid.Set {
	last := c.Last
	if last == nil || !last.Outcome.HasPromoted() || last.To != c.PrimaryAddr {
		return gtid.Set{}
	}
	hasOtherHistory := !c.UsesGTID || last.Intent.IsInStandby || c.FollowsUpstream()
	if hasOtherHistory || c.Intent != nil || !c.IsDead(c.PrimaryAddr) {
		return gtid.Set{}
	}
	return last.PromotedWith
}

// extraAtPromotion returns the transactions of a returned primary that the dead primary lacked at
// its promotion. They are known only if the server wrote all of them itself, and no other server
// has one: anything else may have reached the primary later, or have come from there.
func (c *Cluster) extraAtPromotion(s *Server) (extra gtid.Set, isKnown bool) {
	promoted := c.promotedWith()
	if promoted.Empty() || !c.IsReturnedPrimary(s) || c.mayHaveUnloggedRows(s) {
		return gtid.Set{}, false
	}
	if own := exact(s.state, s.state.Executed); whole(promoted).Contains(own) != Yes {
		extra = whole(promoted).Missing(own).set
	}
	hasSome := func(o *Server) bool {
		return o != s && o.WasRead() && !o.state.Received().Intersect(extra).Empty()
	}
	if !dropOrigin(extra, s).Empty() || slices.ContainsFunc(c.Servers, hasSome) {
		return gtid.Set{}, false
	}
	return extra, true
}

// IsComparable reports whether [Cluster.ExtraOf] has a history to compare a server with.
func (c *Cluster) IsComparable(s *Server) bool {
	if c.Primary.Fresh() {
		return true
	}
	_, isKnown := c.extraAtPromotion(s)
	return isKnown
}

// mayHaveUnloggedRows stands in for the taints that Remora records only with a living primary.
func (c *Cluster) mayHaveUnloggedRows(s *Server) bool {
	switch {
	case hasReusedGTIDs(s.state):
		return true
	case c.Primary.WasRead():
		return c.hasUnloggedRows(s.state)
	}
	return s.state.LogTruncated || !s.state.LostTail.Empty()
}

// WhyLogsAreNeeded returns the reason why a server must keep its binary logs while the primary is
// unavailable; nil if each survivor has received all that it keeps after a revert.
func (c *Cluster) WhyLogsAreNeeded(s *Server) *reason.Reason {
	kept := exact(s.state, s.state.Executed.Intersect(c.promotedWith()))
	if _, isKnown := c.extraAtPromotion(s); !isKnown || kept.Empty() {
		return reason.Newf("Remora cannot tell which of its transactions %s lacks", c.PrimaryAddr)
	}
	survivors := xslices.Filter(c.Others(), func(o *Server) bool {
		return o != s && !c.IsDead(o.Addr) && o.Record.Cloning == nil
	})
	for _, o := range survivors {
		if !o.Fresh() {
			return reason.Newf("Remora cannot read %s, which may need its binary logs", o.Addr)
		}
		if o.Received.Contains(kept) != Yes {
			return reason.Newf("its binary logs have transactions that %s has not received", o.Addr)
		}
	}
	return reason.If(len(survivors) == 0, "no other running server has its transactions")
}

// AwaitsRejoin reports whether a former primary has returned without a source, and only the lack of
// a primary keeps Remora from making it a replica. So a failover can count on its acknowledgements.
// It has received nothing from the primary, so it proves nothing about the commits there.
func (c *Cluster) AwaitsRejoin(s *Server) bool {
	return c.IsReturnedPrimary(s) && c.WhyCannotFollow(s) == nil
}

// WhyCannotFollow returns the reason why a failover cannot make a returned primary a replica; nil
// if it can. The subject of the clause is that server.
func (c *Cluster) WhyCannotFollow(s *Server) *reason.Reason {
	if !s.IsFullyReadOnly() {
		return reason.New("it is not fully read-only")
	}
	if why := c.WhyRevertWouldNotHelp(s); why != nil {
		return why
	}
	extra := c.ExtraOf(s)
	if extra.Empty() {
		extra = s.Errant
	}
	hasAll := func(o *Server) bool { return o != s && o.Fresh() && s.Below(o).IsCovered() }
	switch nodes := c.ProxiesStillWritingTo(s); {
	case !extra.Empty():
		return reason.Newf("it has %s that %s lacks", phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr)
	case c.Policy.Rejoin == policy.RejoinManual && c.ActiveRejoin(s.Addr) == nil:
		return reason.New("the policy has `rejoin: manual`")
	case len(nodes) > 0:
		return reason.New(ServedWords(nodes))
	case c.Intent != nil:
		return nil
	case c.HasPendingStatement(s): // its GTIDs are incomplete while its logs are being deleted
		return reason.New("Remora is still changing it")
	}
	return reason.If(!slices.ContainsFunc(c.Servers, hasAll), "it has transactions that no running replica has received")
}

// WhyRevertWouldNotHelp returns the part of [Cluster.WhyCannotFollow] that no rejoin command ends.
func (c *Cluster) WhyRevertWouldNotHelp(s *Server) *reason.Reason {
	mayDiffer := s.IsTainted() || c.RowsMayDiffer(s.Addr, c.PrimaryAddr) != nil || c.mayHaveUnloggedRows(s)
	switch {
	case !c.UsesGTID:
		return reason.New("the cluster does not use GTID positioning")
	case c.Downtime(s.Addr) != nil:
		return reason.New("it is in downtime")
	case !s.MayBeMoved() || s.Record.Manual != (model.ManualState{}):
		return reason.New("a person or another tool controls its replication")
	case s.Record.WasUnsynced:
		return reason.New("it did not sync its commits when it failed")
	}
	return reason.If(mayDiffer, "its rows may differ from what its GTIDs claim")
}
