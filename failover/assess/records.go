package assess

import (
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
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
		c.updateTemporary(s, r)
		c.updateSeparated(s, r)
		c.updateEvents(s)
		if s == c.Primary {
			c.updatePrimary(r)
			c.updateRestore(s, r)
			continue
		}
		r.RestartedAsPrimary, r.ClosedBy = false, ""
		c.updateAcks(s, r)
		c.updateReplication(s, r)
		c.updateHeld(s, r)
		c.updateRestore(s, r)
		c.updateErrant(s, r)
	}
	c.clearAcks()
}

// lateFor is how long after a rollback a delayed statement can still set the primary read-only.
// This happens if the statement waited for a transaction when its leader was killed.
const lateFor = time.Minute

func (c *Cluster) updatePrimary(r *model.Record) {
	r.Acks, r.Source, r.StoppedBy, r.Held, r.StartedIdle = model.Acks{}, "", "", model.Threads{}, false
	r.RestartedAsPrimary = r.RestartedAsPrimary || c.Primary.Restarted
	if c.Primary.Fresh() && c.Primary.TakesChanges() {
		r.Run = c.Primary.state.Run()
		if c.Primary.ReadAt.Sub(c.endOf(r.Handover)) > lateFor {
			r.ClosedBy = ""
		}
	}
}

// settleTime is how long the last optional steps may continue after the end of a recovery.
const settleTime = 2 * time.Second

// updateReplication removes what a recovery had left undone, once a reading shows it done.
func (c *Cluster) updateReplication(i *Server, r *model.Record) {
	if i.Fresh() && c.SourceOf(i.Addr) == r.Source {
		r.Source = ""
	}
	if i.Restarted || (i.Replicates() && i.ReadAt.Sub(c.endOf(r.Handover)) > settleTime) {
		r.StoppedBy = ""
	}
}

// endOf returns the end of a recovery on the clock of this leader; zero if that is unknown.
func (c *Cluster) endOf(h *model.Handover) time.Time {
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
// without a reading of the primary. The readings of the `unsettled` instances may show the middle
// of a step, and so raise no doubt. For the primary, such a reading counts as none.
func (c *Cluster) ChangedRecords(unsettled ...topology.Addr) (changed []model.Record) {
	if c.Intent != nil {
		return nil
	}
	if !c.Primary.Fresh() || slices.Contains(unsettled, c.PrimaryAddr) {
		for _, i := range c.Acknowledgers(c.PrimaryAddr) {
			if r := c.Records.Of(i.Addr); !r.Acks.May || r.Acks.Until != nil {
				r.MayAcknowledge(i.Record.AcceptedRun())
				changed = append(changed, r)
			}
		}
		return changed
	}
	doubts := c.Records
	if !c.IsGroup() {
		doubts = c.Records.WithDoubts(c.updatedDoubts(unsettled))
	}
	for _, i := range c.Servers {
		r := *i.Record
		r.Doubts = doubts.Of(i.Addr).Doubts
		if !reflect.DeepEqual(r, c.Records.Of(i.Addr)) {
			changed = append(changed, r)
		}
	}
	return changed
}

// StoppedReplicas lists the replicas of the primary that are unreadable or have a stopped thread.
func (c *Cluster) StoppedReplicas() []topology.Addr {
	return Addrs(xslices.Filter(c.DirectReplicas, func(r *Server) bool {
		src, _ := r.StoppedChannel()
		return r.Record.StoppedBy == "" && (!r.Fresh() || src != nil)
	}))
}

// LeftBehind says that a recovery ended before it had moved a replica to the primary. The replica
// still replicates from another server of that recovery. Other chains are intended.
func (c *Cluster) LeftBehind(replica, source topology.Addr) bool {
	r, h := c.Record(replica), c.Record(source).Handover
	awaitsMove := r.Source != "" && r.Handover != nil
	if !awaitsMove || source == c.PrimaryAddr {
		return false
	}
	return h != nil && h.Epoch >= r.Handover.Epoch
}

// Trusting assesses the cluster as if an operator had confirmed the data of a server.
func (c *Cluster) Trusting(a topology.Addr) *Cluster {
	return c.With(func(x *model.Case) {
		x.Records = c.Records.WithDoubts(model.AfterCopy(c.doubts, a, c.PrimaryAddr)).
			With(a, func(r *model.Record) { r.Cloning, r.Errant = nil, gtid.Set{} })
		x.Heartbeats.Replicas, x.ServerTests, x.Claims = nil, nil, nil
		if t := c.LastTest(c.PrimaryAddr); t != nil { // a restore does not change the binary logs of the primary
			x.ServerTests = []model.ServerTest{{Instance: t.Instance, At: t.At, Purged: t.Purged}}
		}
	})
}
