package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func (b *BeginClone) cluster() string { return b.Cluster }

func (b *BeginClone) change(_ *State, c *Cluster, e entry) Result {
	x := b.Cloning
	switch {
	case !c.knows(x.Instance):
		return c.refuseUnknown(x.Instance)
	case c.Route.Writer == x.Instance:
		return refuse(RuleInUse, "%s is the primary", x.Instance)
	case c.Intent != nil && (c.Intent.From == x.Instance || c.Intent.To == x.Instance):
		return c.refuseRunning()
	}
	if x.Since.IsZero() {
		x.Since = e.at
	}
	c.Clonings = append(withoutCloning(c.Clonings, x.Instance), x)
	c.Servers = withoutAddr(c.Servers, x.Instance) // the clone may change the identity of the server
	return Result{}
}

func (d *EndClone) cluster() string { return d.Cluster }

func (d *EndClone) change(_ *State, c *Cluster, _ entry) Result {
	kept, incomplete := withoutCloning(c.Clonings, d.Instance), c.Incomplete
	if !d.Unchanged && len(incomplete) > 0 {
		incomplete = c.afterClone(d.Instance)
	}
	if len(kept) == len(c.Clonings) && slices.Equal(incomplete, c.Incomplete) {
		return refuse(RuleDone, "no clone operation is running on %s", d.Instance)
	}
	c.Clonings, c.Incomplete = kept, incomplete
	return Result{}
}

// withoutCloning returns a copy of the list without the clone of an instance, or nil if it is
// empty.
func withoutCloning(list []failover.Cloning, a topology.Addr) []failover.Cloning {
	return filtered(list, func(x failover.Cloning) bool { return x.Instance == a })
}
