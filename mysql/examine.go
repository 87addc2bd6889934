package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	conditions "github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// examined are the variables that each test of a server reads. No server has all of them.
var examined = []string{
	"read_only", "super_read_only", "binlog_row_image", "sync_binlog", "innodb_flush_log_at_trx_commit",
	"innodb_flush_method",
	"enforce_gtid_consistency",
	"slave_net_timeout", "replica_net_timeout", "slave_parallel_threads", "slave_parallel_workers",
	"replica_parallel_workers", "slave_parallel_mode", "replica_parallel_type", "slave_parallel_type",
	"slave_preserve_commit_order", "replica_preserve_commit_order", "relay_log_recovery", "slave_skip_errors",
	"replica_skip_errors",
	"slave_exec_mode", "replica_exec_mode", "performance_schema", "skip_slave_start", "skip_replica_start",
	"event_scheduler", "skip_name_resolve", "max_connect_errors", "binlog_storage_engine",
	"rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled", "rpl_semi_sync_replica_enabled",
	"rpl_semi_sync_slave_enabled", "rpl_semi_sync_slave_kill_conn_timeout",
}

const opExamine = "examine"

// Examine reads the settings of a server. It changes nothing. The result says what could not be
// read, also if the server did not answer.
func (s *Servers) Examine(ctx context.Context, addr topology.Addr) doctor.Server {
	return s.examine(ctx, addr, false)
}

// ExamineDonor is Examine with the engines of the tables, which can take long to read.
func (s *Servers) ExamineDonor(ctx context.Context, addr topology.Addr) doctor.Server {
	return s.examine(ctx, addr, true)
}

func (s *Servers) examine(ctx context.Context, addr topology.Addr, withTables bool) doctor.Server {
	found, began := doctor.Server{Addr: addr}, time.Now()
	err := s.as(ctx, opExamine, addr, func(ctx context.Context, a *actor) error {
		e := &examiner{actor: a, found: &found}
		if err := e.examine(ctx); err != nil {
			return err
		}
		if withTables {
			found.OtherEngines = a.tablesWithoutInnoDB(ctx)
		}
		return nil
	})
	if err != nil {
		found.State, found.Error, found.Denied = nil, topology.ErrorText(err), client.Reach(err) == topology.Denied
		if refusal := (*login.Refusal)(nil); errors.As(err, &refusal) {
			found.SessionsRefused = refusal.Cause
		}
		if errors.Is(err, context.DeadlineExceeded) {
			found.Error = fmt.Sprintf("no response within %v", time.Since(began).Round(100*time.Millisecond))
		}
	}
	return found
}

// setVariables applies the settings of a step and verifies them. It refuses settings that are not
// in the table of the doctor.
func (a *actor) setVariables(ctx context.Context, step model.Step) error {
	if why := (diagnostics.Fix{Server: a.addr, Settings: step.Settings}).Refused(); why != nil {
		return a.failed("nothing was sent: %s", why)
	}
	for _, set := range step.Settings {
		if err := a.do(ctx, sqltext.Plain("%s", set.Statement())); err != nil {
			return err
		}
		a.log.Info("variable set", "statement", set.Statement())
		if set.Method == model.ResetPersist {
			continue
		}
		query := fmt.Sprintf("SELECT @@GLOBAL.%s AS value", set.Name)
		now, err := a.session.QueryOne(ctx, query)
		if err != nil {
			return a.fail(sqltext.Plain("%s", query), err)
		}
		if have := now.First()["value"]; have != set.Value && sqltext.IsOn(have) != sqltext.IsOn(set.Value) {
			return a.failed("%s is %s after [%s]", set.Name, have, set.Statement())
		}
	}
	return nil
}

// examiner reads one server with single queries, so that a denied one does not affect the others.
type examiner struct {
	*actor
	found *doctor.Server
}

