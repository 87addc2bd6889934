package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/internal/xslices"
)

// An operation of a site begins with a change of the site's record. Package standby continues from
// there, and the operation only reports its progress.

// PlanSite returns a new operation of a site with the record that begins it, or why it cannot run.
// isForced overrides the refusals of a takeover that [takeoverRisks] lists.
func PlanSite(c *assess.Cluster, order model.Order, isForced bool, now time.Time) (model.Operation, model.Site,
	*model.Refusal) {
	op := model.Operation{Cluster: c.Snapshot.Cluster, Order: order, State: model.OperationRunning, StartedAt: now,
		Tasks: []model.Task{{Server: c.PrimaryAddr, Phase: model.PhaseSwitching, Since: now}}}
	op.Timeout = cmp.Or(op.Timeout, policy.Duration(defaultTimeout))
	site := c.Site
	switch other := c.Operations.Conflict(&op); {
	case !c.Upstream.IsSet() || c.Upstream.Role == policy.RoleWritable:
		return op, site, model.Refuse("site", "cluster %s is neither a standby nor an active site", op.Cluster).
			Advising("see docs/optional/standby.md")
	case c.Observed:
		return op, site, new(c.RefuseObserved())
	case c.PrimaryAddr == "" || site.State == "":
		return op, site, model.Refuse("route", "the primary is not known yet").Advising("check `remora status`")
	case op.Kind == model.SiteTakeover:
		return op, site, planTakeover(c, &op, &site, isForced)
	case other != nil:
		return op, site, refuseConflict(other)
	case op.Kind == model.SiteRejoin:
		return op, site, planSiteRejoin(c, &op)
	case c.Upstream.Site == "":
		return op, site, planMigration(c, &op, &site)
	}
	site.State, site.Message = model.SitePausing, "a site switch has begun"
	return op, site, refuseSiteSwitch(c, &op)
}

func refuseSiteSwitch(c *assess.Cluster, op *model.Operation) *model.Refusal {
	other := c.OtherSite()
	switch {
	case c.Site.State != model.SiteActive:
		return model.Refuse("site", "the state of this site is %s", c.Site.State).
			Advising("run the switch at the active site. If that is lost, see `remora site takeover`")
	case op.Holds:
		return model.Refuse("request", "a switch between two fleets always holds writes").Advising("omit --hold")
	case other == nil:
		return model.Refuse("site", "site %s does not report%s", c.Upstream.Site, phrase.Colon(c.Upstream.ReportError)).
			Advising("run `remora status` at the other site")
	case other.State != model.SiteStandby || other.Generation != c.Site.Generation:
		return model.Refuse("site", "site %s is %s in generation %d, and this one is active in generation %d",
			c.Upstream.Site, other.State, other.Generation, c.Site.Generation).Advising("run `remora status` at the other site")
	case other.Obstacle != "":
		return model.Refuse("site", "site %s cannot take the writes: %s", c.Upstream.Site, other.Obstacle).
			Advising("run `remora status` at the other site")
	}
	if len(c.Upstream.ForwardTo) == 0 && c.NeedsProxy {
		op.Warnings = append(op.Warnings, "upstream.forward_to is not set, so the proxies of this site will refuse writes.")
	}
	if no := cmp.Or(c.RefuseInactive(), refuseUnlisted(c), decision.RefusePause(c)); no != nil {
		return no
	}
	if extra := c.OnlyAtOtherSite(); !extra.Empty() {
		return model.RefuseServer(other.Primary, "errant", "%s has transactions that primary %s lacks: %s",
			other.Primary, c.PrimaryAddr, assess.ClipSet(extra)).Advising("see docs/optional/standby.md#transactions-of-the-standby")
	}
	return nil
}

// refuseUnlisted requires that discovery stops at every server of the other site. Otherwise this
// fleet could set the primary of that site read-only.
func refuseUnlisted(c *assess.Cluster) *model.Refusal {
	other := cmp.Or(c.OtherSite(), &model.SiteReport{})
	if unlisted := xslices.Filter(other.Servers,
		func(a topology.Addr) bool { return !c.Upstream.Has(a) }); len(unlisted) > 0 {
		return model.Refuse("site", "upstream.addresses lacks these servers of the other site: %s", topology.JoinAddrs(unlisted)).
			Advising("pair the sites again, or add them and run `remora config apply`")
	}
	return nil
}

