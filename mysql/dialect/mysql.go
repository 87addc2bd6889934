package dialect

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// mysql is MySQL. The statements of its releases differ in a few words.
type mysql struct {
	statements     []Part
	columns        columnWords
	source         string // begins the names of the options of changeSource
	replica        string
	changeSource   string
	resetLogs      string
	withoutContext Texts
}

// mysql80 is MySQL 8.0 and 8.1, with words that all their releases know.
var mysql80 = &mysql{
	statements: mysqlParts("SHOW SLAVE STATUS", "SHOW SLAVE HOSTS"), columns: oldColumns,
	source: "MASTER", replica: "SLAVE", changeSource: "CHANGE MASTER", resetLogs: "RESET MASTER",
	withoutContext: mysqlTexts("SHOW MASTER STATUS", "DISABLE ON SLAVE"),
}

// mysql84 is MySQL from 8.2 on. MySQL 8.4 removed the old words.
var mysql84 = &mysql{
	statements: mysqlParts("SHOW REPLICA STATUS", "SHOW REPLICAS"), columns: newColumns,
	source: "SOURCE", replica: "REPLICA", changeSource: "CHANGE REPLICATION SOURCE",
	resetLogs:      "RESET BINARY LOGS AND GTIDS",
	withoutContext: mysqlTexts("SHOW BINARY LOG STATUS", "DISABLE ON REPLICA"),
}

func mysqlTexts(binlogEnd, disableEvent string) Texts {
	return Texts{
		ReadOnly:  "SELECT @@GLOBAL.super_read_only AND @@GLOBAL.read_only AS closed", // see isSuperReadOnly
		ServerID:  "SELECT @@GLOBAL.server_uuid AS id",
		BinlogEnd: binlogEnd,
		// The clock of performance_schema counts picoseconds.
		Sessions: "SELECT t.PROCESSLIST_ID AS Id, t.PROCESSLIST_USER AS User, t.PROCESSLIST_HOST AS Host," +
			" t.PROCESSLIST_COMMAND AS Command, t.PROCESSLIST_TIME AS Time, t.PROCESSLIST_STATE AS State," +
			" LEFT(t.PROCESSLIST_INFO, " + StatementStart + ") AS Info," +
			" (CAST(now.TIMER_START AS SIGNED) - CAST(IF(e.END_EVENT_ID IS NULL, e.TIMER_START," +
			" e.TIMER_END) AS SIGNED)) DIV 1000000000 AS Since FROM performance_schema.threads t" +
			" LEFT JOIN performance_schema.events_statements_current e ON e.THREAD_ID = t.THREAD_ID" +
			" AND e.NESTING_EVENT_LEVEL = 0 JOIN (SELECT c.TIMER_START FROM performance_schema.events_statements_current c" +
			" JOIN performance_schema.threads o USING (THREAD_ID)" +
			" WHERE o.PROCESSLIST_ID = CONNECTION_ID() AND c.NESTING_EVENT_LEVEL = 0) now WHERE t.PROCESSLIST_ID IS NOT NULL",
		UsableAccounts: "SELECT DISTINCT User AS name FROM mysql.user WHERE account_locked = 'N' AND" +
			" password_expired = 'N' AND " + hasActivePlugin,
		IgnoreReadOnly: "SELECT GRANTEE AS grantee, PRIVILEGE_TYPE AS privilege FROM information_schema.USER_PRIVILEGES" +
			" WHERE PRIVILEGE_TYPE IN ('SUPER', 'CONNECTION_ADMIN')",
		IgnoreReadOnlyByRole: "SELECT name, host, via FROM (WITH RECURSIVE holder AS (SELECT TO_USER AS name, TO_HOST AS host," +
			" FROM_USER AS via FROM mysql.role_edges WHERE (FROM_USER, FROM_HOST) IN (SELECT User, Host FROM mysql.user" +
			" WHERE Super_priv = 'Y' UNION SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'CONNECTION_ADMIN')" +
			" UNION SELECT e.TO_USER, e.TO_HOST, e.FROM_USER FROM mysql.role_edges e JOIN holder h" +
			" ON e.FROM_USER = h.name AND e.FROM_HOST = h.host) SELECT * FROM holder) a",
		Passwords: "SELECT name, IF(days > 0, changed + days * 86400, 0) AS expires, version, most, hourly FROM (SELECT" +
			" max_connections + max_questions AS hourly," +
			" User AS name, CRC32(CONCAT(HEX(authentication_string), account_locked, password_expired," +
			" ssl_type, Repl_slave_priv, HEX(Host))) AS version," +
			" UNIX_TIMESTAMP(password_last_changed) AS changed, IFNULL(password_lifetime, @@default_password_lifetime) AS days," +
			" IFNULL(User_attributes->>'$.Password_locking.failed_login_attempts', 0) AS most" +
			" FROM mysql.user WHERE User IN (%s)) a",
		Credentials: "SELECT User AS name, HEX(authentication_string) AS hash," +
			" IF(User_attributes->'$.additional_password' IS NULL, plugin, '') AS plugin FROM mysql.user WHERE User IN (%s)",
		AnyEvent:     "SELECT 1 FROM information_schema.EVENTS LIMIT 1",
		DisableEvent: disableEvent, NoChange: "FLUSH OPTIMIZER_COSTS",
		// With the receiver stopped, all options can be changed except SOURCE_AUTO_POSITION,
		// SOURCE_DELAY, the position in the relay log and SOURCE_CONNECTION_AUTO_FAILOVER. The
		// server keeps the relay logs while the SQL thread runs.
		ChangesRunning: true,
	}
}

