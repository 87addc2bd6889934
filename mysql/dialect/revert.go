package dialect

import (
	"fmt"
	"regexp"
	"strings"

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

func newRevert(r *Reading) Revert {
	logRows := sqltext.Plain("SET SESSION binlog_format='ROW', binlog_row_image='FULL'")
	if r.logsOnlyRows {
		logRows = sqltext.Plain("SET SESSION binlog_row_image='FULL'")
	}
	before, after := r.LocalCommits()
	return Revert{Prepare: append([]sqltext.Statement{logRows}, before...), Restore: after}
}

func (mariadb) RevertSession(r *Reading) Revert {
	s := newRevert(r)
	s.Begin = []sqltext.Statement{
		sqltext.Plain("SET SESSION gtid_domain_id=%d, server_id=%d, binlog_annotate_row_events=0", revertDomain, r.State.ServerID),
		sqltext.Plain("START TRANSACTION READ WRITE"),
	}
	return s
}

func (*mysql) RevertSession(r *Reading) Revert {
	s := newRevert(r)
	s.Prepare = append(s.Prepare,
		sqltext.Plain("SET SESSION binlog_row_value_options='' /*!80020 , binlog_transaction_compression=0 */"))
	s.Begin = []sqltext.Statement{
		sqltext.Plain("SET SESSION gtid_next='%s'", RevertID(r.State)), sqltext.Plain("START TRANSACTION READ WRITE"),
	}
	s.End = []sqltext.Statement{sqltext.Plain("SET SESSION gtid_next='AUTOMATIC'")}
	return s
}

func (mariadb) ApplierSettings() string {
	return "SELECT @@max_allowed_packet AS packet, @@slave_exec_mode AS mode, @@slave_run_triggers_for_rbr AS triggers"
}

func (*mysql) ApplierSettings() string { return "SELECT @@max_allowed_packet AS packet" }

var resetWords = regexp.MustCompile(`\bRESET (MASTER|BINARY LOGS)\b|^SET GLOBAL gtid_(slave_pos|purged)=`)

// IsReset reports whether a text of the process list is a part of [Dialect.ResetBinlogs].
func IsReset(statement string) bool { return resetWords.MatchString(statement) }

func (mariadb) SetSourceUser(*Reading, string) sqltext.Statement { return sqltext.Statement{} }

func (m *mysql) SetSourceUser(r *Reading, user string) sqltext.Statement {
	c := r.DefaultChannel()
	if c == nil {
		return sqltext.Statement{}
	}
	return sqltext.Plain("%s TO %s_USER=%s%s", m.changeSource, m.source, sqltext.Quote(user), forChannel(c.Channel))
}

// LocalCommits returns the statements around commits of Remora on a read-only server, for which no
// replica has to acknowledge.
func (r *Reading) LocalCommits() (before, after []sqltext.Statement) {
	if allow, forbid := r.AdminWrites(); allow.SQL != "" {
		before, after = append(before, allow), append(after, forbid)
	}
	if r.State.SemiSync.SourceEnabled {
		before = append(before, setGlobals("rpl_semi_sync_"+r.semiSync.source+"_enabled=0"))
		after = append(after, setGlobals("rpl_semi_sync_"+r.semiSync.source+"_enabled=1"))
	}
	return before, after
}

// Reusable returns the GTIDs of a set that the server could give to its next transactions. On
// MariaDB it returns the last one of each domain.
func (r *Reading) Reusable(set gtid.Set) (own gtid.Set) {
	st := r.State
	if r.IsMariaDB() {
		set = set.Ends()
	}
	for entry := range strings.SplitSeq(set.String(), ",") {
		ids, err := gtid.Parse(entry)
		if err == nil && (ids.HasServer(st.ServerID) || strings.HasPrefix(entry, strings.ToLower(st.ServerUUID)+":")) {
			own = own.Union(ids)
		}
	}
	if r.IsMariaDB() {
		return own.AheadOf(st.Executed).Union(own.OutsideDomainsOf(st.Executed))
	}
	return own.Subtract(st.Executed)
}

// SkipNumbers lets MariaDB continue after a GTID, with a logged statement that changes no data.
func SkipNumbers(domain string, last uint64) []sqltext.Statement {
	return []sqltext.Statement{
		sqltext.Plain("SET SESSION gtid_domain_id=%s", domain), sqltext.Plain("SET SESSION gtid_seq_no=%d", last+1),
		sqltext.Plain("FLUSH QUERY CACHE"), sqltext.Plain("SET SESSION gtid_domain_id=DEFAULT"),
	}
}
