package facts

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// newReasons returns what the list does not yet say about an instance. An earlier reason must not
// hide a later one, because each has other consequences.
func newReasons(f *Facts, i *topology.Instance, list []failover.Doubt) []failover.DoubtReason {
	var reasons []failover.DoubtReason
	for _, x := range list {
		if x.Instance == i.Addr && x.Primary == f.PrimaryAddr && x.Reason != failover.HeartbeatsMissing {
			reasons = append(reasons, x.Reason)
		}
	}
	recorded, differs := len(reasons), RowsMayDiffer(f, i.Addr, f.PrimaryAddr)
	isUnexplained := differs == nil || differs.Reason == failover.HeartbeatsMissing
	if reason := whyLacksRows(f, i); reason != "" && !slices.Contains(reasons, reason) &&
		(reason != failover.OwnTransactionsSkipped || recorded == 0 && isUnexplained) {
		reasons = append(reasons, reason)
	}
	if reason := whyHasOwnRows(f, i); reason != "" && !slices.Contains(reasons, reason) {
		reasons = append(reasons, reason)
	}
	if len(reasons) == 0 && differs == nil && lacksHeartbeats(f, i) {
		reasons = append(reasons, failover.HeartbeatsMissing)
	}
	return reasons[recorded:]
}

// lacksHeartbeats says that a measurement since the start of a replica shows skipped transactions.
// It has to be recorded, because no heartbeat is measured while the primary is down. A replica that
// lags is not recorded, because its parallel appliers may leave gaps that they fill later.
func lacksHeartbeats(f *Facts, i *topology.Instance) bool {
	h := heartbeatOf(f, i.Addr)
	return h != nil && h.Missing > 0 && h.Lag == 0 && i.Fresh() && !i.State.RestartedSince(h.Run) &&
		f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr)
}

// hasAllHeartbeats says that a measurement ends a record: the replica has caught up with a complete
// primary, and lacks nothing.
func hasAllHeartbeats(f *Facts, x *failover.Doubt) bool {
	h := heartbeatOf(f, x.Instance)
	return h != nil && h.Missing == 0 && h.Lag == 0 && f.Policy.Heartbeat.LagQuery == "" &&
		LacksRowsOf(f, f.PrimaryAddr, x.Instance) == nil && !x.Affects(f.Doubts, f.PrimaryAddr)
}

// whyHasOwnRows returns the reason why an instance may have rows that the primary lacks; empty if
// there is none.
func whyHasOwnRows(f *Facts, i *topology.Instance) failover.DoubtReason {
	switch {
	case i.Fresh() && HasUnloggedRows(f, i.State):
		return failover.LogWasTruncated
	case i.Fresh() && HasReusedGTIDs(i.State), whyIncomplete(f) != "" && HasLostTransactions(f, i):
		return failover.HistoryShortened
	}
	return ""
}

// HasUnloggedRows says that a crash may have left rows on a server that its binary log does not
// show. If the primary has the same transactions, the server can replicate them again and
// acknowledge commits. A conflict then stops its SQL thread.
func HasUnloggedRows(f *Facts, st *topology.State) bool {
	return st.LogTruncated || !f.Primary.State.Executed.Contains(st.LostTail)
}

// whyLacksRows returns the reason why an instance may lack rows; empty if there is none.
func whyLacksRows(f *Facts, i *topology.Instance) failover.DoubtReason {
	if reason := whyIncomplete(f); reason != "" && (reason != failover.HistoryShortened || HasLostTransactions(f, i)) {
		return reason
	}
	return whySkips(f, i)
}

