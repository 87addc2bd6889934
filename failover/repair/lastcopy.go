package repair

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// refuseLastCopy refuses to delete the data of an instance that may have the only copy of rows
// which Remora cannot identify or save.
func refuseLastCopy(f *facts.Facts, i *topology.Instance, r failover.RejoinRequest) *failover.Refusal {
	if holder, lost := facts.LostByPrimary(f); holder != nil {
		return &failover.Refusal{Rule: "last_copy", Subject: holder.Addr,
			Message: fmt.Sprintf("primary %s has lost %s that %s still has", f.PrimaryAddr, phrase.Count(lost.Count(),
				"transaction"),
				holder.Addr),
			Remedy: fmt.Sprintf("promote a replica with `remora failover %s`", f.Snapshot.Cluster)}
	}
	why := whyLastCopy(f, i)
	if !r.Clone || r.AllowDataLoss || why == "" {
		return nil
	}
	return &failover.Refusal{Rule: "last_copy", Subject: i.Addr,
		Message: fmt.Sprintf("%s may have the only copy of some rows: %s", i.Addr, why),
		Remedy: "back up the instance, or verify that the primary has all rows. Then repeat the command with " +
			"--allow-data-loss"}
}

// whyLastCopy returns the reason why an instance may have rows that the primary lacks and that no
// GTID identifies; empty if there is none. It does not depend on a replication error, because a
// crash can leave such rows without any symptom.
func whyLastCopy(f *facts.Facts, i *topology.Instance) string {
	isRecorded := func(reason failover.DoubtReason) bool {
		return slices.ContainsFunc(f.Doubts, func(x failover.Doubt) bool {
			return x.Instance == i.Addr && x.Reason == reason && !x.IsEnded && !x.Affects(f.Doubts, f.PrimaryAddr)
		})
	}
	switch lacking := facts.LacksRowsOf(f, f.PrimaryAddr, i.Addr); {
	case facts.HasLostTransactions(f, i) || mayHoldLostHistory(f, i):
		return "the primary lost transactions, or a GTID history was reset"
	case facts.HasReusedGTIDs(i.State):
		return "it lost transactions and then reused their GTIDs for new transactions"
	case facts.HasUnloggedRows(f, i.State) || isRecorded(failover.LogWasTruncated):
		return failover.LogWasTruncated.String()
	case lacking != nil:
		return fmt.Sprintf("primary %s may lack them. On %s, %s", f.PrimaryAddr, lacking.Origin(), lacking.Reason)
	case f.UnfinishedClone(i.Addr) == nil && // a clone deletes the history together with the data
		(isRecorded(failover.OwnTransactionsSkipped) || facts.SkipsOwnTransactions(f.Primary.State, i.State)):
		return "its GTID history lacks transactions that it wrote, for example after `RESET MASTER` or a crash, so " +
			"the history does not show which rows it has"
	case wasUnsynced(f, i) && facts.WasPrimary(f, i):
		return "it is a former primary that did not flush every commit to disk, so a crash may have left rows that " +
			"its GTID position does not show (see sync_binlog)"
	case wasAheadOfSource(f, i):
		return "its source refused it because it had transactions that the source does not know, for example after a " +
			"restore of the source"
	case hasUnexplainedRows(f, i):
		return "it is a former primary whose data conflicts with new transactions, even though it has no errant GTIDs"
	}
	return ""
}

// wasUnsynced says that an instance does not sync its commits to disk, or did not when it failed as
// the primary. Its restart may have changed the setting.
func wasUnsynced(f *facts.Facts, i *topology.Instance) bool {
	return i.State.MayLoseCommits || f.Record(i.Addr).WasUnsynced
}

// hasUnexplainedRows says that replication on a former primary has found a row or a GTID that no
// errant transaction explains. For example, a restored server has used GTIDs a second time.
func hasUnexplainedRows(f *facts.Facts, i *topology.Instance) bool {
	const duplicateKey, outOfOrder = 1062, topology.OutOfOrderGTID
	src := i.State.Source()
	return src != nil && (src.SQLErrno == duplicateKey || src.SQLErrno == outOfOrder) && facts.WasPrimary(f, i) &&
		extraTransactions(f, i).Empty()
}

// unknownToSource matches the texts of error 1236 with which MariaDB and MySQL refuse a replica
// that has more transactions than its source.
var unknownToSource = regexp.MustCompile(`is not in the master's binlog|has more GTIDs than`)

// wasAheadOfSource says that a replica had transactions that its source lacked, and that they are
// not errant. The error stays visible even after the source has reused their GTIDs.
func wasAheadOfSource(f *facts.Facts, i *topology.Instance) bool {
	src := i.State.Source()
	return src != nil && unknownToSource.MatchString(src.IOError) && extraTransactions(f, i).Empty()
}

// HasLastCopyInRelayLog says that a replica of a former primary has received transactions that it
// has not applied, and that are neither on the primary nor saved. A repoint deletes the relay log,
// and Remora can save only transactions that were applied.
func HasLastCopyInRelayLog(f *facts.Facts, i *topology.Instance) bool {
	st := i.State
	if !f.UsesGTID || !f.Primary.Fresh() || !st.IsReplica() || f.Snapshot.SourceOf(i.Addr) == f.PrimaryAddr {
		return false
	}
	only := facts.DropOrigin(st.MissingFrom(st.Received(), f.Primary.State.Received().Union(st.Executed)), f.Primary.State)
	return !only.Empty() && !isSaved(f, i.Addr, only)
}

// KeepRelayLog says how to rejoin a replica for which [HasLastCopyInRelayLog] is true.
func KeepRelayLog(f *facts.Facts, i *topology.Instance) string {
	return fmt.Sprintf("if the SQL thread is running, wait until it has applied the transactions, so that Remora can "+
		"save them. Otherwise copy the relay log files, read them with mysqlbinlog, and then run "+
		"`remora rejoin %s %s --allow-data-loss`", f.Snapshot.Cluster, i.Addr.ShellWord())
}

// mayHoldLostHistory says that a primary of the instance has lost a part of its history. Each
// replica may have kept another part, so a failover to one of them does not change this.
func mayHoldLostHistory(f *facts.Facts, i *topology.Instance) bool {
	return slices.ContainsFunc(f.Doubts, func(x failover.Doubt) bool {
		return x.Instance == i.Addr && !x.IsEnded &&
			(x.Reason == failover.HistoryShortened || x.Reason == failover.PrimaryLogWasTruncated)
	})
}
