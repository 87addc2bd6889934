package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// conditionLab is a fleet of one node in which a test breaks one condition at a time.
type conditionLab struct {
	t                *testing.T
	ctx              context.Context
	f                *fleet.Fleet
	primary, replica *lab.Server
	proxy            *lab.Proxy
}

// breach is how to break a condition.
type breach struct {
	only lab.Flavor // empty: both
	do   func()
	// advises are words of the doctor's advice, and byHand follows them. Without it, the statements of
	// the advice are executed.
	advises string
	byHand  func()
	// isRestored is a query of the replica or, with onProxy, of the proxy. It returns a row again when
	// Remora has restored a kept condition.
	isRestored string
	onProxy    bool
	// refusesNothing is true if `remora cluster manage` corrects it itself.
	refusesNothing bool
}

// TestEachConditionIsKeptOrChecked walks the table of conditions.
func TestEachConditionIsKeptOrChecked(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, cancel := context.WithTimeout(t.Context(), 12*time.Minute)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, newLab(t, lab.Options{Logf: t.Logf}), fleet.Options{Nodes: 1, Observe: true,
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}},
		Policy:   "exceptions: [{condition: table_engine, name: lab.cache}]"})
	must(t, err)
	x := &conditionLab{t: t, ctx: ctx, f: f, primary: f.DB.Primary(), replica: f.DB.Replicas()[1], proxy: f.Proxies[0]}
	x.sql(x.primary, "CREATE TABLE lab.cache (id INT) ENGINE=MyISAM")
	x.restart(x.replica, "--sync-binlog=0")
	x.awaitManaged("--dry-run").want(t, 0, "sync_binlog")
	x.awaitManaged()
	x.awaitRow(x.replica, "SELECT 1 FROM DUAL WHERE @@sync_binlog = 1")
	x.awaitReadiness("without loss: the policy accepts the risk of lab.cache")

	breaches := x.breaches()
	for _, row := range assess.Conditions {
		b, exists := breaches[row.Code]
		switch {
		case row.Kind == assess.Unknowable, row.Code == condition.BinlogEngine: // no lab has MariaDB 12.3
		case row.Code == condition.EqualSettings, row.Code == condition.EqualDefinitions:
			x.step(row.Code, func() { x.walkDifference(row.Code, b) })
		case !exists:
			t.Errorf("no test breaks %s", row.Code)
		case b.only != "" && b.only != x.primary.Flavor():
		case row.Kind == assess.Kept:
			x.step(row.Code, func() {
				b.do()
				x.awaitRestored(b)
				x.awaitReadiness("without loss")
			})
		default:
			x.step(row.Code, func() { x.walkChecked(row.Code, b) })
		}
	}
	x.step("changed_by_a_person", func() {
		x.walkChecked(condition.Durability, breach{do: func() { x.sql(x.replica, "SET GLOBAL sync_binlog = 0") }})
	})
	x.step("without_a_primary", x.loseThePrimary)
}

// step runs a subtest. A failed one ends the test, because it leaves a condition broken.
func (x *conditionLab) step(name string, do func()) {
	parent := x.t
	ok := parent.Run(name, func(t *testing.T) {
		x.t = t
		do()
	})
	x.t = parent
	if !ok {
		parent.FailNow()
	}
}

