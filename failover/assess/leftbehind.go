package assess

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// With the durability fence, a failover does not wait for every proxy. Such a proxy sends writes to
// the old primary until its lease expires, or for as long as it hangs. This is harmless while the
// old primary waits for acknowledgements that nobody gives. As a replica it would not wait any
// more: if somebody made it writable by mistake, it would acknowledge writes that are then lost. So
// it becomes a replica only after that proxy has the new route.

// ProxiesStillWritingTo names the proxies that may still send writes to an old primary that waits
// for acknowledgements, or can be configured to.
func (c *Cluster) ProxiesStillWritingTo(i *Server) (nodes []string) {
	in := c.lastChange(i)
	if in == nil || c.Policy.Durability != policy.SemiSync || !c.mayWaitForReplicas(i, in) {
		return nil
	}
	// The promotion contradicts the old route, but a lease from before that may not have ended.
	isRecent := in.Kind == model.KindFailover &&
		(in != i.Record.Handover || c.Snapshot.TakenAt.Sub(c.endOf(in)) < c.LeaseTime.D())
	for _, x := range c.Snapshot.Proxies {
		if x.IsSilentAgent() && in.Kind == model.KindSwitchover && i.Fresh() && i.RefusesChanges() {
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

// mayWaitForReplicas says that an instance is an old primary that waits for acknowledgements. The
// one of the last change may also be set to wait, because a restart after a crash restores its
// configuration.
func (c *Cluster) mayWaitForReplicas(i *Server, in *model.Handover) bool {
	switch {
	case i.state == nil || (i.IsReplica() && i.Addr != in.From):
		return false
	case i.state.SemiSync.SourceEnabled:
		return true
	}
	return i.Addr == in.From && !i.IsReplica() && c.Policy.SemiSync.Manage && !i.state.SemiSync.NoSource
}

// KeepWaitingForReplicas sets semi-sync on an old primary, so that its commits wait without a time
// limit.
func (c *Cluster) KeepWaitingForReplicas(i *Server, nodes []string) (model.Step, bool) {
	plan := c.SourceSemiSync(c.WaitCount(i))
	unmet := plan.Unmet(i.state)
	return model.Step{
		Act: model.SetSemiSync, Target: i.Addr, SemiSync: plan,
		Reason: fmt.Sprintf("%s. If %s becomes writable, it could commit these writes without a semi-sync "+
			"acknowledgement, because %s",
			ServedWords(nodes),
			i.Addr,
			unmet),
	}, unmet != nil && c.Policy.SemiSync.Manage && !i.state.SemiSync.NoSource && !i.IsReplica()
}

// lastChange is the newest change of the primary for which proxies had to drop a server; nil
// without one.
func (c *Cluster) lastChange(i *Server) *model.Handover {
	if in := c.Intent; in != nil && !in.Regroups() {
		return &model.Handover{Kind: in.Kind, Epoch: in.Epoch, From: in.From, To: in.To}
	}
	return i.Record.Handover
}

// ServedWords says that the proxies of some nodes may still send writes to an old primary.
func ServedWords(nodes []string) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("the proxy on %s may still send writes to the old primary", nodes[0])
	}
	return fmt.Sprintf("the proxies on %s may still send writes to the old primary", phrase.List(nodes))
}

// CloseProxiesAdvice returns what an operator can do so that the proxies of these nodes no longer
// send writes to the old primary.
func CloseProxiesAdvice(nodes []string) string {
	words := "wait until each proxy has switched to the new primary or its sidecar's lease has expired. Stop any " +
		"proxy that is not responding. If you stop a proxy whose sidecar is not reporting, also run"
	if len(nodes) == 1 {
		words = "wait until the proxy has switched to the new primary or its sidecar's lease has expired. If the proxy " +
			"is not responding, stop it. If you stop the proxy while its sidecar is not reporting, also run"
	}
	for n, node := range nodes {
		words += phrase.When(n > 0, " and") + fmt.Sprintf(" `remora node confirm-fenced %s`", node)
	}
	return words
}

// AwaitsRejoin says that a former primary has returned without a source, and that only the lack of
// a primary keeps Remora from making it a replica. So a failover can count on its acknowledgements.
func (c *Cluster) AwaitsRejoin(i *Server) bool {
	h := i.Record.Handover
	wasReplaced := h != nil && h.From == i.Addr && i.Addr != c.PrimaryAddr
	hasReturnedReadOnly := i.Fresh() && !i.IsReplica() && i.RefusesChanges()
	if !wasReplaced || !hasReturnedReadOnly {
		return false
	}
	if !c.UsesGTID || c.Policy.Rejoin == policy.RejoinManual {
		return false
	}
	isLeftToOperator := c.Downtime(i.Addr) != nil || !i.MayBeMoved() || i.Record.Manual != (model.ManualState{})
	if isLeftToOperator {
		return false
	}
	mayLackRows := i.IsDoubted() || i.Record.WasUnsynced
	mayHaveOwnRows := !i.Errant.Empty() || c.RowsMayDiffer(i.Addr, c.PrimaryAddr) != nil
	if mayLackRows || mayHaveOwnRows {
		return false
	}
	return len(c.ProxiesStillWritingTo(i)) == 0
}