func (e *examiner) examine(ctx context.Context) error {
	r, err := e.read(ctx)
	if err != nil {
		return err
	}
	e.found.State = r.State
	e.found.Channels = channelFacts(r, e.unstoredAccounts(ctx, r))
	if missing := e.session.Missing(); missing != "" {
		e.found.ReadErrors = append(e.found.ReadErrors, missing)
	}
	for _, look := range []func(context.Context, *dialect.Reading) error{
		e.allVariables, e.timeZone, e.origins, e.account, e.logIn, e.replicationAccount, e.plugins, e.events,
		e.encryption, e.clock, e.askConditions, e.sequences, e.programs, e.irreversibleTables,
	} {
		if err := look(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func channelFacts(r *dialect.Reading, unstored []string) (list []doctor.Channel) {
	for _, c := range r.Channels {
		list = append(list, doctor.Channel{
			Name: c.Channel, User: c.User,
			ConnectRetry: topology.Duration(time.Duration(c.ConnectRetry) * time.Second), Retries: c.Retries,
			AutoFailover: c.AutoFailover, IsUnstored: slices.Contains(unstored, c.Channel),
			TLS: c.TLS.On, Files: doctor.ChannelFiles{CA: c.TLS.CA, Cert: c.TLS.Cert, Key: c.TLS.Key},
			Verifies:    c.TLS.Verify,
			HasOtherTLS: c.TLS.CAPath+c.TLS.CRL+c.TLS.CRLPath+c.TLS.Cipher+c.TLS.Versions != "",
		})
	}
	return list
}

// query sends a query. If it is denied, ask adds the missing privilege to the result and returns
// false.
func (e *examiner) query(ctx context.Context, what, needs, query string) (res sqltext.Result, ok bool, err error) {
	res, err = e.session.QueryOne(ctx, query)
	switch {
	case client.LacksPrivilege(err):
		e.found.ReadErrors = append(e.found.ReadErrors, fmt.Sprintf("cannot read the %s (requires %s): %v", what, needs,
			err))
		return nil, false, nil
	case err != nil:
		return nil, false, e.fail(sqltext.Plain("%s", query), err)
	}
	return res, true, nil
}

// variables reads those that the conditions of the promises need.
func (e *examiner) variables(ctx context.Context, _ *dialect.Reading) error {
	names := xslices.Join(slices.Concat(examined, conditions.ResultSettings), ",", sqltext.Quote)
	res, _, err := e.query(ctx, "variables", "USAGE", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ("+names+")")
	e.found.Variables = res.Pairs()
	return err
}

func (e *examiner) allVariables(ctx context.Context, _ *dialect.Reading) error {
	res, _, err := e.query(ctx, "variables", "USAGE", "SHOW GLOBAL VARIABLES")
	e.found.Variables = res.Pairs()
	return err
}

// timeZone adds [conditions.TimeZoneOffsets] to the variables.
func (e *examiner) timeZone(ctx context.Context, _ *dialect.Reading) error {
	const offset = "TIME_FORMAT(TIMEDIFF(CONVERT_TZ('2026-%[1]s-15 00:00:00', '+00:00', @@GLOBAL.time_zone), " +
		"CAST('2026-%[1]s-15' AS DATETIME)), '%%H:%%i')"
	res, _, err := e.query(ctx, "time zone", "USAGE",
		fmt.Sprintf("SELECT %s AS january, %s AS july", fmt.Sprintf(offset, "01"), fmt.Sprintf(offset, "07")))
	if row := res.First(); row["january"] != "" {
		offsets := slices.Compact([]string{row["january"], row["july"]})
		e.found.Variables[conditions.TimeZoneOffsets] = xslices.Join(offsets, " and ", func(offset string) string {
			return phrase.When(!strings.HasPrefix(offset, "-"), "+") + offset
		})
	}
	return err
}

// origins reads where the values of variables come from, and which are persisted. MariaDB and MySQL
// have different tables for this.
func (e *examiner) origins(ctx context.Context, r *dialect.Reading) (err error) {
	if !r.IsMariaDB() {
		return e.mysqlOrigins(ctx)
	}
	e.found.Origins, err = e.startupVariables(ctx, "origins of variables", "USAGE",
		"SELECT VARIABLE_NAME AS name, GLOBAL_VALUE_ORIGIN AS value FROM information_schema.SYSTEM_VARIABLES")
	return err
}

// startupVariables returns the values of a query for the variables whose value at a start matters,
// by name.
func (e *examiner) startupVariables(ctx context.Context, what, needs, query string) (map[string]string, error) {
	res, _, err := e.query(ctx, what, needs, query+" WHERE VARIABLE_NAME IN ('read_only','super_read_only',"+
		"'rpl_semi_sync_slave_enabled','rpl_semi_sync_replica_enabled','sync_binlog','innodb_flush_log_at_trx_commit')")
	values := make(map[string]string, len(res))
	for _, line := range res {
		values[strings.ToLower(line["name"])] = line["value"]
	}
	return values, err
}

func (e *examiner) account(ctx context.Context, r *dialect.Reading) error {
	res, ok, err := e.query(ctx, "account", "USAGE",
		"SELECT CURRENT_USER() AS me, @@SESSION.max_user_connections AS most")
	if err != nil || !ok {
		return err
	}
	me, most := res.First()["me"], res.First().Integer("most")
	grants, ok, err := e.query(ctx, "account's privileges", "USAGE", "SHOW GRANTS")
	if err != nil || !ok {
		return err
	}
	e.found.Account = accounts.ParseGrants(grants).Account(me, r)
	e.found.Account.Limit = most
	return nil
}

// logIn determines what will happen when the server asks for the password, which it does not do at
// each login.
func (e *examiner) logIn(ctx context.Context, r *dialect.Reading) error {
	e.found.WithholdPasswords = !e.mayReceivePasswords()
	key := ""
	if !r.IsMariaDB() {
		res, _, err := e.query(ctx, "public key", "USAGE", "SHOW GLOBAL STATUS LIKE 'Caching_sha2_password_rsa_public_key'")
		if err != nil {
			return err
		}
		key = res.Pairs()["caching_sha2_password_rsa_public_key"]
	}
	e.found.SessionsRefused = e.session.WouldRefuse(key)
	if e.found.SessionsRefused == "" || e.cfg.TLS.Mode != session.TLSPreferred || e.cfg.PublicKeys == "" {
		return nil
	}
	plain := *e.cfg // such a login is repeated without TLS, with the RSA key
	plain.TLS.Mode = session.TLSOff
	if s, err := session.Dial(ctx, e.addr, &plain); err == nil {
		defer s.Close()
		if s.WouldRefuse(key) == "" {
			e.found.SessionsRefused = ""
		}
	}
	return nil
}

// replicationAccount reads the account of the replicas. That needs a privilege which Remora
// otherwise does not need, so a missing privilege is not reported.
func (e *examiner) replicationAccount(ctx context.Context, _ *dialect.Reading) error {
	if e.cfg.ReplicationUser == "" {
		return nil
	}
	if st := e.found.State; st.Writable() && !st.IsReplica() { // accounts are replicated, so one server is sufficient
		e.found.ReplicationRefused, _ = e.testReplicationAccount(ctx, e.passwords(ctx), true)
	}
	query := "SELECT Host AS host, Repl_slave_priv AS may FROM mysql.user WHERE User = " +
		sqltext.Quote(e.cfg.ReplicationUser)
	rows, err := e.session.QueryOne(ctx, query)
	if client.LacksPrivilege(err) {
		return nil
	}
	if err != nil {
		return e.fail(sqltext.Plain("%s", query), err)
	}
	e.found.Replication = []doctor.Account{}
	for _, line := range rows {
		a := doctor.Account{Name: accounts.Name(e.cfg.ReplicationUser, line["host"])}
		if line["may"] != "Y" {
			a.Missing = map[doctor.Use][]string{doctor.UseReplicate: {"REPLICATION SLAVE"}}
			a.Grant = map[doctor.Use][]string{doctor.UseReplicate: {"GRANT REPLICATION SLAVE ON *.* TO " + a.Name}}
		}
		e.found.Replication = append(e.found.Replication, a)
	}
	return nil
}

func (e *examiner) plugins(ctx context.Context, r *dialect.Reading) error {
	if r.IsMariaDB() {
		return nil
	}
	res, ok, err := e.query(ctx, "plugins", "USAGE",
		"SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' AND PLUGIN_STATUS = 'ACTIVE'")
	if ok {
		e.found.Plugins = map[string]bool{}
		for _, line := range res {
			e.found.Plugins[line["name"]] = true
		}
	}
	return err
}

// events lists the enabled events. Without the privilege the server returns no events and no error.
func (e *examiner) events(ctx context.Context, _ *dialect.Reading) error {
	grants, ok, err := e.query(ctx, "account's privileges", "USAGE", "SHOW GRANTS")
	if err != nil || !ok || !accounts.ParseGrants(grants).Has("EVENT") {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, session.TimeLeft(ctx)/2) // the rest is for the other checks
	defer cancel()
	events, err := session.ListEventsAt(ctx, e.addr, e.cfg)
	if err != nil {
		e.found.ReadErrors = append(e.found.ReadErrors, "cannot read the scheduled events: "+topology.ErrorText(err))
		return nil
	}
	e.found.Events = append([]string{}, xslices.Map(enabledEvents(events), session.ScheduledEvent.Clause)...)
	return nil
}

func (e *examiner) encryption(ctx context.Context, _ *dialect.Reading) error {
	res, _, err := e.query(ctx, "state of encryption", "USAGE",
		"SHOW SESSION STATUS WHERE Variable_name IN ('Ssl_cipher','Ssl_server_not_after')")
	e.found.Cipher, e.found.CertificateUntil = res.Pairs()["ssl_cipher"], certificateEnd(res)
	return err
}

// clock compares the clock of the server with the local one, halfway between request and answer.
func (e *examiner) clock(ctx context.Context, _ *dialect.Reading) error {
	began := time.Now()
	res, ok, err := e.query(ctx, "clock", "USAGE", "SELECT UTC_TIMESTAMP(6) AS now")
	took := time.Since(began)
	if err != nil || !ok {
		return err
	}
	now, err := time.Parse("2006-01-02 15:04:05.000000", res.First()["now"])
	if err != nil {
		return e.failed("%w: its time is %q", sqltext.ErrMalformed, res.First()["now"])
	}
	e.found.Clock = &doctor.Clock{Ahead: now.Sub(began.Add(took / 2)), Uncertainty: took / 2}
	return nil
}

// sequenceDefault matches how MariaDB shows DEFAULT NEXTVAL.
var sequenceDefault = regexp.MustCompile("^nextval\\((`[^`]+`\\.`[^`]+`)\\)$")

// sequences finds the sequences whose next value is already in an indexed column. The search gives
// up on a server with very many tables.
func (e *examiner) sequences(ctx context.Context, r *dialect.Reading) error {
	const limit = "SET STATEMENT max_statement_time=1, lock_wait_timeout=1 FOR "
	if !r.IsMariaDB() {
		return nil
	}
	columns, _ := e.session.QueryOne(ctx, limit+"SELECT TABLE_SCHEMA AS `Database`, TABLE_NAME AS `Table`, COLUMN_NAME AS"+
		" name, COLUMN_DEFAULT AS source FROM information_schema.COLUMNS WHERE COLUMN_DEFAULT LIKE 'nextval(%'"+
		" AND COLUMN_KEY IN ('PRI','UNI') AND TABLE_SCHEMA NOT IN ('mysql','sys','information_schema','performance_schema')"+
		" LIMIT 50")
	for _, c := range columns {
		m := sequenceDefault.FindStringSubmatch(c["source"])
		if m == nil {
			continue
		}
		// The highest value is read first, so that an insert in between cannot look like a fault.
		highest, _ := e.session.QueryOne(ctx, limit+"SELECT MAX("+sqltext.QuoteName(c["name"])+") AS n FROM "+tableName(c))
		next, _ := e.session.QueryOne(ctx, limit+"SELECT next_not_cached_value AS n FROM "+m[1]+
			" WHERE increment >= 0 AND cycle_option = 0")
		if highest.First()["n"] != "" && len(next) == 1 && next.First().Integer("n") <= highest.First().Integer("n") {
			e.found.LaggingSequences = append(e.found.LaggingSequences, fmt.Sprintf("%s is behind the values in %s.%s",
				m[1], tableName(c), sqltext.QuoteName(c["name"])))
		}
	}
	return nil
}
