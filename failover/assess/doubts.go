package assess

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// newReasons returns what the list does not yet say about an instance. An earlier reason must not
// hide a later one, because each has other consequences.
func (c *Cluster) newReasons(i *Server, list []failover.Doubt) []failover.DoubtReason {
	var reasons []failover.DoubtReason
	for _, x := range list {
		if x.Instance == i.Addr && x.Primary == c.PrimaryAddr && x.Reason != failover.HeartbeatsMissing {
			reasons = append(reasons, x.Reason)
		}
	}
	recorded, differs := len(reasons), c.RowsMayDiffer(i.Addr, c.PrimaryAddr)
	isUnexplained := differs == nil || differs.Reason == failover.HeartbeatsMissing
	lacking := c.whyLacksRows(i)
	// Any other damage can also look like skipped transactions.
	isOnlySymptom := lacking == failover.OwnTransactionsSkipped && (recorded > 0 || !isUnexplained)
	if lacking != "" && !isOnlySymptom && !slices.Contains(reasons, lacking) {
		reasons = append(reasons, lacking)
	}
	if reason := c.whyHasOwnRows(i); reason != "" && !slices.Contains(reasons, reason) {
		reasons = append(reasons, reason)
	}
	if len(reasons) == 0 && differs == nil && c.lacksHeartbeats(i) {
		reasons = append(reasons, failover.HeartbeatsMissing)
	}
	return reasons[recorded:]
}

// lacksHeartbeats says that a measurement since the start of a replica shows skipped transactions.
// It has to be recorded, because no heartbeat is measured while the primary is down. A replica that
// lags is not recorded, because its parallel appliers may leave gaps that they fill later.
func (c *Cluster) lacksHeartbeats(i *Server) bool {
	h := c.heartbeatOf(i.Addr)
	if h == nil || h.Missing == 0 || h.Lag != 0 {
		return false
	}
	isMeasurementValid := i.Fresh() && !i.state.RestartedSince(h.Run)
	return isMeasurementValid && c.ReplicatesFrom(i.Addr, c.PrimaryAddr)
}

// hasAllHeartbeats says that a measurement ends a doubt: the replica has caught up with a complete
// primary, and lacks nothing.
func (c *Cluster) hasAllHeartbeats(x *failover.Doubt) bool {
	h := c.heartbeatOf(x.Instance)
	if h == nil || c.Policy.Heartbeat.LagQuery != "" { // a lag query does not count heartbeats
		return false
	}
	hasAll := h.Missing == 0 && h.Lag == 0
	isPrimaryComplete := c.lacksRowsOf(c.PrimaryAddr, x.Instance) == nil && !x.Affects(c.doubts, c.PrimaryAddr)
	return hasAll && isPrimaryComplete
}

// whyHasOwnRows returns the reason why an instance may have rows that the primary lacks; empty if
// there is none.
func (c *Cluster) whyHasOwnRows(i *Server) failover.DoubtReason {
	switch {
	case i.Fresh() && c.hasUnloggedRows(i.state):
		return failover.LogWasTruncated
	case i.Fresh() && hasReusedGTIDs(i.state), c.whyIncomplete() != "" && c.HasLostTransactions(i):
		return failover.HistoryShortened
	}
	return ""
}

// hasUnloggedRows says that a crash may have left rows on a server that its binary log does not
// show. If the primary has the same transactions, the server can replicate them again and
// acknowledge commits. A conflict then stops its SQL thread.
func (c *Cluster) hasUnloggedRows(st *topology.State) bool {
	return st.LogTruncated || !c.Primary.state.Executed.Contains(st.LostTail)
}

// whyLacksRows returns the reason why an instance may lack rows; empty if there is none.
func (c *Cluster) whyLacksRows(i *Server) failover.DoubtReason {
	if reason := c.whyIncomplete(); reason != "" && (reason != failover.HistoryShortened || c.HasLostTransactions(i)) {
		return reason
	}
	return c.whySkips(i)
}

