package dialect

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The GTID of a revert has a reserved domain or UUID. They spell the name of Remora in ASCII.
const (
	revertDomain = 0x72656d6f
	revertUUID   = "72656d6f-7261-0000-0000-%012x"
)

// RevertID returns the GTIDs that a server uses only for a revert.
func RevertID(st *topology.State) gtid.Set {
	if st.Flavor == string(gtid.MariaDB) { // the server chooses the number
		return gtid.MustParse(fmt.Sprintf("%d-%d-%d", revertDomain, st.ServerID, uint32(1<<32-1)))
	}
	return gtid.MustParse(fmt.Sprintf(revertUUID+":1", st.ServerID))
}

// withoutRevert removes the GTID of a revert from a set, and notes it in the state. So no decision
// can save, inject or revert that transaction. If somebody has made the server a primary by hand,
// its replicas get the GTID like any other.
func withoutRevert(st *topology.State, set gtid.Set) gtid.Set {
	if !st.ReadOnly {
		return set
	}
	own := set.Intersect(RevertID(st))
	st.HasUnprovedRevert = st.HasUnprovedRevert || !own.Empty()
	return set.Subtract(own)
}

// Revert has the statements around those that revert rows.
type Revert struct {
	// Prepare precedes the format description, and Begin follows it. End follows the commit or the
	// rollback.
	Prepare, Begin, End []sqltext.Statement
	// Restore reverts the changes of global variables. It can run in another session.
	Restore []sqltext.Statement
}

// newRevert turns semi-sync off, because the server has no replica that could acknowledge the
// commit.
func newRevert(r *Reading) Revert {
	logRows := sqltext.Plain("SET SESSION binlog_format='ROW', binlog_row_image='FULL'")
	if r.logsOnlyRows {
		logRows = sqltext.Plain("SET SESSION binlog_row_image='FULL'")
	}
	s := Revert{Prepare: []sqltext.Statement{logRows}}
	if r.State.SemiSync.SourceEnabled {
		s.Prepare = append(s.Prepare, setGlobals("rpl_semi_sync_"+r.semiSync.source+"_enabled=0"))
		s.Restore = append(s.Restore, setGlobals("rpl_semi_sync_"+r.semiSync.source+"_enabled=1"))
	}
	return s
}

func (mariadb) RevertSession(r *Reading) Revert {
	s := newRevert(r)
	if r.isNoAdmin {
		allow, forbid := r.AdminWrites()
		s.Prepare, s.Restore = append(s.Prepare, allow), append(s.Restore, forbid)
	}
	s.Begin = []sqltext.Statement{
		sqltext.Plain("SET SESSION gtid_domain_id=%d, server_id=%d, binlog_annotate_row_events=0", revertDomain, r.State.ServerID),
		sqltext.Plain("START TRANSACTION READ WRITE"),
	}
	return s
}

// RevertSession: super_read_only also applies to Remora, read_only does not.
func (m *mysql) RevertSession(r *Reading) Revert {
	s := newRevert(r)
	s.Prepare = append(s.Prepare, sqltext.Plain(SuperReadOnlyOff),
		sqltext.Plain("SET SESSION binlog_row_value_options='' /*!80020 , binlog_transaction_compression=0 */"))
	s.Begin = []sqltext.Statement{
		sqltext.Plain("SET SESSION gtid_next='%s'", RevertID(r.State)), sqltext.Plain("START TRANSACTION READ WRITE"),
	}
	s.End = []sqltext.Statement{sqltext.Plain("SET SESSION gtid_next='AUTOMATIC'")}
	s.Restore = append(s.Restore, m.SetReadOnly(true))
	return s
}

func (mariadb) ApplierSettings() string {
	return "SELECT @@max_allowed_packet AS packet, @@slave_exec_mode AS mode, @@slave_run_triggers_for_rbr AS triggers"
}

func (*mysql) ApplierSettings() string { return "SELECT @@max_allowed_packet AS packet" }
