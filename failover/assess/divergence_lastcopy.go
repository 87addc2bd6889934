package assess

import (
	"regexp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// WhyUnidentifiedRows returns the reason why a server may have rows that the primary lacks and that
// no GTID identifies; nil if there is none. It does not depend on a replication error, because a
// crash can leave such rows without any symptom.
func (c *Cluster) WhyUnidentifiedRows(s *Server) *reason.Reason {
	isRecorded := func(reason model.TaintReason) bool {
		return slices.ContainsFunc(c.taints, func(x model.Taint) bool {
			return x.Server == s.Addr && x.Reason == reason && !x.IsEnded && !x.Affects(c.taints, c.PrimaryAddr)
		})
	}
	switch lacking := c.lacksRowsOf(c.PrimaryAddr, s.Addr); {
	case s.Record.Cloning.HasUncheckedData():
		return reason.New("it was unavailable when its site was rebuilt, so Remora has not checked its data")
	case c.HasLostTransactions(s) || c.mayHoldLostHistory(s):
		return reason.New("the primary lost transactions, or a GTID history was reset")
	case hasReusedGTIDs(s.state):
		return reason.New("it lost transactions and then reused their GTIDs for new transactions")
	case c.hasUnloggedRows(s.state) || isRecorded(model.LogWasTruncated):
		return reason.New(model.LogWasTruncated.String())
	case lacking != nil:
		return reason.Newf("primary %s may lack them. On %s, %s", c.PrimaryAddr, lacking.Origin(), lacking.Reason)
	case c.MayHaveSkippedChanges(c.Primary):
		return reason.Newf("it may have rows that the primary lacks, because %s", c.WhyDoubted(c.Primary))
	case s.Record.Cloning == nil && // a clone deletes the history together with the data
		(isRecorded(model.OwnTransactionsSkipped) || skipsOwnTransactions(c.Primary, s)):
		return reason.New("its GTID history lacks transactions that it wrote, for example after `RESET MASTER` or a crash, " +
			"so the history does not show which rows it has")
	case c.wasUnsynced(s) && c.wasPrimary(s):
		return reason.New("it is a former primary that did not flush every commit to disk, so a crash may have left rows that its " +
			"GTID position does not show (see sync_binlog)")
	case c.wasAheadOfSource(s):
		return reason.New("its source refused it because it had transactions that the source does not know, " +
			"for example after a restore of the source")
	case c.hasUnexplainedRows(s):
		return reason.New("it is a former primary whose data conflicts with new transactions, even though it has no errant GTIDs")
	}
	return nil
}

// wasUnsynced reports whether a server does not sync its commits to disk, or did not when it failed
// as the primary. Its restart may have changed the setting.
func (c *Cluster) wasUnsynced(s *Server) bool {
	return s.state.MayLoseCommits || s.Record.WasUnsynced
}

// hasUnexplainedRows reports whether replication on a former primary has found a row or a GTID that
// no errant transaction explains. For example, a restored server has used GTIDs a second time.
func (c *Cluster) hasUnexplainedRows(s *Server) bool {
	const duplicateKey, outOfOrder = 1062, topology.OutOfOrderGTID
	src := s.state.Source()
	hasConflict := src != nil && (src.SQLErrno == duplicateKey || src.SQLErrno == outOfOrder)
	return hasConflict && c.wasPrimary(s) && c.ExtraOf(s).Empty()
}

// unknownToSource matches the texts of error 1236 with which MariaDB and MySQL refuse a replica
// that has more transactions than its source.
var unknownToSource = regexp.MustCompile(`is not in the master's binlog|has more GTIDs than`)

// wasAheadOfSource reports whether a replica had transactions that its source lacked, and they are
// not errant. The error stays visible even after the source has reused their GTIDs.
func (c *Cluster) wasAheadOfSource(s *Server) bool {
	src := s.state.Source()
	return src != nil && unknownToSource.MatchString(src.IOError) && c.ExtraOf(s).Empty()
}

// mayHoldLostHistory reports whether a server may have transactions that its primary has lost. Each
// replica may have kept other ones, so a failover to one of them does not change this.
func (c *Cluster) mayHoldLostHistory(s *Server) bool {
	return slices.ContainsFunc(c.taints, func(x model.Taint) bool {
		return x.Server == s.Addr && !x.IsEnded &&
			(x.Reason == model.HistoryShortened || x.Reason == model.PrimaryLogWasTruncated)
	})
}

// StartMayDeleteLastCopy reports whether the primary may be unable to send a stopped replica's
// relay log again. MariaDB discards the relay log of a GTID replica if both threads were stopped.
func (c *Cluster) StartMayDeleteLastCopy(s *Server) bool {
	x, _ := s.StoppedChannel()
	if x == nil || !s.Traits.DropsRelayLog || !x.GTID {
		return false
	}
	areBothStopped := x.IO == topology.ThreadNo && x.SQL == topology.ThreadNo
	// The set is empty after a restart, although the relay log is not.
	hasAppliedAll := !x.Received.Empty() && s.Executed.Contains(x.Received) == Yes
	if !areBothStopped || hasAppliedAll {
		return false
	}
	return !c.Primary.Fresh() || c.Primary.Executed.Contains(x.Received) != Yes || !c.Primary.state.Lost.Empty()
}

// HasLastCopyInRelayLog reports whether a repoint to the primary would delete transactions that are
// neither there nor saved. Remora can save only transactions that were applied.
func (c *Cluster) HasLastCopyInRelayLog(s *Server) bool {
	return c.Primary.Fresh() && c.SourceOf(s.Addr) != c.PrimaryAddr && !s.OnlyInRelayLog(c.Primary).Empty()
}
