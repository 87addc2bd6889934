package probe

import (
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// MariaDB has no gtid_purged. It refuses a replica that needs a purged file, but it does not know
// which transactions it never logged: those of a restored backup, those before a RESET MASTER, and
// those that it applied without log_bin or log_slave_updates. A replica that needs them skips
// them and reports no error. gtid_strict_mode stops only a replica that needs part of the gap. So
// Remora looks for such gaps in two ways. The readings show a gap until the server logs its next
// transaction. After that, the files show it.

// logGap remembers the transactions that a MariaDB server has applied and not logged.
type logGap struct {
	wasOff bool     // the server did not log at the last reading
	logged gtid.Set // at the last reading
	gap    gtid.Set
}

// note sets LogGap in a state. `logged` is gtid_binlog_state. A position that is ahead of a working
// binary log is no gap: a replication filter has omitted those transactions.
func (g *logGap) note(st *topology.State, logged gtid.Set) {
	if st.Flavor != string(gtid.MariaDB) {
		return
	}
	known := st.Executed
	if logged.Equal(g.logged) { // otherwise the numbers may have restarted
		known = known.Union(st.Unlogged)
	}
	g.gap = g.gap.Intersect(known)
	isOff := !st.LogBin || !st.LogReplicaUpdates
	if isOff || g.wasOff || st.LogEmpty {
		g.gap = g.gap.Union(st.Executed.Heads().Subtract(logged))
	}
	g.wasOff, g.logged = isOff, logged
	if !isOff {
		st.LogGap = g.gap
	}
}
