package ledger

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Node is a registered sidecar.
type Node struct {
	Name string `json:"name"`
	// ID belongs to the data directory of the sidecar. It is the ID in Raft, or a hash for an agent.
	ID    string `json:"id,omitempty"`
	Role  Role   `json:"role"`
	Phase Phase  `json:"phase,omitempty"`
	// PhaseIndex is the index of the command that last set Phase.
	PhaseIndex uint64    `json:"phase_index,omitempty"`
	Raft       string    `json:"raft,omitempty"` // host:port of its Raft server
	API        string    `json:"api,omitempty"`  // host:port of its HTTP API
	Proxy      bool      `json:"proxy"`          // it manages a ProxySQL, for which recoveries must wait
	Since      time.Time `json:"since"`          // time of the first registration
	// TTL and FenceTime are lease settings of the sidecar, and 0 before its first report.
	// The leader
	// uses them instead of its own, because operators change one file after the other.
	TTL       topology.Duration `json:"ttl,omitempty"`
	FenceTime topology.Duration `json:"fence_time,omitempty"`
	// Holds are the sorted names of the clusters that it only observes or does not know yet, so that
	// it never fences them.
	Holds []string `json:"holds,omitempty"`
	// CannotFence is true if its last report had a proxy that stays open without a lease. The next
	// leader must know that, even if it never hears from this node.
	CannotFence bool `json:"cannot_fence,omitempty"`
	// Clusters are shell patterns for the clusters of an agent. Empty: all.
	Clusters []string `json:"clusters,omitempty"`
	// RemoveAfter is the time without a lease after which the proxy of an agent certainly routes
	// nothing; 0 if the proxy can outlive the agent.
	RemoveAfter topology.Duration `json:"remove_after,omitempty"`
	// Empty are those of Holds for which such a proxy has no servers, so that it routes nothing.
	Empty []string `json:"empty,omitempty"`
	// Pod is where the node runs, for advice.
	Pod topology.Pod `json:"pod,omitempty"`
}

// Role describes what a node does in the fleet.
type Role string

// The roles.
const (
	Voter   Role = "voter"   // it runs Raft, probes the servers and can lead
	Joining Role = "joining" // it becomes a voter when it has caught up
	Absent  Role = "absent"  // it was a voter before the fleet was recovered
	Agent   Role = "agent"   // it only manages its proxy
)

// Phase indicates whether a node is being taken out of service. It is empty for a node in service.
type Phase string

// The phases.
const (
	Draining Phase = "draining" // it must fence its proxy
	Drained  Phase = "drained"  // it has done so, and cannot open it without a leader
)

// Serves reports whether a cluster is one of those for which the node is responsible.
func (n *Node) Serves(cluster string) bool {
	return len(n.Clusters) == 0 || slices.ContainsFunc(n.Clusters, func(pattern string) bool {
		matches, _ := path.Match(pattern, cluster)
		return matches
	})
}

// MayRoute reports whether the proxy of a node may route writes of a cluster.
func (s *State) MayRoute(n *Node, cluster string) bool {
	return n.Proxy && n.Phase != Drained && n.Serves(cluster) && !s.Specs.lacksHostgroups(cluster)
}

