package ledger

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (b *BeginClone) cluster() string { return b.Cluster }

func (b *BeginClone) change(_ *State, c *Cluster, e entry) Result {
	x := b.Cloning
	switch {
	case !c.knows(b.Instance):
		return c.refuseUnknown(b.Instance)
	case c.Route.Writer == b.Instance && (c.Site == nil || c.Site.State != model.SiteStandby):
		return refuse(RuleInUse, "%s is the primary", b.Instance)
	case c.Intent != nil && (c.Intent.From == b.Instance || c.Intent.To == b.Instance):
		return c.refuseRunning()
	}
	if x.Since.IsZero() {
		x.Since = e.at
	}
	c.Records = c.Records.With(b.Instance, func(r *model.Record) { r.Cloning = &x })
	c.forgetIdentity(b.Instance)
	return Result{}
}

func (d *EndClone) cluster() string { return d.Cluster }

func (d *EndClone) change(_ *State, c *Cluster, _ entry) Result {
	before := c.Records
	c.Records = c.Records.With(d.Instance, func(r *model.Record) {
		r.Cloning = nil
		if !d.Unchanged {
			r.Errant, r.WasUnsynced = gtid.Set{}, false
		}
	})
	if !d.Unchanged {
		c.Records = c.Records.WithTaints(c.afterClone(d.Instance))
	}
	if d.IsRestored && d.Instance != c.Route.Writer {
		c.forgetIdentity(d.Instance)
	}
	if sameList(before, c.Records) {
		return refuse(RuleDone, "no clone operation is running on %s", d.Instance)
	}
	return Result{}
}

// forgetIdentity accepts whichever server answers next at an address, because its data are
// replaced.
func (c *Cluster) forgetIdentity(a topology.Addr) {
	c.Records = c.Records.With(a, func(r *model.Record) { r.Addr, r.Names, r.Identity = a, nil, topology.Identity{} })
}
