package reporting

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/lease"
)

// find returns the report of a voter or an agent; nil if there is none. The caller holds e.mu.
func (e *Evidence) find(node string) *report { return e.reportsOf(node)[node] }

// reportsOf returns the map for a node. Agents have their own, because most questions concern only
// the few voters.
func (e *Evidence) reportsOf(node string) map[string]*report {
	if topology.IsAgentName(node) {
		return e.agents
	}
	return e.Nodes
}

// IsSilent reports whether a node has missed several reports, or an agent has disconnected and has
// not returned. A running agent needs a moment for that, for example if the voter that forwarded
// its requests has stopped.
func (e *Evidence) IsSilent(node string, now time.Duration) bool {
	e.mu.Lock()
	r := e.find(node)
	isDisconnected := r != nil && r.silentAt > 0 && now >= r.silentAt
	e.mu.Unlock()
	return isDisconnected || e.Leases.HasMissedReports(node, now)
}

func (e *Evidence) noteDisconnect(agent string, now time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.report(agent).silentAt = now + lease.AgentInterval(e.lease)/2
}

func (e *Evidence) notePrepared(agent string, ids map[string]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.report(agent).prepared = ids
}

// hasPrepared reports whether an agent has reported since a time, and has completed the request
// with an ID unless that is empty.
func (e *Evidence) hasPrepared(agent, cluster, id string, since time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.find(agent)
	return r != nil && !r.heard.Before(since) && (id == "" || r.prepared[cluster] == id)
}

// Forget removes the reports of nodes that have left the ledger. It keeps them for some time after
// the last report, so that a delayed report is still recognised.
func (e *Evidence) Forget(state *ledger.State, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, reports := range []map[string]*report{e.Nodes, e.agents} {
		for name, r := range reports {
			if _, isKnown := state.Nodes[name]; !isKnown && now.Sub(r.heard) > maxViewAge {
				delete(reports, name)
				e.Leases.Forget(name)
			}
		}
	}
}

// RemoveAfter returns after how long without a lease the proxy of an agent certainly routes no
// writes. It returns 0 if that never happens: the proxy can outlive the agent, has servers of a
// cluster that it does not fence, or was opened by an operator.
func (e *Evidence) RemoveAfter(n *ledger.Node) topology.Duration {
	hasServers := func(cluster string) bool { return !slices.Contains(n.Empty, cluster) }
	if n.RemoveAfter == 0 || slices.ContainsFunc(n.Holds, hasServers) {
		return 0
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.find(n.Name); r != nil {
		for _, p := range r.Proxies {
			if p.Override.DisablesFencing() {
				return 0
			}
		}
	}
	return n.RemoveAfter
}

// emptyClusters returns those of some observed clusters for which a node's proxy has no servers.
func (e *Evidence) emptyClusters(node string, clusters []string) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return xslices.Filter(clusters, func(cluster string) bool { return e.report(node).Proxies[cluster].IsEmpty })
}
