package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// A GTID set is a claim. These functions find servers whose data contradict it.

// describeMissingData says why an instance lacks, or may lack, data that its GTID set claims; empty
// if nothing suggests that.
func describeMissingData(f *facts, a topology.Addr) string {
	i := f.Snapshot.Instance(a)
	if words := describeRowDifference(f, a); words != "" || a == f.PrimaryAddr || i == nil || i.State == nil {
		return words
	}
	switch h := heartbeatOf(f, a); {
	case h != nil && h.Missing > 0:
		return fmt.Sprintf("%s lacks %s although its GTIDs claim them, so it has skipped transactions", a,
			phrase.Plural(int(min(h.Missing, 1<<30)), "heartbeat", "heartbeats"))
	case hasIDOfPrimary(f, i):
		return fmt.Sprintf("%s has the server_id of primary %s, so it skips its transactions", a, f.PrimaryAddr)
	}
	return describeForgotten(i)
}

// describeForgotten says that a replica does not count as executed what it has applied.
func describeForgotten(i *topology.Instance) string {
	src := i.State.Source()
	return phrase.When(src != nil && src.Forgotten,
		"%s has applied transactions that it does not count as executed, so its "+
			"history was reset or its data were deleted", i.Addr)
}

func hasForgotten(_ *selection, x *candidate) string { return describeForgotten(x.inst) }

func sharesServerID(s *selection, x *candidate) string {
	return phrase.When(hasIDOfPrimary(s.facts, x.inst), "%s has the server_id of primary %s", x.addr(), s.PrimaryAddr)
}

func hasIDOfPrimary(f *facts, i *topology.Instance) bool {
	return f.Primary != nil && i != f.Primary && f.Primary.State != nil && i.State != nil && hasSameServerID(i.State, f.Primary.State)
}

func hasSameServerID(a, b *topology.State) bool { return a.ServerID != 0 && a.ServerID == b.ServerID }

// ownTransactionsLost returns the transactions that a read-only server once wrote, that a source
// has, and that the server has lost, for example in a power failure, and has not passed since.
func ownTransactionsLost(source, st *topology.State) gtid.Set {
	if !isFullyReadOnly(st) || st.SemiSync.Waiting > 0 || hasSameServerID(source, st) {
		return gtid.Set{}
	}
	// On MariaDB only those after the server's position count: it may have the others from a backup.
	return keepOrigin(source.Executed, st).Union(st.Executed).Heads().Subtract(st.Executed)
}

// acceptsOwnTransactions says that a server does not skip transactions with its own server_id while
// it is a semi-sync replica. MariaDB does so since 10.6 in strict mode (MDEV-21117).
func acceptsOwnTransactions(st *topology.State) bool {
	major, minor := st.MajorVersion()
	return st.Flavor == "mariadb" && st.GTIDStrict && (major > 10 || major == 10 && minor >= 6)
}

// skipsOwnTransactions says that a server would skip, or has skipped, its own lost transactions as
// a replica of a source. After it has skipped them, its position is past them and its log is not.
func skipsOwnTransactions(source, st *topology.State) bool {
	if !ownTransactionsLost(source, st).Empty() {
		return !acceptsOwnTransactions(st)
	}
	return isFullyReadOnly(st) && st.Flavor == "mariadb" && st.GTIDStrict && st.LogReplicaUpdates &&
		!hasSameServerID(source, st) && !keepOrigin(source.Executed, st).NewerThan(st.Executed).Empty()
}

// needsOwnTransactions says that an instance has to be a semi-sync replica to get its own lost
// transactions from another instance.
func needsOwnTransactions(f *facts, i *topology.Instance) bool {
	if i == nil || i.State == nil || !acceptsOwnTransactions(i.State) {
		return false
	}
	for _, o := range f.members() {
		if o != i && o.State != nil && !ownTransactionsLost(o.State, i.State).Empty() {
			return true
		}
	}
	return false
}

// hasReusedGTIDs says that a server without a source has written other transactions with the GTIDs
// of those that it has lost.
func hasReusedGTIDs(st *topology.State) bool {
	return !st.IsReplica() && !st.Lost.Intersect(st.Executed).Empty()
}

