package assess

import (
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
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
		c.updateTemporary(s, r)
		c.updateEvents(s)
		if s == c.Primary {
			c.updatePrimary(r)
			c.updateRestore(s, r)
			continue
		}
		r.RestartedAsPrimary, r.SetReadOnlyBy, r.WasDetached = false, "", false
		r.Strangers, r.Excluded = model.OutsideAcks{}, model.OutsideAcks{}
		c.updateAcks(s, r)
		c.updateReplication(s, r)
		c.updateHeld(s, r)
		c.updateRestore(s, r)
		c.updateErrant(s, r)
	}
	if c.Primary != nil {
		c.updateOutsideAcks(c.Primary.Record)
	}
	c.clearAcks()
}

// lateFor is how long after a rollback a delayed statement can still set the primary read-only.
// This happens if the statement waited for a transaction when its leader was killed.
const lateFor = time.Minute

func (c *Cluster) updatePrimary(r *model.Record) {
	r.Acks, r.Source, r.StoppedBy, r.Held, r.StartedIdle = model.Acks{}, "", "", model.Threads{}, false
	r.RestartedAsPrimary = r.RestartedAsPrimary || c.Primary.Restarted
	r.WasDetached = r.WasDetached && !c.isDetachmentSettled(r)
	if c.Primary.Fresh() && c.Primary.TakesChanges() {
		r.BootID = c.Primary.state.BootID()
		if c.Primary.ReadAt.Sub(c.endOf(r.PrimaryChange)) > lateFor {
			r.SetReadOnlyBy = ""
		}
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

// settleTime is how long the last optional steps may continue after the end of a recovery.
const settleTime = 2 * time.Second

// updateReplication removes what a recovery had left undone, once a reading shows it done.
func (c *Cluster) updateReplication(i *Server, r *model.Record) {
	if i.Fresh() && c.SourceOf(i.Addr) == r.Source {
		r.Source = ""
	}
	if i.Restarted || (i.Replicates() && i.ReadAt.Sub(c.endOf(r.PrimaryChange)) > settleTime) {
		r.StoppedBy = ""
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
// records from before the failure. So there are none during a recovery, and only new acknowledgers
// without a reading of the primary. The readings of the `unsettled` servers may show the middle
// of a step, and so raise no taint. For the primary, such a reading counts as none.
func (c *Cluster) ChangedRecords(unsettled ...topology.Addr) (changed []model.Record) {
	if c.Intent != nil {
		return nil
	}
	if !c.Primary.Fresh() || slices.Contains(unsettled, c.PrimaryAddr) {
		for _, i := range c.Acknowledgers(c.PrimaryAddr) {
			if r := c.Records.Of(i.Addr); !r.Acks.May || r.Acks.Until != nil {
				r.MarkAsAcknowledger(i.Record.KnownRestart())
				changed = append(changed, r)
			}
		}
		return changed
	}
	taints := c.Records.WithTaints(c.updatedTaints(unsettled))
	for _, i := range c.Servers {
		r := *i.Record
		r.Taints = taints.Of(i.Addr).Taints
		if !reflect.DeepEqual(r, c.Records.Of(i.Addr)) {
			changed = append(changed, r)
		}
	}
	for _, r := range c.ignoredAcknowledgers() { // the record of the primary accounts for them now
		r.Acks = model.Acks{}
		changed = append(changed, r)
	}
	return changed
}

// NextClaims returns what the leader has to remember until the next cycle to find errant
// transactions.
func (c *Cluster) NextClaims() (list []model.Claim) {
	for _, i := range c.Under(c.PrimaryAddr) {
		if x := c.claimOf(i); !x.Set.Empty() {
			list = append(list, x)
		}
	}
	return list
}

// ObsoleteRescues returns the files of transactions that their server no longer has, for example
// after a discard. These files say nothing about later transactions with the same GTIDs.
func (c *Cluster) ObsoleteRescues() (files []string) {
	for n := range c.Rescued {
		r := &c.Rescued[n]
		if i := c.Server(r.Server); !r.Obsolete && i.Fresh() && i.ReadAt.After(r.At) &&
			!i.state.Executed.Contains(r.Set.Ends()) {
			files = append(files, r.File)
		}
	}
	return files
}
