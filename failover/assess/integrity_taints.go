package assess

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// newReasons returns what the list does not yet say about a server. An earlier reason must not
// hide a later one, because each has other consequences.
func (c *Cluster) newReasons(s *Server, list []model.Taint) []model.TaintReason {
	var reasons []model.TaintReason
	for _, x := range list {
		if x.Server == s.Addr && x.Primary == c.PrimaryAddr && x.Reason != model.HeartbeatsMissing {
			reasons = append(reasons, x.Reason)
		}
	}
	recorded, differs := len(reasons), c.RowsMayDiffer(s.Addr, c.PrimaryAddr)
	isUnexplained := differs == nil || differs.Reason == model.HeartbeatsMissing
	lacking := c.whyLacksRows(s)
	// Any other damage can also look like skipped transactions.
	isOnlySymptom := lacking == model.OwnTransactionsSkipped && (recorded > 0 || !isUnexplained)
	if lacking != "" && !isOnlySymptom && !slices.Contains(reasons, lacking) {
		reasons = append(reasons, lacking)
	}
	if reason := c.whyHasOwnRows(s); reason != "" && !slices.Contains(reasons, reason) {
		reasons = append(reasons, reason)
	}
	if len(reasons) == 0 && differs == nil && c.lacksHeartbeats(s) {
		reasons = append(reasons, model.HeartbeatsMissing)
	}
	return reasons[recorded:]
}

// lacksHeartbeats reports whether a measurement since the start of a replica shows skipped
// transactions. It has to be recorded, because no heartbeat is measured while the primary is down.
// A replica that lags is not recorded, because its parallel appliers may leave gaps that they fill
// later.
func (c *Cluster) lacksHeartbeats(s *Server) bool {
	h := c.heartbeatOf(s.Addr)
	if h == nil || h.Missing == 0 || h.Lag != 0 {
		return false
	}
	isMeasurementValid := s.Fresh() && !s.state.RestartedSince(h.BootID)
	return isMeasurementValid && c.ReplicatesFrom(s.Addr, c.PrimaryAddr)
}

// hasAllHeartbeats reports whether the server of a taint has caught up and has every heartbeat of a
// primary that lacks none itself. That ends the taint.
func (c *Cluster) hasAllHeartbeats(x *model.Taint) bool {
	h := c.heartbeatOf(x.Server)
	if h == nil || c.Policy.Heartbeat.LagQuery != "" { // a lag query does not count heartbeats
		return false
	}
	hasAll := h.Missing == 0 && h.Lag == 0
	isPrimaryComplete := c.lacksRowsOf(c.PrimaryAddr, x.Server) == nil && !x.Affects(c.taints, c.PrimaryAddr)
	return hasAll && isPrimaryComplete
}

// whyHasOwnRows returns the reason why a server may have rows that the primary lacks; empty if
// there is none.
func (c *Cluster) whyHasOwnRows(s *Server) model.TaintReason {
	switch {
	case s.Fresh() && c.hasUnloggedRows(s.state):
		return model.LogWasTruncated
	case s.Fresh() && hasReusedGTIDs(s.state), c.whyIncomplete() != "" && c.HasLostTransactions(s):
		return model.HistoryShortened
	}
	return ""
}

// hasUnloggedRows reports whether a crash may have left rows on a server that its binary log does
// not show. If the primary has the same transactions, the server can replicate them again and
// acknowledge commits. A conflict then stops its SQL thread.
func (c *Cluster) hasUnloggedRows(st *topology.State) bool {
	return st.LogTruncated || !c.Primary.state.Executed.Contains(st.LostTail)
}

// whyLacksRows returns the reason why a server may lack rows; empty if there is none.
func (c *Cluster) whyLacksRows(s *Server) model.TaintReason {
	if reason := c.whyIncomplete(); reason != "" && (reason != model.HistoryShortened || c.HasLostTransactions(s)) {
		return reason
	}
	return c.whySkips(s)
}

