package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func (b *BeginClone) apply(s *State, e entry) Result {
	x := b.Cloning
	action := "cloning " + string(x.Instance)
	c, refusal := s.cluster(b.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case !c.knows(x.Instance):
		return refuse(RuleUnknown, "%s is refused: cluster %s does not know it; known are %s", action, c.Name,
			topology.JoinAddrs(c.Instances))
	case c.Route.Writer == x.Instance:
		return refuse(RuleInUse, "%s is refused: it is the writer of cluster %s at epoch %d", action, c.Name, c.Route.Epoch)
	case c.Intent != nil && (c.Intent.From == x.Instance || c.Intent.To == x.Instance):
		return refuse(RuleIntentOpen, "%s is refused: %s %s from %s to %s is open", action, c.Intent.Kind, c.Intent.ID,
			c.Intent.From, c.Intent.To)
	}
	if x.Since.IsZero() {
		x.Since = e.at
	}
	c.Clonings = append(withoutCloning(c.Clonings, x.Instance), x)
	c.Servers = withoutAddr(c.Servers, x.Instance) // the clone may change the identity of the server
	s.Clusters[c.Name] = c
	return Result{}
}

func (d *EndClone) apply(s *State, _ entry) Result {
	action := "ending the clone of " + string(d.Instance)
	c, refusal := s.cluster(d.Cluster, action)
	if refusal.Refused != "" {
		return refusal
	}
	kept, incomplete := withoutCloning(c.Clonings, d.Instance), c.Incomplete
	if !d.Unchanged && len(incomplete) > 0 {
		incomplete = c.afterClone(d.Instance)
	}
	if len(kept) == len(c.Clonings) && slices.Equal(incomplete, c.Incomplete) {
		return refuse(RuleDone, "%s is refused: no clone of it has started in cluster %s", action, c.Name)
	}
	c.Clonings, c.Incomplete = kept, incomplete
	s.Clusters[c.Name] = c
	return Result{}
}

// withoutCloning returns a copy of the list without the clone of an instance, or nil if it is
// empty.
func withoutCloning(list []failover.Cloning, a topology.Addr) []failover.Cloning {
	kept := slices.DeleteFunc(slices.Clone(list), func(x failover.Cloning) bool { return x.Instance == a })
	if len(kept) == 0 {
		return nil
	}
	return kept
}
