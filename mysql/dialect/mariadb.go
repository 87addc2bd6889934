package dialect

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

var mariadbTexts = Texts{
	ReadOnly:  "SELECT NOT (" + WhileWritable + ") AS closed",
	ServerID:  "SELECT @@GLOBAL.server_id AS id",
	BinlogEnd: "SHOW MASTER STATUS",
	Sessions: "SELECT ID AS Id, USER AS User, HOST AS Host, COMMAND AS Command, TIME AS Time, STATE AS State," +
		" LEFT(INFO, " + StatementStart + ") AS Info, TIME_MS AS Since FROM information_schema.PROCESSLIST",
	UsableAccounts: "SELECT DISTINCT User AS name FROM (SELECT User, JSON_VALUE(Priv, '$.account_locked') AS locked," +
		" IFNULL(JSON_VALUE(Priv, '$.plugin'), '') AS plugin FROM mysql.global_priv) a" +
		" WHERE IFNULL(locked, '0') IN ('0', 'false') AND " + hasActivePlugin,
	PrivilegedUsers: "SELECT GRANTEE AS grantee FROM information_schema.USER_PRIVILEGES WHERE " + WhileWritable +
		" AND (PRIVILEGE_TYPE = 'READ_ONLY ADMIN' OR PRIVILEGE_TYPE = 'SUPER' AND VERSION() REGEXP '^10[.]([5-9]|10)[.]')" +
		" UNION " + privilegedByRole,
	IgnoreReadOnly: "SELECT GRANTEE AS grantee, PRIVILEGE_TYPE AS privilege FROM information_schema.USER_PRIVILEGES WHERE" +
		" PRIVILEGE_TYPE = 'READ_ONLY ADMIN' OR PRIVILEGE_TYPE = 'SUPER' AND VERSION() REGEXP '^10[.]([5-9]|10)[.]'",
	IgnoreReadOnlyByRole: "SELECT User AS name, Host AS host, via FROM (WITH RECURSIVE holder AS (" +
		"SELECT User, Host, User AS via FROM mysql.global_priv WHERE Host = '' AND" +
		" CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & (1 << 33) UNION SELECT m.User, m.Host, m.Role" +
		" FROM mysql.roles_mapping m JOIN holder h ON m.Role = h.User AND h.Host = '') SELECT * FROM holder) a" +
		" WHERE Host <> '' OR User = 'PUBLIC'",
	Passwords: "SELECT name, IF(days > 0, changed + days * 86400, 0) AS expires, version, hourly," +
		" IF(@@max_password_errors < 4294967295, @@max_password_errors, 0) AS most FROM (SELECT User AS name," +
		" IFNULL(JSON_VALUE(Priv, '$.max_connections'), 0) + IFNULL(JSON_VALUE(Priv, '$.max_questions'), 0) AS hourly," +
		" MD5(Priv) AS version, CAST(JSON_VALUE(Priv, '$.password_last_changed') AS SIGNED) AS changed," +
		" IFNULL(NULLIF(CAST(JSON_VALUE(Priv, '$.password_lifetime') AS SIGNED), -1), @@default_password_lifetime) AS days" +
		" FROM mysql.global_priv WHERE User IN (%s)) a",
	Credentials: "SELECT User AS name, HEX(IFNULL(JSON_VALUE(Priv, '$.authentication_string'), '')) AS hash," +
		" IF(JSON_EXISTS(Priv, '$.auth_or'), '', IFNULL(JSON_VALUE(Priv, '$.plugin'), '')) AS plugin" +
		" FROM mysql.global_priv WHERE User IN (%s)",
	AnyEvent:     "SELECT 1 FROM mysql.event LIMIT 1", // information_schema would copy all of them first
	DisableEvent: "DISABLE ON SLAVE",
}

// privilegedByRole selects the accounts that get READ_ONLY ADMIN from a role, which USER_PRIVILEGES
// does not show. That privilege is bit 33 of `access` (sql/privilege.h of MariaDB).
const privilegedByRole = "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM (WITH RECURSIVE holder AS (" +
	"SELECT User, Host FROM mysql.global_priv WHERE Host = '' AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED)" +
	" & (1 << 33) UNION SELECT m.User, m.Host FROM mysql.roles_mapping m JOIN holder h ON m.Role = h.User" +
	" AND h.Host = '') SELECT * FROM holder) a WHERE Host <> '' AND " + WhileWritable

