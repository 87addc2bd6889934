// Package standby decides about a cluster with an upstream: which source its primary follows, and
// which of two sites accepts writes. Replication within each site is decided as in any other
// cluster.
//
// The two fleets share no consensus. Each leader records the state of its own site, and tells the
// other one. [Next] computes the next record from both, and [NextStep] what a server must do for
// it. docs/internals/sites.md explains why two sites never both accept writes.
package standby

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// forwardedFor is how long sessions may keep using the other site after this one has opened.
	forwardedFor = 30 * time.Second
	// closedFor is how long an upstream without a fleet must be read-only and unchanged.
	closedFor = 500 * time.Millisecond
)

// decider is one decision about a site.
type decider struct {
	*assess.Cluster
	next  model.Site
	other *model.SiteReport // nil if it does not report
}

var states = map[model.SiteState]func(*decider){
	"":                  func(t *decider) { t.enter(model.SiteActive, "the cluster has an upstream now") },
	model.SiteActive:    (*decider).active,
	model.SitePausing:   (*decider).pausing,
	model.SiteSealing:   (*decider).sealing,
	model.SiteSealed:    (*decider).sealed,
	model.SiteWithdrawn: (*decider).withdrawn,
	model.SiteAsking:    (*decider).asking,
	model.SiteStandby:   (*decider).standby,
	model.SiteOpening:   (*decider).opening,
}

// Next returns the next record of the site; nil if it stays as it is. No step of [NextStep] may be
// running.
func Next(c *assess.Cluster) *model.Site {
	if !c.Upstream.IsSet() || c.Observed || c.PrimaryAddr == "" {
		return nil
	}
	t := &decider{Cluster: c, next: c.Site, other: c.OtherSite()}
	switch {
	case t.isReplaced():
		t.yield()
	case MayHaveMissedTakeover(c):
		t.afterRestart()
	default:
		states[c.Site.State](t)
		t.noteSidecarProcesses()
		t.noteSource()
		t.noteLoss()
	}
	if reflect.DeepEqual(t.next, c.Site) {
		return nil
	}
	return &t.next
}

func (t *decider) enter(state model.SiteState, why string) {
	t.next.State, t.next.Message, t.next.Holds = state, why, false
}

// lasted is the time since the state began.
func (t *decider) lasted() time.Duration { return t.Snapshot.TakenAt.Sub(t.LocalTime(t.Site.Since)) }

// isReplaced reports whether the other site has the right to accept writes, and this one is no
// standby yet.
func (t *decider) isReplaced() bool {
	own, other := t.Site, t.other
	if other == nil || own.State == model.SiteStandby || other.State == model.SiteStandby {
		return false
	}
	if other.Generation != own.Generation {
		return other.Generation > own.Generation
	}
	return other.State.MayWrite() && !own.State.MayWrite()
}

func (t *decider) yield() {
	if t.Site.State == model.SiteSealed && !t.other.IsOpen && !t.other.IsTakeover && t.lasted() < t.timeout() {
		return // a second route would delay the writes that the proxies hold
	}
	event := "is " + string(t.other.State)
	if t.other.IsTakeover {
		event = "has taken over"
	}
	t.enter(model.SiteStandby, fmt.Sprintf("the other site %s in generation %d", event, t.other.Generation))
	t.next.WasReplaced, t.next.IsTakeover, t.next.ChannelBoot = t.other.IsTakeover, false, ""
	if t.other.IsTakeover {
		t.next.Takeover = model.Takeover{Generation: t.other.Generation, To: t.other.Primary}
		if len(t.Site.SidecarProcesses) > 0 { // a new ledger does not know whether the servers were rebuilt
			t.next.Takeover.From = t.PrimaryAddr
		}
	}
	t.next.Final, t.next.SidecarProcesses, t.next.Forward = gtid.Set{}, nil, nil
	t.updateGenerationAndForwarding()
}

// SidecarProcesses identifies the sidecar processes that are running.
func SidecarProcesses(c *assess.Cluster) (list []string) {
	for _, s := range c.Snapshot.Sidecars {
		if !s.Started.IsZero() {
			list = append(list, fmt.Sprint(s.Node, " ", s.Started.UnixMilli()))
		}
	}
	return list
}