// whySkips returns the reason why an instance cannot get all transactions of the primary; empty if
// it can. A reading from the time when it was the primary shows nothing.
func (c *Cluster) whySkips(i *Server) failover.DoubtReason {
	if i.Fresh() && i.ReadAt.After(c.LocalTime(c.Snapshot.Route.Began())) &&
		skipsOwnTransactions(c.Primary, i) {
		return failover.OwnTransactionsSkipped
	}
	if i.Fresh() && c.hasUnloggedRows(i.state) {
		return failover.LogWasTruncated
	}
	if i.Fresh() && c.isBelowFilter(i) {
		return failover.SourceWasFiltered
	}
	if i.Fresh() && hasReusedGTIDs(i.state) {
		return failover.HistoryShortened
	}
	if i.Fresh() && !i.Record.Errant.Intersect(c.Primary.state.Executed).Empty() {
		return failover.GTIDWasClaimed
	}
	if h := c.Promotion(); h != nil && h.Forced && c.Primary.state.BinlogFilters != "" {
		// Only a forced recovery promotes a server that logs less than its predecessor.
		if old := c.stateOf(h.From); old != nil && old.BinlogFilters != c.Primary.state.BinlogFilters {
			return failover.LogWasFiltered
		}
	}
	return ""
}

// isBelowFilter says that a server between the primary and an instance drops rows that the instance
// would otherwise get. Filters on a server with several sources usually separate those sources.
func (c *Cluster) isBelowFilter(i *Server) bool {
	for _, s := range c.Between(i) {
		if !s.Fresh() {
			return false
		}
		logsLess := s.BinlogFilters != "" && s.BinlogFilters != c.Primary.BinlogFilters
		appliesLess := !s.MultiSource() && s.Channel().Filters != "" && s.Channel().Filters != i.Channel().Filters
		if logsLess || appliesLess {
			return c.ReplicatesFrom(s.Addr, c.PrimaryAddr)
		}
	}
	return false
}

// whyIncomplete returns the reason why the replicas miss writes of the primary; empty if they do
// not.
func (c *Cluster) whyIncomplete() failover.DoubtReason {
	switch st := c.Primary.state; {
	case !c.Primary.TakesChanges():
		return ""
	case st.LogClosed:
		return failover.LogWasClosed
	case !st.LostTail.Empty() && c.Record(c.PrimaryAddr).RestartedAsPrimary: // a replica could get them again
		return failover.PrimaryLogWasTruncated
	case !st.Lost.Empty():
		return failover.HistoryShortened
	}
	return ""
}

// HasLostTransactions says that an instance has transactions that the primary has lost. It would
// skip new transactions with the same numbers.
func (c *Cluster) HasLostTransactions(i *Server) bool { return !c.lostOn(i).Empty() }

// RowsMayDiffer says that one of two instances may lack rows of the other, though their GTIDs do
// not show it; nil if nothing suggests that.
func (c *Cluster) RowsMayDiffer(a, b topology.Addr) *failover.Doubt {
	return cmp.Or(c.lacksRowsOf(a, b), c.lacksRowsOf(b, a))
}

// lacksRowsOf returns a doubt by which instance `a` may lack rows that `b` has; nil if there is
// none.
func (c *Cluster) lacksRowsOf(a, b topology.Addr) *failover.Doubt {
	if list := failover.RowsLacking(c.doubts, a, b); len(list) > 0 {
		return &list[0]
	}
	return nil
}

// mayLackRowsOf says why the promotion of an instance may lose rows of the primary that its GTIDs
// do not show; nil if nothing suggests that. A clone does not help while the primary continues to
// write rows that it does not log.
func (c *Cluster) mayLackRowsOf(a, primary topology.Addr) *failover.Doubt {
	for n, x := range c.doubts {
		if x.Instance != a || x.Primary != primary {
			continue
		}
		switch x.Reason {
		case failover.LogWasFiltered, failover.LogWasClosed, failover.SourceWasFiltered:
			return &c.doubts[n]
		}
	}
	return c.lacksRowsOf(a, primary)
}

// KeepsFilteringLog says that the primary still has the binary log filters because of which an
// instance lacks rows. A copy of its data would be incomplete again after the next write.
func (c *Cluster) KeepsFilteringLog(a topology.Addr) bool {
	return c.Primary.state.BinlogFilters != "" && slices.ContainsFunc(c.doubts, func(x failover.Doubt) bool {
		return x.Instance == a && x.Primary == c.PrimaryAddr && x.Reason == failover.LogWasFiltered && !x.IsEnded
	})
}

