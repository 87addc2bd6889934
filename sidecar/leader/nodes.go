package leader

import (
	"cmp"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/raft/membership"
)

// maxExceptions limits the agents that a status lists. `remora node list` shows all.
const maxExceptions = 20

// NodeStatusOf returns what the ledger says about a node.
func NodeStatusOf(n *ledger.Node) api.NodeStatus {
	return api.NodeStatus{Name: n.Name, API: n.API, Raft: n.Raft, Role: "unknown", Witness: !n.Proxy,
		Membership: string(n.Role), Phase: string(n.Phase), Pod: n.Pod}
}

// DescribeNode returns the status of a node and the states of its proxy from its last report.
func (t *Term) DescribeNode(n *ledger.Node) (api.NodeStatus, map[string]topology.Proxy) {
	ns := NodeStatusOf(n)
	said, ok := t.Evidence.Node(n.Name)
	heard := topology.Duration(max(0, time.Since(said.LastReport).Round(time.Millisecond)))
	switch {
	case !ok:
		ns.Role = "silent"
		return ns, nil
	case heard > t.Config.Lease.TTL:
		ns.Role = "silent"
	case n.Name == t.Config.Node:
		ns.Role = "leader"
	case n.Role == ledger.Agent:
		ns.Role = "agent"
	default:
		ns.Role = "follower"
	}
	left := topology.Duration(max(0, t.Evidence.Leases.TimeUntilFenced(n.Name, t.Ports.Clock().Boot)-t.Config.Lease.FenceTime.D()).
		Round(time.Millisecond))
	ns.ReportAge, ns.Lease, ns.Leased = &heard, &left, left > 0
	ns.Problems, ns.Notices, ns.Sharded, ns.Version = said.Trouble, said.Notices, said.Shares, said.Version
	ns.Format = said.Format
	return ns, said.Proxies
}

// NotableNodes returns the voters, followed by the first agents that are not up to date. The
// summary is nil if there are no agents.
func (t *Term) NotableNodes() (nodes []ledger.Node, agents *api.AgentSummary) {
	state := t.Ports.Consensus.State()
	nodes = state.NodesWith(ledger.Voter, ledger.Joining, ledger.Absent)
	for _, n := range state.NodesWith(ledger.Agent) {
		agents = cmp.Or(agents, &api.AgentSummary{})
		agents.Total++
		if t.isUpToDate(&n, state) {
			agents.UpToDate++
		} else if agents.Total-agents.UpToDate <= maxExceptions {
			nodes = append(nodes, n)
		}
	}
	return nodes, agents
}

func (t *Term) isUpToDate(n *ledger.Node, state *ledger.State) bool {
	ns, proxies := t.DescribeNode(n)
	if ns.Role == "silent" || n.Phase != "" || len(ns.Problems)+len(ns.Notices) > 0 {
		return false
	}
	for name, c := range state.Clusters {
		if p := proxies[name]; state.MayRoute(n, name) && (p.Fault() != "" || (!c.Observed && p.Epoch < c.Desired().Epoch)) {
			return false
		}
	}
	return true
}

// Tolerance returns how many more voters can fail before the fleet loses its majority.
func (t *Term) Tolerance() int { return max(0, membership.Tolerance(t.members())) }

// describeFleet returns the overview of the fleet without its clusters. It contains no values that
// change all the time.
func (t *Term) describeFleet() api.Fleet {
	nodes, agents := t.NotableNodes()
	f := api.Fleet{Node: t.Config.Node, Leader: t.Config.Node, Term: t.number, TakenAt: time.Now(), Agents: agents}
	for i := range nodes {
		n, proxies := t.DescribeNode(&nodes[i])
		n.ReportAge, n.Lease = nil, nil
		for _, p := range proxies {
			n.ProxyVersion = p.Version
			if n.ProxyVersion != "" {
				break
			}
		}
		f.Nodes = append(f.Nodes, n)
	}
	return f
}
