package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// MySQL closes its port when a shutdown begins, and keeps its replicas for 8 s more. As soon as too
// few are left, it confirms the commits that wait for them. So the proxies are fenced at the first
// sign, and the guarantee holds only if that fence came first.

const (
	// keepsReplicas is how long MySQL certainly keeps its replicas after its last answer.
	keepsReplicas = 6 * time.Second
	// A closed port with connected replicas may be a shutdown between these times after the last
	// answer. Earlier it may be a crash that the replicas have not reported yet, and later a firewall.
	suspectedFrom, suspectedUntil = 3 * time.Second, 15 * time.Second
	// refutedAfter is when connected replicas disprove it. Until then they may read their buffers.
	refutedAfter = time.Minute
)

// IsShuttingDown reports whether the primary has told a sidecar that it shuts down, and has refused
// all connections since. A firewall cannot cause that.
func (c *Cluster) IsShuttingDown() bool {
	if c.Primary == nil {
		return false
	}
	if c.Shutdown != nil && c.Shutdown.IsAnnounced && !c.Primary.Fresh() {
		return true // a sidecar that has restarted has forgotten the sign
	}
	return c.Traits.ConfirmsOnShutdown && slices.ContainsFunc(c.Primary.Views, func(v topology.View) bool {
		// The others notice it within a probe. If they still read the server then, it has restarted.
		isNew := v.Reach == topology.Refused && v.Failures <= 2 && c.Primary.ReadAt.Sub(v.At) < time.Second
		return v.IsShuttingDown && (isNew || !c.Primary.Fresh())
	})
}

// MayBeShuttingDown reports whether a MySQL primary refuses all probes.
func (c *Cluster) MayBeShuttingDown() bool {
	failsOtherwise := func(v topology.View) bool { return v.Reach != topology.Refused && v.Reach != topology.Unknown }
	return c.Traits.ConfirmsOnShutdown && c.Reach(c.PrimaryAddr) == topology.Down &&
		!slices.ContainsFunc(c.Primary.Views, failsOtherwise)
}

// NextShutdown returns the record of a shutdown of the primary after the present readings; nil if
// there is none, or if the primary is back.
func (c *Cluster) NextShutdown() *model.Shutdown {
	if c.Primary == nil || c.Observed || c.Snapshot.Route.IsStandby || c.IsNewRouteCommitted() {
		return nil
	}
	var next model.Shutdown
	silence, hasReceivers := c.Snapshot.TakenAt.Sub(c.Primary.ReadAt), len(c.Receivers(c.PrimaryAddr)) > 0
	isSuspected := hasReceivers && silence > suspectedFrom && silence < suspectedUntil
	if c.Shutdown != nil {
		next = *c.Shutdown
	}
	switch {
	case c.IsShuttingDown():
		next.IsAnnounced = true
	case c.Primary.Fresh():
		return nil
	case c.Shutdown != nil && (!hasReceivers || silence < refutedAfter):
	case !isSuspected || !c.MayBeShuttingDown():
		return nil
	}
	if next.Outcome == model.ShutdownHarmless || c.primaryReading() == nil {
		return &next
	}
	if outcome := c.outcomeOfShutdown(); outcome != "" || hasReceivers { // the last word of the replicas counts
		next.Outcome = outcome
	}
	return &next
}

// outcomeOfShutdown judges whether a client can get the answer to a commit that no replica has.
func (c *Cluster) outcomeOfShutdown() model.ShutdownOutcome {
	hasWholeLog := slices.ContainsFunc(c.Receivers(c.PrimaryAddr), c.hasWholeLog)
	isFenced, direct, hasEndedEarly := c.wasFencedInTime(), c.directClients(), c.hasEndedEarly()
	switch {
	case isFenced && (hasWholeLog || direct == No), hasEndedEarly && c.primaryReading().SemiSync.Waiting == 0:
		return model.ShutdownHarmless
	case hasWholeLog, hasEndedEarly, isFenced && direct == Unknown:
		return model.ShutdownInDoubt
	}
	return ""
}

