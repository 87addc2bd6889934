package assess

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// FalseFirst compares two booleans so that false sorts before true.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}

// Link is a replica with a source that it has or could get. Both must have been read.
type Link struct{ replica, source *Server }

// Below pairs the server with a source.
func (s *Server) Below(source *Server) Link { return Link{s, source} }

// Follows returns whether the replica could replicate from the source, once that has its
// transactions. It is unknown for an older release series: that often works, so Remora tries it,
// but does not rely on it.
func (p Link) Follows() Verdict { return p.follows(p.canFetch()) }

// FollowsAfterApplying is [Link.Follows] for a replica that applies its relay log first.
func (p Link) FollowsAfterApplying() Verdict {
	if p.Unavailable().Empty() {
		return p.follows(yes)
	}
	return p.Follows()
}

func (p Link) follows(fetch Verdict) Verdict {
	c, r, from := p.replica.cluster, p.replica, p.source
	incompatible := func(a Answer, why Reason) Verdict {
		return Verdict{a, why, fmt.Sprintf("%s (%s, binlog_format %s) cannot replicate from %s (%s, binlog_format %s)",
			r.Addr, r.Version, r.BinlogFormat, from.Addr, from.Version, from.BinlogFormat)}
	}
	switch {
	case r.Product != from.Product:
		return incompatible(No, OtherProduct)
	case p.RefusesRows():
		return incompatible(No, RefusesRows)
	case hasSameServerID(from.state, r.state):
		return Verdict{No, SameID, fmt.Sprintf("%s has the same server_id as %s", r.Addr, from.Addr)}
	case c.hasIDOfPrimary(r): // Remora does not change a server that may be the primary
		return Verdict{No, SameID, fmt.Sprintf("%s has the same server_id as primary %s", r.Addr, c.PrimaryAddr)}
	case r.Integrity.Reason == Unproved:
		return r.Integrity
	case fetch.Answer == No:
		return fetch
	case skipsOwnTransactions(from, r):
		return Verdict{No, SkipsOwn, fmt.Sprintf("%s has lost transactions that it originally wrote. "+
			"It cannot get them back through replication, because a replica skips events that have its own server_id", r.Addr)}
	case hasReusedGTIDs(r.state):
		return Verdict{No, ReusedGTIDs, fmt.Sprintf("%s lost transactions and then reused their GTIDs", r.Addr)}
	case r.Integrity.Reason == Forgotten:
		return r.Integrity
	case p.IsOlder():
		return incompatible(Unknown, Older)
	}
	return yes
}

// IsCovered reports whether the source has received everything that the replica has executed. With
// `gtid: declarative`, it is always true.
func (p Link) IsCovered() bool {
	return !p.replica.cluster.TrustsHistories() || p.source.Received.Contains(p.replica.Executed) == Yes
}

// CanMove reports whether the source has all transactions of the replica, and nothing is known to
// keep the replica from following it.
func (p Link) CanMove() bool { return p.IsCovered() && p.Follows().Answer != No }

// WouldAcknowledge reports whether the replica would acknowledge the commits of the source after a
// move.
func (p Link) WouldAcknowledge() bool { return p.replica.CanAcknowledge() && p.Follows().Answer == Yes }

// IsOlder reports whether the replica runs an older release series. A replica that follows the
// primary can follow every server that is not newer than the primary.
func (p Link) IsOlder() bool {
	primary := p.replica.cluster.Primary
	return (!primary.WasRead() || primary.IsOlderThan(p.source)) && p.replica.IsOlderThan(p.source)
}

// IsOlderThan reports whether the server runs an older release series than another one.
func (s *Server) IsOlderThan(o *Server) bool {
	major, minor := s.state.MajorVersion()
	otherMajor, otherMinor := o.state.MajorVersion()
	return major < otherMajor || (major == otherMajor && minor < otherMinor)
}

// CanCopy reports whether the files of the source would work on the replica. MySQL's CLONE needs
// the same release before 8.0.37, and the same series since (MySQL manual, "Clone Plugin
// Limitations").
func (p Link) CanCopy() bool {
	release := func(s *Server) (n int) {
		_, _ = fmt.Sscanf(s.Version, "8.0.%d", &n) // 0 in other series
		return n
	}
	own, other := release(p.replica), release(p.source)
	return p.replica.Series == p.source.Series && (own == other || min(own, other) >= 37)
}

// RefusesRows reports whether the replica stops at the first row that the source logs. With MIXED,
// that is the first statement that is not deterministic, unless the primary has that format too.
func (p Link) RefusesRows() bool {
	primary := p.replica.cluster.Primary
	logsRows := p.source.BinlogFormat == "ROW" ||
		(p.source.BinlogFormat == "MIXED" && primary.WasRead() && primary.BinlogFormat == "STATEMENT")
	return logsRows && p.replica.CannotLogRows() && p.replica.LogsReplicated
}

// CannotLogRows reports whether a server cannot write rows to its own binary log. That is so on
// MySQL with binlog_format=STATEMENT (error 1666, ER_BINLOG_ROW_INJECTION_AND_STMT_MODE).
func (s *Server) CannotLogRows() bool { return s.Product == "mysql" && s.BinlogFormat == "STATEMENT" }

// IsCompatible reports whether the replica can apply what the source would log.
func (p Link) IsCompatible() bool {
	return p.replica.Product == p.source.Product && !p.IsOlder() && !p.RefusesRows()
}