// RefuseActivation returns the reason why a standby could not take the writes in a switch now; nil
// if it could.
func RefuseActivation(c *assess.Cluster) *model.Refusal {
	x, gaps := c.Primary.UpstreamChannel(), dataGaps(c)
	switch {
	case c.Site.State != model.SiteStandby:
		return model.Refuse("site", "the state of this site is %s", c.Site.State).Advising("see `remora status`")
	case c.Observed:
		return new(c.RefuseObserved())
	case !c.Primary.Fresh() || x == nil || !x.Runs():
		return model.RefuseServer(c.PrimaryAddr, "stopped", "%s does not replicate from the upstream", c.PrimaryAddr).
			Advising("see `remora status`")
	case c.OpenOperation(model.SiteRebuild) != nil:
		return model.Refuse("site", "its rebuild has not ended").Advising("see `remora status`")
	case len(gaps) > 0:
		return gaps[0]
	case c.TimeToReachUpstream() > c.Policy.Switchover.MaxLag.D():
		return model.RefuseServer(c.PrimaryAddr, "lag", "%s is behind its upstream by more than switchover.max_lag (%s)",
			c.PrimaryAddr, c.Policy.Switchover.MaxLag).Advising("wait until it has caught up")
	case c.Upstream.Behind == nil:
		return model.RefuseServer(c.PrimaryAddr, "lag", "the lag of %s has not been measured", c.PrimaryAddr).
			Advising("see `remora status`")
	case len(c.Acknowledgers(c.PrimaryAddr)) < c.NeededAcknowledgers():
		return model.RefuseServer(c.PrimaryAddr, "acknowledgements", "too few replicas of %s could acknowledge commits",
			c.PrimaryAddr).Advising("see `remora status`")
	}
	return cmp.Or(c.RefuseInactive(), refuseUnlisted(c), decision.RefusePause(c))
}

// planMigration is the switch from an upstream without a fleet.
func planMigration(c *assess.Cluster, op *model.Operation, site *model.Site) *model.Refusal {
	if site.State == model.SiteActive {
		return model.Refuse("site", "this site is already active, and no fleet manages its upstream").
			Advising("see docs/optional/migrate.md#the-way-back")
	}
	for _, r := range c.Upstream.Readings {
		if r.Error != "" {
			return model.RefuseServer(r.Addr, "site", "the leader cannot read %s, which may accept writes: %s", r.Addr, r.Error).
				Advising("if it no longer exists, remove it from upstream.addresses")
		}
	}
	site.Holds = op.Holds
	op.Warnings = append(op.Warnings, fmt.Sprintf(
		"This site opens when you have made %s read-only. Remora cannot prevent anybody from making the upstream writable again.",
		topology.JoinAddrs(c.Upstream.Addresses)))
	return RefuseActivation(c)
}

func planTakeover(c *assess.Cluster, op *model.Operation, site *model.Site, isForced bool) *model.Refusal {
	other := c.OtherSite()
	hasRival := other != nil && other.State.MayWrite()
	discardsRelayLog := guard.RefuseOpening(c) != nil
	isStuck := site.State == model.SiteOpening && discardsRelayLog
	switch {
	case site.State.MayWrite() && !hasRival && !isStuck:
		return model.Refuse("site", "this site is already %s", site.State).Advising("check `remora status`")
	case c.Intent != nil || !c.Primary.Fresh():
		return model.RefuseServer(c.PrimaryAddr, "primary", "%s is unavailable, or is being changed", c.PrimaryAddr).
			Advising("check `remora status`")
	}
	risks := takeoverRisks(c)
	if len(risks) > 0 && !isForced {
		no := *risks[0]
		no.Message = xslices.Join(risks, "; ", func(r *model.Refusal) string { return r.Message })
		return &no
	}
	for _, r := range risks {
		op.Warnings = append(op.Warnings, fmt.Sprintf("--force overrides the rule %q: %s.", r.Rule, r.Message))
	}
	if discardsRelayLog {
		op.Warnings = append(op.Warnings,
			"The takeover deletes that relay log, so no server of this site will have these transactions.")
	}
	op.Warnings = append(op.Warnings, describeTakeoverLoss(c)...)
	op.Warnings = append(op.Warnings, "If the other site is only cut off, it accepts writes until it learns of the takeover. "+
		"Stop its proxies or its primary if you can.")
	if n := len(c.Acknowledgers(c.PrimaryAddr)); n < c.NeededAcknowledgers() {
		op.Warnings = append(op.Warnings, "Commits will wait, because too few replicas can acknowledge them.")
	}
	// A new or restored ledger does not know the generation of the other site, but the time is higher.
	site.Generation = max(site.Generation, cmp.Or(c.Upstream.Report, &model.SiteReport{}).Generation,
		uint64(max(0, op.StartedAt.Unix()))) + 1
	if site.State == model.SiteStandby && c.Upstream.Report != nil {
		site.Events = cmp.Or(c.Upstream.Report.Events, site.Events)
	}
	site.State, site.Message = model.SiteOpening, fmt.Sprintf("%s has started a takeover", cmp.Or(op.By, "an operator"))
	site.Takeover = model.Takeover{Generation: site.Generation, To: c.PrimaryAddr,
		From: cmp.Or(c.Upstream.Report, &model.SiteReport{Primary: site.Source}).Primary}
	site.IsTakeover, site.WasReplaced, site.Forward, site.Holds = true, false, nil, false
	site.SidecarProcesses, site.Reverting, site.DiscardsRelayLog = standby.SidecarProcesses(c), gtid.Set{}, discardsRelayLog
	return nil
}

