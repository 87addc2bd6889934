package assess

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// With the durability fence, a failover does not wait for every proxy. Such a proxy sends writes to
// the old primary until its lease expires, or for as long as it hangs. This is harmless while the
// old primary waits for acknowledgements that nobody gives. As a replica it would not wait any
// more: if somebody made it writable by mistake, it would acknowledge writes that are then lost. So
// it becomes a replica only after that proxy has the new route.

// ProxiesStillWritingTo names the proxies that may still send writes to an old primary that waits
// for acknowledgements, or can be configured to.
func (c *Cluster) ProxiesStillWritingTo(s *Server) (nodes []string) {
	in := c.lastChange(s)
	if in == nil || c.Policy.Durability != policy.SemiSync || !c.mayWaitForReplicas(s, in) {
		return nil
	}
	// The promotion contradicts the old route, but a lease from before that may not have ended.
	isRecent := in.Kind == model.KindFailover &&
		(in != s.Record.PrimaryChange || c.Snapshot.TakenAt.Sub(c.endOf(in)) < c.LeaseTime.D())
	for _, x := range c.Snapshot.Proxies {
		if x.IsSilentAgent() && in.Kind == model.KindSwitchover && s.Fresh() && s.IsFullyReadOnly() {
			continue
		}
		// A sidecar that cannot store the new route never acknowledges it, but its proxy uses it.
		usesNewPrimary := x.LedgerEpoch >= in.Epoch && x.Mode == topology.Open && x.Writer == in.To
		mayBeLeased := !x.Satisfies(in.Epoch) && !usesNewPrimary
		mayBeConfirmed := isRecent && x.MayKeepOlderRoute(in.Epoch)
		if !x.IsOpenedTo(in.To) && (mayBeLeased || mayBeConfirmed) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// mayWaitForReplicas reports whether a server is an old primary that waits for acknowledgements.
// The one of the last change may also be set to wait, because a restart after a crash restores its
// configuration.
func (c *Cluster) mayWaitForReplicas(s *Server, in *model.PrimaryChange) bool {
	switch {
	case s.state == nil || (s.IsReplica() && s.Addr != in.From):
		return false
	case s.state.SemiSync.SourceEnabled:
		return true
	}
	return s.Addr == in.From && !s.IsReplica() && c.Policy.SemiSync.Manage && !s.state.SemiSync.NoSource
}

// KeepWaitingForReplicas sets semi-sync on an old primary, so that its commits wait without a time
// limit.
func (c *Cluster) KeepWaitingForReplicas(s *Server, nodes []string) (model.Step, bool) {
	plan := c.SourceSemiSync(c.WaitCount(s))
	unmet := plan.Unmet(s.state)
	return model.Step{
		Kind: model.SetSemiSync, Target: s.Addr, SemiSync: plan,
		Reason: fmt.Sprintf("%s. If %s becomes writable, it could commit these writes without a semi-sync "+
			"acknowledgement, because %s", ServedWords(nodes), s.Addr, unmet),
	}, unmet != nil && c.Policy.SemiSync.Manage && !s.state.SemiSync.NoSource && !s.IsReplica()
}

// lastChange is the newest change of the primary for which proxies had to drop a server; nil
// without one.
func (c *Cluster) lastChange(s *Server) *model.PrimaryChange {
	if in := c.Intent; in != nil && !in.Regroups() {
		return &model.PrimaryChange{Kind: in.Kind, Epoch: in.Epoch, From: in.From, To: in.To}
	}
	return s.Record.PrimaryChange
}

// ServedWords returns the clause that the proxies of some nodes may still send writes to an old
// primary.
func ServedWords(nodes []string) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("the proxy on %s may still send writes to the old primary", nodes[0])
	}
	return fmt.Sprintf("the proxies on %s may still send writes to the old primary", phrase.List(nodes))
}

// FenceProxiesAdvice returns what an operator can do so that the proxies of these nodes no longer
// send writes to the old primary.
func FenceProxiesAdvice(nodes []string) string {
	words := "wait until each proxy has switched to the new primary or its sidecar's lease has expired. " +
		"Stop any proxy that is not responding. If you stop a proxy whose sidecar is not reporting, also run"
	if len(nodes) == 1 {
		words = "wait until the proxy has switched to the new primary or its sidecar's lease has expired. " +
			"If the proxy is not responding, stop it. If you stop the proxy while its sidecar is not reporting, also run"
	}
	for n, node := range nodes {
		words += fmt.Sprintf("%s `remora node confirm-fenced %s`", phrase.When(n > 0, " and"), node)
	}
	return words
}