func (m *mysql) Texts() *Texts { return &m.withoutContext }

func (m *mysql) Parts() []Part { return m.statements }

func (*mysql) Limited(query string, limit time.Duration) string {
	hint := fmt.Sprintf("SELECT /*+ MAX_EXECUTION_TIME(%d) */ ", 1000*sqltext.WholeSeconds(limit))
	return strings.Replace(query, "SELECT ", hint, 1)
}

func (*mysql) IsReadOnly(st *topology.State) bool { return st.SuperReadOnly }

// SuperReadOnlyOff is for servers whose state has SuperReadOnly: those are MySQL.
const SuperReadOnlyOff = "SET GLOBAL super_read_only=0"

// SetReadOnly: super_read_only=1 also sets read_only=1, and read_only=0 also sets
// super_read_only=0.
func (*mysql) SetReadOnly(on bool) sqltext.Statement {
	if on {
		return sqltext.Plain("SET GLOBAL super_read_only=1")
	}
	return sqltext.Plain("SET GLOBAL read_only=0")
}

func (*mysql) Kill(id uint64) sqltext.Statement { return sqltext.Plain("KILL CONNECTION %d", id) }

func (*mysql) OpenTransactions() (query string, sessions func(sqltext.Result) map[uint64]bool) {
	query = "SELECT t.PROCESSLIST_ID AS id FROM performance_schema.events_transactions_current e" +
		" JOIN performance_schema.threads t USING (THREAD_ID) WHERE e.STATE = 'ACTIVE' AND t.PROCESSLIST_ID IS NOT NULL " +
		"UNION SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX WHERE @@GLOBAL.performance_schema = 0"
	return query, func(res sqltext.Result) map[uint64]bool {
		open := map[uint64]bool{}
		for _, line := range res {
			open[uint64(line.Integer("id"))] = true
		}
		return open
	}
}

// forChannel is the clause for a channel. Without it a statement applies to all channels, or the
// server rejects it.
func forChannel(channel string) string { return " FOR CHANNEL " + sqltext.Quote(channel) }

func (m *mysql) Stop(c string) sqltext.Statement {
	return sqltext.Plain("STOP %s%s", m.replica, forChannel(c))
}

func (m *mysql) StopReceiver(c string) sqltext.Statement {
	return sqltext.Plain("STOP %s IO_THREAD%s", m.replica, forChannel(c))
}

func (m *mysql) StopApplier(c string) sqltext.Statement {
	return sqltext.Plain("STOP %s SQL_THREAD%s", m.replica, forChannel(c))
}

func (m *mysql) Start(c string) sqltext.Statement {
	return sqltext.Plain("START %s%s", m.replica, forChannel(c))
}

func (m *mysql) StartReceiver(c string) sqltext.Statement {
	return sqltext.Plain("START %s IO_THREAD%s", m.replica, forChannel(c))
}

func (m *mysql) StartApplier(c string) sqltext.Statement {
	return sqltext.Plain("START %s SQL_THREAD%s", m.replica, forChannel(c))
}

func (m *mysql) ResetChannel(c string) sqltext.Statement {
	return sqltext.Plain("RESET %s ALL%s", m.replica, forChannel(c))
}

func (m *mysql) ResetRelayLog(c string) sqltext.Statement {
	return sqltext.Plain("RESET %s%s", m.replica, forChannel(c))
}

// KeepRelayLog: the start of the SQL thread does not delete the relay log.
func (*mysql) KeepRelayLog(*Reading, Channel) (before []sqltext.Statement, err error) {
	return nil, nil
}

func (*mysql) UseGTID(Channel) []sqltext.Statement { return nil }