func (x *conditionLab) breaches() map[string]breach {
	isMariaDB := x.primary.Flavor() == lab.MariaDB
	spelled := strings.NewReplacer()
	if !isMariaDB {
		spelled = strings.NewReplacer("slave", "replica")
	}
	inOptionFile := func(advises string, options ...string) breach {
		return breach{do: func() { x.restart(x.replica, options...) }, advises: advises, byHand: func() { x.restart(x.replica) }}
	}
	proxyVariable := func(code, name, value string) breach {
		return breach{onProxy: true, do: func() {
			x.admin(fmt.Sprintf("SET %s = '%s'", name, value), "LOAD MYSQL VARIABLES TO RUNTIME", "SAVE MYSQL VARIABLES TO DISK")
			x.awaitRisk(code) // the value of a person stays until the next start
			must(x.t, x.proxy.Restart(x.ctx))
		}, isRestored: fmt.Sprintf("SELECT 1 FROM runtime_global_variables WHERE variable_name = '%s' AND variable_value <> '%s'",
			name, value)}
	}
	kills := proxyVariable(condition.ProxyKills, "mysql-kill_backend_connection_when_disconnect", "true")
	relayLog := inOptionFile("relay_log_recovery = OFF", "--relay-log-recovery=ON")
	kills.only, relayLog.only = lab.MariaDB, lab.MySQL
	var consumer io.Closer
	return map[string]breach{
		"read_only": {do: func() { x.sql(x.replica, "SET GLOBAL read_only = OFF") }, isRestored: "SELECT 1 FROM DUAL WHERE @@read_only"},
		"semi_sync": {do: func() { x.restart(x.replica) },
			isRestored: spelled.Replace("SELECT 1 FROM DUAL WHERE @@rpl_semi_sync_slave_enabled")},
		condition.Durability: {do: func() { x.restart(x.replica, "--sync-binlog=0") },
			isRestored: "SELECT 1 FROM DUAL WHERE @@sync_binlog = 1"},
		"hostgroups": {do: func() { x.admin("DELETE FROM mysql_servers", "LOAD MYSQL SERVERS TO RUNTIME") }, onProxy: true,
			isRestored: fmt.Sprintf("SELECT 1 FROM runtime_mysql_servers WHERE hostgroup_id = %d AND status = 'ONLINE'",
				fleet.WriterHostgroup)},
		condition.ProxyRetries: proxyVariable(condition.ProxyRetries, "mysql-query_retries_on_failure", "1"),
		condition.ProxyKills:   kills,

		condition.PrivilegedAccount: {do: func() {
			if isMariaDB {
				x.sql(x.primary, "CREATE ROLE dba", "GRANT READ_ONLY ADMIN ON *.* TO dba, app", "GRANT dba TO app")
				must(x.t, x.f.DB.CaughtUp(x.ctx))
				return
			}
			x.sql(x.primary, "CREATE ROLE dba", "GRANT CONNECTION_ADMIN ON *.* TO dba", "GRANT dba TO app")
			x.sql(x.replica, "SET GLOBAL super_read_only = OFF")
		}},
		condition.ReadOnlyAtBoot: inOptionFile("read_only = ON", x.writable()...),
		condition.TableEngine:    {do: func() { x.sql(x.primary, "CREATE TABLE lab.orders (id INT) ENGINE=MyISAM") }},
		// After a restart, Remora compares the tables again without a pause.
		condition.Doubted: {do: func() {
			x.sql(x.primary, doctor.WithoutBinlog(false, "CREATE TABLE lab.missed (id INT)")...)
			x.restart(x.replica)
		}, advises: "Copy missing tables", byHand: func() {
			for _, s := range x.f.DB.Replicas() {
				x.sql(s, doctor.WithoutBinlog(!isMariaDB, "CREATE TABLE lab.missed (id INT)")...)
			}
			x.restart(x.replica)
		}},
		condition.EqualSettings: {do: func() { x.sql(x.replica, "SET GLOBAL time_zone = '+09:30'") }, advises: "time_zone",
			byHand: func() { x.sql(x.replica, "SET GLOBAL time_zone = SYSTEM") }},
		condition.EqualDefinitions: {do: func() { x.alterOnlyReplica("a INT DEFAULT 7") }, advises: "lab.defaults",
			byHand: func() { x.alterOnlyReplica("a INT") }},
		condition.BinaryLog:    inOptionFile("_updates = ON", spelled.Replace("--log-slave-updates=0")),
		condition.FlushMethod:  inOptionFile("innodb_flush_method from the option file", "--innodb-flush-method=nosync"),
		condition.BinlogFormat: {do: func() { x.restart(x.replica, "--binlog-format=STATEMENT") }},
		condition.BinlogFilters: {do: func() {
			x.release()
			x.restartPrimary("--binlog-ignore-db=other")
			x.awaitManaged("--force")
		}, advises: "Remove binlog_do_db", byHand: func() { x.restartPrimary() }},
		condition.RelayLog:      relayLog,
		condition.SkippedErrors: inOptionFile("_skip_errors from the option file", spelled.Replace("--slave-skip-errors=1062")),
		condition.ChannelFailover: {only: lab.MySQL, do: func() {
			x.sql(x.replica, "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER = 1", "START REPLICA")
		}},
		condition.SemiSyncAtStart: inOptionFile("from the option file", spelled.Replace("--rpl-semi-sync-slave-enabled=1")),
		condition.Acknowledger: {do: func() { consumer = x.consumeWithSemiSync() }, advises: "Stop that program",
			byHand: func() { must(x.t, consumer.Close()) }},
		condition.ProxyTimeLimit: {only: lab.MariaDB, do: func() {
			x.admin("INSERT INTO mysql_query_rules (rule_id, active, timeout) VALUES (901, 1, 60000)", "LOAD MYSQL QUERY RULES TO RUNTIME")
		}, advises: "at least 3600000 ms", byHand: func() {
			x.admin("UPDATE mysql_query_rules SET timeout = 3600000", "LOAD MYSQL QUERY RULES TO RUNTIME")
		}},
		condition.ProxyRetryRule: {do: func() {
			x.admin("INSERT INTO mysql_query_rules (rule_id, active, retries) VALUES (900, 1, 2)", "LOAD MYSQL QUERY RULES TO RUNTIME")
		}, advises: "Remove `retries`", byHand: func() {
			x.admin("UPDATE mysql_query_rules SET retries = NULL", "LOAD MYSQL QUERY RULES TO RUNTIME")
		}},
		condition.OtherHostgroup: {do: func() {
			x.admin(fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (77, '%s', %d)", x.primary.Host,
				x.primary.Port), "INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('monitor', 'x', 77)",
				"LOAD MYSQL SERVERS TO RUNTIME", "LOAD MYSQL USERS TO RUNTIME")
		}, advises: "Route this hostgroup's clients", byHand: func() {
			x.admin(fmt.Sprintf("UPDATE mysql_users SET default_hostgroup = %d", fleet.WriterHostgroup), "LOAD MYSQL USERS TO RUNTIME")
		}},
		condition.ProxyConflict: {refusesNothing: true, do: func() {
			x.admin(fmt.Sprintf("INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (%d, %d)",
				fleet.WriterHostgroup, fleet.ReaderHostgroup), "LOAD MYSQL SERVERS TO RUNTIME")
		}},
	}
}

