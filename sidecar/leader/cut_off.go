package leader

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// IsCutOff reports whether a node cannot reach a primary, and its clients can use another node
// instead. So it is never true for all nodes that have a proxy.
func (t *Term) IsCutOff(node string) bool {
	unreachable := t.unreachable.all()
	if len(unreachable[node]) == 0 {
		return false
	}
	now := time.Now()
	return isCutOff(t.Ports.Consensus.State(), node, unreachable, func(other string) bool {
		report, _ := t.Evidence.Node(other)
		for _, p := range report.Proxies {
			if p.Hung || p.RoutesNothing() || p.Override != nil {
				return false
			}
		}
		return t.Evidence.Silence(other, now) < t.Config.Lease.TTL.D()
	})
}

func isCutOff(state *ledger.State, node string, unreachable map[string][]topology.Addr, serves func(string) bool) bool {
	missesPrimary := func(node string) bool {
		for name, spec := range state.Specs.Clusters {
			if spec.UsesProxy() && slices.Contains(unreachable[node], state.Clusters[name].Route.Writer) {
				return true
			}
		}
		return false
	}
	return missesPrimary(node) && slices.ContainsFunc(state.NodesWith(ledger.Voter), func(n ledger.Node) bool {
		return n.Proxy && n.Phase == "" && serves(n.Name) && !missesPrimary(n.Name)
	})
}