// WhyMayCommit returns the reason why the old primary of the open recovery might still report
// commits to clients; nil if the durability fence holds.
func (c *Cluster) WhyMayCommit() *reason.Reason {
	return c.whyMayCommit(c.Intent.From, c.HasLeft)
}

// WhyMayCommitLater is [Cluster.WhyMayCommit] after the replicas have started again that can return
// to the old primary, see [Cluster.CanReturn].
func (c *Cluster) WhyMayCommitLater() *reason.Reason {
	return c.whyMayCommit(c.Intent.From, func(s *Server) bool { return c.HasLeft(s) && !c.CanReturn(s) })
}

// WhyNoDurabilityFence is [Cluster.WhyMayCommit] for a failover that would begin now, after it has
// stopped the receivers that it can stop.
func (c *Cluster) WhyNoDurabilityFence() *reason.Reason {
	return c.whyMayCommit(c.PrimaryAddr, func(s *Server) bool { return !s.IsReplica() || s.Channel().SQLError == "" })
}

// CanReturn reports whether a start would make a replica acknowledge commits of the old primary. If
// a person has stopped it before, only its present setting counts, not its option file.
func (c *Cluster) CanReturn(s *Server) bool {
	oldPrimary := c.Intent.From
	if s.ChannelTo(oldPrimary) == nil || s.Addr == oldPrimary {
		return false
	}
	if s.IsSemiSyncReplica() {
		return true
	}
	return s.CanAcknowledge() && !s.Record.Held.Receiver
}

// HasLeft reports whether a server certainly no longer receives from the old primary, under any
// address. That needs a reading after the start of the recovery, and no pending statement that
// could start its receiver.
func (c *Cluster) HasLeft(s *Server) bool {
	in := c.Intent
	if in == nil || s.state == nil || !s.ReadAt.After(c.RecoveryStart()) || c.HasPendingStatement(s) {
		return false
	}
	for _, src := range s.state.Sources {
		source := c.Resolve(src.Addr)
		if src.IO != topology.ThreadNo && (source == in.From || c.Server(source) == nil) {
			return false
		}
	}
	return true
}

func (c *Cluster) whyMayCommit(from topology.Addr, hasLeft func(*Server) bool) *reason.Reason {
	if c.Policy.Durability != policy.SemiSync {
		return reason.New("the policy does not require semi-sync")
	}
	if why := c.WhyAlone(); why != nil {
		return why
	}
	ref, want := c.primaryReading(), c.WaitCount(c.Primary)
	if ref == nil {
		return reason.New("its semi-sync settings are unknown")
	}
	switch s := ref.SemiSync; {
	case !s.SourceEnabled || !s.SourceActive:
		return reason.New("semi-sync was not active when Remora last checked that server")
	case !s.Timeout.Endless():
		return reason.Newf("its semi-sync timeout is %s, after which it falls back to asynchronous replication", s.Timeout)
	case !s.WaitsWithoutReplicas:
		return reason.New("it does not wait for acknowledgements when too few replicas are connected")
	case c.degradesWithoutRecord() || c.Lowered() != nil:
		return reason.New("Remora may have lowered its semi-sync wait count since the last check")
	case s.WaitCount < want:
		return reason.Newf("its semi-sync wait count is %d, but the policy requires %d", s.WaitCount, want)
	}
	// A restart can enable semi-sync, so every server counts that has not certainly left.
	might := Addrs(xslices.Filter(c.Servers, func(s *Server) bool {
		return s.Addr != from && (!s.Fresh() || !hasLeft(s))
	}))
	// An unknown name counts even if it may be that of a member.
	unknown := len(xslices.Filter(ref.Replicas, func(a topology.Addr) bool { return c.Server(c.Resolve(a)) == nil }))
	unknown += c.nonMembers(c.Primary, func(topology.Addr) bool { return true }).Unnamed
	unknown = max(unknown+ref.SemiSync.Unlisted, ref.SemiSync.Clients-(len(c.Servers)-1))
	if len(might)+unknown < ref.SemiSync.WaitCount {
		return nil
	}
	words := phrase.When(unknown > 0, "%s", phrase.Plural(unknown, "unknown replica", "unknown replicas"))
	if len(might) > 0 {
		words = topology.JoinAddrs(might) + phrase.When(unknown > 0, " and %s", words)
	}
	return reason.Newf("%s might acknowledge its transactions", words)
}