// walkChecked sees a breach in the status and in a refusal. Following the advice must end both.
func (x *conditionLab) walkChecked(code string, b breach) {
	b.do()
	risk := x.awaitRisk(code)
	var found diagnostics.Finding
	eventually(x.t, x.ctx, "the doctor's error for "+code, func() (ok bool, state string) {
		r := x.doctor()
		found, ok = xslices.Find(r.Findings, func(f diagnostics.Finding) bool {
			return f.Check == code && f.Severity == diagnostics.Error
		})
		return ok, fmt.Sprint(r.Findings)
	})
	if !b.refusesNothing {
		x.awaitRefusal(code, risk, found)
	}
	switch a := found.Advice; {
	case !strings.Contains(a.String(), b.advises):
		x.t.Fatalf("the advice for %s is: %s", code, a)
	case b.byHand != nil:
		b.byHand()
	case a.Place == diagnostics.OnProxy:
		x.admin(a.Statements...)
	default:
		target, _ := xslices.Find(x.f.DB.Servers, func(s *lab.Server) bool { return s.Addr == a.Target })
		x.sql(target, a.Statements...)
	}
	if !b.refusesNothing {
		x.awaitManaged()
	}
	x.awaitReadiness("without loss")
}

// walkDifference sees a difference of a replica in the status, and in the refusal of a switchover.
func (x *conditionLab) walkDifference(code string, b breach) {
	b.do()
	x.doctor()
	x.awaitRisk(code)
	remora(x.t, x.ctx, x.f, "", "switchover", fleet.Cluster, "--to", x.replica.Addr).want(x.t, 3, b.advises)
	b.byHand()
	x.awaitReadiness("without loss")
}

func (x *conditionLab) alterOnlyReplica(column string) {
	x.sql(x.primary, "CREATE TABLE IF NOT EXISTS lab.defaults (a INT)")
	must(x.t, x.f.DB.CaughtUp(x.ctx))
	x.sql(x.replica, doctor.WithoutBinlog(x.primary.Flavor() != lab.MariaDB, "ALTER TABLE lab.defaults MODIFY "+column)...)
	x.restart(x.replica) // Remora then compares the tables without a pause
}

func (x *conditionLab) awaitRefusal(code string, risk model.Risk, found diagnostics.Finding) {
	x.release()
	eventually(x.t, x.ctx, "the refusal for "+code, func() (bool, string) {
		out := x.manage()
		if out.code == 0 { // a server that answers the doctor too late refuses nothing
			x.release()
		}
		names := func(message string) bool { return mentions(strings.ToLower(out.stderr), strings.ToLower(message)) }
		return out.code == 3 && (names(risk.Message) || names(found.Message)), out.stdout + out.stderr
	})
}

// loseThePrimary restarts the replicas writable and unsynced while no failover is possible.
func (x *conditionLab) loseThePrimary() {
	replicas := x.f.DB.Replicas()
	for _, s := range append(slices.Clone(replicas), x.primary) {
		must(x.t, s.Kill())
	}
	for _, s := range replicas {
		s.SetArgs(append(x.writable(), "--sync-binlog=0")...)
		must(x.t, s.Start(x.ctx))
		x.awaitRow(s, "SELECT 1 FROM DUAL WHERE @@read_only AND @@sync_binlog = 1")
	}
	x.awaitRisk(condition.ReadOnlyAtBoot)
}

func (x *conditionLab) writable() []string {
	if x.primary.Flavor() == lab.MariaDB {
		return []string{"--read-only=0"}
	}
	return []string{"--super-read-only=0", "--read-only=0"}
}