// directClients says whether the primary had clients that no fence of a proxy stops.
func (c *Cluster) directClients() Answer {
	switch t := c.RecentTest(c.PrimaryAddr); {
	case len(c.Snapshot.Proxies) == 0:
		return Yes
	case t == nil || t.HasDirectClients == nil:
		return Unknown
	case !*t.HasDirectClients:
		return No
	case slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return p.Agent }):
		return Unknown // the test cannot tell their sessions from direct ones
	}
	return Yes
}

// wasFencedInTime reports whether all proxies were fenced while MySQL still made its commits wait:
// before its last answer, or before its replicas can have left.
func (c *Cluster) wasFencedInTime() bool {
	if c.wasFencedBefore(c.Primary.ReadAt) {
		return true
	}
	semiSync := c.primaryReading().SemiSync
	if semiSync.Clients < semiSync.WaitCount || !c.wasFencedBefore(c.Primary.ReadAt.Add(keepsReplicas)) {
		return false
	}
	if c.Intent != nil && c.Intent.WasDead { // it stops the replicas only after the fence
		return true
	}
	return semiSync.WaitCount <= len(xslices.Filter(c.DirectReplicas, func(r *Server) bool {
		isConnected := r.Fresh() && r.ChannelTo(c.PrimaryAddr).IO == topology.ThreadYes
		return isConnected && r.IsSemiSyncReplica() && c.wasFencedBefore(r.ReadAt)
	}))
}

// wasFencedBefore reports whether there are proxies, and none has sent a write since a time.
func (c *Cluster) wasFencedBefore(t time.Time) bool {
	var epoch uint64
	if c.Shutdown != nil {
		epoch = c.Shutdown.Epoch
	}
	if c.Intent != nil && epoch == 0 {
		epoch = c.Intent.Epoch
	}
	return epoch > 0 && len(c.Snapshot.Proxies) > 0 && c.Snapshot.WasFencedBefore(t, epoch)
}

// hasEndedEarly reports whether all replicas have lost a primary without waiting commits before it
// would have dropped them. Its process has then ended, by a crash or because no session was left.
func (c *Cluster) hasEndedEarly() bool {
	isEarly := c.Snapshot.TakenAt.Sub(c.Primary.ReadAt) < keepsReplicas
	semiSync := c.primaryReading().SemiSync
	if !isEarly || c.wereCommitsWaiting() || semiSync.Clients < semiSync.WaitCount {
		return false
	}
	return !slices.ContainsFunc(c.DirectReplicas, func(r *Server) bool {
		if !r.Fresh() {
			return r.Record.Acks.May
		}
		return r.ChannelTo(c.PrimaryAddr).IO != topology.ThreadConnecting
	})
}

// wereCommitsWaiting reports whether commits made no progress at the last reading of the primary.
func (c *Cluster) wereCommitsWaiting() bool {
	semiSync := c.primaryReading().SemiSync
	lackedReplicas := semiSync.Waiting > 0 && semiSync.Clients < semiSync.WaitCount
	return semiSync.SourceActive && (semiSync.Stalled != 0 || lackedReplicas)
}

// MayHaveReleasedCommits returns the reason why the primary may have confirmed commits that no
// replica has; nil if it has not. Without a sign, a shutdown looks like a crash.
func (c *Cluster) MayHaveReleasedCommits() *reason.Reason {
	if !c.Traits.ConfirmsOnShutdown || c.Primary.Fresh() || !c.wasTakingChanges() {
		return nil
	}
	shutdown := c.NextShutdown()
	switch {
	case shutdown != nil && shutdown.Outcome != "":
		return nil
	case shutdown != nil && !c.wereCommitsWaiting():
		return reason.Newf("%s before a replica had its whole binary log, and Remora could not fence all its "+
			"clients in time. MySQL then reports waiting commits as successful", c.describeShutdown(shutdown))
	case !c.wereCommitsWaiting(), c.wasFencedBefore(c.Primary.ReadAt) && c.directClients() != Yes:
		return nil
	}
	// Its host may be off by now, or it may be starting again.
	wasRefused := slices.ContainsFunc(c.Primary.Views, func(v topology.View) bool { return v.WasRefused })
	if shutdown != nil || c.Primary.HasEnded() || wasRefused {
		return reason.Newf("primary %s stopped while commits were waiting for semi-sync acknowledgements. "+
			"Remora cannot rule out a shutdown, in which MySQL reports such commits as successful", c.PrimaryAddr)
	}
	isWatched := slices.ContainsFunc(c.Primary.Views,
		func(v topology.View) bool { return v.Reach != topology.Unknown && !v.HasNeverAnswered })
	return reason.If(!isWatched, "commits were waiting for semi-sync acknowledgements when primary %s was last read, and no "+
		"sidecar has watched it since. In a shutdown, MySQL reports such commits as successful", c.PrimaryAddr)
}

