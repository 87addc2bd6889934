package lab

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// serverState is what must be the same in a new server and in one that was reset.
type serverState struct {
	globals  map[string]string
	accounts map[string]string // the statements that create each one
	others   map[string]string // the answers to comparedQueries
}

// comparedQueries show state that a reset removes, or that it cannot restore.
var comparedQueries = map[Flavor][]string{
	MariaDB: {"SHOW DATABASES", "SHOW PLUGINS", "SHOW TABLES FROM mysql", "XA RECOVER", "SHOW ALL SLAVES STATUS",
		"SELECT 1 FROM mysql.general_log LIMIT 1", "SELECT 1 FROM mysql.event LIMIT 1"},
	MySQL: {"SHOW DATABASES", "SHOW PLUGINS", "SHOW TABLES FROM mysql", "XA RECOVER", "SHOW REPLICA STATUS",
		"SELECT 1 FROM mysql.general_log LIMIT 1", "SELECT 1 FROM information_schema.EVENTS LIMIT 1",
		"SELECT * FROM mysql.component", "SELECT * FROM performance_schema.persisted_variables",
		"SELECT * FROM performance_schema.setup_consumers", "SELECT STATE FROM performance_schema.clone_status",
		"SELECT COUNT(*) FROM performance_schema.setup_instruments WHERE ENABLED = 'YES'",
		"SELECT FILTER_RULE FROM performance_schema.replication_applier_global_filters"},
}

// defaultChannelOfMariaDB restores the options that RESET SLAVE ALL keeps without showing them.
const defaultChannelOfMariaDB = "CHANGE MASTER TO MASTER_HOST='none', MASTER_DELAY=0, MASTER_CONNECT_RETRY=60, " +
	"MASTER_SSL=0, MASTER_SSL_VERIFY_SERVER_CERT=0, MASTER_SSL_CA='', MASTER_SSL_CAPATH='', MASTER_SSL_CERT='', " +
	"MASTER_SSL_KEY='', MASTER_SSL_CIPHER='', MASTER_SSL_CRL='', MASTER_SSL_CRLPATH=''"

func (s *pooled) noteInitialState(ctx context.Context) error {
	return s.asRoot(ctx, func(r *rootSession) { s.initial = r.state(ctx, s.Flavor()) })
}

// reset returns an error if the server must not be used again.
func (s *pooled) reset() error {
	if !s.isUndisturbed() {
		return errors.New("it was stopped or frozen, or has other arguments")
	}
	ctx, cancel := context.WithTimeout(s.lab.ctx, resetLimit)
	defer cancel()
	w := s.engine.words()
	return s.asRoot(ctx, func(r *rootSession) {
		r.exec(ctx, "SET GLOBAL "+w.semiSync+"=0") // a commit that waits ignores KILL
		r.endOtherSessions(ctx)
		r.exec(ctx, "SET lock_wait_timeout=1, innodb_lock_wait_timeout=1") // a prepared transaction keeps its locks
		r.exec(ctx, w.stop, w.open)
		for _, name := range r.lines(ctx, "SHOW DATABASES") {
			if !slices.Contains([]string{"mysql", "sys", "information_schema", "performance_schema"}, name) {
				r.exec(ctx, "DROP DATABASE `"+name+"`")
			}
		}
		r.restoreAccounts(ctx, s.initial.accounts)
		r.forgetReplication(ctx, s.Flavor())
		r.exec(ctx, "FLUSH PRIVILEGES", "FLUSH /*M!110500 GLOBAL */ STATUS") // the first empties the cache of passwords
		r.restoreGlobals(ctx, s.initial.globals)
		now := r.state(ctx, s.Flavor())
		differences := slices.Concat(changedKeys(s.initial.globals, now.globals),
			changedKeys(s.initial.accounts, now.accounts), changedKeys(s.initial.others, now.others))
		if r.err == nil && len(differences) > 0 {
			r.err = fmt.Errorf("it differs from a new server in %q", differences)
		}
	})
}

// rootSession sends no further statement after its first error.
type rootSession struct {
	conn *sql.Conn
	err  error
}