// RemoveDelay: the server keeps the relay logs while the receiver runs, even if it cannot connect.
func (m *mysql) RemoveDelay(c Channel) []sqltext.Statement {
	name := forChannel(c.Channel)
	list := []sqltext.Statement{
		m.StopApplier(c.Channel),
		sqltext.Plain("%s TO %s_DELAY=0%s", m.changeSource, m.source, name),
	}
	if c.IO == topology.ThreadNo {
		list = append([]sqltext.Statement{sqltext.Plain("START %s IO_THREAD%s", m.replica, name)}, list...)
	}
	return list
}

func (*mysql) WaitFor(set gtid.Set, limit time.Duration) (string, bool) {
	if set.Empty() {
		return "", false
	}
	return fmt.Sprintf("SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %.3f)", sqltext.Quote(set.String()), limit.Seconds()), true
}

// IsBusyWorker: the workers and the SQL thread run as queries of the system user, receivers do not.
func (*mysql) IsBusyWorker(line sqltext.Row) bool {
	return line["User"] == "system user" && line["Command"] == "Query" &&
		!strings.HasPrefix(line["State"], "Waiting for an event from Coordinator") &&
		!strings.Contains(line["State"], "has read all relay log")
}

// coordinatorError begins the error with which a parallel applier only refers to its workers.
const coordinatorError = "Coordinator stopped"

// workerStoppedBefore is the error of a parallel worker that stops because another one failed. The
// server shows the last error, so this one may hide the cause.
const workerStoppedBefore = 3030

func (*mysql) FirstWorkerError(c Channel) (string, bool) {
	if c.SQL != topology.ThreadNo || (c.SQLErrno != workerStoppedBefore &&
		!strings.HasPrefix(c.SQLError, coordinatorError)) {
		return "", false
	}
	return fmt.Sprintf("SELECT LAST_ERROR_NUMBER AS number, LAST_ERROR_MESSAGE AS message"+
		" FROM performance_schema.replication_applier_status_by_worker"+
		" WHERE CHANNEL_NAME=%s AND LAST_ERROR_NUMBER NOT IN (0, %d) ORDER BY LAST_ERROR_TIMESTAMP LIMIT 1",
		sqltext.Quote(c.Channel), workerStoppedBefore), true
}

func (*mysql) KillReceiver(*Reading, time.Duration) sqltext.Statement { return sqltext.Statement{} }

func (*mysql) KillDumpThreads(*Reading, string) sqltext.Statement { return sqltext.Statement{} }

// SourceRetries is the number of times that a replica tries to connect to its source.
const SourceRetries = 86400

// SetSource also sets options whose defaults changed: newer servers give up after ten attempts and
// require TLS. It disables automatic changes of the source.
func (m *mysql) SetSource(o SourceOptions) sqltext.Statement {
	var b sqltext.Builder
	b.Add("%s TO ", m.changeSource)
	if o.Source != "" {
		m.addSource(&b, o)
	}
	b.Add("%s_CONNECT_RETRY=%d, %s_RETRY_COUNT=%d, %s_HEARTBEAT_PERIOD=%.3f",
		m.source, sqltext.WholeSeconds(o.Retry), m.source, SourceRetries, m.source, o.HeartbeatPeriod.Seconds())
	if o.RequestKey {
		// caching_sha2_password sends no password in clear text: the replica encrypts it with the
		// key of the source.
		b.Add(", GET_%s_PUBLIC_KEY=1", m.source)
	}
	b.Add("%s", o.tlsClause(m.source))
	if o.Source != "" && !o.Running {
		b.Add(" /*!80022 , SOURCE_CONNECTION_AUTO_FAILOVER=0 */")
	}
	b.Add("%s%s", o.Checks.clause(), forChannel(o.Channel))
	return b.Statement()
}

func (m *mysql) addSource(b *sqltext.Builder, o SourceOptions) {
	b.Add("%s_HOST=%s, %s_PORT=%d, ", m.source, sqltext.Quote(o.Source.Host()), m.source, o.Source.Port())
	if o.User != "" {
		b.Add("%s_USER=%s, ", m.source, sqltext.Quote(o.User))
		b.Secret(m.source+"_PASSWORD=", o.Password)
		b.Add(", ")
	}
	if !o.Running {
		if o.At.IsZero() {
			b.Add("%s_AUTO_POSITION=1, ", m.source)
		} else {
			b.Add("%s_AUTO_POSITION=0, %s_LOG_FILE=%s, %s_LOG_POS=%d, ", m.source, m.source, sqltext.Quote(o.At.File), m.source,
				o.At.Pos)
		}
	}
	if o.Delay != nil {
		b.Add("%s_DELAY=%d, ", m.source, int(o.Delay.Seconds()))
	}
}

