package assess

import (
	"slices"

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
		configured = model.Site{State: model.SiteStandby, Message: "it is configured as a standby"}
	}
	asking := model.Site{State: model.SiteAsking, Message: "its ledger is new"}
	switch other := c.OtherSite(); {
	case follows && !isWritable:
		return model.Site{State: model.SiteStandby, Message: "its servers follow the upstream"}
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
		return model.Refuse("route", "Remora is asking site %s which site is active", c.Upstream.Site).
			Advising("wait").Proposing(advice.Wait.Now())
	}
	isUnanswered := c.isNewSite() && c.Site.State == model.SiteAsking && c.OtherSite() == nil
	for _, s := range c.Servers {
		if s.IsOpen() && isUnanswered { // closing it could stop the only active site
			return model.RefuseServer(s.Addr, "route", "%s is writable, but site %s has not said whether it has taken over",
				s.Addr, c.Upstream.Site).
				Advising("check the sidecars of that site, and its token. If it is certainly not active, remove `upstream` from the " +
					"cluster until it answers")
		}
		if s.IsOpen() && c.Site.State == model.SiteStandby {
			return model.RefuseServer(s.Addr, "route", "%s is writable, but the cluster is configured as a standby", s.Addr).
				Advising("if it is a standby, run `SET GLOBAL read_only=1` there. If it has left its upstream, " +
					"remove `upstream` from the cluster")
		}
		if x := s.UpstreamChannel(); x != nil && !s.Writable() && !c.Upstream.IsSet() {
			return model.RefuseServer(s.Addr, "route", "%s is the top server of a standby of %s, but the cluster has no upstream",
				s.Addr, x.Addr).
				Advising("do not make it writable while the other site may accept writes. Pair the sites again; " +
					"see docs/optional/standby.md#a-lost-ledger")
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