// MayHaveMissedTakeover reports whether all sidecars of an active site have restarted, so that the
// other site may have taken over unnoticed. The leader must change nothing until [Next] has decided
// about that.
func MayHaveMissedTakeover(c *assess.Cluster) bool {
	isActiveSite := c.Upstream.Site != "" && !c.Observed && c.Site.State.MayWrite()
	if !isActiveSite || len(c.Site.SidecarProcesses) == 0 {
		return false
	}
	isRecorded := func(process string) bool { return slices.Contains(c.Site.SidecarProcesses, process) }
	return !slices.ContainsFunc(SidecarProcesses(c), isRecorded)
}

// afterRestart keeps a site open whose primary has accepted writes all the time.
func (t *decider) afterRestart() {
	if 2*len(SidecarProcesses(t.Cluster)) <= len(t.Snapshot.Observers) || t.Reach(t.PrimaryAddr) == topology.Unclear {
		return
	}
	if t.Primary.IsOpen() && !t.Primary.Restarted {
		t.next.SidecarProcesses = SidecarProcesses(t.Cluster)
	} else {
		t.enter(model.SiteAsking, "all sidecars have restarted, and the primary has not stayed writable")
		t.next.Operation, t.next.Forward = "", nil
	}
}

func (t *decider) noteSidecarProcesses() {
	now := SidecarProcesses(t.Cluster)
	isNew := func(w string) bool { return !slices.Contains(t.next.SidecarProcesses, w) }
	if t.Upstream.Site != "" && t.next.State.MayWrite() && slices.ContainsFunc(now, isNew) {
		t.next.SidecarProcesses = now
	}
}

func (t *decider) noteSource() {
	if t.Primary.Fresh() && t.Site.Reverting.Empty() {
		t.next.Obstacle = phrase.When(t.FollowsUpstream(), "%s", t.WhyNotReplaceChannel())
	}
	x := t.Primary.UpstreamChannel()
	keepsRole := t.FollowsUpstream() && t.next.State == t.Site.State && t.Intent == nil
	isReplicating := t.Primary.Fresh() && x != nil && x.Runs() && !x.NeverConnected
	if keepsRole && isReplicating {
		t.next.Source, t.next.ChannelBoot, t.next.WasReplaced = x.Addr, t.Primary.AddrAndBootID(), false
	}
}

// noteLoss completes the record of a takeover. The replaced site finds the loss, and the other one
// learns it from the report.
func (t *decider) noteLoss() {
	own := &t.next.Takeover
	if own.Generation == 0 || own.IsCompared {
		return
	}
	switch {
	case t.other != nil && t.other.Takeover.Generation == own.Generation && t.other.Takeover.IsCompared:
		own.IsCompared, own.Lost = true, t.other.Takeover.Lost
	case !t.Site.WasReplaced:
		return
	case t.HasDiverged() && t.SavingsOf(t.PrimaryAddr, t.AheadOfUpstream()).Untried.Empty():
		own.Lost = t.LostInTakeover()
		own.IsCompared = len(own.Lost) > 0 || t.showsAllCommits()
	case !t.next.WasReplaced && t.AheadOfUpstream().Empty(): // it follows without a revert
		own.IsCompared = t.showsAllCommits()
	}
}

// showsAllCommits reports whether the primary can prove that a takeover has lost nothing.
func (t *decider) showsAllCommits() bool {
	return t.PrimaryAddr == t.next.Takeover.From && !t.Primary.MayLoseCommits
}

func (t *decider) active() {
	if t.other != nil && t.other.State == model.SiteStandby {
		t.next.Generation = max(t.Site.Generation, t.other.Generation) // this ledger is a new one
	}
	if t.lasted() > forwardedFor {
		t.next.Forward = nil
	}
}

// operation returns the operation that has changed the record last, if it is still running.
func (t *decider) operation() *model.Operation {
	if op := t.Operations.Find(t.Site.Operation); op != nil && op.State == model.OperationRunning {
		return op
	}
	return nil
}

// timeout limits the time for which the proxies hold writes.
func (t *decider) timeout() time.Duration {
	if op := t.operation(); op != nil && op.SwitchoverTimeout > 0 {
		return op.SwitchoverTimeout.D()
	}
	return t.Policy.Switchover.Timeout.D()
}