// remainingDoubts returns the recorded doubts after the current measurements.
func (c *Cluster) remainingDoubts() (list []failover.Doubt) {
	for _, x := range c.doubts {
		i := c.Server(x.Instance)
		switch {
		case x.IsEnded && (c.whyIncomplete()+c.whySkips(i) == "" || x.Primary != c.PrimaryAddr):
		case x.IsEnded && !x.Lost.Empty() && i.Fresh() && !x.Lost.Contains(c.lostOn(i)): // it has happened again
		case x.Reason == failover.HeartbeatsMissing && c.hasAllHeartbeats(&x):
		default:
			x.IsEnded = x.IsEnded || c.skipsNothing(&x)
			list = append(list, x)
		}
	}
	return list
}

// updatedDoubts returns the doubts after the current readings, which must include one of the
// primary. The ledger has to store them, because the next leader cannot find them out from the
// servers.
func (c *Cluster) updatedDoubts(unsettled []topology.Addr) (list []failover.Doubt) {
	list = c.remainingDoubts()
	for _, i := range c.Servers {
		if i == c.Primary || i.state == nil || slices.Contains(unsettled, i.Addr) {
			continue
		}
		for _, reason := range c.newReasons(i, list) {
			x := failover.Doubt{Instance: i.Addr, Primary: c.PrimaryAddr, Since: c.Snapshot.TakenAt, Reason: reason}
			if st := c.Primary.state; reason == failover.HistoryShortened && !st.LostInRestart && !hasReusedGTIDs(i.state) {
				x.Lost = c.lostOn(i)
			}
			list = append(list, x)
		}
	}
	return list
}

// skipsNothing says that a measurement ends a suspicion. The replica has all heartbeats, including
// one that was written after the primary lost its GTIDs and before it had used them all again. A
// replica that skips these GTIDs would lack that heartbeat.
func (c *Cluster) skipsNothing(x *failover.Doubt) bool {
	if x.Lost.Empty() || x.Primary != c.PrimaryAddr || !c.hasAllHeartbeats(x) {
		return false
	}
	h := c.heartbeatOf(x.Instance)
	isAfterLoss := h.Written.After(x.Since)
	isBeforeReuse := c.Primary.ReadAt.After(h.At) && !c.Primary.state.Executed.Contains(x.Lost.Ends())
	return isAfterLoss && isBeforeReuse
}

// lostOn returns the transactions of an instance that the primary has lost.
func (c *Cluster) lostOn(i *Server) gtid.Set {
	return i.state.Received().Intersect(c.Primary.state.Lost)
}

// IsResetHarmless says that measurements have ended every suspicion about the history of the
// primary.
func (c *Cluster) IsResetHarmless() bool {
	list := xslices.Filter(c.doubts, func(x failover.Doubt) bool {
		return x.Reason == failover.HistoryShortened && x.Primary == c.PrimaryAddr
	})
	return len(list) > 0 && !slices.ContainsFunc(list, func(x failover.Doubt) bool { return !x.IsEnded })
}

// doubtAbout is the verdict of the recorded doubts about a server; the zero value if there are
// none.
func (c *Cluster) doubtAbout(a topology.Addr, doubts []failover.Doubt) Verdict {
	list := slices.Concat(failover.RowsLacking(doubts, a, c.PrimaryAddr), failover.RowsLacking(doubts, c.PrimaryAddr, a))
	if len(list) == 0 {
		return Verdict{}
	}
	x := &list[0]
	switch {
	case x.Reason == failover.HeartbeatsMissing && x.Instance == a:
		return verdict(No, Incomplete, "%s has skipped transactions. Its GTID set is complete, but its copy of Remora's "+
			"heartbeat table was missing updates (detected %s)", a, c.Ago(x.Since))
	case x.Reason == failover.OwnTransactionsSkipped && x.Instance == a:
		return verdict(No, Incomplete, "%s is missing transactions that primary %s has. On %s, %s", a, c.PrimaryAddr, a,
			x.Reason)
	}
	return verdict(Unknown, Incomplete, "the rows on %s may differ from those on primary %s even though the GTIDs match. "+
		"On %s, %s (detected %s)%s", a, c.PrimaryAddr, x.Origin(), x.Reason, c.Ago(x.Since), phrase.When(x.IsMeasured(),
		". Remora will use the server again if its heartbeats show that it skips nothing"))
}

// IsBelowRecordedFilter says that a server has missed rows of the primary on their way to it.
func (c *Cluster) IsBelowRecordedFilter(s *Server) bool {
	return slices.ContainsFunc(s.Record.Doubts, func(x failover.Doubt) bool {
		return x.Primary == c.PrimaryAddr && x.Reason == failover.SourceWasFiltered
	})
}