// NodesWith returns the nodes that have one of some roles, sorted by name. Without roles it returns
// all nodes.
func (s *State) NodesWith(roles ...Role) (list []Node) {
	for _, n := range s.Nodes {
		if len(roles) == 0 || slices.Contains(roles, n.Role) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Voters returns the sorted names of the voters. A majority refers to this list.
func (s *State) Voters() []string {
	var names []string
	for _, n := range s.Nodes {
		if n.Role == Voter {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}

// OnlyServedBy returns the first cluster for which a node has the only proxy in service; empty if
// there is none.
func (s *State) OnlyServedBy(n *Node) string {
	nodes := s.NodesWith()
	for _, cluster := range s.ClusterNames() {
		serves := func(o Node) bool { return o.Phase == "" && s.MayRoute(&o, cluster) }
		if serves(*n) && !slices.ContainsFunc(nodes, func(o Node) bool { return o.Name != n.Name && serves(o) }) {
			return cluster
		}
	}
	return ""
}

// RecordVoter records that Raft has given a vote to a joining node.
type RecordVoter struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

func (r *RecordVoter) apply(s *State, e entry) Result {
	n := s.Nodes[r.Name]
	if n.ID != r.ID || n.Role != Joining {
		return refuse(RuleUnknown, "%s is not joining", r.ID)
	}
	n.Role = Voter
	s.Nodes[n.Name] = n
	s.note(e, nodeEvent(event.NodeRegistered, n.Name, "Sidecar %s has caught up and is now a voter."))
	return Result{}
}

// SetPhase starts, completes or cancels the draining of a node.
type SetPhase struct {
	Name  string `json:"name"`
	Phase Phase  `json:"phase,omitempty"`
	// Seen is the index of the node's ledger when it reported that it is drained.
	Seen uint64 `json:"seen,omitempty"`
}

func (p *SetPhase) apply(s *State, e entry) Result {
	n, known := s.Nodes[p.Name]
	switch {
	case !known:
		return s.refuseUnknownNode(p.Name)
	case p.Phase == n.Phase, p.Phase == Draining && n.Phase == Drained:
		return Result{}
	case p.Phase == Drained && (n.Phase != Draining || p.Seen < n.PhaseIndex):
		return refuse(RuleStale, "%s has not seen the latest drain request yet", n.Name)
	}
	n.Phase, n.PhaseIndex = p.Phase, s.Index
	s.Nodes[n.Name] = n
	s.note(e, nodeEvent(event.NodeDrained, n.Name, map[Phase]string{Draining: "Started to drain %s.",
		Drained: "The proxy on %s is drained and no longer routes writes.", "": "Returned %s to service."}[p.Phase]))
	return Result{}
}

func nodeEvent(kind event.Kind, name, format string) event.Event {
	message := fmt.Sprintf(format, name)
	return event.Event{Kind: kind, Title: strings.TrimSuffix(message, "."), Message: message,
		Details: map[string]string{"node": name}}
}

func (s *State) refuseUnknownNode(name string) Result {
	return refuse(RuleUnknown, "%q is not registered (nodes: %s)", name, list(s.NodeNames()))
}

// maxEpoch is the highest epoch that a registering node can cause. Some JSON readers represent only
// numbers up to 2^53 exactly.
const maxEpoch = 1 << 52

// Result returns the node as the command would store it. Since is zero if the ID is new.
func (r *RegisterNode) Result(s *State) Node {
	node := r.Node
	old, known := s.Nodes[node.Name]
	node.Since, node.Phase, node.PhaseIndex = time.Time{}, old.Phase, old.PhaseIndex
	if known && node.ID == old.ID {
		node.Since, node.Role = old.Since, old.Role
	}
	if r.SpecsVersion < s.Specs.Version { // it may not know the newest clusters
		node.Holds = slices.Compact(slices.Sorted(slices.Values(slices.Concat(node.Holds, old.Holds))))
	}
	node.Holds, node.Clusters = append([]string(nil), node.Holds...), append([]string(nil), node.Clusters...)
	node.Empty = append([]string(nil), node.Empty...)
	return node
}

func (r *RegisterNode) apply(s *State, e entry) Result {
	node := r.Node
	if node.Name == "" {
		return refuse(RuleCommand, "the node has no name")
	}
	if r.Epoch > max(maxEpoch, e.epoch) { // epochs that the ledger itself has reached are always valid
		return refuse(RuleCommand, "%s reported epoch %d, which exceeds the maximum allowed", node.Name, r.Epoch)
	}
	if s.IsRetired(node.ID) {
		return refuse(RuleUnknown, "%s was removed from the fleet", node.ID)
	}
	old, known := s.Nodes[node.Name]
	if known && old.Proxy && !node.Proxy {
		if open := s.OpenIntent(); open != "" {
			return refuse(RuleInUse, "cannot unregister the proxy of node %s while %s is waiting for all proxies", node.Name,
				open)
		}
	}
	node = r.Result(s)
	if node.Since.IsZero() {
		node.Since = e.at
	}
	s.Nodes[node.Name] = node
	if r.Epoch > e.epoch {
		s.Base += r.Epoch - e.epoch
	}
	if node.Role == Agent { // hundreds of agents would displace all other events
		return Result{}
	}
	switch {
	case !known:
		s.note(e, nodeEvent(event.NodeRegistered, node.Name, "Sidecar %s joined the fleet."))
	case node.ID != old.ID:
		s.retire(old.ID)
		s.note(e, nodeEvent(event.NodeRegistered, node.Name, "Sidecar %s rejoined the fleet with an empty Raft log."))
	}
	return Result{}
}

func (f *ForgetNode) apply(s *State, e entry) Result {
	node, ok := s.Nodes[f.Name]
	if !ok {
		return s.refuseUnknownNode(f.Name)
	}
	if open := s.OpenIntent(); node.Proxy && node.Phase != Drained && !f.IsFenced && open != "" {
		return refuse(RuleInUse, "%s is still waiting for the proxy on %s", open, f.Name)
	}
	delete(s.Nodes, f.Name)
	isOwn := func(o topology.Override) bool { return o.Node == f.Name }
	for name, c := range s.Clusters {
		if slices.ContainsFunc(c.Overrides, isOwn) {
			c.Overrides = filtered(c.Overrides, isOwn)
			s.Clusters[name] = c
		}
	}
	if node.Role != Agent {
		s.retire(node.ID)
	}
	if node.Role != Agent || !f.IsFenced {
		s.note(e, nodeEvent(event.NodeRemoved, f.Name, "Removed the sidecar %s from the fleet."))
	}
	return Result{}
}

// OpenIntent describes an open intent that waits for the proxies, or returns "". If several
// clusters have one, it is the intent of the first cluster by name.
func (s *State) OpenIntent() string {
	first := ""
	for name, c := range s.Clusters {
		waits := c.Intent != nil && !c.Intent.Regroups() && c.Intent.CancelledBy == ""
		if waits && (first == "" || name < first) {
			first = name
		}
	}
	if first == "" {
		return ""
	}
	i := s.Clusters[first].Intent
	return string(i.Kind) + " " + i.ID + " of cluster " + first
}

// listAtMost is the maximum number of names in a sentence.
const listAtMost = 20

// list formats names for a sentence.
func list(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	if more := len(names) - listAtMost; more > 1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:listAtMost], ", "), more)
	}
	return strings.Join(names, ", ")
}
