package decision

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// OutageOf describes an outage of the primary for the history, in case it ends without a failover.
// It is nil if the primary commits, or if clients write at another site. `why` says why there is no
// failover.
func OutageOf(c *assess.Cluster, v *model.Examination) (in *model.Intent, why string) {
	if v.Writes.Possible == model.WritesElsewhere {
		return nil, ""
	}
	if in := unsyncedRestart(c); in != nil && v.State != model.StateWriterDown {
		return in, "the primary restarted, and its settings are not crash-safe (`sync_binlog` or " +
			"`innodb_flush_log_at_trx_commit` is not 1)"
	}
	if in := commitsStalled(c); in != nil {
		return in, "the primary resumed committing before a failover started"
	}
	if in := blockedBy(c, v, "PrimaryTooManyConnections"); in != nil {
		in.LastWritable = time.Time{} // heartbeats keep their connection, so they do not show the beginning
		return in, "a failover does not help against a connection limit"
	}
	if in := blockedBy(c, v, "PrimaryStuck", "UnreachableMaster"); in != nil && v.State == model.StateWritesBlocked {
		return in, "Remora could not confirm that the primary was dead"
	}
	if in := blockedOnPrimary(c, v); in != nil {
		return in, "a failover would not have helped"
	}
	primary := c.Snapshot.Route.Writer
	i := slices.IndexFunc(v.Findings, func(x model.Finding) bool { return x.Server == primary })
	if v.State != model.StateWriterDown || i < 0 {
		return nil, ""
	}
	outage := RecoveryForFinding(c, v.Findings[i])
	in = &outage.Intent
	in.Kind, in.IsUnconfirmed = model.KindOutage, onlyTimesOut(c)
	in.LastWritable = lastWritable(c)
	if len(v.Decision.Refusals) > 0 {
		return in, recordOf(c, MainReason(v.Decision.Refusals))
	}
	return in, "the primary recovered before a failover started"
}

// CommitsWaitSince reports whether commits wait for a replica, and none has succeeded since a time.
// An outage has then not ended, even if enough replicas are connected again.
func CommitsWaitSince(c *assess.Cluster, t time.Time) bool {
	return c.Primary.Fresh() && c.Primary.Commits.Waiting > 0 && !c.SeenCommits().Last.After(t)
}

// blockedBy returns an outage if no client can write and a finding has one of the codes.
func blockedBy(c *assess.Cluster, v *model.Examination, codes ...model.Code) *model.Intent {
	n := slices.IndexFunc(v.Findings, func(x model.Finding) bool { return slices.Contains(codes, x.Problem()) })
	if n < 0 || v.Writes.Possible != model.WritesImpossible {
		return nil
	}
	in := RecoveryForFinding(c, v.Findings[n]).Intent
	in.Kind = model.KindOutage
	if stopped := c.ObservedWriter.Writes.All; !stopped.IsZero() { // otherwise it began before this leader
		in.LastWritable = unlessFenced(c, earliest(c.SeenCommits().Last, stopped))
	}
	return &in
}

// blockedOnPrimary returns an outage of some seconds that has any other cause on a running primary.
// Its length is a lower bound, because heartbeats may commit meanwhile.
func blockedOnPrimary(c *assess.Cluster, v *model.Examination) *model.Intent {
	const shortest = 3 * time.Second
	isOnPrimary := slices.ContainsFunc(v.Writes.Causes, func(x model.Cause) bool { return x.Server == c.PrimaryAddr })
	if v.State != model.StateWritesBlocked || !isOnPrimary || !c.Site.State.MayWrite() {
		return nil
	}
	stopped := c.ObservedWriter.Writes.Next(v.Writes.Possible, c.Snapshot.TakenAt).All // it may begin in this cycle
	since := cmp.Or(stopped, c.ObservedWriter.Since)
	if c.Last != nil && c.LastRecoveryEnd().After(since) { // its record has the time before
		since = c.LastRecoveryEnd()
	}
	if c.Snapshot.TakenAt.Sub(since) < shortest {
		return nil
	}
	outage := RecoveryForFinding(c,
		model.Finding{Server: c.PrimaryAddr, Recovery: model.KindOutage, Message: phrase.Clause(v.Writes.Cause)})
	outage.Intent.LastWritable = time.Time{}
	if !stopped.IsZero() {
		outage.Intent.At = outage.Intent.At.Add(since.Sub(c.Snapshot.TakenAt))
	}
	return &outage.Intent
}

