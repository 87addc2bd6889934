package proxysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// required returns the required variables at runtime and on disk.
func (b *bench) required(t testing.TB) string {
	t.Helper()
	var layers []string
	for _, layer := range []string{"runtime_global_variables", "disk.global_variables"} {
		layers = append(layers, table(t, b.Proxy, fmt.Sprintf("SELECT variable_value FROM %s WHERE variable_name IN (%s) "+
			"ORDER BY variable_name", layer, literals([]string{queryRetries, killOnDisconnect}))))
	}
	return strings.ReplaceAll(strings.Join(layers, ", "), "\n", " ")
}

const defaultVariables, requiredVariables = "true 1, true 1", "false 0, false 0"

func TestTheRequiredVariablesAreSetOnceInARunAndRestored(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		p, err := b.admin.Observe(within(t), r, tens)
		must(t, err)
		if !strings.Contains(p.Drift[0], "set "+queryRetries+" to 0") || !strings.Contains(p.Drift[0], "also reads") {
			t.Errorf("the dry run lists %q", p.Drift)
		}
		wantText(t, "while observed", b.required(t), defaultVariables)

		if p := b.apply(t, r); p.RepeatsWrites != "" || p.KillsOnDisconnect {
			t.Errorf("after the first route: %+v", p)
		}
		wantText(t, "after the first route", b.required(t), requiredVariables)

		sqlExec(t, b.Proxy, "SET "+queryRetries+" = 2", loadVariables)
		restarted := newBench(t, b.Proxy)
		r = route(6, "db2:3306", topology.Open)
		restarted.apply(t, r)
		wantText(t, "a later change", restarted.status(t, r).RepeatsWrites, queryRetries+" is 2")

		must(t, restarted.admin.ApplyFix(within(t), fixFor(requirements[0])))
		_, err = restarted.admin.Release(within(t), r, tens, false)
		must(t, err)
		wantText(t, "after a release", b.required(t), defaultVariables)
	})
}

func TestAVariableThatWasRightAtFirstIsNotSetLater(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, fixFor(requirements...).Statements()...)
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		b.status(t, r)
		sqlExec(t, b.Proxy, "SET "+queryRetries+" = 1", loadVariables)
		wantText(t, "a later change", newBench(t, b.Proxy).status(t, r).RepeatsWrites, queryRetries+" is 1")
	})
}

func TestTheRequiredVariablesReturnAfterARestart(t *testing.T) {
	for name, tt := range map[string]struct {
		undo []string
		want string
	}{
		"kept": {nil, requiredVariables},
		"changed under an earlier release": {[]string{"DELETE FROM " + undoTable + " WHERE description = " + literal(isKept)},
			"false 2, false 2"},
	} {
		t.Run(name, func(t *testing.T) {
			onProxies(t, func(t *testing.T, b *bench) {
				r := route(5, "db1:3306", topology.Open)
				b.apply(t, r)
				sqlExec(t, b.Proxy, append(tt.undo, "SET "+queryRetries+" = 2", loadVariables, "SAVE MYSQL VARIABLES TO DISK")...)
				must(t, b.Restart(within(t)))
				newBench(t, b.Proxy).apply(t, r)
				wantText(t, "after a restart", b.required(t), tt.want)
			})
		})
	}
}

// The test writes each switch and each number in another way, and ProxySQL itself shows that this
// changes nothing.
func TestTheRequiredVariablesAreSetHoweverOthersAreSpelled(t *testing.T) {
	const runtime = "SELECT * FROM runtime_global_variables WHERE variable_name LIKE 'mysql-%' ORDER BY 1"
	const respell = "UPDATE global_variables SET variable_value = %s WHERE variable_name LIKE 'mysql-%%' AND %s"
	for name, statements := range map[string][]string{
		"digits": {fmt.Sprintf(respell, "variable_value = 'true'", "variable_value IN ('true', 'false')")},
		"upper case": {fmt.Sprintf(respell, "UPPER(variable_value)", "variable_value IN ('true', 'false')"),
			fmt.Sprintf(respell, "'0' || variable_value || '.0'", "variable_name LIKE '%timeout%' AND variable_value GLOB '[1-9]*'")},
	} {
		t.Run(name, func(t *testing.T) {
			onProxies(t, func(t *testing.T, b *bench) {
				before := table(t, b.Proxy, runtime)
				sqlExec(t, b.Proxy, append(statements, loadVariables)...)
				wantText(t, "the runtime values", table(t, b.Proxy, runtime), before)
				b.apply(t, route(5, "db1:3306", topology.Open))
				wantText(t, "after the first route", b.required(t), requiredVariables)
			})
		})
	}
}

