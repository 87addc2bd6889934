package repair

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
)

// RefuseRebuild returns the reason why the data of a standby must not be replaced by a copy of its
// upstream now.
func RefuseRebuild(c *assess.Cluster, allowsLoss bool) *model.Refusal {
	no := func(rule, remedy, format string, args ...any) *model.Refusal {
		return &model.Refusal{Rule: rule, Message: fmt.Sprintf(format, args...), Remedy: remedy}
	}
	source, whyNoSource := c.UpstreamSource()
	other := cmp.Or(c.OtherSite(), &model.SiteReport{})
	switch {
	case !c.IsStandby():
		return no("site", "run the command at the standby", "this site is not a standby")
	case c.RefuseInactive() != nil:
		return c.RefuseInactive()
	case c.Intent != nil || !c.Primary.Fresh():
		return no("primary", "start it, or wait until another server has its role",
			"top server %s is unavailable, or is being changed", c.PrimaryAddr)
	case source == nil:
		return no("site", "first restore the connection to the upstream", "%s", whyNoSource)
	case c.Upstream.Site != "" && other.State != model.SiteActive:
		return no("site", "run `remora status` at the other site", "site %s does not report that it is active",
			c.Upstream.Site)
	case whyNoClone(c, c.Primary) != nil:
		return no("clone_command", "define that command first; see docs/operate/servers.md#copy-a-server", "%s",
			whyNoClone(c, c.Primary))
	}
	if why := WhySiteHasLastCopy(c); why != nil && !allowsLoss {
		return no("last_copy", "back up this site unless Remora saves these transactions, and add --allow-data-loss", "%s",
			why)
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
	extra, unidentified := c.ExtraOf(s), c.WhyLastCopy(s)
	if s == c.Primary {
		extra, unidentified = c.OnlyAtThisSite(), reason.Reported(c.Site.Obstacle)
	}
	extra = extra.Union(s.OnlyInUpstreamRelayLog())
	if !c.IsSaved(s.Addr, extra) {
		return reason.Newf("the transactions %s are not completely saved", assess.ClipSet(extra))
	}
	return unidentified
}
