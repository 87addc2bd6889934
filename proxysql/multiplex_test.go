package proxysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// asSidecar lets the Admin keep its rules, with some users declared stateless.
func (b *bench) asSidecar(stateless ...string) {
	b.admin.cfg.Rules = func() Rules { return Rules{CountsStatements: true, StatelessUsers: stateless} }
}

// checkNow runs the periodic check of a sidecar.
func (b *bench) checkNow(t *testing.T) {
	t.Helper()
	end, err := b.admin.begin(within(t))
	must(t, err)
	defer end()
	b.admin.ruleChecked = time.Time{}
	b.admin.checkOwnSettings(within(t), true)
}

func (b *bench) allowMoves(t *testing.T, cluster string, on, want bool) {
	t.Helper()
	areReleased, err := b.admin.AllowSessionMoves(within(t), cluster, on)
	must(t, err)
	if areReleased != want {
		t.Fatalf("inserts are released: %v", areReleased)
	}
}

// insertSettings returns the delay at runtime, in memory and on disk, and the number of guards.
func (b *bench) insertSettings(t *testing.T) string {
	t.Helper()
	var parts []string
	for _, layer := range []string{"runtime_", "main.", "disk."} {
		parts = append(parts, table(t, b.Proxy, fmt.Sprintf(
			"SELECT variable_value FROM %sglobal_variables WHERE variable_name = '%s'", layer, insertDelay)))
	}
	guards := table(t, b.Proxy, "SELECT COUNT(*) FROM runtime_mysql_query_rules WHERE "+isGuard)
	return strings.Join(parts, " ") + ", guards: " + guards
}

// endGuardNow lets the time of the guard pass.
func (b *bench) endGuardNow(t *testing.T) {
	t.Helper()
	if b.admin.temporary.guardUntil.IsZero() {
		t.Fatal("the guard has no end")
	}
	b.admin.temporary.guardUntil = time.Now()
	isDone, err := b.admin.EndTemporaryChanges(within(t))
	if must(t, err); !isDone {
		t.Error("a temporary change is left")
	}
}

func TestInsertsAreReleasedOnlyIfAllUsersAreDeclared(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "INSERT INTO mysql_users (username, password) VALUES ('other', 'x')", "LOAD MYSQL USERS TO RUNTIME",
			"SAVE MYSQL VARIABLES TO DISK")
		users := strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))
		for _, declared := range [][]string{nil, users[1:]} {
			b.asSidecar(declared...)
			b.allowMoves(t, "main", true, false)
			wantText(t, fmt.Sprint("with ", declared), b.insertSettings(t), "5 5 5, guards: 0")
		}
		b.asSidecar(users...)
		b.allowMoves(t, "main", true, true)
		b.allowMoves(t, "other", true, true)
		b.allowMoves(t, "main", false, true)
		wantText(t, "during a switchover", b.insertSettings(t), "0 0 5, guards: 1")
		b.allowMoves(t, "other", false, false)
		wantText(t, "afterwards", b.insertSettings(t), "5 5 5, guards: 1")
		b.endGuardNow(t)
		wantText(t, "at the end", b.insertSettings(t), "5 5 5, guards: 0")

		sqlExec(t, b.Proxy, "SET mysql-shun_on_failures = 7")
		b.allowMoves(t, "main", true, false)
	})
}

// Meanwhile a person has saved everything, and has begun edits that must not be loaded.
func TestAnotherProcessEndsTheChangesOfADeadSidecar(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "SAVE MYSQL VARIABLES TO DISK")
		b.asSidecar(strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))...)
		b.allowMoves(t, "main", true, true)
		sqlExec(t, b.Proxy, "SAVE MYSQL VARIABLES TO DISK", "SAVE MYSQL QUERY RULES TO DISK", "SET mysql-shun_on_failures = 7",
			"INSERT INTO mysql_query_rules (rule_id, active, destination_hostgroup) VALUES (9, 1, 99)")

		watchdog := newBench(t, b.Proxy)
		watchdog.status(t, route(1, "db1:3306", topology.Open))
		wantText(t, "after a reading", b.insertSettings(t), "0 0 0, guards: 1")
		isDone, err := watchdog.admin.EndTemporaryChanges(within(t))
		if must(t, err); isDone {
			t.Error("the guard has ended with the variables")
		}
		wantText(t, "at first", b.insertSettings(t), "5 5 5, guards: 1")
		watchdog.endGuardNow(t)
		wantText(t, "the rules", b.ruleLayers(t, "1"), "runtime:  memory: 9 disk: ")
		wantText(t, "the edited variable", table(t, b.Proxy, "SELECT m.variable_value, r.variable_value FROM main.global_variables m "+
			"JOIN runtime_global_variables r USING (variable_name) WHERE variable_name = 'mysql-shun_on_failures'"), "7 5")
	})
}

