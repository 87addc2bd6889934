package facts

import (
	"reflect"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Decisions use the records as they are after the current readings. The leader commits the
// difference, see [ChangedRecords], so that the next leader knows it too.

// Record returns the current record of a server.
func (f *Facts) Record(a topology.Addr) *failover.Record {
	if r := f.records[a]; r != nil {
		return r
	}
	return new(f.Case.Records.Of(a))
}

// HasRestarted says that a server is in another run than the one in the ledger. For the primary,
// that is the last run in which it accepted writes. No record changes during a recovery.
func (f *Facts) HasRestarted(i *topology.Instance) bool {
	return i != nil && i.State.RestartedSince(f.Case.Records.Of(i.Addr).Run)
}

// updateRecords applies the readings to the records.
func (f *Facts) updateRecords() {
	f.records = make(map[topology.Addr]*failover.Record, len(f.Snapshot.Instances))
	for _, i := range f.Members() {
		r := f.Case.Records.Of(i.Addr)
		if f.records[i.Addr] = &r; i == f.Primary {
			f.updatePrimary(&r)
			continue
		}
		r.RestartedAsPrimary, r.ClosedBy = false, ""
		f.updateAcks(i, &r)
		f.updateReplication(i, &r)
		f.updateErrant(i, &r)
	}
	f.clearAcks()
}

// lateFor is how long after a rollback a delayed statement can still set the primary read-only.
// This happens if the statement waited for a transaction when its leader was killed.
const lateFor = time.Minute

func (f *Facts) updatePrimary(r *failover.Record) {
	r.Acks, r.Source, r.StoppedBy = failover.Acks{}, "", ""
	r.RestartedAsPrimary = r.RestartedAsPrimary || f.HasRestarted(f.Primary)
	if f.Primary.Fresh() && f.Primary.State.Writable() {
		r.Run = f.Primary.State.Run()
		if f.Primary.ReadAt.Sub(f.endOf(r.Handover)) > lateFor {
			r.ClosedBy = ""
		}
	}
}

// settleTime is how long the last optional steps may continue after the end of a recovery.
const settleTime = 2 * time.Second

// updateReplication removes what a recovery had left undone, once a reading shows it done.
func (f *Facts) updateReplication(i *topology.Instance, r *failover.Record) {
	if i.Fresh() && f.Snapshot.SourceOf(i.Addr) == r.Source {
		r.Source = ""
	}
	if f.HasRestarted(i) || Replicates(i) && i.ReadAt.Sub(f.endOf(r.Handover)) > settleTime {
		r.StoppedBy = ""
	}
}

// endOf returns the end of a recovery on the clock of this leader; zero if that is unknown.
func (f *Facts) endOf(h *failover.Handover) time.Time {
	switch last := f.Case.Last; {
	case h == nil:
		return time.Time{}
	case last != nil && last.Intent.ID == h.Recovery:
		return LastRecoveryEnd(f)
	}
	return LocalTime(f, h.EndedAt)
}

// ChangedRecords returns the records that differ from those in the ledger. There are none during a
// recovery or without a reading of the primary, because a failover needs the earlier records. The
// readings of the `unsettled` instances may show the middle of a step, and so raise no doubt.
func ChangedRecords(f *Facts, unsettled ...topology.Addr) (changed []failover.Record) {
	if f.Case.Intent != nil || !f.Primary.Fresh() {
		return nil
	}
	doubts := f.Case.Records.WithDoubts(updatedDoubts(f, unsettled))
	for _, i := range f.Members() {
		r := *f.Record(i.Addr)
		if r.Doubts = doubts.Of(i.Addr).Doubts; !reflect.DeepEqual(r, f.Case.Records.Of(i.Addr)) {
			changed = append(changed, r)
		}
	}
	return changed
}

// StoppedReplicas lists the replicas of the primary that are unreadable or have a stopped thread.
func StoppedReplicas(f *Facts) []topology.Addr {
	return Addrs(xslices.Filter(f.DirectReplicas, func(r *topology.Instance) bool {
		src, _ := StoppedChannel(r)
		return f.Record(r.Addr).StoppedBy == "" && (!r.Fresh() || src != nil)
	}))
}
