package assess

import (
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Decisions use the records as they are after the current readings. The leader commits the
// difference, see [Cluster.ChangedRecords], so that the next leader knows it too.

// Record returns the current record of a server, which may be ignored or unknown.
func (c *Cluster) Record(a topology.Addr) *model.Record {
	if s := c.Server(a); s != nil {
		return s.Record
	}
	return new(c.Records.Of(a))
}

// updateRecords applies the readings to the records.
func (c *Cluster) updateRecords() {
	for _, s := range c.Servers {
		r := s.Record
		r.Undo = xslices.Filter(r.Undo, func(u model.Undo) bool { return !c.isUndone(s, u) })
		c.updateEvents(s)
		updateTLS(s, r)
		updateStart(s, r)
		updateRevert(s)
		if s == c.Primary {
			c.updatePrimary(r)
			continue
		}
		r.RestartedAsPrimary, r.WasDetached, r.HasManagedSemiSync = false, false, false
		if !c.IsBeingPromoted(s.Addr) {
			r.Lowered = nil
		}
		r.Strangers, r.Excluded = model.OutsideAcks{}, model.OutsideAcks{}
		c.updateAcks(s, r)
		updateSurvival(s, r)
		if s.Fresh() && c.SourceOf(s.Addr) == r.Source {
			r.Source = ""
		}
		c.updateStoppedByPerson(s, r)
		c.updateErrant(s, r)
	}
	if c.Primary != nil {
		c.updateOutsideAcks(c.Primary.Record)
		c.updateLowered(c.Primary.Record)
		c.updateManagedSemiSync(c.Primary.Record)
	}
	c.clearAcks()
	c.updateRisks()
}

func (c *Cluster) updatePrimary(r *model.Record) {
	r.Acks, r.Source, r.Held, r.StartedIdle = model.Acks{}, "", model.Threads{}, false
	r.RestartedAsPrimary = r.RestartedAsPrimary || c.Primary.Restarted
	r.WasDetached = r.WasDetached && !c.isDetachmentSettled(r)
	if c.Primary.Fresh() && c.Primary.IsWritableOrTop() {
		r.BootID = c.Primary.state.BootID()
	}
}

// writtenBackAfter is longer than a kernel keeps a change of a directory only in its cache.
const writtenBackAfter = 5 * time.Minute

// isDetachmentSettled reports whether a restart can no longer bring back the source that the
// promotion has removed. Any later source of the primary was set by a person.
func (c *Cluster) isDetachmentSettled(r *model.Record) bool {
	switch {
	case c.Intent != nil || !c.Primary.Fresh() || c.primaryReading() == nil:
		return false
	case r.RestartedAsPrimary:
		return !c.Primary.IsReplica()
	}
	return c.Primary.IsReplica() || c.Primary.ReadAt.Sub(c.endOf(r.PrimaryChange)) > writtenBackAfter
}

// updateSurvival sets [model.PrimaryChange.HasSurvived] until the comparison of an old primary.
func updateSurvival(s *Server, r *model.Record) {
	h := r.PrimaryChange
	if h == nil || !h.AwaitsComparison || h.HasSurvived {
		return
	}
	if s.Fresh() && s.IsFullyReadOnly() && s.BootID() == h.FromBootID {
		r.PrimaryChange = new(*h)
		r.PrimaryChange.HasSurvived = true
	}
}

// endOf returns the end of a recovery on the clock of this leader; zero if that is unknown.
func (c *Cluster) endOf(h *model.PrimaryChange) time.Time {
	switch last := c.Last; {
	case h == nil:
		return time.Time{}
	case last != nil && last.Intent.ID == h.Recovery:
		return c.LastRecoveryEnd()
	}
	return c.LocalTime(h.EndedAt)
}

// ChangedRecords returns the records that differ from those in the ledger. A failover needs the
// records from before the failure. So only doubts change during a recovery, and only a few facts
// without a reading of the primary. The readings of the `unsettled` servers may show the middle
// of a step, and so raise no taint. For the primary, such a reading counts as none.
func (c *Cluster) ChangedRecords(unsettled ...topology.Addr) (changed []model.Record) {
	if c.Intent != nil {
		return c.changedDoubts()
	}
	if !c.Primary.Fresh() || slices.Contains(unsettled, c.PrimaryAddr) {
		return c.changedWithoutPrimary()
	}
	taints := c.Records.WithTaints(c.updatedTaints(unsettled))
	for _, s := range c.Servers {
		r := *s.Record
		r.Taints = taints.Of(s.Addr).Taints
		if !reflect.DeepEqual(r, c.Records.Of(s.Addr)) {
			changed = append(changed, r)
		}
	}
	for _, r := range c.ignoredAcknowledgers() { // the record of the primary accounts for them now
		r.Acks = model.Acks{}
		changed = append(changed, r)
	}
	return changed
}

// changedDoubts returns the records of the ledger with the doubts that have changed.
func (c *Cluster) changedDoubts() (changed []model.Record) {
	for _, s := range c.Servers {
		if r := c.Records.Of(s.Addr); s != c.Primary && !reflect.DeepEqual(r.Doubts, s.Record.Doubts) {
			r.Doubts = s.Record.Doubts
			changed = append(changed, r)
		}
	}
	return changed
}

// changedWithoutPrimary returns the records of new acknowledgers, of old primaries that were found
// fenced, of unsafe starts, of doubted servers, of extra transactions, and of changed TLS options.
// These facts only make Remora more careful.
func (c *Cluster) changedWithoutPrimary() (changed []model.Record) {
	for _, s := range c.Servers {
		r := c.Records.Of(s.Addr)
		if s.Acknowledges(c.PrimaryAddr).Answer == Yes && (!r.Acks.May || r.Acks.Until != nil) {
			r.MarkAsAcknowledger(s.Record.KnownRestart())
		}
		r.TLS, r.Extra = s.Record.TLS, s.Record.Extra
		updateStart(s, &r)
		if !reflect.DeepEqual(r.Doubts, s.Record.Doubts) || s.Record.Watch.BootID == "" {
			r.Doubts, r.Watch, r.Manual = s.Record.Doubts, s.Record.Watch, s.Record.Manual
		}
		if updateSurvival(s, &r); !reflect.DeepEqual(r, c.Records.Of(s.Addr)) {
			changed = append(changed, r)
		}
	}
	return changed
}

// NextClaims returns what the leader has to remember until the next cycle to find errant
// transactions.
func (c *Cluster) NextClaims() (list []model.Claim) {
	for _, s := range c.Under(c.PrimaryAddr) {
		if x := c.claimOf(s); !x.Set.Empty() {
			list = append(list, x)
		}
	}
	return list
}

// ObsoleteSaved returns the files of transactions that their server no longer has, for example
// after a revert. These files say nothing about later transactions with the same GTIDs.
func (c *Cluster) ObsoleteSaved() (files []string) {
	for n := range c.Rescued {
		r := &c.Rescued[n]
		if s := c.Server(r.Server); !r.Obsolete && s.Fresh() && s.ReadAt.After(r.At) &&
			!s.state.Executed.Contains(r.Set.Ends()) {
			files = append(files, r.File)
		}
	}
	return files
}
