package ledger

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
)

func (r *Rescue) cluster() string { return r.Cluster }

// change records the saved transactions. It also adds them to the last recovery that replaced this
// instance as the primary.
func (r *Rescue) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case !c.knows(r.Rescued.Instance):
		return c.refuseUnknown(r.Rescued.Instance)
	case r.Rescued.Set.Empty() || r.Rescued.File == "":
		return refuse(RuleCommand, "the GTID set or the file name is missing")
	}
	x := r.Rescued
	if x.At.IsZero() {
		x.At = e.at
	}
	isRepeated := slices.ContainsFunc(c.Rescued, func(old failover.Rescued) bool {
		return old.Instance == x.Instance && !old.Obsolete && !old.Set.Intersect(x.Set).Empty()
	})
	c.Rescued = keepNewest(KeptRescues, c.Rescued, x)
	for n := len(c.Recoveries) - 1; n >= 0; n-- {
		if c.Recoveries[n].Intent.From != x.Instance {
			continue
		}
		c.Recoveries = slices.Clone(c.Recoveries)
		rec := &c.Recoveries[n]
		if !isRepeated {
			rec.LostCount -= min(rec.LostCount, uint64(max(0, x.Heartbeats+x.Idle))) // the estimate included them
		}
		if lost := rec.Lost; len(lost) < KeptRescues && !x.IsHarmless() {
			c.Recoveries[n].Lost = append(slices.Clip(lost), failover.LostPart{
				Message: fmt.Sprintf("%s of %s were %s", x.Set, x.Instance, x),
				Saved:   &failover.SavedPart{Transactions: uint64(x.Transactions), IsComplete: x.IsComplete()},
			})
		}
		break
	}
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
