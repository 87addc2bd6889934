package ledger

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// apply records the saved transactions. It also adds them to the last recovery that replaced this
// instance as the primary.
func (r *Rescue) apply(s *State, e entry) Result {
	action := "recording what was saved of " + string(r.Rescued.Instance)
	c, refusal := s.cluster(r.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case !c.knows(r.Rescued.Instance):
		return refuse(RuleUnknown, "%s is refused: cluster %s does not know it; known are %s", action, c.Name,
			topology.JoinAddrs(c.Instances))
	case r.Rescued.Set.Empty() || r.Rescued.File == "":
		return refuse(RuleCommand, "%s is refused: it names no transactions or no file", action)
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
	s.Clusters[c.Name] = c
	return Result{}
}

func (x *ExpireRescues) apply(s *State, _ entry) Result {
	c, refusal := s.cluster(x.Cluster, "recording that saved transactions are obsolete")
	if refusal.Refused != "" {
		return refusal
	}
	c.Rescued = slices.Clone(c.Rescued)
	for n := range c.Rescued {
		c.Rescued[n].Obsolete = c.Rescued[n].Obsolete || slices.Contains(x.Files, c.Rescued[n].File)
	}
	s.Clusters[c.Name] = c
	return Result{}
}
