package ledger

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SetSite replaces the version of a site's record on which a decision was based.
type SetSite struct {
	Cluster string     `json:"cluster"`
	Site    model.Site `json:"site"`
}

func (x *SetSite) cluster() string { return x.Cluster }

func (x *SetSite) change(s *State, c *Cluster, e entry) Result { return s.setSite(c, e, x.Site) }

// setSite stores the record, and the route that follows from it. While a recovery has not committed
// its route, the proxies are closed, and that commit applies the record.
func (s *State) setSite(c *Cluster, e entry, site model.Site) Result {
	var old model.Site
	if c.Site != nil {
		old = *c.Site
	}
	isNew := site.State != old.State
	switching := []model.SiteState{model.SitePausing, model.SiteSealing, model.SiteSealed,
		model.SiteOpening}
	switch {
	case site.Version != old.Version:
		return refuse(RuleStale, "the site has just changed; try again")
	case c.Observed || c.Route.Epoch == 0:
		return refuse(RuleObserved, "Remora does not route cluster %s", c.Name)
	case c.Intent != nil && isNew && slices.Contains(switching, site.State):
		return c.refuseRunning()
	}
	site.Version++
	c.Site = &site
	if !reflect.DeepEqual(site.ApplyToRoute(c.Route), c.Route) && (c.Intent == nil || c.Routed()) {
		c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
		site.Epoch = c.Route.Epoch
	}
	if old.Reverting.Empty() != site.Reverting.Empty() { // no server keeps the transactions that these fields name
		for _, a := range c.Servers {
			c.Records = c.Records.With(a, func(r *model.Record) { r.Acks, r.Identity.History = model.Acks{}, gtid.Set{} })
		}
	}
	if site.Takeover.Generation != old.Takeover.Generation || site.Takeover.IsCompared != old.Takeover.IsCompared {
		s.recordTakeover(c, e)
	}
	if !isNew {
		return Result{}
	}
	site.Since = e.at
	if movesEvents(old.State, site.State) && c.Route.Writer != "" {
		c.Records = c.Records.With(c.Route.Writer, func(r *model.Record) { r.EventsDue = &model.EventsDue{} })
	}
	x := changed(event.SiteChanged, c.Name, "", e.by, "The site is %s in generation %d%s.", site.State, site.Generation,
		phrase.Colon(site.Message))
	x.Details = map[string]string{"state": string(site.State), "generation": strconv.FormatUint(site.Generation, 10)}
	s.note(e, x)
	return Result{}
}

// recordTakeover adds the takeover of the site's record to the history, or corrects its loss there.
// Both sites give it the same ID.
func (s *State) recordTakeover(c *Cluster, e entry) {
	t := c.Site.Takeover
	id := fmt.Sprintf("%s-takeover%d", c.Name, t.Generation)
	if c.Ended(id) == nil {
		c.Recoveries = withRecovery(c.Recoveries, model.Recovery{Outcome: model.Succeeded, To: t.To, EndedAt: e.at,
			Intent: model.Intent{ID: id, Cluster: c.Name, Kind: model.KindTakeover, From: t.From, To: t.To, At: e.at,
				Reason: c.Site.Message, By: e.by},
			Lost: []model.LostPart{{Precision: model.LossPossible,
				Message: "the replaced site may have committed writes that the other one has not received"}}})
	}
	if !t.IsCompared {
		return
	}
	c.Recoveries = slices.Clone(c.Recoveries)
	rec := c.Ended(id)
	*rec = rec.WithLoss(t.Lost, true)
	s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Recovery: id,
		Message: fmt.Sprintf("The sites were compared. The takeover lost %s.", rec.Loss().Summary)})
}

// movesEvents reports whether the scheduled events of a site must stop or start with its next
// state.
func movesEvents(old, next model.SiteState) bool {
	return next == model.SiteStandby || (next == model.SiteOpening && old != model.SiteAsking)
}

// beginSite records the role with the first route, so that no proxy ever sends writes to a standby.
func (c *Cluster) beginSite(site model.Site, e entry) {
	if c.Site == nil && c.Route.Epoch == 0 && site.State != "" {
		site.Version, site.Since, site.Epoch = 1, e.at, e.epoch
		c.Site = &site
	}
}