// WhileWritable is an SQL condition. Since MariaDB 12, read_only is a word instead of a number.
const WhileWritable = "CONCAT(@@GLOBAL.read_only) IN ('0', 'OFF')"

func (mariadb) Texts() *Texts { return &mariadbTexts }

func (mariadb) Limited(query string, limit time.Duration) string {
	return fmt.Sprintf("SET STATEMENT max_statement_time=%d FOR %s", sqltext.WholeSeconds(limit), query)
}

func (mariadb) IsReadOnly(st *topology.State) bool { return st.ReadOnly }

// SetReadOnly keeps a stricter level that a person has set.
func (d mariadb) SetReadOnly(on bool) sqltext.Statement {
	if on && d.hasReadOnlyLevels {
		return sqltext.Plain("SET GLOBAL read_only=IF(%s, 'ON', @@GLOBAL.read_only)", WhileWritable)
	}
	return sqltext.Plain("SET GLOBAL read_only=%d", number(on))
}

func (mariadb) Kill(id uint64) sqltext.Statement { return sqltext.Plain("KILL HARD CONNECTION %d", id) }

// OpenTransactions reads the InnoDB monitor.
func (mariadb) OpenTransactions() (query string, sessions func(sqltext.Result) map[uint64]bool) {
	return "SHOW ENGINE INNODB STATUS", func(res sqltext.Result) map[uint64]bool {
		return monitored(res.First()["Status"])
	}
}

// monitored returns the sessions with an open transaction in the text of the InnoDB monitor. It
// returns nil if the server has cut that text.
func monitored(text string) map[uint64]bool {
	if strings.Contains(text, "... truncated...\n") {
		return nil
	}
	open, active := map[uint64]bool{}, false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "---TRANSACTION ") {
			active = strings.Contains(line, ", ACTIVE")
			continue
		}
		if _, rest, ok := strings.Cut(line, "MariaDB thread id "); ok && active {
			number, _, _ := strings.Cut(rest, ",")
			if id, err := strconv.ParseUint(number, 10, 64); err == nil {
				open[id] = true
			}
		}
	}
	return open
}

// connectionName returns the name of a channel for a statement, empty for the default channel.
func connectionName(channel string) string {
	if channel == "" {
		return ""
	}
	return " " + sqltext.Quote(channel)
}

func (mariadb) Stop(c string) sqltext.Statement {
	return sqltext.Plain("STOP SLAVE%s", connectionName(c))
}

func (mariadb) StopReceiver(c string) sqltext.Statement {
	return sqltext.Plain("STOP SLAVE%s IO_THREAD", connectionName(c))
}

func (mariadb) StopApplier(c string) sqltext.Statement {
	return sqltext.Plain("STOP SLAVE%s SQL_THREAD", connectionName(c))
}

func (mariadb) Start(c string) sqltext.Statement {
	return sqltext.Plain("START SLAVE%s", connectionName(c))
}

func (mariadb) StartReceiver(c string) sqltext.Statement {
	return sqltext.Plain("START SLAVE%s IO_THREAD", connectionName(c))
}

// StartApplier starts only the SQL thread. Call KeepRelayLog first.
func (mariadb) StartApplier(c string) sqltext.Statement {
	return sqltext.Plain("START SLAVE%s SQL_THREAD", connectionName(c))
}

func (mariadb) ResetChannel(c string) sqltext.Statement {
	return sqltext.Plain("RESET SLAVE%s ALL", connectionName(c))
}

func (mariadb) ResetRelayLog(c string) sqltext.Statement {
	return sqltext.Plain("RESET SLAVE%s", connectionName(c))
}