// OutageWithoutLeader describes the last time in which all proxies were fenced because their
// sidecars had no lease; nil if that was no more than a few seconds. No leader has seen it, and the
// failure may have begun earlier, so it is a lower bound.
func OutageWithoutLeader(c *assess.Cluster) (in *model.Intent, why string) {
	const shortest, oldest = 2 * time.Second, time.Minute
	fence := commonFence(c)
	if c.Intent != nil || !c.Site.State.MayWrite() {
		return nil, ""
	}
	isRecent := c.Snapshot.TakenAt.Sub(c.LocalTime(fence.To)) < oldest // later, the fleet may have other proxies
	if fence.To.Sub(fence.From) < shortest || !isRecent {
		return nil, ""
	}
	outage := RecoveryForFinding(c,
		model.Finding{Server: c.PrimaryAddr, Recovery: model.KindOutage, Message: "all proxies blocked writes, " +
			"because their sidecars had no lease"})
	outage.Intent.At, outage.Intent.LastBlocked = fence.From, fence.To
	return &outage.Intent, "the proxies opened again for the same primary"
}

// commonFence returns the time that the last fences of all proxies have in common. If there is
// none, it ends before it begins.
func commonFence(c *assess.Cluster) (common topology.Period) {
	for n, p := range c.Snapshot.Proxies {
		if p.LastFence.From.After(common.From) {
			common.From = p.LastFence.From
		}
		if n == 0 || p.LastFence.To.Before(common.To) {
			common.To = p.LastFence.To
		}
	}
	return common
}

// unlessFenced returns a time at which the primary accepted writes, or zero if no proxy let clients
// reach it then.
func unlessFenced(c *assess.Cluster, t time.Time) time.Time {
	if fence := commonFence(c); t.After(fence.From) && t.Before(fence.To) {
		return time.Time{}
	}
	return t
}

// onlyTimesOut reports whether the sidecars get no answer from the primary in time, and nothing
// else shows a failure. A sidecar without processor time sees the same.
func onlyTimesOut(c *assess.Cluster) bool {
	return !slices.ContainsFunc(c.Primary.Views, func(v topology.View) bool {
		return v.Reach != topology.TimedOut && v.Reach != topology.Unknown
	}) && !slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		return slices.ContainsFunc(p.Failures, func(f topology.ServerFailure) bool { return f.Server == c.PrimaryAddr })
	})
}

// commitsStalled returns the outage of a primary on which no heartbeat commits; otherwise nil.
func commitsStalled(c *assess.Cluster) *model.Intent {
	if c.Heartbeats.Stall == nil {
		return nil
	}
	s := c.StallOf()
	if s == nil {
		return nil
	}
	outage := RecoveryForFinding(c,
		model.Finding{Code: "PrimaryCommitsStalled", Server: c.PrimaryAddr, Recovery: model.KindOutage,
			Message: DescribeStall(c, s)})
	outage.Intent.LastWritable = lastWritable(c)
	return &outage.Intent
}

// unsyncedRestart returns the outage of a primary that is still read-only after a restart and may
// have lost its last commits; otherwise nil. Nothing shows whether its host has failed.
func unsyncedRestart(c *assess.Cluster) *model.Intent {
	s := c.Server(c.Snapshot.Route.Writer)
	if c.Intent != nil || !s.Fresh() || s.IsWritableOrTop() {
		return nil
	}
	if !s.MayLoseCommits || c.WhyReadOnlyOnPurpose() != nil {
		return nil
	}
	outage := RecoveryForFinding(c,
		model.Finding{Code: model.CodeRestartedUnsynced, Server: s.Addr, Recovery: model.KindOutage,
			Message: fmt.Sprintf("primary %s restarted; if its host crashed, recent commits may have been lost", s.Addr)})
	return &outage.Intent
}

// Suppressed decides again as if nothing prevented automatic actions. It is nil if that
// makes no difference.
func Suppressed(c *assess.Cluster, repairs []model.Step) *model.Suppressed {
	if c.RefuseInactive() == nil {
		return nil
	}
	active := asActive(c)
	s := model.Suppressed{Recovery: Decide(active).Intent}
	if s.Recovery == nil {
		s.Repairs = slices.DeleteFunc(repair.Repairs(active), func(step model.Step) bool {
			return slices.ContainsFunc(repairs, func(x model.Step) bool { return x.String() == step.String() })
		})
	}
	if s.Recovery == nil && len(s.Repairs) == 0 {
		return nil
	}
	return &s
}

// SuppressedIn describes a suppressed failover for the history. `why` is the reason. It is nil if
// Remora would start none.
func SuppressedIn(c *assess.Cluster, v *model.Examination) (in *model.Intent, why string) {
	if v.Suppressed == nil || v.Suppressed.Recovery == nil {
		return nil, ""
	}
	would := *v.Suppressed.Recovery
	would.Kind = model.KindSuppressed
	return &would, recordOf(c, *c.RefuseInactive())
}