// whySkips returns the reason why a server cannot get all transactions of the primary; empty if
// it can. A reading from the time when it was the primary shows nothing.
func (c *Cluster) whySkips(s *Server) model.TaintReason {
	if s.Fresh() && s.ReadAt.After(c.LocalTime(c.Snapshot.Route.Began())) &&
		skipsOwnTransactions(c.Primary, s) {
		return model.OwnTransactionsSkipped
	}
	if s.Fresh() && c.hasUnloggedRows(s.state) {
		return model.LogWasTruncated
	}
	if s.Fresh() && c.isBelowFilter(s) {
		return model.SourceWasFiltered
	}
	if s.Fresh() && hasReusedGTIDs(s.state) {
		return model.HistoryShortened
	}
	if s.Fresh() && !s.Record.Errant.Intersect(c.Primary.state.Executed).Empty() {
		return model.GTIDWasClaimed
	}
	if h := c.Promotion(); h != nil && h.Waived.Has(model.RuleBinlogFilters) && c.Primary.state.BinlogFilters != "" {
		if old := c.stateOf(h.From); old != nil && old.BinlogFilters != c.Primary.state.BinlogFilters {
			return model.LogWasFiltered
		}
	}
	return ""
}

// isBelowFilter reports whether a server between the primary and a server drops rows that the
// server would otherwise get. Filters on a server with several sources usually separate those
// sources.
func (c *Cluster) isBelowFilter(server *Server) bool {
	for _, s := range c.Between(server) {
		if !s.Fresh() {
			return false
		}
		logsLess := s.BinlogFilters != "" && s.BinlogFilters != c.Primary.BinlogFilters
		appliesLess := !s.MultiSource() && s.Channel().Filters != "" && s.Channel().Filters != server.Channel().Filters
		if logsLess || appliesLess {
			return c.ReplicatesFrom(s.Addr, c.PrimaryAddr)
		}
	}
	return false
}

// whyIncomplete returns the reason why the replicas miss writes of the primary; empty if they do
// not.
func (c *Cluster) whyIncomplete() model.TaintReason {
	switch st := c.Primary.state; {
	case !c.Primary.IsWritableOrTop():
		return ""
	case st.LogClosed:
		return model.LogWasClosed
	case !st.LostTail.Empty() && c.Record(c.PrimaryAddr).RestartedAsPrimary: // a replica could get them again
		return model.PrimaryLogWasTruncated
	case !st.Lost.Empty():
		return model.HistoryShortened
	}
	return ""
}

// RowsMayDiffer returns the taint by which one of two servers may lack rows of the other, though
// their GTIDs do not show it; nil if there is none.
func (c *Cluster) RowsMayDiffer(a, b topology.Addr) *model.Taint {
	return cmp.Or(c.lacksRowsOf(a, b), c.lacksRowsOf(b, a))
}

// lacksRowsOf returns a taint by which server `a` may lack rows that `b` has; nil if there is
// none.
func (c *Cluster) lacksRowsOf(a, b topology.Addr) *model.Taint {
	if list := model.RowsLacking(c.taints, a, b); len(list) > 0 {
		return &list[0]
	}
	return nil
}

// mayLackRowsOf returns the taint by which a server may lack rows of the primary that its GTIDs
// claim; nil if there is none. A clone does not help while the primary continues to write rows that
// it does not log.
func (c *Cluster) mayLackRowsOf(a, primary topology.Addr) *model.Taint {
	for n, x := range c.taints {
		if x.Server != a || x.Primary != primary {
			continue
		}
		switch x.Reason {
		case model.LogWasFiltered, model.LogWasClosed, model.SourceWasFiltered:
			return &c.taints[n]
		}
	}
	return c.lacksRowsOf(a, primary)
}

// KeepsFilteringLog reports whether the primary still has the binary log filters because of which a
// server lacks rows. A copy of its data would be incomplete again after the next write.
func (c *Cluster) KeepsFilteringLog(a topology.Addr) bool {
	return c.Primary.state.BinlogFilters != "" && slices.ContainsFunc(c.taints, func(x model.Taint) bool {
		return x.Server == a && x.Primary == c.PrimaryAddr && x.Reason == model.LogWasFiltered && !x.IsEnded
	})
}

