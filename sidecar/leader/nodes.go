package leader

import (
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/sidecar/config"
)

// DescribeNode returns the status of a node and the states of its proxy from its last heartbeat.
func (t *Term) DescribeNode(n *config.Node) (api.NodeStatus, map[string]topology.Proxy) {
	ns := api.NodeStatus{Name: n.Name, API: n.API, Raft: n.Raft, Role: "follower", Witness: n.Witness}
	said, ok := t.Evidence.Node(n.Name)
	if !ok {
		ns.Role = "silent"
		return ns, nil
	}
	if n.Name == t.Config.Node {
		ns.Role = "leader"
	}
	now := time.Now()
	heard := topology.Duration(max(0, now.Sub(said.LastHeartbeat).Round(time.Millisecond)))
	if heard > t.Config.Lease.TTL {
		ns.Role = "silent"
	}
	left := topology.Duration(max(0, t.Evidence.Leases.Left(n.Name, t.Ports.Clock().Boot)-t.Config.Lease.FenceTime.D()).
		Round(time.Millisecond))
	ns.HeartbeatAge, ns.Lease, ns.Leased = &heard, &left, left > 0
	ns.Problems, ns.Notices, ns.Sharded, ns.Version = said.Trouble, said.Notices, said.Shares, said.Version
	ns.Format = said.Format
	return ns, said.Proxies
}

// describeFleet returns the overview of the fleet without its clusters. It contains no values that
// change all the time.
func (t *Term) describeFleet() api.Fleet {
	f := api.Fleet{Node: t.Config.Node, Leader: t.Config.Node, Term: t.number, TakenAt: time.Now()}
	for i := range t.Config.Nodes {
		n, proxies := t.DescribeNode(&t.Config.Nodes[i])
		n.HeartbeatAge, n.Lease = nil, nil
		for _, p := range proxies {
			if n.ProxyVersion = p.Version; n.ProxyVersion != "" {
				break
			}
		}
		f.Nodes = append(f.Nodes, n)
	}
	return f
}