func (s *pooled) asRoot(ctx context.Context, work func(*rootSession)) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	r := &rootSession{conn: conn}
	r.exec(ctx, "SET sql_log_bin=0, sql_mode='', autocommit=1 /*!80017 , print_identified_with_as_hex=1 */")
	work(r)
	return r.err
}

func (r *rootSession) exec(ctx context.Context, statements ...string) {
	for _, st := range statements {
		r.lines(ctx, st)
	}
}

// lines returns the rows of a query, with tabs between the columns.
func (r *rootSession) lines(ctx context.Context, query string) []string {
	if r.err != nil {
		return nil
	}
	lines, err := queryLines(ctx, r.conn, query)
	if err != nil {
		r.err = fmt.Errorf("%s: %w", query, err)
	}
	return lines
}

func queryLines(ctx context.Context, conn *sql.Conn, query string) (lines []string, err error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	cells, targets := make([][]byte, len(names)), make([]any, len(names))
	for i := range cells {
		targets[i] = &cells[i]
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		lines = append(lines, string(bytes.Join(cells, []byte("\t"))))
	}
	return lines, rows.Err()
}

func (r *rootSession) state(ctx context.Context, f Flavor) serverState {
	st := serverState{globals: r.globals(ctx), accounts: r.accounts(ctx), others: map[string]string{}}
	for _, query := range comparedQueries[f] {
		st.others[query] = strings.Join(r.lines(ctx, query), "\n")
	}
	return st
}

func (r *rootSession) globals(ctx context.Context) map[string]string {
	values := map[string]string{}
	for _, line := range r.lines(ctx, "SHOW GLOBAL VARIABLES") {
		name, value, _ := strings.Cut(line, "\t")
		values[name] = value
	}
	return values
}

func (r *rootSession) accounts(ctx context.Context) map[string]string {
	statements := map[string]string{}
	for _, name := range r.lines(ctx, "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.user") {
		create := r.lines(ctx, "SHOW CREATE USER "+name)
		statements[name] = strings.Join(append(create, r.lines(ctx, "SHOW GRANTS FOR "+name)...), "\n")
	}
	return statements
}

func (r *rootSession) endOtherSessions(ctx context.Context) {
	err := Eventually(ctx, "the sessions to end", 5*time.Millisecond, func() (bool, string) {
		ids := r.lines(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() "+
			"AND USER <> 'system user' AND COMMAND <> 'Daemon'")
		for _, id := range ids {
			_, _ = r.conn.ExecContext(ctx, "KILL "+id) // it may have ended
		}
		return len(ids) == 0, fmt.Sprint(ids)
	})
	r.err = errors.Join(r.err, err)
}

func (r *rootSession) restoreAccounts(ctx context.Context, initial map[string]string) {
	for _, name := range changedKeys(initial, r.accounts(ctx)) {
		r.exec(ctx, "DROP USER IF EXISTS "+name)
		r.exec(ctx, slices.Collect(strings.Lines(initial[name]))...)
	}
}

func (r *rootSession) restoreGlobals(ctx context.Context, initial map[string]string) {
	for _, name := range changedKeys(initial, r.globals(ctx)) {
		value := initial[name]
		if _, err := strconv.ParseFloat(value, 64); err != nil {
			value = literal(value)
		}
		r.exec(ctx, "SET GLOBAL "+name+"="+value)
	}
}

// forgetReplication removes the source, the logs and the executed transactions.
func (r *rootSession) forgetReplication(ctx context.Context, f Flavor) {
	if f == MariaDB {
		r.exec(ctx, defaultChannelOfMariaDB, "RESET SLAVE ALL", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''")
		return
	}
	resetLogs := "RESET MASTER"
	if hasNewSyntax := slices.Contains(r.lines(ctx, "SELECT 0 /*!80200 + 1 */"), "1"); hasNewSyntax {
		resetLogs = "RESET BINARY LOGS AND GTIDS"
	}
	r.exec(ctx, "RESET REPLICA ALL", resetLogs)
}

// changedKeys returns the keys that have different values, or that only one of the maps has.
func changedKeys(before, after map[string]string) (keys []string) {
	for key, value := range before {
		if now, exists := after[key]; !exists || now != value {
			keys = append(keys, key)
		}
	}
	for key := range after {
		if _, existed := before[key]; !existed {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