// whyGiveUp returns the reason why a switch that holds writes must not continue; nil if it may.
func (t *decider) whyGiveUp() *reason.Reason {
	switch op := t.operation(); {
	case op == nil:
		return reason.New("the switch was stopped")
	case t.Snapshot.TakenAt.Sub(t.LocalTime(op.Tasks[0].Since)) > t.timeout():
		return reason.Newf("the switch was not done within %s; Remora was %s", phrase.Duration(t.timeout()), Activity(t.Cluster))
	}
	return nil
}

// ProxiesBehind names the proxies that may still have the route from before the last change of the
// site.
func ProxiesBehind(c *assess.Cluster) (nodes []string) {
	for _, p := range c.Snapshot.Proxies {
		if !p.Satisfies(c.Site.Epoch) && !p.IsSilentAgent() {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

func (t *decider) pausing() {
	switch why := t.whyGiveUp(); {
	case t.Intent != nil:
		t.enter(model.SiteActive, fmt.Sprintf("%s %s has stopped the switch", t.Intent.Kind, t.Intent.ID))
	case why != nil:
		t.enter(model.SiteActive, why.String())
	case len(ProxiesBehind(t.Cluster)) == 0 && t.Primary.IsOpen():
		t.enter(model.SiteSealing, "the proxies hold writes")
		t.next.Generation, t.next.IsTakeover, t.next.Events = t.Site.Generation+1, false, t.Primary.Events
		t.next.Forward = nil // after a withdrawal, the other site still forwards
	}
}

func (t *decider) sealing() {
	if why := t.whyGiveUp(); why != nil {
		t.enter(model.SiteWithdrawn, why.String())
		return
	}
	isReadOnly := t.Intent == nil && t.Primary.IsReadOnly() && t.Attempts.LastError(model.OwnerSite) == ""
	if isReadOnly && !t.Primary.IsTainted() && guard.RefuseWritable(t.Cluster, guard.SiteSwitch) == nil {
		t.enter(model.SiteSealed, fmt.Sprintf("%s is read-only", t.PrimaryAddr))
		t.next.Final = t.Primary.Executed.Set()
	}
}

func (t *decider) sealed() {
	if why := t.whyGiveUp(); why != nil {
		t.enter(model.SiteWithdrawn, why.String())
	} else if t.Primary.Fresh() && !t.Site.Final.Contains(t.Primary.Executed.Set().Heads()) {
		t.enter(model.SiteWithdrawn, fmt.Sprintf("somebody has written to %s after the seal", t.PrimaryAddr))
	}
}

// withdrawn waits until the other site has recorded the withdrawal as a standby. It can then no
// longer accept the seal. No timeout replaces that.
func (t *decider) withdrawn() {
	if !t.isDeclined() || t.Intent != nil {
		return
	}
	if !t.Primary.Fresh() || !t.OnlyAtOtherSite().Empty() {
		return // the other site has been open, which a restore or a restart has hidden
	}
	// If the site has only asked, the usual rules decide whether its primary becomes writable.
	t.next.State, t.next.Final = model.SiteActive, gtid.Set{}
	if t.Site.Operation != "" || t.Primary.UpstreamChannel() != nil {
		t.next.State = model.SiteOpening
	} else {
		t.next.Message = "the other site is still a standby"
	}
}

func (t *decider) isDeclined() bool {
	isStandby := t.other != nil && t.other.State == model.SiteStandby
	return isStandby && t.other.IsReadOnly && t.other.Declined >= t.Site.Generation
}

// asking waits until the other site says that it is a standby. A restored ledger may have
// forgotten a seal, so this site then withdraws the next generation.
func (t *decider) asking() {
	switch follows := t.Primary.UpstreamChannel() != nil; {
	case t.Upstream.Site == "" && t.Primary.IsOpen() && !follows: // without a fleet, only the primary knows
		t.enter(model.SiteActive, fmt.Sprintf("%s has left its upstream", t.PrimaryAddr))
	case t.Upstream.Site == "" && t.Primary.IsReadOnly() && follows:
		t.enter(model.SiteStandby, fmt.Sprintf("%s still follows its upstream", t.PrimaryAddr))
	case t.other == nil:
		return
	case t.other.State == model.SiteStandby:
		t.enter(model.SiteWithdrawn, t.Site.Message)
		t.next.Generation, t.next.IsTakeover = max(t.Site.Generation, t.other.Generation)+1, false
	case t.other.State == model.SiteSealed || t.other.State == model.SiteWithdrawn:
		if t.other.Generation == t.Site.Generation {
			t.yield()
		}
	}
}

func (t *decider) opening() {
	if t.Intent == nil && t.Primary.IsOpen() && t.Primary.UpstreamChannel() == nil {
		t.next.State, t.next.Holds, t.next.Source, t.next.ChannelBoot = model.SiteActive, false, "", ""
		t.next.DiscardsRelayLog = false
	}
}

func (t *decider) standby() {
	t.updateGenerationAndForwarding()
	other := t.other
	if t.NextTopServer() != "" {
		return
	}
	switch {
	case !t.Site.Reverting.Empty():
		if len(holders(t.Cluster)) == 0 && t.Primary.Fresh() {
			t.next.Reverted, t.next.Reverting, t.next.Obstacle = t.RemovedFrom(t.Primary), gtid.Set{}, ""
		}
	case t.HasDiverged() && t.Intent == nil && t.RefuseInactive() == nil && t.mayRevert():
		t.next.Reverting = t.AheadOfUpstream()
	case t.Upstream.Site == "":
		t.leaveUpstream()
	case other != nil && other.State == model.SiteSealed && other.Generation > t.Site.Generation &&
		t.isReadyToOpen(other.Executed):
		t.enter(model.SiteOpening, fmt.Sprintf("the other site is sealed, and %s has all its transactions", t.PrimaryAddr))
		t.next.Generation, t.next.Events, t.next.Operation = other.Generation, other.Events, ""
	}
}

// updateGenerationAndForwarding records the generation of the other site, which declines a
// withdrawn seal, and decides where the proxies send writes. They begin to forward only after the
// other site has stopped doing so.
func (t *decider) updateGenerationAndForwarding() {
	other, forwards := t.other, t.Upstream.Site == "" || t.next.Forward != nil
	if other != nil {
		if other.State.MayWrite() || other.State == model.SiteWithdrawn {
			t.next.Generation = max(t.Site.Generation, other.Generation)
		}
		if other.State == model.SiteWithdrawn {
			t.next.Declined = other.Generation
		}
		forwards = (forwards && other.State != model.SiteStandby) || (other.IsOpen && other.Generation == t.next.Generation)
	}
	t.next.Forward = nil
	if forwards {
		t.next.Forward = t.Upstream.ForwardTo
	}
}

// mayRevert reports whether the transactions that the upstream lacks are saved, and a takeover or a
// person has given them up.
func (t *decider) mayRevert() bool {
	extra := t.AheadOfUpstream()
	if !t.IsSaved(t.PrimaryAddr, extra) || t.WhyNotRevert(extra) != nil {
		return false
	}
	if op := t.operation(); op != nil && op.Kind == model.SiteRejoin {
		return true
	}
	return t.Policy.Rejoin != policy.RejoinManual && (t.Site.WasReplaced || t.IsHarmless(t.PrimaryAddr, extra))
}

// isReadyToOpen reports whether the site has a history, and as many copies of it as each of its
// commits will get.
func (t *decider) isReadyToOpen(final gtid.Set) bool {
	if t.Intent != nil || t.RefuseInactive() != nil || final.Empty() {
		return false
	}
	if !t.Primary.Fresh() || t.Primary.IsTainted() || !t.Primary.Executed.Has(final) {
		return false
	}
	copies := xslices.Filter(t.DirectReplicas, func(r *assess.Server) bool { return r.Fresh() && r.Received.Has(final) })
	return len(copies) >= t.NeededAcknowledgers()
}

// leaveUpstream is the switch from an upstream without a fleet.
func (t *decider) leaveUpstream() {
	op := t.operation()
	if op == nil || op.Kind != model.SiteSwitch {
		t.next.Holds = false
		return
	}
	if why := t.whyGiveUp(); why != nil && t.Site.Holds {
		t.next.Holds, t.next.Operation, t.next.Message = false, "", why.String()
	} else if final, why := finalOfUpstream(t.Cluster); why == nil && t.isReadyToOpen(final) {
		t.enter(model.SiteOpening, fmt.Sprintf("the upstream is read-only, and %s has all its transactions", t.PrimaryAddr))
		t.next.Generation, t.next.Holds = t.Site.Generation+1, true
	}
}

// finalOfUpstream returns all transactions of an upstream that a person has made read-only, or says
// what Remora waits for.
func finalOfUpstream(c *assess.Cluster) (final gtid.Set, why *reason.Reason) {
	for _, a := range c.Upstream.Addresses {
		r, ok := xslices.Find(c.ReadableUpstream(), func(r model.UpstreamReading) bool { return r.Addr == a })
		switch {
		case !ok:
			return final, reason.Newf("waiting for a reading of %s, which may accept writes", a)
		case !r.ReadOnly:
			return final, reason.Newf("waiting until you make %s read-only", a)
		case r.At.Sub(r.UnchangedSince) < closedFor:
			return final, reason.Newf("waiting until %s gets no more transactions", a)
		}
		final = final.Union(r.Executed)
	}
	return final, nil
}

// Activity describes what a site waits for that is changing its role.
func Activity(c *assess.Cluster) string {
	switch _, why := finalOfUpstream(c); c.Site.State {
	case model.SitePausing:
		return "waiting until all proxies hold writes"
	case model.SiteSealing:
		return fmt.Sprintf("setting %s read-only%s", c.PrimaryAddr, phrase.Colon(c.Attempts.LastError(model.OwnerSite)))
	case model.SiteSealed:
		return "waiting until the other site has all transactions and is open"
	case model.SiteWithdrawn, model.SiteAsking:
		return "waiting until the other site confirms that it will not open"
	case model.SiteOpening:
		return fmt.Sprintf("making %s writable%s", c.PrimaryAddr, phrase.Colon(c.Attempts.LastError(model.OwnerSite)))
	case model.SiteStandby:
		if c.Upstream.Site == "" && why != nil {
			return phrase.When(c.Site.Holds, "holding writes, and ") + why.String()
		}
		if !c.Site.Reverting.Empty() {
			return fmt.Sprintf("reverting the transactions%s", phrase.Colon(c.Attempts.LastError(model.OwnerSite)))
		}
		return fmt.Sprintf("waiting until %s follows the upstream and has caught up", c.PrimaryAddr)
	case model.SiteActive:
	}
	return "waiting for the proxies"
}

// Report returns what the other site must know, without an obstacle.
func Report(c *assess.Cluster) model.SiteReport {
	s := c.Site
	r := model.SiteReport{Version: s.Version, State: s.State, Generation: s.Generation, IsTakeover: s.IsTakeover,
		Declined: s.Declined, Primary: c.PrimaryAddr, Servers: assess.Addrs(c.Servers), IsReadOnly: c.Primary.IsReadOnly(),
		Takeover: s.Takeover, Donors: assess.Addrs(xslices.Filter(c.Servers, c.MayDonate))}
	if s.State == model.SiteSealed {
		r.Executed, r.Events = s.Final, s.Events
	} else if c.Primary.WasRead() {
		r.Executed = c.Primary.Executed.Set()
	}
	// A silent proxy forwards writes until the last confirmation of its route has expired.
	mayForward := func(p topology.Proxy) bool {
		return max(p.Epoch, p.LastReadEpoch) < s.Epoch && !p.RoutesNothing() &&
			(!p.Satisfies(s.Epoch) || c.Snapshot.TakenAt.Sub(c.LocalTime(s.Since)) < c.LeaseTime.D())
	}
	r.IsOpen = s.State == model.SiteActive && !slices.ContainsFunc(c.Snapshot.Proxies, mayForward)
	return r
}

// IsChanging reports whether clients may be waiting for the next transition of either site.
func IsChanging(c *assess.Cluster) bool {
	other := c.OtherSite()
	return c.IsChangingRole() || (other != nil && other.State == model.SiteSealed) ||
		(&decider{Cluster: c}).operation() != nil
}

// IsEndingForwarding reports whether the site has opened, and some sessions may still use the other
// one. They must change their server as in a switchover, or they end after forwardedFor.
func IsEndingForwarding(c *assess.Cluster) bool {
	return c.Site.State == model.SiteActive && len(c.Site.Forward) > 0
}
