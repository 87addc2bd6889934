package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

func (r *RecordSaved) cluster() string { return r.Cluster }

func (r *RecordSaved) change(_ *State, c *Cluster, e entry) Result {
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
	x.IsCopy, x.IsUnacknowledged = earlier.Contains(x.Set), c.provesUnacknowledged(x, r.BeforeCrash)
	c.Rescued = keepNewest(KeptSaved, c.Rescued, x)
	return Result{}
}

// provesUnacknowledged returns [model.SavedFile.IsUnacknowledged]. That can be known only at the
// first return of an old primary: later, somebody else may have written there.
func (c *Cluster) provesUnacknowledged(x model.SavedFile, beforeCrash gtid.Set) bool {
	record := c.Records.Of(x.Server)
	if record.PrimaryChange == nil || !record.PrimaryChange.AwaitsComparison || x.Data.Empty() {
		return false
	}
	failover := c.Ended(record.PrimaryChange.Recovery)
	if failover == nil || !failover.ProvesUnacknowledged(x.Data) {
		return false
	}
	if record.PrimaryChange.HasSurvived {
		return record.Unconfirmed.Contains(x.Data)
	}
	return record.Unconfirmed.Union(beforeCrash).Contains(x.Data)
}

func (x *ExpireSaved) cluster() string { return x.Cluster }

func (x *ExpireSaved) change(_ *State, c *Cluster, _ entry) Result {
	c.Rescued = slices.Clone(c.Rescued)
	for n := range c.Rescued {
		c.Rescued[n].Obsolete = c.Rescued[n].Obsolete || slices.Contains(x.Files, c.Rescued[n].File)
	}
	return Result{}
}