// remainingTaints returns the recorded taints after the current measurements.
func (c *Cluster) remainingTaints() (list []model.Taint) {
	for _, x := range c.taints {
		s := c.Server(x.Server)
		if x.IsEnded && (c.whyIncomplete()+c.whySkips(s) == "" || x.Primary != c.PrimaryAddr) {
			continue
		}
		if x.IsEnded && !x.Lost.Empty() && s.Fresh() && !x.Lost.Contains(c.lostOn(s)) { // it has happened again
			continue
		}
		if x.Reason == model.HeartbeatsMissing && c.hasAllHeartbeats(&x) {
			continue
		}
		x.IsEnded = x.IsEnded || c.skipsNothing(&x)
		list = append(list, x)
	}
	return list
}

// updatedTaints returns the taints after the current readings, which must include one of the
// primary. The ledger has to store them, because the next leader cannot find them out from the
// servers.
func (c *Cluster) updatedTaints(unsettled []topology.Addr) (list []model.Taint) {
	list = c.remainingTaints()
	for _, s := range c.Servers {
		if s == c.Primary || s.state == nil || s.Record.Revert.IsOpen() || slices.Contains(unsettled, s.Addr) {
			continue
		}
		for _, reason := range c.newReasons(s, list) {
			x := model.Taint{Server: s.Addr, Primary: c.PrimaryAddr, Since: c.Snapshot.TakenAt, Reason: reason}
			if st := c.Primary.state; reason == model.HistoryShortened && !st.LostInRestart && !hasReusedGTIDs(s.state) {
				x.Lost = c.lostOn(s)
			}
			list = append(list, x)
		}
	}
	return list
}

// skipsNothing reports whether heartbeats prove that a replica does not skip reused GTIDs. It must
// have all heartbeats, including one that was written after the primary lost its GTIDs and before
// it had used them all again.
func (c *Cluster) skipsNothing(x *model.Taint) bool {
	if x.Lost.Empty() || x.Primary != c.PrimaryAddr || !c.hasAllHeartbeats(x) {
		return false
	}
	h := c.heartbeatOf(x.Server)
	isAfterLoss := h.Written.After(x.Since)
	isBeforeReuse := c.Primary.ReadAt.After(h.At) && !c.Primary.state.Executed.Contains(x.Lost.Ends())
	return isAfterLoss && isBeforeReuse
}

// lostOn returns the transactions of a server that the primary has lost.
func (c *Cluster) lostOn(s *Server) gtid.Set {
	return s.state.Received().Intersect(c.Primary.state.Lost)
}

// IsResetHarmless reports whether the GTID history of the primary became shorter, and all taints
// from that have ended.
func (c *Cluster) IsResetHarmless() bool {
	list := xslices.Filter(c.taints, func(x model.Taint) bool {
		return x.Reason == model.HistoryShortened && x.Primary == c.PrimaryAddr
	})
	return len(list) > 0 && !slices.ContainsFunc(list, func(x model.Taint) bool { return !x.IsEnded })
}

// taintOf is the verdict of the recorded taints about a server; the zero value if there are
// none.
func (c *Cluster) taintOf(a topology.Addr, taints []model.Taint) Verdict {
	list := slices.Concat(model.RowsLacking(taints, a, c.PrimaryAddr), model.RowsLacking(taints, c.PrimaryAddr, a))
	if len(list) == 0 {
		return Verdict{}
	}
	x := &list[0]
	switch {
	case x.Reason == model.HeartbeatsMissing && x.Server == a:
		return Verdict{No, Incomplete, fmt.Sprintf("%s has skipped transactions. Its GTID set is complete, "+
			"but its copy of Remora's heartbeat table was missing updates (detected %s)", a, c.Ago(x.Since))}
	case x.Reason == model.OwnTransactionsSkipped && x.Server == a:
		return Verdict{No, Incomplete, fmt.Sprintf("%s is missing transactions that primary %s has. On %s, %s",
			a, c.PrimaryAddr, a, x.Reason)}
	}
	return Verdict{Unknown, Incomplete, fmt.Sprintf(
		"the rows on %s may differ from those on primary %s even though the GTIDs match. On %s, %s (detected %s)%s",
		a, c.PrimaryAddr, x.Origin(), x.Reason, c.Ago(x.Since), phrase.When(x.IsMeasured(),
			". Remora will use the server again if its heartbeats show that it skips nothing"))}
}
