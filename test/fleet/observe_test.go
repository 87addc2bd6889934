package fleet_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// Another tool, which is played by this test, controls the cluster through failures. Remora says
// what it would do and follows the changes of the primary, but writes to nothing. Then it takes the
// cluster over without an error of a client.
func TestAnObservedClusterIsNotChangedUntilItIsTakenOver(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	var lasts time.Duration // one round
	if suite.IsLong() {
		lasts = suite.Size(time.Minute, 10*time.Minute)
	}
	ctx, cancel := context.WithTimeout(t.Context(), lasts+8*time.Minute)
	t.Cleanup(cancel)
	l := newLab(t, lab.Options{Logf: t.Logf})
	f, err := fleet.Start(ctx, l, fleet.Options{Observe: true, HAProxy: true, Prepare: logStatements})
	must(t, err)
	primary, before := f.DB.Primary(), configurations(t, ctx, f)
	began, rounds := time.Now(), 0
	for ; rounds == 0 || time.Since(began) < lasts; rounds++ {
		old := primary
		must(t, old.Kill())
		eventually(t, ctx, "the suppressed failover", func() (bool, string) {
			c, err := state(ctx, f)
			return err == nil && strings.Contains(fmt.Sprint(c.Suppressed), "failover from "+old.Addr), c.Message
		})
		for _, s := range f.Sidecars[:2] { // the third has no lease meanwhile, and one sidecar starts without one
			must(t, s.Kill())
		}
		outlastLease(ctx, f)
		must(t, f.Sidecars[0].Start(ctx))
		outlastLease(ctx, f)
		must(t, f.Sidecars[1].Start(ctx))
		unchanged(t, ctx, f, before)

		primary = f.DB.Servers[(slices.Index(f.DB.Servers, old)+1)%len(f.DB.Servers)]
		promote(t, ctx, f, old, primary)
		before = configurations(t, ctx, f)
		eventually(t, ctx, "Remora to follow the other tool", func() (bool, string) {
			c, err := state(ctx, f)
			return err == nil && string(c.Primary) == primary.Addr && c.Writes.Possible == "yes", c.Message
		})
		unchanged(t, ctx, f, before)
	}
	t.Logf("%d failures in %s", rounds, time.Since(began).Round(time.Second))
	wroteNothing(t, ctx, f)
	takeOver(t, ctx, f, l, primary)
}

// takeOver lets Remora control the cluster while clients write.
func takeOver(t *testing.T, ctx context.Context, f *fleet.Fleet, l *lab.Lab, primary *lab.Server) {
	t.Helper()
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 6, Pace: 5 * time.Millisecond})
	must(t, err)
	began := time.Now()
	_, err = load.AwaitWrites(ctx, began)
	must(t, err)
	out := remora(t, ctx, f, "", "cluster", "manage", fleet.Cluster, "--dry-run")
	out.want(t, 0, "Remora is ready to manage main", "node1")
	t.Log(out.stdout)
	if strings.Contains(out.stdout, "(currently ONLINE)") {
		t.Error("the takeover would withdraw statements from a server that works")
	}
	remora(t, ctx, f, "", "cluster", "manage", fleet.Cluster).want(t, 0, "Remora manages cluster main")
	must(t, f.Converged(ctx))
	routed(t, ctx, f, primary.Addr)
	outlastLease(ctx, f)
	seen := load.Window(began, time.Now())
	t.Logf("takeover: %d writes acknowledged, longest pause %s, %d client errors", seen.Acked,
		seen.Longest.Duration().Round(time.Millisecond), len(seen.Failures))
	if len(seen.Failures) > 0 || seen.Acked == 0 {
		t.Errorf("clients saw the takeover: %v", seen.Failures)
	}
	must(t, primary.Kill())
	killed := time.Now()
	back, err := load.First(ctx, killed)
	must(t, err)
	t.Logf("a failover after the takeover: writes possible after %s", back.Sub(killed).Round(time.Millisecond))
}

// logStatements lets all servers log every statement.
func logStatements(ctx context.Context, db *lab.Topology) error {
	for _, s := range db.Servers {
		s.SetArgs("--general-log=1", "--log-output=TABLE")
		if err := s.Exec(ctx, "SET GLOBAL log_output='TABLE'", "SET GLOBAL general_log=1"); err != nil {
			return err
		}
	}
	return nil
}

// harmless are the starts of statements that change nothing but their own session.
var harmless = []string{"select", "(select", "show", "set session", "set names"}

// timeLimit is how MariaDB limits the time of the statement that follows.
var timeLimit = regexp.MustCompile(`^set statement max_statement_time=\d+ for `)

