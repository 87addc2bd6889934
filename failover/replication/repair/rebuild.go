package repair

import (
	"cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
)

// RefuseRebuild returns the reason why the data of a standby must not be replaced by a copy of its
// upstream now.
func RefuseRebuild(c *assess.Cluster, allowsLoss bool) *model.Refusal {
	source, whyNoSource := c.UpstreamSource()
	other := cmp.Or(c.OtherSite(), &model.SiteReport{})
	switch {
	case !c.IsStandby():
		return model.Refuse("site", "this site is not a standby").Advising("run the command at the standby")
	case c.RefuseInactive() != nil:
		return c.RefuseInactive()
	case c.Intent != nil || !c.Primary.Fresh():
		return model.Refuse("primary", "top server %s is unavailable, or is being changed", c.PrimaryAddr).
			Advising("start it, or wait until another server has its role")
	case source == nil:
		return model.Refuse("site", "%s", whyNoSource).Advising("first restore the connection to the upstream")
	case c.Upstream.Site != "" && other.State != model.SiteActive:
		return model.Refuse("site", "site %s does not report that it is active", c.Upstream.Site).
			Advising("run `remora status` at the other site")
	case whyNoClone(c, c.Primary) != nil:
		return model.Refuse("clone_command", "%s", whyNoClone(c, c.Primary)).
			Advising("define that command first; see docs/operate/servers.md#copy-a-server")
	}
	if why := WhySiteHasLastCopy(c); why != nil && !allowsLoss {
		return model.Refuse("last_copy", "%s", why).
			Advising("back up this site unless Remora saves these transactions, and add --allow-data-loss")
	}
	return nil
}

// WhySiteHasLastCopy names data of a standby that are neither in its upstream nor in a file; nil if
// Remora knows of none.
func WhySiteHasLastCopy(c *assess.Cluster) *reason.Reason {
	for _, s := range c.Servers {
		isReplaced := (s.Record.Cloning != nil && !s.Record.Cloning.IsUnchecked) || isNewCopy(c, s)
		if !s.Fresh() || isReplaced {
			continue
		}
		if why := whyOnlyCopy(c, s); why != nil {
			return reason.Newf("%s may have the only copy of some rows: %s", s.Addr, why)
		}
	}
	return nil
}

func isNewCopy(c *assess.Cluster, s *assess.Server) bool {
	return s.Addr == c.NextTopServer() && c.OpenOperation(model.SiteRebuild).Tasks[0].Phase == model.PhaseStarting
}

func whyOnlyCopy(c *assess.Cluster, s *assess.Server) *reason.Reason {
	extra, unidentified := c.ExtraOf(s), c.WhyUnidentifiedRows(s)
	if s == c.Primary {
		extra, unidentified = c.OnlyAtThisSite(), reason.Reported(c.Site.Obstacle)
	}
	extra = extra.Union(s.OnlyInUpstreamRelayLog())
	if !c.WithoutExactCopy(s, extra).Empty() {
		return reason.Newf("the transactions %s are not completely saved", assess.ClipSet(extra))
	}
	return unidentified
}