// KeepRelayLog: with GTID, the first thread that starts while both are stopped deletes the relay
// log, because the server expects to read it again. Without GTID the SQL thread applies the log
// from its last position, and gtid_slave_pos is updated as usual. UseGTID enables GTID again.
//
// The position is not crash-safe: after a restart it may be older than what was executed. In strict
// mode the SQL thread then stops at the first transaction that was executed before. Without strict
// mode it would execute it again.
//
// Parallel workers have to be disabled: with them the server (10.11.19) crashes, because they miss
// the name of the source's log at the beginning of the relay log.
func (mariadb) KeepRelayLog(r *Reading, c Channel) (before []sqltext.Statement, err error) {
	if c.Received.Empty() && !r.State.GTIDStrict {
		return nil, errors.New("transactions could be applied twice, because gtid_strict_mode is OFF and " +
			"neither replication thread has run since the server started")
	}
	if r.Workers > 0 {
		before = append(before, SetWorkers(0))
	}
	if (c.GTID || c.Delay > 0) && !c.relayLog.IsZero() {
		before = append(before, sqltext.Plain("CHANGE MASTER%s TO MASTER_USE_GTID=no, MASTER_DELAY=0, RELAY_LOG_FILE=%s,"+
			" RELAY_LOG_POS=%d", connectionName(c.Channel), sqltext.Quote(c.relayLog.File), c.relayLog.Pos))
	}
	return before, nil
}

// SetWorkers sets the number of parallel workers of MariaDB. Replication must be stopped.
func SetWorkers(n int) sqltext.Statement {
	return sqltext.Plain("SET GLOBAL slave_parallel_threads=%d", n)
}

func (d mariadb) UseGTID(c Channel) []sqltext.Statement {
	if c.GTID {
		return nil
	}
	return []sqltext.Statement{d.Stop(c.Channel), sqltext.Plain("CHANGE MASTER%s TO MASTER_USE_GTID=slave_pos",
		connectionName(c.Channel))}
}

// RemoveDelay: the server changes no option of a running channel, and KeepRelayLog removes the
// delay.
func (d mariadb) RemoveDelay(c Channel) []sqltext.Statement {
	return []sqltext.Statement{d.Stop(c.Channel)}
}

// WaitFor waits for gtid_slave_pos. The server compares only the sequence numbers within a domain,
// so its answer is no proof that the set is executed.
func (mariadb) WaitFor(set gtid.Set, limit time.Duration) (string, bool) {
	position := set.Heads().String()
	if position == "" || strings.Contains(position, "(") {
		return "", false
	}
	return fmt.Sprintf("SELECT MASTER_GTID_WAIT(%s, %.3f)", sqltext.Quote(position), limit.Seconds()), true
}

func (mariadb) IsBusyWorker(line sqltext.Row) bool {
	return line["Command"] == "Slave_worker" && !strings.HasPrefix(line["State"], "Waiting for work")
}

func (mariadb) FirstWorkerError(Channel) (string, bool) { return "", false }

// KillReceiver: before the IO thread of a semi-sync replica ends, it opens a new connection to
// its source to end the old one. If the source does not answer, that takes
// rpl_semi_sync_slave_kill_conn_timeout, or two seconds until the server sends it a second signal.
func (mariadb) KillReceiver(r *Reading, limit time.Duration) sqltext.Statement {
	if !r.State.SemiSync.ReplicaActive {
		return sqltext.Statement{}
	}
	return sqltext.Plain("BEGIN NOT ATOMIC DECLARE io BIGINT UNSIGNED; DECLARE waits INT DEFAULT %d;"+
		" DECLARE deadline DATETIME(6) DEFAULT SYSDATE(6) + INTERVAL waits * 1000 MICROSECOND;"+
		" DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END;"+
		" SELECT IF(COUNT(*) = 1, MAX(ID), NULL) INTO io FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_IO';"+
		" IF io IS NOT NULL THEN KILL HARD CONNECTION io; END IF;"+
		" WHILE waits > 0 AND SYSDATE(6) < deadline"+ // with many sessions, each look takes long
		" AND EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = io) DO"+
		" DO SLEEP(0.001); SET waits = waits - 1; END WHILE; END", limit.Milliseconds())
}

// KillDumpThreads: after a partition, the dump thread of a replica remains until TCP gives up. When
// that replica connects again, it waits until the thread that receives acknowledgements has
// forgotten the old connection. MariaDB 10.11.19 does not wake that thread. So without another
// replica, nothing is acknowledged any more.
func (mariadb) KillDumpThreads(r *Reading, user string) sqltext.Statement {
	if r.State.SemiSync.Clients == 0 {
		return sqltext.Statement{}
	}
	return sqltext.Plain("BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;"+
		" FOR thread IN (SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump' AND USER = %s)"+
		" DO KILL CONNECTION thread.ID; END FOR; END", sqltext.Quote(user))
}