// whySkips returns the reason why an instance cannot get all transactions of the primary; empty if
// it can. A reading from the time when it was the primary shows nothing.
func whySkips(f *Facts, i *topology.Instance) failover.DoubtReason {
	if i.Fresh() && i.ReadAt.After(LocalTime(f, f.Snapshot.Route.Began())) &&
		SkipsOwnTransactions(f.Primary.State, i.State) {
		return failover.OwnTransactionsSkipped
	}
	if i.Fresh() && HasUnloggedRows(f, i.State) {
		return failover.LogWasTruncated
	}
	if i.Fresh() && isBelowFilter(f, i) {
		return failover.SourceWasFiltered
	}
	if i.Fresh() && HasReusedGTIDs(i.State) {
		return failover.HistoryShortened
	}
	if i.Fresh() && !f.Record(i.Addr).Errant.Intersect(f.Primary.State.Executed).Empty() {
		return failover.GTIDWasClaimed
	}
	if h := f.Promotion(); h != nil && h.Forced && f.Primary.State.BinlogFilters != "" {
		// Only a forced recovery promotes a server that logs less than its predecessor.
		if old := f.Snapshot.State(h.From); old != nil && old.BinlogFilters != f.Primary.State.BinlogFilters {
			return failover.LogWasFiltered
		}
	}
	return ""
}

// isBelowFilter says that a server between the primary and an instance drops rows that the instance
// would otherwise get. Filters on a server with several sources usually separate those sources.
func isBelowFilter(f *Facts, i *topology.Instance) bool {
	for between, n := i, 0; n < len(f.Snapshot.Instances); n++ { // a ring has no end
		between = f.Snapshot.Instance(f.Snapshot.SourceOf(between.Addr))
		if between == f.Primary || !between.Fresh() || !between.State.IsReplica() {
			return false
		}
		st := between.State
		if st.BinlogFilters != "" && st.BinlogFilters != f.Primary.State.BinlogFilters ||
			!st.MultiSource() && st.Source().Filters != "" && st.Source().Filters != i.State.Source().Filters {
			return f.Snapshot.ReplicatesFrom(between.Addr, f.PrimaryAddr)
		}
	}
	return false
}

// whyIncomplete returns the reason why the replicas miss writes of the primary; empty if they do
// not.
func whyIncomplete(f *Facts) failover.DoubtReason {
	switch st := f.Primary.State; {
	case !st.Writable():
		return ""
	case st.LogClosed:
		return failover.LogWasClosed
	case !st.LostTail.Empty() && f.Record(f.PrimaryAddr).RestartedAsPrimary: // as a replica, it could have received them again
		return failover.PrimaryLogWasTruncated
	case !st.Lost.Empty():
		return failover.HistoryShortened
	}
	return ""
}

// HasLostTransactions says that an instance has transactions that the primary has lost. It would
// skip new transactions with the same numbers.
func HasLostTransactions(f *Facts, i *topology.Instance) bool { return !lostOn(f, i).Empty() }

// RowsMayDiffer says that one of two instances may lack rows of the other, though their GTIDs do
// not show it; nil if nothing suggests that.
func RowsMayDiffer(f *Facts, a, b topology.Addr) *failover.Doubt {
	return cmp.Or(LacksRowsOf(f, a, b), LacksRowsOf(f, b, a))
}

// LacksRowsOf returns a record by which instance `a` may lack rows that `b` has; nil if there is
// none.
func LacksRowsOf(f *Facts, a, b topology.Addr) *failover.Doubt {
	if list := failover.RowsLacking(f.Doubts, a, b); len(list) > 0 {
		return &list[0]
	}
	return nil
}

// MayLackRowsOf says why the promotion of an instance may lose rows of the primary that its GTIDs
// do not show; nil if nothing suggests that. A clone does not help while the primary continues to
// write rows that it does not log.
func MayLackRowsOf(f *Facts, a, primary topology.Addr) *failover.Doubt {
	for n, x := range f.Doubts {
		if x.Instance == a && x.Primary == primary &&
			(x.Reason == failover.LogWasFiltered || x.Reason == failover.LogWasClosed ||
				x.Reason == failover.SourceWasFiltered) {
			return &f.Doubts[n]
		}
	}
	return LacksRowsOf(f, a, primary)
}

// KeepsFilteringLog says that the primary still has the binary log filters because of which an
// instance lacks rows. A copy of its data would be incomplete again after the next write.
func KeepsFilteringLog(f *Facts, a topology.Addr) bool {
	return f.Primary.State.BinlogFilters != "" && slices.ContainsFunc(f.Doubts, func(x failover.Doubt) bool {
		return x.Instance == a && x.Primary == f.PrimaryAddr && x.Reason == failover.LogWasFiltered && !x.IsEnded
	})
}