// SetSemiSync needs the plugins of the roles that are enabled.
func (*mysql) SetSemiSync(r *Reading, o SemiSyncOptions) (sqltext.Statement, error) {
	words := r.semiSync
	var set []string
	add := func(format string, args ...any) { set = append(set, fmt.Sprintf("rpl_semi_sync_"+format, args...)) }
	switch {
	case words.replica != "":
		add("%s_enabled=%d", words.replica, number(o.Replica))
	case o.Replica:
		return sqltext.Statement{}, errors.New("the semi-sync replica plugin is required but not installed; `remora " +
			"doctor` prints the statement to install it")
	}
	switch {
	case words.source != "":
		count := map[string]string{"source": "replica", "master": "slave"}[words.source]
		if o.Source && o.WaitCount > 0 {
			add("%s_wait_for_%s_count=%d", words.source, count, o.WaitCount)
		}
		if o.Source && o.Timeout != "" {
			add("%s_timeout=%s", words.source, o.Timeout)
			add("%s_wait_point='AFTER_SYNC'", words.source)
			add("%s_wait_no_%s=1", words.source, count)
		}
		add("%s_enabled=%d", words.source, number(o.Source))
	case o.Source:
		return sqltext.Statement{}, errors.New("the semi-sync source plugin is required but not installed; `remora doctor` " +
			"prints the statement to install it")
	}
	return setGlobals(set...), nil
}

func (*mysql) SwitchAckWait(r *Reading) (off, on sqltext.Statement, ok bool) {
	const enabled = "SET GLOBAL rpl_semi_sync_%s_enabled=%d"
	source := r.semiSync.source
	return sqltext.Plain(enabled, source, 0), sqltext.Plain(enabled, source, 1), source != ""
}

// ReplicateFromExecuted: the position is gtid_executed, which includes the server's own writes.
func (*mysql) ReplicateFromExecuted(*Reading) ([]sqltext.Statement, error) { return nil, nil }

// ResetBinlogs: without binary logs the position is gtid_purged.
func (m *mysql) ResetBinlogs(_ *Reading, position gtid.Set) sqltext.Statement {
	return sqltext.Plain("%s; SET GLOBAL gtid_purged=%s", m.resetLogs, sqltext.Quote(position.String()))
}

// UnstoredAccounts lists the channels of MySQL whose account was given to START REPLICA only. The
// server forgets it when the receiver stops. An account with a client certificate needs no
// password.
const UnstoredAccounts = "SELECT Channel_name AS name FROM mysql.slave_master_info" +
	" WHERE IFNULL(User_name, '') = '' OR IFNULL(User_password, '') = '' AND IFNULL(Ssl_cert, '') = ''"

// WithAccount adds an account to a statement of MySQL that starts a channel.
func WithAccount(start sqltext.Statement, channel, user, password string) sqltext.Statement {
	var b sqltext.Builder
	b.Add("%s USER=%s", strings.TrimSuffix(start.SQL, forChannel(channel)), sqltext.Quote(user))
	b.Secret(" PASSWORD=", password)
	b.Add("%s", forChannel(channel))
	return b.Statement()
}

// LockOwners lists the sessions whose metadata lock makes the session with an ID wait. MariaDB
// knows them only if its Performance Schema records these locks.
const LockOwners = "SELECT o.PROCESSLIST_ID AS id FROM performance_schema.threads t" +
	" JOIN performance_schema.metadata_locks w ON w.OWNER_THREAD_ID = t.THREAD_ID AND w.LOCK_STATUS = 'PENDING'" +
	" JOIN performance_schema.metadata_locks g ON g.OBJECT_TYPE = w.OBJECT_TYPE AND g.LOCK_STATUS = 'GRANTED'" +
	" AND g.OBJECT_SCHEMA <=> w.OBJECT_SCHEMA AND g.OBJECT_NAME <=> w.OBJECT_NAME AND g.LOCK_TYPE <> w.LOCK_TYPE" +
	" AND g.LOCK_TYPE NOT IN ('SHARED_READ', 'SHARED_HIGH_PRIO', 'SHARED_UPGRADABLE')" +
	" JOIN performance_schema.threads o ON o.THREAD_ID = g.OWNER_THREAD_ID WHERE t.PROCESSLIST_ID = %d"

// ProxySessions lists the sessions of MySQL that have attributes. `proxy` marks those of ProxySQL.
const ProxySessions = "SELECT PROCESSLIST_ID AS id, MAX(ATTR_NAME = 'program_name' AND ATTR_VALUE LIKE 'proxysql%')" +
	" AS proxy FROM performance_schema.session_connect_attrs GROUP BY PROCESSLIST_ID"