// wroteNothing fails if a server executed a statement of Remora that changes something.
func wroteNothing(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	read := 0
	for _, s := range f.DB.Servers {
		read += harmlessStatements(t, ctx, s)
	}
	t.Logf("%d statements of Remora read", read)
	if read == 0 {
		t.Error("no statement of Remora was logged")
	}
}

// harmlessStatements counts the statements of Remora on a server, and reports the others.
func harmlessStatements(t *testing.T, ctx context.Context, s *lab.Server) (read int) {
	t.Helper()
	rows, err := s.DB().QueryContext(ctx, "SELECT CONVERT(argument USING utf8), COUNT(*) FROM mysql.general_log "+
		"WHERE command_type IN ('Query', 'Execute') AND user_host LIKE ? GROUP BY 1", lab.RemoraUser.Name+"%")
	must(t, err)
	defer rows.Close()
	for rows.Next() {
		var text string
		var n int
		must(t, rows.Scan(&text, &n))
		read += n
		for statement := range strings.SplitSeq(text, ";") {
			statement = timeLimit.ReplaceAllString(strings.ToLower(strings.TrimSpace(statement)), "")
			starts := func(with string) bool { return strings.HasPrefix(statement, with) }
			if statement != "" && !slices.ContainsFunc(harmless, starts) {
				t.Errorf("%s executed %d times: %s", s.Name, n, statement)
			}
		}
	}
	must(t, rows.Err())
	return read
}

// configurations returns all tables of each proxy, and the keys of Consul.
func configurations(t *testing.T, ctx context.Context, f *fleet.Fleet) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, p := range f.Proxies {
		tables := table(t, ctx, p, "SELECT name FROM sqlite_master WHERE type='table' ORDER BY name")
		all[p.Name] = tables
		for name := range strings.FieldsSeq(tables) {
			if strings.HasPrefix(name, "mysql_") || strings.HasPrefix(name, "runtime_") || name == "global_variables" {
				all[p.Name+" "+name] = table(t, ctx, p, "SELECT * FROM "+name)
			}
		}
	}
	status, keys, err := f.Consul.Call(ctx, http.MethodGet, "/v1/kv/?recurse", "")
	must(t, err)
	all["consul"] = fmt.Sprint(status, keys)
	return all
}

// table returns the sorted rows of a query in the admin interface. SHUNNED is ProxySQL's own state
// of a server that is down.
func table(t *testing.T, ctx context.Context, p *lab.Proxy, query string) string {
	t.Helper()
	rows, err := p.Admin().QueryContext(ctx, query)
	must(t, err)
	defer rows.Close()
	names, err := rows.Columns()
	must(t, err)
	var lines []string
	for rows.Next() {
		cells, into := make([][]byte, len(names)), make([]any, len(names))
		for i := range cells {
			into[i] = &cells[i]
		}
		must(t, rows.Scan(into...))
		line := make([]string, len(cells))
		for i, c := range cells {
			line[i] = strings.Replace(string(c), "SHUNNED", "ONLINE", 1)
		}
		lines = append(lines, strings.Join(line, " "))
	}
	must(t, rows.Err())
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func unchanged(t *testing.T, ctx context.Context, f *fleet.Fleet, before map[string]string) {
	t.Helper()
	for name, now := range configurations(t, ctx, f) {
		if now != before[name] {
			t.Errorf("%s was\n%s\nand is\n%s", name, before[name], now)
		}
	}
}

// promote is what another tool does after the death of a primary.
func promote(t *testing.T, ctx context.Context, f *fleet.Fleet, old, primary *lab.Server) {
	t.Helper()
	must(t, primary.StopReplication(ctx))
	must(t, primary.Exec(ctx, "RESET REPLICA ALL"))
	must(t, primary.SetWritable(ctx, true))
	// After a kill, MariaDB 10.11 sometimes crashes at the next start while it logs to a table.
	eventually(t, ctx, old.Name+" to start", func() (bool, string) {
		err := old.Start(ctx)
		return err == nil, fmt.Sprint(err)
	})
	must(t, old.SetWritable(ctx, false))
	for _, s := range f.DB.Servers {
		if s != primary {
			must(t, s.Replicate(ctx, primary, 0))
		}
	}
	for _, p := range f.Proxies {
		statements := []string{"DELETE FROM mysql_servers"}
		for _, r := range fleet.Routed(primary, f.DB.Servers) {
			host, port, _ := strings.Cut(r.Addr, ":")
			statements = append(statements, fmt.Sprintf(
				"INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (%d, '%s', %s)", r.Hostgroup, host, port))
		}
		for _, s := range append(statements, "LOAD MYSQL SERVERS TO RUNTIME") {
			_, err := p.Admin().ExecContext(ctx, s)
			must(t, err)
		}
	}
}
