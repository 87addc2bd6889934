package proxysql

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// Each test has a subtest for the stand-in and one for the ProxySQL in PROXYSQL_BIN or PATH. Each
// subtest has its own proxy.

var pool lab.Pool

func TestMain(m *testing.M) {
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" && !suite.IsLong() {
		_ = seed.Set("1") // 0 stands for a random one
	}
	code := m.Run()
	if err := errors.Join(pool.Close(), goleak.Find()); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// testLimit is long enough for any wait on a busy machine.
const testLimit = time.Minute

// within returns a context that limits the waiting time of a test.
func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testLimit)
	t.Cleanup(cancel)
	return ctx
}

func must(t testing.TB, err error) {
	t.Helper()
	lab.Must(t, err)
}

// bench is a ProxySQL with an Admin.
type bench struct {
	*lab.Proxy
	admin  *Admin
	breaks chan struct{} // receives a value for each broken connection
}

// onProxies runs a test with each kind of ProxySQL. Each one starts without servers and without
// data of Remora.
func onProxies(t *testing.T, test func(t *testing.T, b *bench)) {
	t.Helper()
	runParallel(t)
	for _, standIn := range kinds(t) {
		name := "ProxySQL"
		if standIn {
			name = lab.StandIn
		}
		t.Run(name, func(t *testing.T) {
			test(t, newBench(t, startProxy(t, standIn)))
		})
	}
}

// onRealProxy runs a test of something that the stand-in does not have.
func onRealProxy(t *testing.T, test func(t *testing.T, b *bench)) {
	t.Helper()
	if hasOnlyStandIn := len(kinds(t)) == 1; hasOnlyStandIn {
		suite.Unavailable(t, "the real ProxySQL")
	}
	runParallel(t)
	test(t, newBench(t, startProxy(t, false)))
}

var parallelTests sync.Map

// runParallel is t.Parallel, but several helpers of a test may call it.
func runParallel(t *testing.T) {
	if _, again := parallelTests.LoadOrStore(t, true); !again {
		t.Parallel()
	}
}

// database borrows a writable server with the table lab.writes.
func database(t *testing.T) *lab.Server {
	t.Helper()
	runParallel(t)
	return pool.Topology(t, lab.Spec{Servers: 1}).Primary()
}

func kinds(t testing.TB) []bool {
	t.Helper()
	path, _, err := lab.ProxySQL(within(t))
	must(t, err)
	if path == "" {
		return []bool{true}
	}
	return []bool{true, false}
}

func startProxy(t testing.TB, standIn bool) *lab.Proxy {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // the first start compiles the stand-in
	defer cancel()
	p, err := lab.ForTest(t, lab.Options{}).Proxy(ctx, lab.ProxyOptions{Name: "proxy", StandIn: standIn})
	must(t, err)
	return p
}

// reset removes the servers and the data of Remora.
func reset(t testing.TB, p *lab.Proxy) {
	t.Helper()
	for _, st := range []string{"DROP TABLE IF EXISTS remora_epoch", "DELETE FROM mysql_servers",
		"DELETE FROM disk.mysql_servers",
		"DELETE FROM mysql_hostgroup_attributes", "DELETE FROM disk.mysql_hostgroup_attributes",
		"DELETE FROM mysql_replication_hostgroups", "DELETE FROM disk.mysql_replication_hostgroups",
		"DELETE FROM mysql_galera_hostgroups", "DELETE FROM proxysql_servers",
		"LOAD MYSQL SERVERS TO RUNTIME", "LOAD PROXYSQL SERVERS TO RUNTIME"} {
		sqlExec(t, p, st)
	}
}

func newBench(t testing.TB, p *lab.Proxy) *bench {
	t.Helper()
	b := &bench{Proxy: p, breaks: make(chan struct{}, 16)}
	b.admin = New(Config{Addr: p.AdminAddr, User: lab.AdminUser.Name, Password: lab.AdminUser.Password,
		Timeout: testLimit}, slog.New(slog.DiscardHandler), func() { b.breaks <- struct{}{} })
	t.Cleanup(b.admin.Close)
	return b
}

func sqlExec(t testing.TB, p *lab.Proxy, statements ...string) {
	t.Helper()
	for _, st := range statements {
		if _, err := p.Admin().ExecContext(within(t), st); err != nil {
			t.Fatalf("%s: %v", st, err)
		}
	}
}

// table returns a table as text, with one line per row.
func table(t testing.TB, p *lab.Proxy, query string) string {
	t.Helper()
	rows, err := p.Admin().QueryContext(within(t), query)
	must(t, err)
	defer func() { must(t, rows.Close()) }()
	names, err := rows.Columns()
	must(t, err)
	var lines []string
	for rows.Next() {
		cells := make([]any, len(names))
		for i := range cells {
			cells[i] = new(string)
		}
		must(t, rows.Scan(cells...))
		line := make([]string, len(cells))
		for i, c := range cells {
			line[i] = *c.(*string)
		}
		lines = append(lines, strings.Join(line, " "))
	}
	must(t, rows.Err())
	return strings.Join(lines, "\n")
}

// servers lists the hostgroups from 10 in a table: "10 db1 ONLINE".
func servers(t testing.TB, p *lab.Proxy, from string) string {
	t.Helper()
	return table(t, p, "SELECT hostgroup_id, hostname, status FROM "+from+" WHERE status <> 'OFFLINE_HARD' ORDER BY 1, 2")
}

func eventually(t testing.TB, what string, fn func() (bool, string)) {
	t.Helper()
	must(t, lab.Eventually(within(t), what, 2*time.Millisecond, fn))
}

func wantErr(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}

func wantText(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

var (
	tens = Hostgroups{Writer: 10, Reader: 11}
	ours = subject{"main", tens}
)

// route returns a route of the cluster main with db1, db2 and db3. All except the writer are
// readers.
func route(epoch uint64, writer topology.Addr, mode topology.Mode) topology.Route {
	r := topology.Route{Cluster: "main", Epoch: epoch, Writer: writer, Mode: mode,
		Servers: []topology.Addr{"db1:3306", "db2:3306", "db3:3306"}}
	for _, a := range r.Servers {
		if a != writer {
			r.Readers = append(r.Readers, topology.Reader{Addr: a, Weight: 3})
		}
	}
	return r
}

func (b *bench) apply(t testing.TB, r topology.Route) topology.Proxy {
	t.Helper()
	p, err := b.admin.Apply(within(t), r, tens)
	if err != nil {
		t.Fatalf("apply: %v", err)
	}
	return p
}

func (b *bench) status(t testing.TB, r topology.Route) topology.Proxy {
	t.Helper()
	p, err := b.admin.Status(within(t), r, tens)
	must(t, err)
	return p
}
