package proxysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/test/lab"
)

// Each test has a subtest for the stand-in and one for the ProxySQL in PROXYSQL_BIN or PATH. All
// tests share one proxy of each kind.

func TestMain(m *testing.M) {
	code := m.Run()
	shared.Lock()
	if shared.lab != nil {
		if err := shared.lab.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

var shared struct {
	sync.Mutex
	lab     *lab.Lab
	proxies map[bool]func() (*lab.Proxy, error) // key: whether it is the stand-in
}

// within returns a context that limits the waiting time of a test. The limit is much longer than
// necessary.
func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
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
	for _, standIn := range kinds(t) {
		p := sharedProxy(t, standIn)
		t.Run(p.Kind(), func(t *testing.T) {
			reset(t, p)
			test(t, newBench(t, p))
		})
	}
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

func sharedLab(t testing.TB) *lab.Lab {
	t.Helper()
	if shared.lab == nil {
		l, err := lab.New(context.Background(), lab.Options{})
		must(t, err)
		shared.lab, shared.proxies = l, map[bool]func() (*lab.Proxy, error){}
	}
	return shared.lab
}

func sharedProxy(t testing.TB, standIn bool) *lab.Proxy {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	l := sharedLab(t)
	if shared.proxies[standIn] == nil {
		shared.proxies[standIn] = sync.OnceValues(func() (*lab.Proxy, error) {
			p, err := l.Proxy(within(t), lab.ProxyOptions{Name: fmt.Sprintf("proxy-%t", standIn), StandIn: standIn})
			if err == nil {
				initialVariables.Store(p, variables(t, p))
			}
			return p, err
		})
	}
	p, err := shared.proxies[standIn]()
	must(t, err)
	return p
}

// initialVariables contains the result of variables for each shared proxy, from its start.
var initialVariables sync.Map

// variables returns the global variables of a proxy by name.
func variables(t testing.TB, p *lab.Proxy) map[string]string {
	t.Helper()
	rows, err := p.Admin().QueryContext(within(t), "SELECT variable_name, variable_value FROM global_variables")
	must(t, err)
	defer rows.Close()
	all := map[string]string{}
	for rows.Next() {
		var name, value string
		must(t, rows.Scan(&name, &value))
		all[name] = value
	}
	must(t, rows.Err())
	return all
}

// restoreVariables reverts the variables that an earlier test has changed.
func restoreVariables(t testing.TB, p *lab.Proxy) {
	t.Helper()
	initial, isShared := initialVariables.Load(p)
	if !isShared {
		return
	}
	for name, value := range variables(t, p) {
		if want, known := initial.(map[string]string)[name]; known && want != value {
			module, _, _ := strings.Cut(strings.ToUpper(name), "-")
			sqlExec(t, p, fmt.Sprintf("UPDATE global_variables SET variable_value='%s' WHERE variable_name='%s'", want, name),
				"LOAD "+module+" VARIABLES TO RUNTIME", "SAVE "+module+" VARIABLES TO DISK")
		}
	}
}

func reset(t testing.TB, p *lab.Proxy) {
	t.Helper()
	restoreVariables(t, p)
	for _, st := range []string{"DROP TABLE IF EXISTS remora_epoch", "DELETE FROM mysql_servers",
		"DELETE FROM disk.mysql_servers",
		"DELETE FROM mysql_hostgroup_attributes", "DELETE FROM disk.mysql_hostgroup_attributes",
		"DELETE FROM mysql_replication_hostgroups", "DELETE FROM disk.mysql_replication_hostgroups",
		"DELETE FROM mysql_galera_hostgroups", "DELETE FROM proxysql_servers",
		"LOAD MYSQL SERVERS TO RUNTIME", "LOAD PROXYSQL SERVERS TO RUNTIME"} {
		sqlExec(t, p, st)
	}
	// A session of the last test may still wait for a writer, and would use that of the next one.
	eventually(t, "no sessions", func() (bool, string) {
		ids := table(t, p, "SELECT SessionID FROM stats_mysql_processlist")
		for _, id := range strings.Fields(ids) {
			_, _ = p.Admin().ExecContext(within(t), "KILL CONNECTION "+id) // it may have ended
		}
		return ids == "", ids
	})
}

func newBench(t testing.TB, p *lab.Proxy) *bench {
	t.Helper()
	b := &bench{Proxy: p, breaks: make(chan struct{}, 16)}
	b.admin = New(Config{Addr: p.AdminAddr, User: lab.AdminUser.Name, Password: lab.AdminUser.Password},
		slog.New(slog.DiscardHandler), func() { b.breaks <- struct{}{} })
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
		Instances: []topology.Addr{"db1:3306", "db2:3306", "db3:3306"}}
	for _, a := range r.Instances {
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
