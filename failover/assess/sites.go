package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// isNewSite reports whether the ledger does not know the role of the site yet.
func (c *Cluster) isNewSite() bool {
	hasRole := c.Upstream.IsSet() && c.Upstream.Role != policy.RoleWritable
	return hasRole && c.Input.Site == nil && c.Snapshot.Route.Epoch == 0
}

// firstSite returns the record with which a new ledger begins. The role in the file may be older
// than the last switch, so the servers and the other site decide first.
func (c *Cluster) firstSite() model.Site {
	isWritable, follows := false, false
	for _, s := range c.snapshot.Servers {
		if s.Fresh() {
			isWritable = isWritable || s.State.Writable()
			follows = follows || c.withSiteFacts(s.State).Upstream != nil
		}
	}
	var active, configured model.Site
	if c.Upstream.Role == policy.RoleStandby {
		configured = model.Site{State: model.SiteStandby, Message: say.ConfiguredAsStandby}
	}
	asking := model.Site{State: model.SiteAsking, Message: say.LedgerIsNew}
	switch other := c.OtherSite(); {
	case follows && !isWritable:
		return model.Site{State: model.SiteStandby, Message: say.ServersFollowUpstream}
	case c.Upstream.Site == "" || (c.Observed && !c.AwaitsChecks):
		return configured
	case c.AwaitsChecks && !isWritable && c.Upstream.Role == policy.RoleStandby && !c.WasManaged():
		return configured
	case !isWritable || other == nil:
		return asking
	case other.State == model.SiteStandby:
		return active
	case other.State.MayWrite() && c.Upstream.Role == policy.RoleActive:
		return asking
	case other.Generation == 0: // the sites have never switched
		return configured
	}
	return asking
}

// RefuseFirstRoute returns the reason why the role of a new site is unclear; nil if it is clear.
func (c *Cluster) RefuseFirstRoute() *model.Refusal {
	hasAsked := c.Upstream.Report != nil || c.Upstream.ReportError != ""
	if c.isNewSite() && c.Upstream.Site != "" && !hasAsked {
		return refuse.AskingOtherSite(c.Upstream.Site).Proposing(advice.Wait.Now())
	}
	isUnanswered := c.isNewSite() && c.Site.State == model.SiteAsking && c.OtherSite() == nil
	for _, s := range c.Servers {
		if s.IsOpen() && isUnanswered { // closing it could stop the only active site
			return refuse.OtherSiteUndecided(s.Addr, c.Upstream.Site)
		}
		if s.IsOpen() && c.Site.State == model.SiteStandby {
			return refuse.WritableStandby(s.Addr)
		}
		if x := s.UpstreamChannel(); x != nil && !s.Writable() && !c.Upstream.IsSet() {
			return refuse.StandbyWithoutUpstream(s.Addr, x.Addr)
		}
	}
	return nil
}

// IsStandby reports whether the cluster is the standby of an upstream. Without a ledger, the last
// route decides until a server is writable.
func (c *Cluster) IsStandby() bool {
	if c.Site.State != "" {
		return c.Site.State == model.SiteStandby
	}
	return c.Snapshot.Route.IsStandby && !slices.ContainsFunc(c.Servers, (*Server).IsOpen)
}

// NextTopServer returns the server that a rebuild is filling from the upstream; empty if there is
// none.
func (c *Cluster) NextTopServer() topology.Addr {
	op := c.OpenOperation(model.SiteRebuild)
	if op == nil || !c.IsStandby() {
		return ""
	}
	if first := op.Tasks[0]; first.Phase != model.PhaseCatchingUp && first.Phase != model.PhaseDone {
		return first.Server
	}
	return ""
}

// IsRewritingHistory reports whether the servers differ on purpose, because a revert or a rebuild
// has changed only some of them so far. No repair may connect them meanwhile.
func (c *Cluster) IsRewritingHistory() bool {
	return !c.Site.Reverting.Empty() || c.NextTopServer() != ""
}

// RemovedFrom returns all that a server lacks on purpose, directly after a revert or a copy. On
// MariaDB, that includes the numbers that other servers had used between its own ones.
func (c *Cluster) RemovedFrom(s *Server) gtid.Set {
	earlier := c.Site.Reverted.Subtract(s.Executed.Set())
	return earlier.Union(c.Site.Reverting).Union(s.Shortened())
}