// whyShutdownEndsGuarantee is like [Cluster.MayHaveReleasedCommits], but a doubt suffices. A
// failover that begins during a shutdown still fences in time, and is judged again at its route.
func (c *Cluster) whyShutdownEndsGuarantee() *reason.Reason {
	if why := c.MayHaveReleasedCommits(); why != nil {
		return why
	}
	shutdown := c.NextShutdown()
	if shutdown == nil || shutdown.Outcome != model.ShutdownInDoubt {
		return nil
	}
	willFence := c.Intent == nil && len(c.Receivers(c.PrimaryAddr)) > 0 && c.mayLeaveDuringShutdown()
	return reason.If(!willFence, "%s, and Remora cannot show that all its clients were fenced while its commits "+
		"still waited for a replica", c.describeShutdown(shutdown))
}

func (c *Cluster) describeShutdown(s *model.Shutdown) string {
	if s.IsAnnounced {
		return fmt.Sprintf("primary %s began to shut down", c.PrimaryAddr)
	}
	return fmt.Sprintf("primary %s may have begun to shut down", c.PrimaryAddr)
}

// mayLeaveDuringShutdown reports whether a primary that shuts down counts as dead, although its
// replicas are still connected.
func (c *Cluster) mayLeaveDuringShutdown() bool {
	if !c.IsShuttingDown() || c.Policy.Durability != policy.SemiSync || !c.canFenceAllClients() {
		return false
	}
	// Otherwise the old primary could keep transactions that only a person may revert.
	return !slices.ContainsFunc(c.Receivers(c.PrimaryAddr), func(r *Server) bool { return !c.hasWholeLog(r) })
}

// canFenceAllClients reports whether the primary had only clients of the proxies, and all of these
// take orders.
func (c *Cluster) canFenceAllClients() bool {
	return c.directClients() == No && !c.Observed && len(c.unresponsiveProxies()) == 0
}

func (c *Cluster) unresponsiveProxies() (nodes []string) {
	for _, p := range c.Snapshot.Proxies {
		if p.Silent || p.CannotBeFenced() {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// hasWholeLog reports whether a replica has received a heartbeat after its last transaction, and
// after the last reading of the primary. A source sends one only when it has nothing else to send.
func (c *Cluster) hasWholeLog(r *Server) bool {
	x := r.ChannelTo(c.PrimaryAddr)
	if x.Silence == nil || x.HeartbeatPeriod == 0 || x.raw.PartialTransaction {
		return false
	}
	// The two times can be of different readings.
	isAfterTransaction := r.state.UnchangedFor-*x.Silence >= x.HeartbeatPeriod/2
	return isAfterTransaction && r.ReadAt.Add(-x.Silence.D()).After(c.Primary.ReadAt)
}

// ProxiesExposedToShutdown names the proxies that could pass on the answer to a waiting commit, if
// the open recovery stopped a replica now.
func (c *Cluster) ProxiesExposedToShutdown() []string {
	in := c.Intent
	// A sidecar that has restarted has forgotten the sign.
	mayBeShuttingDown := c.IsShuttingDown() || (in.WasDead && c.Traits.ConfirmsOnShutdown && c.Primary.HasEnded())
	if !mayBeShuttingDown || len(c.Receivers(in.From)) == 0 {
		return nil
	}
	nodes := c.unresponsiveProxies()
	for _, p := range c.Snapshot.Proxies {
		if in.Mode() != topology.Fenced || !p.Satisfies(in.Epoch) || p.MayKeepOlderRoute(in.Epoch) {
			nodes = append(nodes, p.Node)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}