// consumeWithSemiSync reads the binary log of the primary as a semi-sync client.
func (x *conditionLab) consumeWithSemiSync() io.Closer {
	conn, err := client.ConnectWithContext(x.ctx, x.primary.Addr, lab.ReplUser.Name, lab.ReplUser.Password, "", time.Minute)
	must(x.t, err)
	_, err = conn.Execute("SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE', @mariadb_slave_capability=4, " +
		"@rpl_semi_sync_slave=1, @rpl_semi_sync_replica=1, " +
		"@master_heartbeat_period=500000000, @source_heartbeat_period=500000000") // so the primary notices its end
	must(x.t, err)
	const firstEvent, serverID = 4, 9999
	conn.ResetSequence()
	must(x.t, conn.WritePacket(slices.Concat(make([]byte, 4), []byte{mysql.COM_BINLOG_DUMP}, mysql.Uint32ToBytes(firstEvent),
		[]byte{0, 0}, mysql.Uint32ToBytes(serverID))))
	socket := conn.Conn.Conn
	go func() { _, _ = io.Copy(io.Discard, socket) }()
	return socket
}

func (x *conditionLab) sql(s *lab.Server, statements ...string) {
	x.t.Helper()
	must(x.t, s.Exec(x.ctx, statements...))
}

func (x *conditionLab) admin(statements ...string) {
	x.t.Helper()
	must(x.t, x.proxy.Exec(x.ctx, statements...))
}

func (x *conditionLab) restart(s *lab.Server, options ...string) {
	x.t.Helper()
	s.SetArgs(options...)
	must(x.t, s.Stop(x.ctx))
	must(x.t, s.Start(x.ctx))
}

func (x *conditionLab) restartPrimary(options ...string) {
	x.restart(x.primary, options...)
	must(x.t, x.primary.SetWritable(x.ctx, true))
}

func (x *conditionLab) doctor() (r diagnostics.Report) {
	_ = json.Unmarshal([]byte(remora(x.t, x.ctx, x.f, "", "doctor", "--json").stdout), &r) // the callers wait for a report
	return r
}

func (x *conditionLab) manage(flags ...string) output {
	return remora(x.t, x.ctx, x.f, "", append([]string{"cluster", "manage", fleet.Cluster}, flags...)...)
}

func (x *conditionLab) awaitManaged(flags ...string) (out output) {
	x.t.Helper()
	eventually(x.t, x.ctx, "the end of all refusals", func() (bool, string) {
		out = x.manage(flags...)
		return out.code == 0, out.stdout + out.stderr
	})
	return out
}

func (x *conditionLab) release() {
	x.t.Helper()
	eventually(x.t, x.ctx, "the release", func() (bool, string) {
		out := remora(x.t, x.ctx, x.f, "", "cluster", "release", fleet.Cluster, "--yes")
		return out.code == 0, out.stdout + out.stderr
	})
}

func (x *conditionLab) awaitRisk(code string) (risk model.Risk) {
	x.t.Helper()
	eventually(x.t, x.ctx, "the risk "+code, func() (ok bool, text string) {
		c, _ := state(x.ctx, x.f)
		risk, ok = xslices.Find(c.Readiness.Risks, func(r model.Risk) bool {
			// A doubt counts only on the future primary, whose comparison can end after that of another
			// replica.
			counts := code != condition.Doubted || r.Server == c.Readiness.Target
			return r.Condition == code && !r.IsAccepted && counts
		})
		if ok && strings.Contains(c.Readiness.Message, "without loss") {
			x.t.Errorf("in spite of %+v, the failover is %s", risk, c.Readiness.Message)
		}
		return ok, fmt.Sprintf("%+v", c.Readiness)
	})
	return risk
}

func (x *conditionLab) awaitReadiness(words string) {
	x.t.Helper()
	x.doctor() // it tests the servers at once
	eventually(x.t, x.ctx, "a failover "+words, func() (bool, string) {
		c, _ := state(x.ctx, x.f)
		return c.Readiness.Level == model.ReadyWithoutLoss && strings.Contains(c.Readiness.Message, words), c.Readiness.Message
	})
}

func (x *conditionLab) awaitRow(s *lab.Server, query string) {
	x.t.Helper()
	eventually(x.t, x.ctx, query, func() (bool, string) {
		row, err := s.Row(x.ctx, query)
		return len(row) > 0, fmt.Sprint(err)
	})
}

func (x *conditionLab) awaitRestored(b breach) {
	x.t.Helper()
	if !b.onProxy {
		x.awaitRow(x.replica, b.isRestored)
		return
	}
	eventually(x.t, x.ctx, b.isRestored, func() (bool, string) {
		err := x.proxy.Admin().QueryRowContext(x.ctx, b.isRestored).Scan(new(int))
		return err == nil, fmt.Sprint(err)
	})
}