// takeoverRisks returns the refusals of a takeover that force overrides.
func takeoverRisks(c *assess.Cluster) (list []*model.Refusal) {
	other := c.OtherSite()
	isAlive := (other != nil && other.State.MayWrite()) ||
		slices.ContainsFunc(c.ReadableUpstream(), func(r model.UpstreamReading) bool { return !r.ReadOnly })
	if isAlive && !c.Site.State.MayWrite() {
		list = append(list, model.Refuse("site", "the other site still accepts writes").
			Advising("run `remora site switch`, which loses nothing. Or add --force"))
	}
	if !c.Site.Reverting.Empty() {
		list = append(list, model.Refuse("site", "the servers are reverting %s", assess.ClipSet(c.Site.Reverting)).
			Advising("wait. If the revert fails, add --force, and rebuild the replicas that it has changed"))
	}
	if no := guard.RefuseOpening(c); no != nil {
		list = append(list, no)
	}
	for _, no := range dataGaps(c) {
		no.Remedy = "if this site must accept writes without these data, add --force"
		list = append(list, no)
	}
	return list
}

// dataGaps returns the reasons why the top server may lack data that its GTIDs claim.
func dataGaps(c *assess.Cluster) (list []*model.Refusal) {
	switch x := c.Primary.UpstreamChannel(); {
	case x != nil && x.Filters != "":
		list = append(list, model.RefuseServer(c.PrimaryAddr, "filters",
			"%s has replication filters, so it lacks data that its GTIDs claim", c.PrimaryAddr).
			Advising("rebuild the standby without filters"))
	case (x == nil || x.NeverConnected) && c.Site.Obstacle != "": // that of an earlier top server
		list = append(list, model.RefuseServer(c.PrimaryAddr, "incomplete", "%s may lack data: %s", c.PrimaryAddr, c.Site.Obstacle).
			Advising("see `remora status`"))
	}
	if c.Primary.IsTainted() {
		list = append(list, model.RefuseServer(c.PrimaryAddr, "incomplete", "%s", c.Primary.Integrity.Message).
			Advising("see `remora status`"))
	}
	return list
}

// describeTakeoverLoss describes which writes of the other site this one lacks.
func describeTakeoverLoss(c *assess.Cluster) []string {
	if c.Site.State != model.SiteStandby {
		return []string{"If the other site has accepted writes since this one was last open, they will be lost here."}
	}
	text := "It is unknown how far this site is behind, so any of the other site's writes may be lost."
	if behind := c.Upstream.Behind; behind != nil {
		// it is measured twice a second
		text = fmt.Sprintf("The other site's writes of the last %s may be lost.",
			phrase.Duration(behind.D().Truncate(time.Second)+2*time.Second))
	}
	has := c.Primary.Executed.Set()
	if x := c.Primary.UpstreamChannel(); x != nil && x.SQL == topology.ThreadYes {
		has = has.Union(x.Received.Set())
	}
	known := cmp.Or(c.Upstream.Report, &model.SiteReport{}).Executed.Union(c.Primary.UnappliedFromUpstream())
	for _, r := range c.Upstream.Readings {
		known = known.Union(r.Executed)
	}
	if lost := known.SubtractLinear(has); !lost.Empty() {
		return []string{text, fmt.Sprintf("At least %s will be lost: %s.", phrase.Count(lost.Count(), "transaction"),
			assess.ClipSet(lost))}
	}
	switch {
	case len(dataGaps(c)) > 0:
		return []string{text, "The GTIDs do not show which rows the servers of this site lack."}
	case !c.Primary.UnappliedFromUpstream().Empty():
		return []string{text, "This site has received all transactions that Remora has seen there, and opens when it has applied them."}
	}
	return []string{text, "This site has all transactions that Remora has seen there, but there may be later ones."}
}

