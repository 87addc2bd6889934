package operation

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
		return op, site, refuse.NoSite(op.Cluster)
	case c.Observed:
		return op, site, new(c.RefuseObserved())
	case c.PrimaryAddr == "" || site.State == "":
		return op, site, refuse.NoPrimaryYet()
	case op.Kind == model.SiteTakeover:
		return op, site, planTakeover(c, &op, &site, isForced)
	case other != nil:
		return op, site, refuseConflict(other)
	case op.Kind == model.SiteRejoin:
		return op, site, planSiteRejoin(c, &op)
	case c.Upstream.Site == "":
		return op, site, planMigration(c, &op, &site)
	}
	site.State, site.Message = model.SitePausing, say.SiteSwitchBegun
	return op, site, refuseSiteSwitch(c, &op)
}

func refuseSiteSwitch(c *assess.Cluster, op *model.Operation) *model.Refusal {
	other := c.OtherSite()
	switch {
	case c.Site.State != model.SiteActive:
		return refuse.SwitchInSiteState(c.Site.State)
	case op.Holds:
		return refuse.SwitchAlwaysHolds()
	case other == nil:
		return refuse.OtherSiteSilent(c.Upstream.Site, phrase.Colon(c.Upstream.ReportError))
	case other.State != model.SiteStandby || other.Generation != c.Site.Generation:
		return refuse.OtherSiteState(c.Upstream.Site, other.State, other.Generation, c.Site.Generation)
	case other.Obstacle != "":
		return refuse.OtherSiteUnfit(c.Upstream.Site, other.Obstacle)
	}
	if len(c.Upstream.ForwardTo) == 0 && c.NeedsProxy {
		op.Warnings = append(op.Warnings, say.WillRefuseWrites)
	}
	if no := cmp.Or(c.RefuseInactive(), refuseUnlisted(c), decision.RefusePause(c)); no != nil {
		return no
	}
	if extra := c.OnlyAtOtherSite(); !extra.Empty() {
		return refuse.ErrantBeforeSiteSwitch(other.Primary, c.PrimaryAddr, assess.ClipSet(extra))
	}
	return nil
}

// refuseUnlisted requires that discovery stops at every server of the other site. Otherwise this
// fleet could set the primary of that site read-only.
func refuseUnlisted(c *assess.Cluster) *model.Refusal {
	other := cmp.Or(c.OtherSite(), &model.SiteReport{})
	if unlisted := xslices.Filter(other.Servers,
		func(a topology.Addr) bool { return !c.Upstream.Has(a) }); len(unlisted) > 0 {
		return refuse.UnlistedUpstream(topology.JoinAddrs(unlisted))
	}
	return nil
}

// RefuseActivation returns the reason why a standby could not take the writes in a switch now; nil
// if it could.
func RefuseActivation(c *assess.Cluster) *model.Refusal {
	x, gaps := c.Primary.UpstreamChannel(), dataGaps(c)
	switch {
	case c.Site.State != model.SiteStandby:
		return refuse.ActivationInSiteState(c.Site.State)
	case c.Observed:
		return new(c.RefuseObserved())
	case !c.Primary.Fresh() || x == nil || !x.Runs():
		return refuse.NotFollowingUpstream(c.PrimaryAddr)
	case c.OpenOperation(model.SiteRebuild) != nil:
		return refuse.RebuildRunning()
	case len(gaps) > 0:
		return gaps[0]
	case c.TimeToReachUpstream() > c.Policy.Switchover.MaxLag.D():
		return refuse.BehindUpstream(c.PrimaryAddr, c.Policy.Switchover.MaxLag)
	case c.Upstream.Behind == nil:
		return refuse.UpstreamLagUnknown(c.PrimaryAddr)
	case len(c.Acknowledgers(c.PrimaryAddr)) < c.NeededAcknowledgers():
		return refuse.SiteLacksAcknowledgers(c.PrimaryAddr)
	}
	return cmp.Or(c.RefuseInactive(), refuseUnlisted(c), decision.RefusePause(c))
}

// planMigration is the switch from an upstream without a fleet.
func planMigration(c *assess.Cluster, op *model.Operation, site *model.Site) *model.Refusal {
	if site.State == model.SiteActive {
		return refuse.AlreadyActive()
	}
	for _, r := range c.Upstream.Readings {
		if r.Error != "" {
			return refuse.UpstreamUnreadable(r.Addr, r.Error)
		}
	}
	site.Holds = op.Holds
	op.Warnings = append(op.Warnings, say.OpensWhenUpstreamCloses(topology.JoinAddrs(c.Upstream.Addresses)))
	return RefuseActivation(c)
}

