package standby

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// PlanFor returns how the adapter treats the upstream in every step of a cluster. The leader takes
// it from the ledger just before a step, so no repair and no failover can open a closed site.
func PlanFor(u policy.Upstream, site *model.Site) *model.UpstreamPlan {
	plan := &model.UpstreamPlan{Addresses: u.Addresses}
	if site != nil && !site.State.MayWrite() {
		plan.StandbySource = cmp.Or(site.Source, cmp.Or(u.Addresses...), "unknown:3306")
	}
	return plan
}

// NextStep returns what a server must do for the state of the site; nil if there is nothing. The
// guard has checked the step, or refuses it.
func NextStep(c *assess.Cluster) (*model.Step, *model.Refusal) {
	if c.Intent != nil || c.Observed || !c.Primary.Fresh() || MayHaveMissedTakeover(c) {
		return nil, nil
	}
	var step *model.Step
	switch state := c.Site.State; {
	case state == model.SiteOpening:
		step = open(c)
	case mustClose(c):
		step = setPrimaryReadOnly(c)
	case c.RefuseInactive() != nil || (!state.MayWrite() && state != model.SiteStandby):
	case c.NextTopServer() != "":
	case !c.Site.Reverting.Empty():
		step = revert(c)
	case receivesFromOldSource(c):
		step = &model.Step{Kind: model.LeaveUpstream, Reason: "its source is no longer the primary of the upstream"}
	case c.HasDiverged():
		step = save(c)
	case c.AheadOfUpstream().Empty():
		step = cmp.Or(follow(c), save(c))
	}
	if step == nil {
		return nil, nil
	}
	step.Target = cmp.Or(step.Target, c.PrimaryAddr)
	checked, no := guard.Check(c, *step, guard.Consent{IsPromotionOrCommand: step.Kind == model.Promote,
		AcceptsLoss: acceptsLoss(c.Site)})
	return &checked, no
}

// acceptsLoss reports whether an operator has forced the running takeover without its relay log.
func acceptsLoss(site model.Site) bool {
	return site.State == model.SiteOpening && site.IsTakeover && site.DiscardsRelayLog
}

// mustClose reports whether the primary must be made read-only. A seal needs a step without an
// error.
func mustClose(c *assess.Cluster) bool {
	switch c.Site.State {
	case model.SiteSealing:
		return !c.Primary.IsReadOnly() || c.Attempts.LastError(model.OwnerSite) != ""
	case model.SiteSealed, model.SiteStandby:
		return !c.Primary.IsReadOnly()
	default:
		return false
	}
}

func setPrimaryReadOnly(c *assess.Cluster) *model.Step {
	step := &model.Step{Kind: model.SetReadOnly, Reason: fmt.Sprintf("the site is %s", c.Site.State)}
	if c.Site.State == model.SiteSealing {
		mayStillSend := func(p topology.Proxy) bool { return !p.IsWriterIdle }
		step.GracePeriod = max(c.Policy.Switchover.GracePeriod, policy.Duration(time.Millisecond))
		step.ProxiesAreIdle = len(c.Snapshot.Proxies) > 0 && !slices.ContainsFunc(c.Snapshot.Proxies, mayStillSend)
	}
	return step
}

// open makes the primary writable. After a takeover, it first applies all that it has received.
func open(c *assess.Cluster) *model.Step {
	cause := guard.SiteSwitch
	if c.Site.IsTakeover {
		cause = guard.Takeover
	}
	step, no := guard.MakeWritable(c, cause, c.Site.Message)
	step.Events = c.Site.Events
	switch x := c.Primary.UpstreamChannel(); {
	case x == nil:
		if c.Primary.IsOpen() || no != nil {
			return nil
		}
	case x.IO != topology.ThreadYes && isApplying(c.Primary):
		// If the applier failed after a stop of the receiver, MariaDB would delete the relay log at the
		// next start.
		return nil
	case c.Site.IsTakeover && x.IO != topology.ThreadNo:
		return &model.Step{Kind: model.StopUpstream, Reason: c.Site.Message}
	case isApplying(c.Primary):
		return nil
	default:
		step.Kind, step.BlocksWrites = model.Promote, true
	}
	return &step
}

// isApplying reports whether a server is still applying the relay log of its channel from the
// upstream.
func isApplying(s *assess.Server) bool {
	return !s.UnappliedFromUpstream().Empty() && s.UpstreamChannel().SQL == topology.ThreadYes
}