// describeRowDifference says why an instance may lack rows of the primary; empty if nothing
// suggests that.
func describeRowDifference(f *Facts, a topology.Addr) string {
	x := RowsMayDiffer(f, a, f.PrimaryAddr)
	if x == nil || a == f.PrimaryAddr {
		return ""
	}
	if x.Reason == failover.HeartbeatsMissing && x.Instance == a {
		return fmt.Sprintf("%s has skipped transactions. Its GTID set is complete, but its copy of Remora's heartbeat "+
			"table was missing updates (detected %s)", a, f.Ago(x.Since))
	}
	if x.Reason == failover.OwnTransactionsSkipped && x.Instance == a {
		return fmt.Sprintf("%s is missing transactions that primary %s has. On %s, %s", a, f.PrimaryAddr, a, x.Reason)
	}
	return fmt.Sprintf("the rows on %s may differ from those on primary %s even though the GTIDs match. On %s, %s "+
		"(detected %s)%s", a, f.PrimaryAddr, x.Origin(), x.Reason, f.Ago(x.Since), phrase.When(x.IsMeasured(),
		". Remora will use the server again if its heartbeats show that it skips nothing"))
}

// updatedDoubts returns the doubts after the current readings, which must include one of the
// primary. The ledger has to store them, because the next leader cannot find them out from the
// servers.
func updatedDoubts(f *Facts, unsettled []topology.Addr) (list []failover.Doubt) {
	for _, x := range f.Doubts {
		i := f.Snapshot.Instance(x.Instance)
		switch {
		case x.IsEnded && (whyIncomplete(f)+whySkips(f, i) == "" || x.Primary != f.PrimaryAddr):
		case x.IsEnded && !x.Lost.Empty() && i.Fresh() && !x.Lost.Contains(lostOn(f, i)): // it has happened again
		case x.Reason == failover.HeartbeatsMissing && hasAllHeartbeats(f, &x):
		default:
			x.IsEnded = x.IsEnded || skipsNothing(f, &x)
			list = append(list, x)
		}
	}
	for _, i := range f.Members() {
		if i == f.Primary || i.State == nil || slices.Contains(unsettled, i.Addr) {
			continue
		}
		for _, reason := range newReasons(f, i, list) {
			x := failover.Doubt{Instance: i.Addr, Primary: f.PrimaryAddr, Since: f.Snapshot.TakenAt, Reason: reason}
			if st := f.Primary.State; reason == failover.HistoryShortened && !st.LostInRestart && !HasReusedGTIDs(i.State) {
				x.Lost = lostOn(f, i)
			}
			list = append(list, x)
		}
	}
	return list
}

// skipsNothing says that a measurement ends a suspicion. The replica has all heartbeats, including
// one that was written after the primary lost its GTIDs and before it had used them all again. A
// replica that skips these GTIDs would lack that heartbeat.
func skipsNothing(f *Facts, x *failover.Doubt) bool {
	h := heartbeatOf(f, x.Instance)
	return !x.Lost.Empty() && x.Primary == f.PrimaryAddr && hasAllHeartbeats(f, x) && h.Written.After(x.Since) &&
		f.Primary.ReadAt.After(h.At) && !f.Primary.State.Executed.Contains(x.Lost.Ends())
}

// lostOn returns the transactions of an instance that the primary has lost.
func lostOn(f *Facts, i *topology.Instance) gtid.Set {
	return i.State.Received().Intersect(f.Primary.State.Lost)
}

// IsResetHarmless says that measurements have ended every suspicion about the history of the
// primary.
func IsResetHarmless(f *Facts) bool {
	list := xslices.Filter(f.Doubts, func(x failover.Doubt) bool {
		return x.Reason == failover.HistoryShortened && x.Primary == f.PrimaryAddr
	})
	return len(list) > 0 && !slices.ContainsFunc(list, func(x failover.Doubt) bool { return !x.IsEnded })
}