// SetSource does not change TLS options, a delay and filters unless the options say so. The number
// of retries is an option of the server.
func (mariadb) SetSource(o SourceOptions) sqltext.Statement {
	var b sqltext.Builder
	b.Add("CHANGE MASTER%s TO ", connectionName(o.Channel))
	if o.Source != "" {
		b.Add("MASTER_HOST=%s, MASTER_PORT=%d, ", sqltext.Quote(o.Source.Host()), o.Source.Port())
		if o.User != "" {
			b.Add("MASTER_USER=%s, ", sqltext.Quote(o.User))
			b.Secret("MASTER_PASSWORD=", o.Password)
			b.Add(", ")
		}
		if o.At.IsZero() {
			b.Add("MASTER_USE_GTID=slave_pos, ")
		} else {
			b.Add("MASTER_USE_GTID=no, MASTER_LOG_FILE=%s, MASTER_LOG_POS=%d, ", sqltext.Quote(o.At.File), o.At.Pos)
		}
	}
	if o.Delay != nil {
		b.Add("MASTER_DELAY=%d, ", int(o.Delay.Seconds()))
	}
	b.Add("MASTER_CONNECT_RETRY=%d, MASTER_HEARTBEAT_PERIOD=%.3f", sqltext.WholeSeconds(o.Retry), o.HeartbeatPeriod.Seconds())
	b.Add("%s", o.tlsClause("MASTER"))
	return b.Statement()
}

// SetSemiSync: MariaDB always waits for one acknowledgement.
func (mariadb) SetSemiSync(_ *Reading, o SemiSyncOptions) (sqltext.Statement, error) {
	set := []string{fmt.Sprintf("rpl_semi_sync_slave_enabled=%d", number(o.Replica))}
	if o.Source && o.Timeout != "" {
		set = append(set, "rpl_semi_sync_master_timeout="+o.Timeout, "rpl_semi_sync_master_wait_point='AFTER_SYNC'",
			"rpl_semi_sync_master_wait_no_slave=1")
	}
	return setGlobals(append(set, fmt.Sprintf("rpl_semi_sync_master_enabled=%d", number(o.Source)))...), nil
}

func (mariadb) SwitchAckWait(*Reading) (off, on sqltext.Statement, ok bool) { return off, on, false }

// ReplicateFromExecuted: a replica requests the transactions after gtid_slave_pos, which does not
// include the server's own writes.
func (mariadb) ReplicateFromExecuted(r *Reading) ([]sqltext.Statement, error) {
	position := r.State.Executed.Heads()
	for domain, entries := range Domains(position) {
		if len(entries) > 1 {
			return nil, fmt.Errorf("GTID domain %s has diverged (%s have the same sequence number), so there is no "+
				"valid GTID position", domain, strings.Join(entries, " and "))
		}
	}
	return []sqltext.Statement{withAdminWrites(r, setPosition(position))}, nil
}

// ResetBinlogs: from 12.3 on, RESET MASTER waits for a backup. It must not run long after the last
// reading, because it would delete transactions that came meanwhile.
func (mariadb) ResetBinlogs(r *Reading, position gtid.Set) sqltext.Statement {
	return withAdminWrites(r, "SET STATEMENT lock_wait_timeout=2 FOR RESET MASTER; "+setPosition(position))
}

// setPosition writes to the table mysql.gtid_slave_pos.
func setPosition(position gtid.Set) string {
	return "SET GLOBAL gtid_slave_pos=" + sqltext.Quote(position.String())
}

// withAdminWrites puts statements between those of [Reading.AdminWrites]. The server itself
// restores read_only, also after an error.
func withAdminWrites(r *Reading, text string) sqltext.Statement {
	if !r.isNoAdmin {
		return sqltext.Plain("%s", text)
	}
	allow, forbid := r.AdminWrites()
	return sqltext.Plain("BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN %s; RESIGNAL; END; %s; %s; %s; END",
		forbid.SQL, allow.SQL, text, forbid.SQL)
}

// SetBinlogState sets the GTIDs of MariaDB's empty binary log.
func SetBinlogState(state string) sqltext.Statement {
	return sqltext.Plain("SET GLOBAL gtid_binlog_state=%s", sqltext.Quote(state))
}
