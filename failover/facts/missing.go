package facts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// A GTID set is a claim. These functions find servers whose data contradict it.

// DescribeMissingData says why an instance lacks, or may lack, data that its GTID set claims; empty
// if nothing suggests that.
func DescribeMissingData(f *Facts, a topology.Addr) string {
	i := f.Snapshot.Instance(a)
	if words := describeRowDifference(f, a); words != "" || a == f.PrimaryAddr || i == nil || i.State == nil {
		return words
	}
	switch h := heartbeatOf(f, a); {
	case h != nil && h.Missing > 0:
		return fmt.Sprintf("%s has skipped transactions. Its GTID set is complete, but its copy of Remora's heartbeat "+
			"table is missing %s", a,
			phrase.Plural(int(min(h.Missing, 1<<30)), "update", "updates"))
	case HasIDOfPrimary(f, i):
		return fmt.Sprintf("%s has the same server_id as primary %s, so it skips the primary's transactions", a,
			f.PrimaryAddr)
	}
	return cmp.Or(describeDroppedDatabase(f, a), DescribeForgotten(i))
}

// DescribeForgotten says that a replica does not count as executed what it has applied.
func DescribeForgotten(i *topology.Instance) string {
	src := i.State.Source()
	return phrase.When(src != nil && !src.Forgotten.Empty(),
		"some transactions that %s applied are no longer in its GTID set. Either its GTID history was "+
			"reset or its data was deleted", i.Addr)
}

// HasIDOfPrimary says that another instance has the server_id of the primary.
func HasIDOfPrimary(f *Facts, i *topology.Instance) bool {
	return f.Primary != nil && i != f.Primary && f.Primary.State != nil && i.State != nil &&
		HasSameServerID(i.State, f.Primary.State)
}

// HasSameServerID says that two servers have the same known server_id.
func HasSameServerID(a, b *topology.State) bool { return a.ServerID != 0 && a.ServerID == b.ServerID }

// WouldDisconnect says which replica would lose its connection if an instance connected to a
// source; empty if none would. A source keeps one connection for each ID. The two replicas would
// disconnect each other without end, and MariaDB can hang then.
func WouldDisconnect(f *Facts, i *topology.Instance, source topology.Addr) string {
	for _, r := range f.ReplicasOf(source) {
		if r != i && r.Fresh() && f.Snapshot.ChannelTo(r, source).IO != topology.ThreadNo && i.State.ID() != "" &&
			r.State.ID() == i.State.ID() {
			return fmt.Sprintf("%s has the same server ID as replica %s, so the two servers would disconnect each other from "+
				"the source", i.Addr, r.Addr)
		}
	}
	return ""
}

// relatedDrops is how long after a drop on the primary the same drop on a replica may be
// its result.
const relatedDrops = 10 * time.Minute

// describeDroppedDatabase names a database that has disappeared from a replica but not from the
// primary; empty if there is none. This happens when a restore is interrupted. Both servers must
// have been tested again since, so that a replicated DROP DATABASE does not count.
func describeDroppedDatabase(f *Facts, a topology.Addr) string {
	here, primary := f.LastTest(a), f.LastTest(f.PrimaryAddr)
	if here == nil || primary == nil {
		return ""
	}
	for _, name := range primary.Databases {
		if at, isDropped := here.Dropped[name]; isDropped && at.Sub(primary.Dropped[name]) > relatedDrops &&
			at.Before(here.ListedAt) && at.Before(primary.ListedAt) && !slices.Contains(here.Databases, name) {
			return fmt.Sprintf("database %s was dropped on %s, but not on primary %s", phrase.Quote(name), a, f.PrimaryAddr)
		}
	}
	return ""
}

// MissingDatabase names a database that `model` had at its last test and that instance `a` lacks;
// empty if there is none. If the databases of the model are unknown, those of all servers count.
// The difference may be intended, so it justifies no refusal.
func MissingDatabase(f *Facts, a, model topology.Addr) string {
	if names, _ := missingDatabases(f, a, model); len(names) > 0 {
		return names[0]
	}
	return ""
}