func TestVariablesThatRemoraMustNotLoadAreOnlyPrinted(t *testing.T) {
	for cause, statements := range map[string][]string{
		"pending change": {"SET mysql-default_query_delay = 7"},
		"ProxySQL Cluster": {"SET " + syncLimit + " = 0", loadAdmin,
			"INSERT INTO proxysql_servers (hostname, port) VALUES ('127.0.0.1', 1)", "LOAD PROXYSQL SERVERS TO RUNTIME"},
	} {
		t.Run(cause, func(t *testing.T) {
			onProxies(t, func(t *testing.T, b *bench) {
				sqlExec(t, b.Proxy, statements...)
				r := route(5, "db1:3306", topology.Open)
				p, err := b.admin.Observe(within(t), r, tens)
				must(t, err)
				if !strings.Contains(p.Drift[0], cause) || !strings.Contains(p.Drift[0], loadVariables) {
					t.Errorf("the dry run lists %q", p.Drift)
				}
				if p := b.apply(t, r); p.Epoch != r.Epoch || p.RepeatsWrites == "" {
					t.Errorf("%+v", p)
				}
				wantText(t, "the variables", b.required(t), defaultVariables)
			})
		})
	}
}

func TestRulesWithRetriesAreReportedIfTheyCanReachTheWriter(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		sqlExec(t, b.Proxy, "INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('other', 'x', 30)",
			"LOAD MYSQL USERS TO RUNTIME")
		for rules, reaches := range map[string]bool{ // rule_id, username, destination_hostgroup, retries, apply
			"(1, NULL, 10, 1, 1)":                         true,
			"(1, NULL, NULL, 1, 1)":                       true,
			"(1, NULL, 11, 1, 0), (2, NULL, 10, NULL, 1)": true,
			"(1, NULL, 11, 1, 1), (2, NULL, 10, NULL, 1)": false,
			"(1, NULL, 10, 0, 1)":                         false,
			"(1, 'other', NULL, 1, 1)":                    false,
		} {
			sqlExec(t, b.Proxy, "DELETE FROM mysql_query_rules", "INSERT INTO mysql_query_rules (active, rule_id, username, "+
				"destination_hostgroup, retries, apply) SELECT 1, * FROM (VALUES "+rules+")", "LOAD MYSQL QUERY RULES TO RUNTIME")
			got := newBench(t, b.Proxy).status(t, r).RepeatsWrites
			if strings.Contains(got, "query rule 1") != reaches {
				t.Errorf("%s: %q", rules, got)
			}
		}
	})
}

// A prepared statement uses the retries that the last text statement of its session has left.
func TestAFenceEndsASessionThatCanStillRepeatAPreparedStatement(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		writer := topology.MustParseAddr(s.Addr)
		sqlExec(t, b.Proxy, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (10, '%s', %d)",
			writer.Host(), writer.Port()), loadServers)
		old := openClient(t, b)
		old.exec(t, "DO 1")
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: writer, Mode: topology.Open}
		b.apply(t, r)

		holder, err := s.DB().BeginTx(within(t), nil)
		must(t, err)
		defer func() { _ = holder.Rollback() }()
		_, err = holder.ExecContext(within(t), "INSERT INTO lab.writes VALUES (1, 1)")
		must(t, err)
		answer := make(chan error)
		go func() {
			_, err := old.conn.ExecContext(within(t), "DELETE FROM lab.writes WHERE writer = ?", 1)
			answer <- err
		}()
		eventually(t, "the statement waits", func() (bool, string) {
			row, err := s.Row(within(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DELETE%' "+
				"AND COMMAND = 'Execute'")
			return row["n"] != "0", fmt.Sprint(err)
		})
		r.Epoch, r.Mode = 2, topology.Fenced
		b.apply(t, r)
		r.Epoch, r.Mode = 3, topology.Open
		b.apply(t, r)
		must(t, holder.Rollback())
		if <-answer == nil {
			t.Error("the statement was sent again")
		}
		if b.admin.lastOldSession != 0 {
			t.Error("each later fence would read the process list")
		}
	})
}

// A client controls the size of these tables.
func TestRoutesFencesAndTheDoctorReadNoTableOfTheClients(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		var sent strings.Builder
		b.asSidecar()
		b.admin.log = slog.New(slog.NewTextHandler(&sent, &slog.HandlerOptions{Level: slog.LevelDebug}))
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open}
		b.apply(t, r)
		b.status(t, r)
		b.examine(t)
		client := openClient(t, b)
		client.exec(t, "BEGIN")
		client.exec(t, "SELECT 1")
		r.Epoch, r.Mode = 2, topology.Fenced
		b.apply(t, r)
		if client.ping() == nil {
			t.Error("a transaction on a fenced writer lives")
		}
		b.admin.Close()
		for _, name := range []string{"digest_text", "mysql_query_digest", "stats_mysql_errors", "processlist", "memory_metrics"} {
			if strings.Contains(sent.String(), name) {
				t.Errorf("Remora has read %s", name)
			}
		}
	})
}

func TestASlowProcessListIsNotReadAgainAndIsNoHang(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		b.admin.cfg.Timeout = 200 * time.Millisecond
		must(t, b.Freeze())
		list := func() error {
			end, err := b.admin.begin(within(t))
			must(t, err)
			defer end()
			_, err = b.admin.listConnections(within(t), anyHostgroup)
			return err
		}
		wantErr(t, list(), ErrUnreachable)
		_, err := b.admin.Status(expired(t), r, tens)
		wantErr(t, err, ErrBusy)
		must(t, b.Thaw())
		b.admin.Close()
		b.admin.cfg.Timeout = testLimit
		if err := list(); err == nil || errors.Is(err, ErrUnreachable) {
			t.Errorf("the second reading: %v", err)
		}
	})
}

func expired(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}
