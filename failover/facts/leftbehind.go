package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// With the durability fence, a failover does not wait for every proxy. Such a proxy sends writes to
// the old primary until its lease expires, or for as long as it hangs. This is harmless while the
// old primary waits for acknowledgements that nobody gives. As a replica it would not wait any
// more: if somebody made it writable by mistake, it would acknowledge writes that are then lost. So
// it becomes a replica only after that proxy has the new route.

// ProxiesStillWritingTo names the proxies that may still send writes to an old primary that waits
// for acknowledgements, or can be configured to.
func ProxiesStillWritingTo(f *Facts, i *topology.Instance) (nodes []string) {
	in := lastChange(f, i)
	if in == nil || f.Policy.Durability != policy.SemiSync || !mayWaitForReplicas(f, i, in) {
		return nil
	}
	// The promotion contradicts the old route, but a lease from before that may not have ended.
	isRecent := in.Kind == failover.KindFailover &&
		(in != f.Record(i.Addr).Handover || f.Snapshot.TakenAt.Sub(f.endOf(in)) < f.Case.LeaseTime.D())
	for _, x := range f.Snapshot.Proxies {
		if x.IsSilentAgent() && in.Kind == failover.KindSwitchover && i.Fresh() && IsFullyReadOnly(i.State) {
			continue
		}
		if !x.IsOpenedTo(in.To) && (!x.Satisfies(in.Epoch) || isRecent && x.MayKeepOlderRoute(in.Epoch)) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// mayWaitForReplicas says that an instance is an old primary that waits for acknowledgements. The
// one of the last change may also be set to wait, because a restart after a crash restores its
// configuration.
func mayWaitForReplicas(f *Facts, i *topology.Instance, in *failover.Handover) bool {
	switch {
	case i.State == nil || i.State.IsReplica() && i.Addr != in.From:
		return false
	case i.State.SemiSync.SourceEnabled:
		return true
	}
	return i.Addr == in.From && !i.State.IsReplica() && f.Policy.SemiSync.Manage && !i.State.SemiSync.NoSource
}

// KeepWaitingForReplicas sets semi-sync on an old primary, so that its commits wait without a time
// limit.
func KeepWaitingForReplicas(f *Facts, i *topology.Instance, nodes []string) (failover.Step, bool) {
	plan := SourceSemiSync(f, f.WaitCount(i))
	unmet := plan.Unmet(i.State)
	return failover.Step{
		Act: failover.SetSemiSync, Target: i.Addr, SemiSync: plan,
		Reason: fmt.Sprintf("%s. If %s becomes writable, it could commit these writes without a semi-sync "+
			"acknowledgement, because %s",
			ServedWords(nodes),
			i.Addr,
			unmet),
	}, unmet != "" && f.Policy.SemiSync.Manage && !i.State.SemiSync.NoSource && !i.State.IsReplica()
}

// lastChange is the newest change of the primary for which proxies had to drop a server; nil
// without one.
func lastChange(f *Facts, i *topology.Instance) *failover.Handover {
	if in := f.Case.Intent; in != nil && !in.Regroups() {
		return &failover.Handover{Kind: in.Kind, Epoch: in.Epoch, From: in.From, To: in.To}
	}
	return f.Record(i.Addr).Handover
}

// ServedWords says that the proxies of some nodes may still send writes to an old primary.
func ServedWords(nodes []string) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("the proxy on %s may still send writes to the old primary", nodes[0])
	}
	return fmt.Sprintf("the proxies on %s may still send writes to the old primary", phrase.List(nodes))
}

// CloseProxiesAdvice returns what an operator can do so that these proxies no longer send writes to
// it.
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
