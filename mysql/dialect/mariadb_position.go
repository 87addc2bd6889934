package dialect

import (
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Errors of the replication threads.
const (
	positionMissing = 1236 // the source does not have the requested position
	outOfOrder      = 1950 // in strict mode: the replica received transactions that it has
)

// Domains returns the entries of a position of MariaDB by their domains.
func Domains(position gtid.Set) map[string][]string {
	domains := map[string][]string{}
	for entry := range strings.SplitSeq(position.String(), ",") {
		if domain, _, ok := strings.Cut(entry, "-"); ok {
			domains[domain] = append(domains[domain], entry)
		}
	}
	return domains
}

// Sequence returns the number at the end of a GTID of MariaDB.
func Sequence(id string) uint64 {
	n, _ := strconv.ParseUint(id[strings.LastIndex(id, "-")+1:], 10, 64)
	return n
}

// NumbersRestarted reports whether the next transaction of a server would get a GTID that its
// replicas have. RESET MASTER on a replica restarts the numbers although the server has the
// transactions.
func (r *Reading) NumbersRestarted() bool {
	logged := Domains(r.binlogState.Heads())
	for domain, entries := range Domains(r.State.Executed.Heads()) {
		if len(logged[domain]) == 0 || Sequence(logged[domain][0]) < Sequence(entries[0]) {
			return r.IsMariaDB()
		}
	}
	return false
}

// addExecuted adds what the server has executed: the transactions in its binary log, and those up
// to gtid_slave_pos. A primary does not update gtid_slave_pos, so it may be from an older role.
func (r *Reading) addExecuted(binlog gtid.Set) {
	applied := r.SlavePos
	if r.State.LogReplicaUpdates && r.hasNoUsableSource() {
		old := ofOlderRole(binlog, applied)
		applied, r.State.Unlogged = applied.Subtract(old), old
		for i := range r.Channels {
			r.Channels[i].Received = r.Channels[i].Received.Subtract(old)
		}
	}
	r.State.Executed, r.State.LogEmpty = binlog.Union(applied), binlog.Empty()
}

// markOldPosition sets [topology.Source.HasOldPosition].
func (r *Reading) markOldPosition() {
	if len(r.Channels) != 1 {
		return
	}
	c := &r.Channels[0]
	isRefused := c.GTID && c.IO == topology.ThreadNo && c.IOErrno == positionMissing
	isIdle := r.State.HasApplied(c.Received) // otherwise the position still moves
	c.HasOldPosition = isRefused && isIdle && !r.State.Executed.Heads().AheadOf(r.SlavePos).Empty()
}

// Logged returns gtid_binlog_state. It is empty on MySQL.
func (r *Reading) Logged() gtid.Set { return r.binlogState }

// hasNoUsableSource reports whether the server has no source, or only sources without its position.
func (r *Reading) hasNoUsableSource() bool {
	for _, c := range r.Channels {
		refused := c.IO == topology.ThreadNo && c.IOErrno == positionMissing
		again := c.SQL == topology.ThreadNo && c.SQLErrno == outOfOrder
		if !refused && !again {
			return false
		}
	}
	return true
}

// ofOlderRole returns the part of a position that the binary log does not continue: the numbers
// restarted after RESET MASTER, and the log has no transaction of that server since.
func ofOlderRole(binlog, applied gtid.Set) gtid.Set {
	var old gtid.Set
	logged := Domains(binlog.Heads())
	for domain, entries := range Domains(applied) {
		for _, entry := range entries {
			position, err := gtid.ParseMariaDB(entry)
			if err == nil && len(logged[domain]) > 0 && Sequence(entry) > Sequence(logged[domain][0]) &&
				binlog.Intersect(position).Empty() {
				old = old.Union(position)
			}
		}
	}
	return old
}
