package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/gtid"
)

func (r *Rescue) cluster() string { return r.Cluster }

func (r *Rescue) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case !c.knows(r.Rescued.Server):
		return c.refuseUnknown(r.Rescued.Server)
	case r.Rescued.Set.Empty() || r.Rescued.File == "":
		return refuse(RuleCommand, "the GTID set or the file name is missing")
	}
	x := r.Rescued
	if x.At.IsZero() {
		x.At = e.at
	}
	var earlier gtid.Set
	for _, old := range c.Rescued {
		if old.Server == x.Server && !old.Obsolete && old.IsComplete() {
			earlier = earlier.Union(old.Set)
		}
	}
	x.IsCopy = earlier.Contains(x.Set)
	c.Rescued = keepNewest(KeptRescues, c.Rescued, x)
	return Result{}
}

func (x *ExpireRescues) cluster() string { return x.Cluster }

func (x *ExpireRescues) change(_ *State, c *Cluster, _ entry) Result {
	c.Rescued = slices.Clone(c.Rescued)
	for n := range c.Rescued {
		c.Rescued[n].Obsolete = c.Rescued[n].Obsolete || slices.Contains(x.Files, c.Rescued[n].File)
	}
	return Result{}
}