func planTakeover(c *assess.Cluster, op *model.Operation, site *model.Site, isForced bool) *model.Refusal {
	other := c.OtherSite()
	hasRival := other != nil && other.State.MayWrite()
	discardsRelayLog := guard.RefuseOpening(c) != nil
	isStuck := site.State == model.SiteOpening && discardsRelayLog
	switch {
	case site.State.MayWrite() && !hasRival && !isStuck:
		return refuse.AlreadyInState(site.State)
	case c.Intent != nil || !c.Primary.Fresh():
		return refuse.TakeoverWithoutTop(c.PrimaryAddr)
	}
	risks := takeoverRisks(c)
	if len(risks) > 0 && !isForced {
		no := *risks[0]
		no.Message = xslices.Join(risks, "; ", func(r *model.Refusal) string { return r.Message })
		return &no
	}
	for _, r := range risks {
		op.Warnings = append(op.Warnings, say.ForceOverrides(r.Rule, r.Message))
	}
	if discardsRelayLog {
		op.Warnings = append(op.Warnings, say.TakeoverDeletesRelayLog)
	}
	op.Warnings = append(op.Warnings, describeTakeoverLoss(c)...)
	op.Warnings = append(op.Warnings, say.OtherSiteMayWrite)
	if n := len(c.Acknowledgers(c.PrimaryAddr)); n < c.NeededAcknowledgers() {
		op.Warnings = append(op.Warnings, say.CommitsWillWait)
	}
	// A new or restored ledger does not know the generation of the other site, but the time is higher.
	site.Generation = max(site.Generation, cmp.Or(c.Upstream.Report, &model.SiteReport{}).Generation,
		uint64(max(0, op.StartedAt.Unix()))) + 1
	if site.State == model.SiteStandby && c.Upstream.Report != nil {
		site.Events = cmp.Or(c.Upstream.Report.Events, site.Events)
	}
	site.State, site.Message = model.SiteOpening, say.TakeoverBy(cmp.Or(op.By, "an operator"))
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
		list = append(list, refuse.OtherSiteWrites())
	}
	if !c.Site.Reverting.Empty() {
		list = append(list, refuse.SiteIsReverting(assess.ClipSet(c.Site.Reverting)))
	}
	if no := guard.RefuseOpening(c); no != nil {
		list = append(list, no)
	}
	for _, no := range dataGaps(c) {
		no.Remedy = say.ForceWithoutData
		list = append(list, no)
	}
	return list
}

// dataGaps returns the reasons why the top server may lack data that its GTIDs claim.
func dataGaps(c *assess.Cluster) (list []*model.Refusal) {
	switch x := c.Primary.UpstreamChannel(); {
	case x != nil && x.Filters != "":
		list = append(list, refuse.FilteredTopServer(c.PrimaryAddr))
	case (x == nil || x.NeverConnected) && c.Site.Obstacle != "": // that of an earlier top server
		list = append(list, refuse.IncompleteTopServer(c.PrimaryAddr, c.Site.Obstacle))
	}
	if c.Primary.IsTainted() {
		list = append(list, refuse.IncompleteData(c.PrimaryAddr, c.Primary.Integrity.Message))
	}
	return list
}

// describeTakeoverLoss describes which writes of the other site this one lacks.
func describeTakeoverLoss(c *assess.Cluster) []string {
	if c.Site.State != model.SiteStandby {
		return []string{say.WritesSinceOpenLost}
	}
	text := say.LossUnknown
	if behind := c.Upstream.Behind; behind != nil {
		text = say.RecentWritesLost(phrase.Duration(behind.D().Truncate(time.Second) + 2*time.Second)) // it is measured twice a second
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
		return []string{text, say.AtLeastLost(phrase.Count(lost.Count(), "transaction"), assess.ClipSet(lost))}
	}
	switch {
	case len(dataGaps(c)) > 0:
		return []string{text, say.RowsUnknown}
	case !c.Primary.UnappliedFromUpstream().Empty():
		return []string{text, say.ReceivedAllSeen}
	}
	return []string{text, say.HasAllSeen}
}

func planSiteRejoin(c *assess.Cluster, op *model.Operation) *model.Refusal {
	extra := c.OnlyAtThisSite().Union(c.Site.Reverting)
	rebuild := say.RebuildSite(op.Cluster)
	switch why := c.WhyNotRevert(extra); {
	case !c.IsStandby() || extra.Empty():
		return refuse.SiteNotDiverged()
	case c.IsRewritingHistory():
		return refuse.SiteIsChanging(phrase.Colon(c.Attempts.LastError(model.OwnerSite)), rebuild)
	case why != nil:
		return refuse.SiteCannotRevert(c.PrimaryAddr, assess.ClipSet(extra), why, rebuild)
	case !c.IsSaved(c.PrimaryAddr, extra):
		return refuse.SiteNotSaved(c.PrimaryAddr, assess.ClipSet(extra), rebuild)
	}
	op.Tasks[0].Phase = model.PhaseAttaching
	op.Warnings = []string{say.SiteReverts(phrase.Count(extra.Count(), "transaction"), assess.ClipSet(extra))}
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
		return Action{Activity: say.AwaitingProxies}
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
		return t.endOfSite(say.RevertedButNotFollowing)
	case isLate || (hasLeft && t.Snapshot.TakenAt.Sub(t.LocalTime(t.Site.Since)) > patience):
		return t.endOfSite(say.StandbyIsStill(standby.Activity(t.Cluster)))
	}
	return Action{Activity: standby.Activity(t.Cluster)}
}

func (t *decider) endOfSite(why string) Action {
	t.op.State = model.OperationCancelled
	if !t.op.IsCancelling {
		t.op.State, t.op.Message = model.OperationFailed, why
		t.op.Remedy = say.CheckBothSites
	}
	return t.commit()
}
