package world

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// This file has what a MySQL server does differently from MariaDB.

// uuid is the server_uuid of a server.
func uuid(id uint32) string { return fmt.Sprintf("00000000-0000-0000-0000-%012d", id) }

// mysqlSet returns the GTIDs of transactions.
func mysqlSet(list []*txn) gtid.Set {
	type span struct {
		origin      uint32
		first, last uint64
	}
	var spans []span
	for _, t := range list {
		if n := len(spans) - 1; n >= 0 && spans[n].origin == t.origin && spans[n].last+1 == t.seq {
			spans[n].last++
		} else {
			spans = append(spans, span{t.origin, t.seq, t.seq})
		}
	}
	return gtid.MustParse(xslices.Join(spans, ",", func(x span) string {
		return fmt.Sprintf("%s:%d-%d", uuid(x.origin), x.first, x.last)
	}))
}

// asMySQL changes a reading of the server. A commit that waits for an acknowledgement is in the
// binary log, but not in gtid_executed.
func (s *server) asMySQL(st *topology.State) {
	st.Flavor, st.Version, st.ServerUUID, st.SuperReadOnly = "mysql", "8.4.2", uuid(s.id), s.readOnly
	st.Connections = max(st.Connections, len(nodeNames)+len(s.commits))
	st.SemiSync.ReplicaActive = s.usesSemiSync()
	for n := range st.Sources {
		if src := &st.Sources[n]; src.SourceID != "" {
			src.SourceID = s.w.server(s.source).identity()
		}
		st.Sources[n].Received = mysqlSet(s.retrieved)
	}
}

// usesSemiSync reports whether the receiver would acknowledge if it were connected. MySQL reads the
// variable when the receiver starts, and MariaDB whenever it connects.
func (s *server) usesSemiSync() bool {
	if s.w.options.MySQL {
		return s.ioStop != nil && s.semiAtStart
	}
	return s.ioStop != nil && (s.semiRepl || s.acknowledges())
}

// hasGTID reports whether a list has a transaction with the GTID of t. After a power failure, that
// may be another transaction.
func hasGTID(list []*txn, t *txn) bool {
	return slices.ContainsFunc(list, func(o *txn) bool { return o.origin == t.origin && o.seq == t.seq })
}

// autoPosition returns the error with which a source refuses a replica; empty if it accepts it. The
// source does not care about transactions of other servers that it lacks.
func (s *server) autoPosition(src *server) string {
	for _, t := range slices.Concat(s.log, s.relay) {
		if _, ok := src.at[t]; !ok && t.origin == src.id && !hasGTID(src.log, t) {
			return "13114: the replica has more GTIDs than the source has, using the source's SERVER_UUID"
		}
	}
	return ""
}

// skips reports whether a source does not send a transaction, because the replica has its GTID.
func (s *server) skips(t *txn) bool {
	_, isLogged := s.at[t]
	return s.w.options.MySQL && (isLogged || hasGTID(s.log, t) || hasGTID(s.relay, t))
}

// keepsRelayLog reports whether the relay log survives a restart. Every second MySQL server has
// relay_log_recovery.
func (s *server) keepsRelayLog() bool { return s.w.options.MySQL && s.id%2 == 1 }

// shutDown stops the server in an orderly way. MySQL then reports all waiting commits as
// successful. Remora can only know of those that have waited for a while.
func (s *server) shutDown() {
	s.w.mu.Lock()
	s.shutdowns = append(s.shutdowns, s.born)
	isWatched := !slices.ContainsFunc(s.w.nodes, func(n *node) bool { return s.w.struck[n.host] })
	for t, c := range s.commits {
		if s.w.options.MySQL {
			if !isWatched || time.Since(s.got[t]) < known {
				s.w.vouchers[t.write] = nil
			}
			delete(s.commits, t)
			close(c.done)
		}
	}
	s.w.mu.Unlock()
	s.crash(false)
}

// identity is the ID by which Remora knows the server.
func (s *server) identity() string {
	if s.w.options.MySQL {
		return uuid(s.id)
	}
	return strconv.Itoa(int(s.id))
}