// follow gives the primary a running channel from the right source, or removes its channel.
func follow(c *assess.Cluster) *model.Step {
	x := c.Primary.UpstreamChannel()
	if !c.FollowsUpstream() {
		if x == nil || x.Name != topology.UpstreamChannel || (c.Site.State == "" && c.Upstream.IsSet()) {
			return nil
		}
		step := &model.Step{Kind: model.LeaveUpstream, Reason: "the cluster follows no upstream"}
		if x.IO == topology.ThreadYes && isApplying(c.Primary) {
			step.Kind = model.StopUpstream
		}
		return step
	}
	source, _ := c.UpstreamSource()
	if c.WhyNotFollow() != nil {
		return nil
	}
	why := fmt.Sprintf("%s is the source in the upstream", source.Addr)
	if x != nil && x.Name == topology.UpstreamChannel && x.Addr == source.Addr && !x.IsStopped() {
		switch {
		case x.IOErrno == topology.AccessDenied:
			why = "the source rejects the account of the channel"
		case c.KeepsConnecting(c.Primary, x) && c.Primary.HasApplied(x.Received):
			why = "the channel is still connecting, although the leader can reach the source"
		case c.Primary.IsSemiSyncReplica():
			why = "it must not acknowledge the commits of the upstream"
		default:
			return nil
		}
	}
	return &model.Step{Kind: model.FollowUpstream, Source: source.Addr, Reason: why}
}

// receivesFromOldSource reports whether a diverged top server could get more transactions. It would
// apply them to wrong rows, and no comparison with the upstream would be final.
func receivesFromOldSource(c *assess.Cluster) bool {
	x := c.Primary.UpstreamChannel()
	if !c.IsStandby() || x == nil || x.IsStopped() || c.AheadOfUpstream().Empty() {
		return false
	}
	source, _ := c.UpstreamSource()
	return x.Addr != source.Addr && c.WhyNotReplaceChannel() == nil
}

// save saves the transactions that the upstream lacks.
func save(c *assess.Cluster) *model.Step {
	set := c.SavingsOf(c.PrimaryAddr, c.OnlyAtThisSite()).Untried
	if set.Empty() || !c.Policy.Repair.SaveErrant {
		return nil
	}
	return &model.Step{Kind: model.SaveErrant, Until: set, Reason: fmt.Sprintf("the upstream lacks %s", assess.ClipSet(set))}
}

// extraOn returns the part of the transactions to revert that a server has.
func extraOn(c *assess.Cluster, s *assess.Server) gtid.Set {
	return c.Site.Reverting.Intersect(s.Executed.Set())
}

// holders returns the readable servers that have some of the transactions to revert, or will get
// them. Replicas come before their sources.
func holders(c *assess.Cluster) []*assess.Server {
	isPending := c.Primary.Fresh() && !extraOn(c, c.Primary).Empty()
	list := xslices.Filter(c.Servers, func(s *assess.Server) bool {
		switch {
		case !s.Fresh():
			return false
		case s.IsReplica() && s.Record.Manual.Action == model.MoveStop: // no repair would attach it again
			return false
		case s.IsReplica():
			return isPending || !extraOn(c, s).Empty()
		case s != c.Primary && !c.Site.Reverting.Contains(c.ExtraOf(s)):
			return false // a former primary with later transactions needs `remora server rejoin` afterwards
		}
		return !extraOn(c, s).Empty()
	})
	slices.SortStableFunc(list, func(a, b *assess.Server) int {
		return cmp.Or(assess.FalseFirst(a == c.Primary, b == c.Primary), assess.FalseFirst(a.IsReplica(), b.IsReplica()),
			len(c.Between(b))-len(c.Between(a)))
	})
	return list
}

// revert reverts the saved transactions on one server after the other, and last on the top server.
// A replica first loses its source. The usual repair attaches it again at the end.
func revert(c *assess.Cluster) *model.Step {
	list := holders(c)
	if len(list) == 0 {
		return nil
	}
	// A top server that still applies would wait for its detached replicas. And they could not get
	// those transactions later, because the revert deletes its binary logs.
	if x := c.Primary.UpstreamChannel(); x != nil && x.SQL == topology.ThreadYes {
		if x.IO != topology.ThreadNo {
			return &model.Step{Kind: model.StopUpstream, Reason: "a revert begins"}
		}
		if isApplying(c.Primary) || isCatchingUp(c, list) {
			return nil
		}
	}
	s := list[0]
	step := &model.Step{Kind: model.Revert, Target: s.Addr, Until: extraOn(c, s),
		Reason: fmt.Sprintf("the upstream lacks %s", assess.ClipSet(c.Site.Reverting))}
	switch {
	case s.IsReplica():
		step.Kind, step.Until = model.Detach, gtid.Set{}
	case s.UpstreamChannel() != nil:
		step.Kind, step.Until = model.LeaveUpstream, gtid.Set{}
	}
	return step
}

// isCatchingUp reports whether a running replica has not applied all transactions of the top server
// yet.
func isCatchingUp(c *assess.Cluster, servers []*assess.Server) bool {
	return slices.ContainsFunc(servers, func(r *assess.Server) bool {
		return r.Replicates() && !r.IsDelayed() && !r.HasApplied(c.Primary.Executed)
	})
}

// IsDue reports whether a step of the site may run now. After a failure, or a repetition that has
// had no effect, the wait doubles from 250 ms to 8 s.
func IsDue(c *assess.Cluster, step model.Step) bool {
	const firstWait, mostDoublings = 250 * time.Millisecond, 5
	t := c.Attempts.Find(model.OwnerSite, step)
	useless := t.Count
	if !t.Failed() {
		useless--
	}
	return useless <= 0 || c.Snapshot.TakenAt.Sub(t.Last) >= firstWait<<min(useless-1, mostDoublings)
}