// Unavailable returns the transactions that the replica has not received, and that the source has
// purged or never logged.
func (p Link) Unavailable() gtid.Set {
	return p.replica.cluster.unavailable(p.source, p.replica.Received.set)
}

// NotKept is [Link.Unavailable] for a report: it does not depend on the gtid mode.
func (p Link) NotKept() gtid.Set {
	return p.source.state.Purged.Subtract(p.replica.Received.set).Union(p.Unavailable())
}

// lacksAfterMove is Unavailable without a relay log from another source, which a move discards.
func (p Link) lacksAfterMove() gtid.Set {
	if x := p.replica.Channel(); x != nil && x.Source == p.source.Addr {
		return p.Unavailable()
	}
	return p.replica.cluster.unavailable(p.source, p.replica.Executed.set)
}

// Diverged is the part of [Link.Extra] that the source will not get from an upstream either.
func (p Link) Diverged() gtid.Set { return p.replica.cluster.withoutRelayed(p.Extra()) }

// Extra returns the transactions that the replica has executed and the source has never received.
// It does not depend on the gtid mode.
func (p Link) Extra() gtid.Set {
	if p.IsContained() {
		return gtid.Set{}
	}
	return p.source.Received.Missing(exact(p.replica.state, p.replica.Executed.set)).set
}

// OnlyInRelayLog returns the transactions that would be lost with the relay log of a replica,
// because it has not applied them, Remora has not saved them, and `keeper` does not have them.
// `keeper` may be nil. A living primary has all that it wrote: the replica may have been read
// later.
func (s *Server) OnlyInRelayLog(keeper *Server) gtid.Set {
	c, kept := s.cluster, s.Executed
	if !c.UsesGTID || !s.IsReplica() || s.HasAppliedAll() {
		return gtid.Set{}
	}
	if keeper.WasRead() {
		kept = keeper.Received.With(kept)
	}
	only := kept.Missing(s.Received).set
	if c.Primary.Fresh() {
		if c.Primary.IsWritableOrTop() {
			only = dropOrigin(only, c.Primary)
		} else {
			only = dropOrigin(only, c.Primary).Union(only.Intersect(s.Below(c.Primary).Lost()))
		}
	}
	if c.IsSaved(s.Addr, only) {
		return gtid.Set{}
	}
	return only
}

// Ahead returns all that the replica has and the source lacks, except writes of the primary.
func (p Link) Ahead() gtid.Set {
	extra := beyond(p.replica.state, p.source.Received.set)
	if primary := p.replica.cluster.Primary; primary.WasRead() {
		return dropOrigin(extra, primary)
	}
	return extra
}

// Lost returns the transactions that a read-only source wrote, that it no longer has, and that the
// replica has. They include those whose GTIDs it has used again.
func (p Link) Lost() gtid.Set {
	r, from := p.replica.state, p.source.state
	return keepOrigin(beyond(r, from.Executed).Union(r.Received().Intersect(from.Lost)),
		p.source).Subtract(p.replica.Record.Errant)
}

// startDeletesRelayLog is [Server.StartDeletesRelayLogOf] for the default channel.
func (s *Server) startDeletesRelayLog() bool { return s.StartDeletesRelayLogOf(s.Channel()) }

// StartDeletesRelayLogOf reports whether the start of a thread deletes the relay log of a channel.
func (s *Server) StartDeletesRelayLogOf(x *Channel) bool {
	return s.Traits.DropsRelayLog && x.IO == topology.ThreadNo && x.SQL != topology.ThreadYes
}

// DescribeUnavailable returns the reason why the source cannot send what the replica needs after a
// move; nil if it can.
func (p Link) DescribeUnavailable() *reason.Reason { return p.canFetch().WhyNot() }

// MustApplyFirst reports whether the replica can follow the source once it has applied its relay
// log.
func (p Link) MustApplyFirst() bool { return p.canFetch().Reason == MustApplyFirst }

func (p Link) canFetch() Verdict {
	switch r, from := p.replica, p.source; {
	case p.lacksAfterMove().Empty():
		return yes
	case p.Unavailable().Empty() && r.IsReplica() && !r.startDeletesRelayLog():
		return Verdict{No, MustApplyFirst, fmt.Sprintf(
			"%s must first apply its relay log, because %s has some of these transactions only in its tables, not in its binary logs",
			r.Addr, from.Addr)}
	}
	return Verdict{No, Purged, fmt.Sprintf("%s is missing transactions that %s has purged from its binary logs, or never logged",
		p.replica.Addr, p.source.Addr)}
}

// IsContained reports whether the source has received all that the replica has executed, whatever
// the gtid mode is.
func (p Link) IsContained() bool {
	return p.source.Received.Contains(exact(p.replica.state, p.replica.Executed.set)) == Yes
}

// IsAhead reports whether the replica has received transactions of other servers that the source
// lacks.
func (p Link) IsAhead() bool {
	return !p.source.HasApplied(whole(dropOrigin(p.replica.Received.set, p.replica)))
}

// HasExtraOfCluster reports whether a multi-source replica has transactions which a server of the
// cluster wrote and the source lacks.
func (p Link) HasExtraOfCluster() bool {
	extra := beyond(p.replica.state, p.source.Executed.set)
	return slices.ContainsFunc(p.replica.cluster.Servers, func(o *Server) bool {
		return o != p.replica && o.WasRead() && !keepOrigin(extra, o).Empty()
	})
}

// SharesErrant reports whether the source has executed all errant transactions of the replica. It
// is true if there are none.
func (p Link) SharesErrant() bool { return p.source.Executed.Contains(whole(p.replica.Errant)) == Yes }