// replaceTop makes a copy of the upstream the top server of a standby. That needs no fence, because
// no client writes there. The data of all other servers count as incomplete from now on.
func (s *State) replaceTop(c *Cluster, e entry, top *model.NewTopServer) Result {
	switch {
	case c.Site == nil || c.Site.State != model.SiteStandby || c.Observed:
		return refuse(RuleInUse, "this site is no longer a standby that Remora manages")
	case c.Intent != nil:
		return c.refuseRunning()
	case !c.knows(top.Server):
		return c.refuseUnknown(top.Server)
	}
	for _, a := range c.Servers {
		c.Records = c.Records.With(a, func(r *model.Record) {
			*r = model.Record{Addr: r.Addr, Names: r.Names, Version: r.Version, Identity: r.Identity,
				EventsDue: &model.EventsDue{}}
			r.Identity.History = gtid.Set{}
			if r.Addr != top.Server {
				r.Cloning = &model.Cloning{Donor: top.Server, Since: e.at, AwaitsOperator: true,
					IsOutdated: true, IsUnchecked: slices.Contains(top.Unchecked, r.Addr)}
			}
		})
	}
	readers := []topology.Reader{{Addr: top.Server}}
	for _, r := range c.Route.Readers {
		if r.Addr != top.Server {
			r.Leaving = true
			readers = append(readers, r)
		}
	}
	readers, refusal := c.checkAssignment(top.Server, readers)
	if refusal.IsRefused() {
		return refusal
	}
	c.setRoute(top.Server, readers, []topology.ListedServer{{Addr: top.Server}}, e)
	site := *c.Site
	site.ChannelBoot, site.Obstacle, site.WasReplaced = "", "", false
	site.Reverting, site.Reverted = gtid.Set{}, top.Dropped
	return s.setSite(c, e, site)
}

// restoredSite returns the record of a site in a restored ledger, which may not know of a switch.
func (s *State) restoredSite(c *Cluster) *model.Site {
	if c.Site == nil || (s.Spec(c.Name).Upstream.Site == "" && c.Site.State == model.SiteActive) {
		return c.Site
	}
	return &model.Site{Version: c.Site.Version + 1, State: model.SiteAsking, Generation: c.Site.Generation,
		Source: c.Site.Source, Obstacle: c.Site.Obstacle, Message: "its ledger was restored"}
}

// refuseUpstreamChange returns the reason why a setting must not change in the state of the site;
// nil if it may.
func (c *Cluster) refuseUpstreamChange(d policy.Difference) *reason.Reason {
	switch isActive := c.Site == nil || c.Site.State == model.SiteActive; {
	case isActive && c.Route.Epoch != 0 && d.Key == "upstream.role" && d.To == string(policy.RoleStandby):
		return reason.Newf("cluster %s accepts writes. Only `remora site switch` makes it a standby; or release and "+
			"remove it, and add it again", c.Name)
	case !isActive && c.needsActiveSite(d):
		return reason.Newf("this site of cluster %s is %s; first run `remora site switch` or `remora site takeover`",
			c.Name, c.Site.State)
	}
	return nil
}

// setSiteLinks stores new links, and keeps only those of paired clusters.
func (s *State) setSiteLinks(added map[string]policy.SiteLink, e entry) {
	links := map[string]policy.SiteLink{}
	maps.Copy(links, s.SiteLinks)
	maps.Copy(links, added)
	maps.DeleteFunc(links, func(name string, _ policy.SiteLink) bool { return !s.Spec(name).Upstream.Paired })
	s.SiteLinks = nil
	if len(links) > 0 {
		s.SiteLinks = links
	}
	for _, name := range slices.Sorted(maps.Keys(added)) {
		s.note(e, changed(event.ConfigChanged, name, "", e.by, "Paired cluster %s with the fleet at %s.", name,
			topology.JoinAddrs(added[name].API)))
	}
}

// needsActiveSite reports whether a change would leave a site that takes no writes without its
// upstream.
func (c *Cluster) needsActiveSite(d policy.Difference) bool {
	switch d.Key {
	case "upstream.addresses":
		return d.To == "[]"
	case "upstream.site": // a switch in progress needs the other site
		return c.Site.State != model.SiteStandby
	case "upstream.role":
		return d.To == string(policy.RoleWritable)
	}
	return false
}