// DescribeMissingDatabases says which databases of the primary an instance lacks, by the rule of
// [MissingDatabase]; empty if it lacks none.
func DescribeMissingDatabases(f *Facts, a topology.Addr) string {
	const most = 5
	names, holders := missingDatabases(f, a, f.PrimaryAddr)
	shown := xslices.Map(names[:min(len(names), most)], phrase.Quote)
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("%d more", len(names)-most))
	}
	return phrase.When(len(names) > 0, "%s lacks %s of the databases on %s", a, phrase.List(shown), phrase.List(holders))
}

// missingDatabases returns all names for [MissingDatabase], and the instances that have some.
func missingDatabases(f *Facts, a, model topology.Addr) (names []string, holders []topology.Addr) {
	here, models := f.LastTest(a), f.Case.ServerTests
	if here == nil || len(here.Databases) == 0 {
		return nil, nil
	}
	if t := f.LastTest(model); t != nil && len(t.Databases) > 0 {
		models = []failover.ServerTest{*t}
	}
	for _, t := range models {
		for _, name := range t.Databases {
			// This prefix marks a directory that is no database, such as lost+found.
			if _, exists := slices.BinarySearch(here.Databases, name); !exists && !strings.HasPrefix(name, "#mysql50#") {
				names, holders = append(names, name), append(holders, t.Instance)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), slices.Compact(holders)
}

// ownTransactionsLost returns the transactions that a read-only server once wrote, that a source
// has, and that the server has lost, for example in a power failure, and has not passed since.
func ownTransactionsLost(source, st *topology.State) gtid.Set {
	if !IsFullyReadOnly(st) || st.SemiSync.Waiting > 0 || HasSameServerID(source, st) {
		return gtid.Set{}
	}
	// On MariaDB only those after the server's position count: it may have the others from a backup.
	return KeepOrigin(source.Executed, st).Union(st.Executed).Heads().Subtract(st.Executed)
}

// acceptsOwnTransactions says that a server does not skip transactions with its own server_id while
// it is a semi-sync replica. MariaDB does so since 10.6 in strict mode (MDEV-21117).
func acceptsOwnTransactions(st *topology.State) bool {
	major, minor := st.MajorVersion()
	return st.Flavor == "mariadb" && st.GTIDStrict && (major > 10 || major == 10 && minor >= 6)
}

// SkipsOwnTransactions says that a server would skip, or has skipped, its own lost transactions as
// a replica of a source. After it has skipped them, its position is past them and its log is not.
func SkipsOwnTransactions(source, st *topology.State) bool {
	if !ownTransactionsLost(source, st).Empty() {
		return !acceptsOwnTransactions(st)
	}
	return IsFullyReadOnly(st) && st.Flavor == "mariadb" && st.GTIDStrict && st.LogReplicaUpdates &&
		!HasSameServerID(source, st) && !KeepOrigin(source.Executed, st).NewerThan(st.Executed).Empty()
}

// needsOwnTransactions says that an instance has to be a semi-sync replica to get its own lost
// transactions from another instance.
func needsOwnTransactions(f *Facts, i *topology.Instance) bool {
	if i == nil || i.State == nil || !acceptsOwnTransactions(i.State) {
		return false
	}
	return slices.ContainsFunc(f.Members(), func(o *topology.Instance) bool {
		return o != i && o.State != nil && !ownTransactionsLost(o.State, i.State).Empty()
	})
}

// HasReusedGTIDs says that a server without a source has written other transactions with the GTIDs
// of those that it has lost.
func HasReusedGTIDs(st *topology.State) bool {
	return !st.IsReplica() && !st.Lost.Intersect(st.Executed).Empty()
}

// LostByPrimary returns a replica with transactions that the primary wrote and has lost in its
// restart, and these transactions; nil if there is none. Such a primary is still read-only.
func LostByPrimary(f *Facts) (*topology.Instance, gtid.Set) {
	if f.Case.Intent != nil || !f.Primary.Fresh() || f.Primary.State.Writable() || f.Primary.State.IsReplica() ||
		SetReadOnlyManually(f) != "" && !HasReusedGTIDs(f.Primary.State) {
		return nil, gtid.Set{}
	}
	for _, i := range f.Under(f.PrimaryAddr) {
		// The primary may have been opened after its reading, and have written the newest ones then.
		lost := LostOn(f.Primary.State, i.State)
		if i.Fresh() && !lost.Empty() && (!i.ReadAt.After(f.Primary.ReadAt) || !i.State.Recent.Contains(lost)) {
			return i, lost
		}
	}
	return nil, gtid.Set{}
}

// LostOn returns the transactions that a read-only server wrote, that it no longer has, and that
// another server has. They include those whose GTIDs it has used again.
func LostOn(writer, other *topology.State) gtid.Set {
	return KeepOrigin(ExtraBeyond(writer, other).Union(other.Received().Intersect(writer.Lost)), writer)
}

// AheadOfPrimary returns the transactions of the primary that a direct replica has and that the
// primary's last reading lacks. The replica may just have been read later. MySQL sends a
// transaction before it counts it as executed, so there the result is empty unless it exceeds the
// number of sessions.
func AheadOfPrimary(f *Facts, r *topology.Instance) gtid.Set {
	st := f.Primary.State
	if st.Flavor == "mariadb" { // it may remember a deleted domain, or have once used the primary's ID
		return KeepOrigin(f.Snapshot.ChannelTo(r, f.PrimaryAddr).Received.NewerThan(st.Executed), st)
	}
	ahead := KeepOrigin(r.State.Received().Subtract(st.Executed), st)
	if st.Connections == 0 || ahead.Count() <= uint64(st.Connections) {
		return gtid.Set{}
	}
	return ahead
}

// CodePrimaryHistoryShortened is the finding about a primary that lacks GTIDs which it had.
const CodePrimaryHistoryShortened failover.Code = "PrimaryHistoryShortened"

// confirmedLoss is [LostUnobserved] after later readings have confirmed it. One reading is not
// enough, because a delayed report makes it seem newer than it is.
func confirmedLoss(f *Facts) gtid.Set {
	const confirmation = 2 * time.Second
	for _, x := range f.Case.ActiveFindings {
		if x.Code == CodePrimaryHistoryShortened && x.Instance == f.PrimaryAddr && f.Primary != nil &&
			f.Primary.ReadAt.Sub(x.Since) >= confirmation {
			return LostUnobserved(f)
		}
	}
	return gtid.Set{}
}

// LostUnobserved returns the transactions that a writable primary seems to have lost while no
// sidecar was reading it, for example by `RESET MASTER`. All its readable replicas had them well
// before the primary was read without them. These replicas skip new transactions.
func LostUnobserved(f *Facts) (lost gtid.Set) {
	const longestReading = 2 * time.Second
	if f.Primary == nil || !f.Primary.State.Writable() || !f.UsesGTID {
		return gtid.Set{}
	}
	for _, r := range f.DirectReplicas {
		if !r.Fresh() || Delayed(r.State) || HasIDOfPrimary(f, r) {
			continue
		}
		since := r.ReadAt.Add(-r.State.UnchangedFor.D())
		if r.State.UnchangedFor == 0 || f.Primary.ReadAt.Sub(since) < longestReading || AheadOfPrimary(f, r).Empty() {
			return gtid.Set{}
		}
		lost = lost.Union(AheadOfPrimary(f, r))
	}
	return lost
}

// CodePrimaryLostTransactions is the finding about a primary that has less than its replicas.
const CodePrimaryLostTransactions failover.Code = "PrimaryLostTransactions"

// RefuseUnread refuses to replace a primary that has lost transactions while a replica cannot be
// read. The primary no longer shows whether that replica has more.
func RefuseUnread(f *Facts) (list []failover.Refusal) {
	for _, i := range f.Under(f.PrimaryAddr) {
		if !i.Fresh() {
			list = append(list, failover.Refusal{Rule: "known_loss", Subject: i.Addr, Overridable: true,
				Message: fmt.Sprintf("%s is unavailable and may have the only copy of some transactions that the primary lost",
					i.Addr),
				Remedy: fmt.Sprintf("start %s", i.Addr)})
		}
	}
	return list
}

// WasPrimary says that an instance has written a part of the history of the cluster.
func WasPrimary(f *Facts, i *topology.Instance) bool {
	h := f.Record(i.Addr).Handover
	return h != nil && h.From == i.Addr || !KeepOrigin(f.Primary.State.Executed, i.State).Empty()
}
