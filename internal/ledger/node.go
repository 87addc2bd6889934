package ledger

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api/event"
)

// maxEpoch is the highest epoch that a registering node can cause. Some JSON readers represent only
// numbers up to 2^53 exactly.
const maxEpoch = 1 << 52

func (r *RegisterNode) apply(s *State, e entry) Result {
	node := r.Node
	if node.Name == "" {
		return refuse(RuleCommand, "the node has no name")
	}
	if r.Epoch > max(maxEpoch, e.epoch) { // epochs that the ledger itself has reached are always valid
		return refuse(RuleCommand, "%s reported the invalid epoch %d", node.Name, r.Epoch)
	}
	old, known := s.Nodes[node.Name]
	if known && old.Proxy && !node.Proxy {
		if open := s.OpenIntent(); open != "" {
			return refuse(RuleInUse, "cannot unregister the proxy of node %s while %s is waiting for all proxies", node.Name,
				open)
		}
	}
	node.Since = e.at
	if known {
		node.Since = old.Since
	}
	s.Nodes[node.Name] = node
	if r.Epoch > e.epoch {
		s.Base += r.Epoch - e.epoch
	}
	if !known {
		s.note(e, event.Event{Kind: event.NodeRegistered, Message: "Sidecar " + node.Name + " joined the fleet.",
			Details: map[string]string{"node": node.Name}})
	}
	return Result{}
}

func (f *ForgetNode) apply(s *State, e entry) Result {
	node, ok := s.Nodes[f.Name]
	if !ok {
		return refuse(RuleUnknown, "%q is not registered (nodes: %s)", f.Name, list(s.NodeNames()))
	}
	if open := s.OpenIntent(); node.Proxy && open != "" {
		return refuse(RuleInUse, "%s is still waiting for the proxy on %s", open, f.Name)
	}
	delete(s.Nodes, f.Name)
	s.note(e, event.Event{Kind: event.NodeForgotten, Message: "Removed the sidecar " + f.Name + " from the fleet.",
		Details: map[string]string{"node": f.Name}})
	return Result{}
}

// OpenIntent describes an open intent that waits for the proxies, or returns "". If several
// clusters have one, it is the intent of the first cluster by name.
func (s *State) OpenIntent() string {
	first := ""
	for name, c := range s.Clusters {
		if c.Intent != nil && !c.Intent.Regroups() && (first == "" || name < first) {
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
