package repair

import (
	"cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
		return refuse.NotAStandby()
	case c.RefuseInactive() != nil:
		return c.RefuseInactive()
	case c.Intent != nil || !c.Primary.Fresh():
		return refuse.RebuildWithoutTop(c.PrimaryAddr)
	case source == nil:
		return refuse.RebuildWithoutSource(whyNoSource)
	case c.Upstream.Site != "" && other.State != model.SiteActive:
		return refuse.OtherSiteNotActive(c.Upstream.Site)
	case whyNoClone(c, c.Primary) != nil:
		return refuse.RebuildWithoutCommand(whyNoClone(c, c.Primary))
	}
	if why := WhySiteHasLastCopy(c); why != nil && !allowsLoss {
		return refuse.SiteHasLastCopy(why)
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
			return say.MayHaveLastRows.Reason(s.Addr, why)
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
		return say.NotCompletelySaved.Reason(assess.ClipSet(extra))
	}
	return unidentified
}