func planSiteRejoin(c *assess.Cluster, op *model.Operation) *model.Refusal {
	extra := c.OnlyAtThisSite().Union(c.Site.Reverting)
	rebuild := fmt.Sprintf("run `remora site rebuild %s`", op.Cluster)
	switch why := c.WhyNotRevert(extra); {
	case !c.IsStandby() || extra.Empty():
		return model.Refuse("site", "this site is no standby that has diverged from its upstream").Advising("check `remora status`")
	case c.IsRewritingHistory():
		return model.Refuse("site", "Remora is already changing the data of this site%s",
			phrase.Colon(c.Attempts.LastError(model.OwnerSite))).Advising("wait. If that fails, %s", rebuild)
	case why != nil:
		return model.RefuseServer(c.PrimaryAddr, "divergent", "Remora cannot revert the transactions %s: %s",
			assess.ClipSet(extra), why).Advising("%s", rebuild)
	case !c.IsSaved(c.PrimaryAddr, extra):
		return model.RefuseServer(c.PrimaryAddr, "last_copy", "the transactions %s are not saved yet", assess.ClipSet(extra)).
			Advising("wait until `remora rescued list` shows them, or %s", rebuild)
	}
	op.Tasks[0].Phase = model.PhaseAttaching
	op.Warnings = []string{fmt.Sprintf("All servers of this site revert %s (%s), and lose their binary logs.",
		phrase.Count(extra.Count(), "transaction"), assess.ClipSet(extra))}
	return c.RefuseInactive()
}

// trackSiteOperation reports the progress of an operation of the site, and ends it.
func (t *decider) trackSiteOperation() Action {
	site, x := t.Site, t.Primary.UpstreamChannel()
	isOwn, leaves := site.Operation == t.op.ID, t.op.Kind == model.SiteSwitch && t.Upstream.Site != ""
	isFollowing := site.State == model.SiteStandby && x != nil && x.Runs() && t.AheadOfUpstream().Empty()
	switch {
	case !isOwn, leaves && (site.State == model.SiteActive || site.WasReplaced),
		t.op.Kind == model.SiteTakeover && site.State == model.SiteStandby:
		return t.endOfSite(site.Message)
	case len(standby.ProxiesBehind(t.Cluster)) > 0:
		return Action{Activity: "waiting for the proxies"}
	case site.State == model.SiteActive, isFollowing && (leaves || t.op.Kind == model.SiteRejoin):
		t.task.Phase, t.task.Since = model.PhaseDone, t.now
		t.op.State, t.op.IsCancelling, t.op.Message, t.op.Remedy = model.OperationSucceeded, false, "", ""
		return t.commit()
	case site.State == model.SiteStandby:
		return t.untilFollowing(leaves)
	}
	return Action{Activity: standby.Activity(t.Cluster)}
}

// untilFollowing waits for the channel of a standby. hasLeft says that it has just been active.
func (t *decider) untilFollowing(hasLeft bool) Action {
	isLate := t.now.Sub(t.op.StartedAt) > t.op.Timeout.D()
	isReverted := t.op.Kind == model.SiteRejoin && t.OnlyAtThisSite().Empty() && !t.IsRewritingHistory()
	switch {
	case t.op.State == model.OperationPaused:
		return t.endOfSite(t.op.Message)
	case isReverted && t.NeedsNewCopy():
		return t.endOfSite("the transactions are reverted, but this site cannot follow the upstream")
	case isLate || (hasLeft && t.Snapshot.TakenAt.Sub(t.LocalTime(t.Site.Since)) > patience):
		return t.endOfSite(fmt.Sprintf("this site is a standby, and Remora is still %s", standby.Activity(t.Cluster)))
	}
	return Action{Activity: standby.Activity(t.Cluster)}
}

func (t *decider) endOfSite(why string) Action {
	t.op.State = model.OperationCancelled
	if !t.op.IsCancelling {
		t.op.State, t.op.Message = model.OperationFailed, why
		t.op.Remedy = "check `remora status` at both sites. Then repeat the command"
	}
	return t.commit()
}