func TestInsertsStayIfADeclaredUserIsNotStateless(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open}
		b.asSidecar(strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))...)
		b.apply(t, r)
		b.status(t, r)
		client := openClient(t, b)
		eventually(t, "ProxySQL has counted the statement", func() (bool, string) {
			client.exec(t, "/* app */ SELECT last_insert_id() AS id")
			hits := table(t, b.Proxy, "SELECT SUM(hits) FROM stats_mysql_query_rules")
			return hits != "0", hits
		})
		b.allowMoves(t, "main", true, false)
		if p := b.admin.Examine(within(t)); !strings.Contains(p.WhyInsertsStay, lab.AppUser.Name) {
			t.Errorf("the reason: %q", p.WhyInsertsStay)
		}
	})
}

func TestTheGuardRejectsEachSpelling(t *testing.T) {
	s := database(t)
	onRealProxy(t, func(t *testing.T, b *bench) {
		b.apply(t, topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open})
		sqlExec(t, b.Proxy, "SET mysql-query_digests = 'false'", "LOAD MYSQL VARIABLES TO RUNTIME",
			"INSERT INTO mysql_query_rules (rule_id, active, next_query_flagIN, apply) VALUES (1, 1, 7, 1)", loadRules)
		b.asSidecar(strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))...)
		client := openClient(t, b)
		prepared, err := client.conn.PrepareContext(within(t), "SELECT LAST_INSERT_ID()")
		must(t, err)
		defer func() { must(t, prepared.Close()) }()
		b.allowMoves(t, "main", true, true)
		wantRejected := func(what string, err error) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), guardError) {
				t.Errorf("%.60s: %v", what, err)
			}
		}
		_, err = prepared.ExecContext(within(t))
		wantRejected("a prepared statement", err)
		for _, text := range []string{
			"SELECT LAST_INSERT_ID()", "/* app */ select last_insert_id() AS id", "SELECT @@SESSION . `identity`",
			"SELECT row_count\n()", "SELECT `found_rows`/**/()", "SELECT PREVIOUS /* x */ VALUE FOR s", "SELECT s.currval",
			"GET DIAGNOSTICS @n = NUMBER", "SELECT '" + strings.Repeat("x", 100_000) + "', LAST_INSERT_ID()",
		} {
			for range 2 { // the second one follows a statement that sets flagIN
				_, err := client.conn.ExecContext(within(t), text)
				wantRejected(text, err)
				client.exec(t, "SELECT 'the previous row count, and diagnostics' AS row_count")
			}
		}
	})
}

func TestVersionsThatCrashOnTheGuard(t *testing.T) {
	for version, want := range map[string]bool{
		"2.7.3-12-g50b7f85": true, "3.0.1": true, "3.0.11-4": true, "3.1.11": true, "4.0.9": true,
		"3.0.12": false, "3.0.14-g1": false, "3.0.100": false, "3.2.0": false, "4.1.0": false, "10.0.0": false,
	} {
		if got := crashesOnGuard.MatchString(version); got != want {
			t.Errorf("%s: %v", version, got)
		}
	}
}

func TestASavedEditOfTheInsertDelayStaysInactive(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "SET "+insertDelay+" = 0", "SAVE MYSQL VARIABLES TO DISK")
		b.asSidecar(strings.Fields(table(t, b.Proxy, "SELECT DISTINCT username FROM runtime_mysql_users"))...)
		b.allowMoves(t, "main", true, false)
		b.allowMoves(t, "main", false, false)
		wantText(t, "afterwards", b.insertSettings(t), "5 0 0, guards: 0")
	})
}