// lostByPrimary returns a replica with transactions that the primary wrote and has lost in its
// restart, and these transactions; nil if there is none. Such a primary is still read-only.
func lostByPrimary(f *facts) (*topology.Instance, gtid.Set) {
	if f.Case.Intent != nil || !f.Primary.Fresh() || f.Primary.State.Writable() || f.Primary.State.IsReplica() ||
		setReadOnlyManually(f) != "" && !hasReusedGTIDs(f.Primary.State) {
		return nil, gtid.Set{}
	}
	for _, i := range f.under(f.PrimaryAddr) {
		// The primary may have been opened after its reading, and have written the newest ones then.
		// Lost also contains those whose GTIDs it has used again.
		lost := keepOrigin(extraBeyond(f.Primary.State, i.State).Union(i.State.Received().Intersect(f.Primary.State.Lost)),
			f.Primary.State)
		if i.Fresh() && !lost.Empty() &&
			(!i.ReadAt.After(f.Primary.ReadAt) || !i.State.Recent.Contains(lost)) {
			return i, lost
		}
	}
	return nil, gtid.Set{}
}

// codePrimaryLostTransactions is the finding about a primary that has less than its replicas.
const codePrimaryLostTransactions Code = "PrimaryLostTransactions"

func primaryLostTransactions(f *facts) []hit {
	i, lost := lostByPrimary(f)
	return hits(i != nil, func() hit {
		return hitAt(f.PrimaryAddr, fmt.Sprintf("primary %s has restarted without %s that %s has: %s", f.PrimaryAddr,
			phrase.Count(lost.Count(), "transaction"), i.Addr, clipSet(lost)))
	})
}

// refuseUnread refuses to replace a primary that has lost transactions while a replica cannot be
// read. The primary no longer shows whether that replica has more.
func refuseUnread(f *facts) (list []Refusal) {
	for _, i := range f.under(f.PrimaryAddr) {
		if !i.Fresh() {
			list = append(list, Refusal{Rule: "known_loss", Subject: i.Addr, Overridable: true,
				Message: fmt.Sprintf("%s cannot be read, and may have more of the lost transactions", i.Addr),
				Remedy:  fmt.Sprintf("start %s, or force it", i.Addr)})
		}
	}
	return list
}

// wasPrimary says that an instance has written a part of the history of the cluster.
func wasPrimary(f *facts, i *topology.Instance) bool {
	return f.Case.Last != nil && f.Case.Last.Intent.From == i.Addr || !keepOrigin(f.Primary.State.Executed, i.State).Empty()
}

// refuseLastCopy refuses to delete the data of an instance that may have the only copy of rows
// which Remora cannot identify or save.
func refuseLastCopy(f *facts, i *topology.Instance, r RejoinRequest) *Refusal {
	if holder, lost := lostByPrimary(f); holder != nil {
		return &Refusal{Rule: "last_copy", Subject: i.Addr,
			Message: fmt.Sprintf("primary %s has lost %s that %s has", f.PrimaryAddr, phrase.Count(lost.Count(), "transaction"),
				holder.Addr),
			Remedy: fmt.Sprintf("promote a replica with `remora failover %s`", f.Snapshot.Cluster)}
	}
	x := rowsMayDiffer(f, i.Addr, f.PrimaryAddr)
	var why string
	switch src := i.State.Source(); {
	case !r.Clone || r.AllowDataLoss:
		return nil
	case hasLostTransactions(f, i) || x != nil && x.Reason == historyShortened:
		why = "the history of the primary became shorter"
	case i.State.MayLoseCommits && wasPrimary(f, i) && src != nil && src.SQLErrno != 0:
		why = "it was the primary without syncing its binary log, and its rows contradict its position"
	default:
		return nil
	}
	return &Refusal{Rule: "last_copy", Subject: i.Addr,
		Message: fmt.Sprintf("%s may have the only copy of some rows: %s", i.Addr, why),
		Remedy:  "make a backup of it, or verify that the primary has all rows; then add --allow-data-loss"}
}
