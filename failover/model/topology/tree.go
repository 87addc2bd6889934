package topology

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// Node is a server in the replication tree.
type Node struct {
	Addr Addr
	// Server is nil for a source that is not part of the snapshot.
	Server *Server
	// Channel is the channel on which it replicates from its parent; nil for a root.
	Channel *Source
	// Ring marks co-primaries, which replicate from each other, directly or through other servers.
	Ring     bool
	Children []*Node // sorted by address
}

// Tree returns the replication trees of a snapshot. It considers only the default channel of each
// server. The root of a tree is a server without a source, an unknown source, or one server
// of a ring of co-primaries: the routed writer, or else the one with the first address. The tree
// with the routed writer comes first. Every server appears exactly once.
func Tree(s *Snapshot) []*Node {
	sorted := s.Sorted()
	s = &sorted
	children := map[Addr][]Addr{}
	rings := map[Addr]bool{}
	var roots []Addr
	for i := range s.Servers {
		a := s.Servers[i].Addr
		source := s.SourceOf(a)
		if ring := s.ring(a); len(ring) > 0 {
			rings[a] = true
			if a == s.head(ring) {
				roots = append(roots, a)
				continue
			}
		}
		switch {
		case source == "":
			roots = append(roots, a)
		case s.Server(source) == nil:
			roots = append(roots, source)
			fallthrough
		default:
			children[source] = append(children[source], a)
		}
	}
	main := s.rootOfTree(s.Route.Writer, rings)
	roots = SortAddrs(roots)
	slices.SortStableFunc(roots, func(a, b Addr) int {
		switch {
		case a == main:
			return -1
		case b == main:
			return 1
		}
		return strings.Compare(string(a), string(b))
	})
	nodes := make([]*Node, 0, len(roots))
	for _, a := range roots {
		nodes = append(nodes, s.subtree(a, "", children, rings))
	}
	return nodes
}

func (s *Snapshot) subtree(a, parent Addr, children map[Addr][]Addr, rings map[Addr]bool) *Node {
	n := &Node{Addr: a, Server: s.Server(a), Ring: rings[a]}
	n.Channel = s.ChannelTo(n.Server, parent)
	n.Children = xslices.Map(children[a], func(child Addr) *Node { return s.subtree(child, a, children, rings) })
	return n
}

// ring returns the servers of the replication ring that contains a; nil if there is none.
func (s *Snapshot) ring(a Addr) []Addr {
	list := []Addr{a}
	for next := s.SourceOf(a); next != a; next = s.SourceOf(next) {
		if next == "" || slices.Contains(list, next) {
			return nil // the chain ends, or reaches a ring that does not contain a
		}
		list = append(list, next)
	}
	return list
}

func (s *Snapshot) head(ring []Addr) Addr {
	if slices.Contains(ring, s.Route.Writer) {
		return s.Route.Writer
	}
	return slices.Min(ring)
}

// rootOfTree returns the root of the tree that contains a server.
func (s *Snapshot) rootOfTree(a Addr, rings map[Addr]bool) Addr {
	root := s.RootOf(a)
	if rings[root] {
		return s.head(s.ring(root))
	}
	return root
}

// Depth calls visit for the node and all its descendants, each with its depth.
func (n *Node) Depth(visit func(n *Node, depth int)) { n.descend(0, visit) }

func (n *Node) descend(depth int, visit func(n *Node, depth int)) {
	visit(n, depth)
	for _, child := range n.Children {
		child.descend(depth+1, visit)
	}
}
