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
	case !c.knows(b.Server):
		return c.refuseUnknown(b.Server)
	case c.Route.Writer == b.Server && (c.Site == nil || c.Site.State != model.SiteStandby):
		return refuse(RuleInUse, "%s is the primary", b.Server)
	case c.Intent != nil && (c.Intent.From == b.Server || c.Intent.To == b.Server):
		return c.refuseRunning()
	}
	if x.Since.IsZero() {
		x.Since = e.at
	}
	c.Records = c.Records.With(b.Server, func(r *model.Record) { r.Cloning = &x })
	c.forgetIdentity(b.Server)
	return Result{}
}

func (d *EndClone) cluster() string { return d.Cluster }

func (d *EndClone) change(_ *State, c *Cluster, _ entry) Result {
	before := c.Records
	c.Records = c.Records.With(d.Server, func(r *model.Record) {
		if !d.Unchanged {
			r.Errant, r.WasUnsynced, r.Revert = gtid.Set{}, false, nil
			r.Extra.Remove(r.Extra.Held)
			r.Doubts, r.Watch = c.doubtsAfterCopy(r.Cloning), model.Watch{}
		}
		r.Cloning = nil
	})
	if !d.Unchanged {
		c.Records = c.Records.WithTaints(c.afterClone(d.Server))
	}
	if d.IsRestored && d.Server != c.Route.Writer {
		c.forgetIdentity(d.Server)
	}
	if sameList(before, c.Records) {
		return refuse(RuleDone, "no clone operation is running on %s", d.Server)
	}
	return Result{}
}

// forgetIdentity accepts whichever server answers next at an address, because its data are
// replaced. The new data cannot show what an earlier failover from that server has lost.
func (c *Cluster) forgetIdentity(a topology.Addr) {
	c.Records = c.Records.With(a, func(r *model.Record) {
		r.Addr, r.Names, r.Identity = a, nil, topology.Identity{}
		if r.PrimaryChange != nil {
			r.PrimaryChange, r.Unconfirmed = new(*r.PrimaryChange), gtid.Set{}
			r.PrimaryChange.AwaitsComparison = false
		}
	})
}
