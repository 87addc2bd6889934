package sidecar

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/process"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// daemon is a ProxySQL as its packages run it: a parent process ("angel") starts ProxySQL and
// restarts it when it ends.
type daemon struct {
	admin, clients, pidFile string
}

// startDaemon needs the real ProxySQL, because the stand-in has no angel process.
func startDaemon(t *testing.T, l *lab.Lab) daemon {
	t.Helper()
	path, _, err := lab.ProxySQL(t.Context())
	lab.Must(t, err)
	if path == "" {
		suite.Unavailable(t, "the real ProxySQL")
	}
	admin, err1 := l.Addr()
	clients, err2 := l.Addr()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	config := fmt.Sprintf(`admin_variables={ admin_credentials="%s:%s" mysql_ifaces="%s" }
mysql_variables={ threads=2 interfaces="%s" monitor_enabled=false query_retries_on_failure=0 connect_timeout_server_max=1000 }
mysql_users=( { username="%s" password="%s" default_hostgroup=10 } )
`, lab.AdminUser.Name, lab.AdminUser.Password, admin, clients, lab.AppUser.Name, lab.AppUser.Password)
	file := filepath.Join(dir, "proxysql.cnf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	d := daemon{admin, clients, filepath.Join(dir, "proxysql.pid")}
	out, err := exec.Command(path, "--initial", "--no-version-check", "-D", dir, "-c", file).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Cleanup(func() {
		if p, err := process.Read(fake.ReadPID(t, d.pidFile)); err == nil && !p.Ended {
			if _, err := d.stop(t); err != nil {
				t.Error(err)
			}
		}
	})
	fake.Await(t, "the daemon", func() bool { return d.child(t) != 0 && d.serves() })
	return d
}

// child returns the process ID of the ProxySQL that the angel started; 0 if there is none.
func (d daemon) child(t *testing.T) int {
	t.Helper()
	if _, err := os.Stat(d.pidFile); err != nil {
		return 0
	}
	list := process.Children(fake.ReadPID(t, d.pidFile), "proxysql")
	if len(list) != 1 {
		return 0
	}
	return list[0]
}

// serves reports whether the admin interface answers.
func (d daemon) serves() bool {
	rows, err := d.query("SELECT 1")
	return err == nil && len(rows) == 1
}

// query reads one column from the admin interface.
func (d daemon) query(q string) (rows []string, err error) {
	db := open(d.admin, lab.AdminUser, "")
	defer db.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	found, err := db.QueryContext(ctx, q)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for found.Next() {
		var s string
		if err := found.Scan(&s); err != nil {
			return nil, err
		}
		rows = append(rows, s)
	}
	return rows, found.Err()
}

func open(addr string, u lab.User, database string) *sql.DB {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd, cfg.DBName, cfg.Logger = "tcp", addr, u.Name, u.Password, database,
		&mysql.NopLogger{}
	cfg.InterpolateParams = true
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		panic(err) // a mistake in the test itself
	}
	return sql.OpenDB(connector)
}

// kill kills ProxySQL but not the angel, like a crash.
func (d daemon) kill(t *testing.T) (old int) {
	t.Helper()
	old = d.child(t)
	if old == 0 {
		t.Fatal("no ProxySQL runs")
	}
	if err := syscall.Kill(old, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	return old
}

// again waits until the angel has started a new ProxySQL that answers.
func (d daemon) again(t *testing.T, old int) {
	t.Helper()
	fake.Await(t, "another ProxySQL", func() bool { now := d.child(t); return now != 0 && now != old && d.serves() })
}

// write inserts a row through the proxy on a new connection.
func (d daemon) write() error {
	db := open(d.clients, lab.AppUser, "lab")
	defer db.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	_, err := db.ExecContext(ctx, "INSERT INTO t VALUES (NULL)")
	return err
}

// After a restart by the angel, ProxySQL loads its configuration from disk within a second. It must
// not forward writes before the sidecar has applied the current epoch, or while the sidecar has no
// lease.
func TestAProxyThatItsAngelRestartsRoutesNothingByItself(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	s, err := l.Server(t.Context(), lab.ServerOptions{Name: "db", Writable: true})
	lab.Must(t, err)
	for _, st := range []string{"CREATE DATABASE lab", "CREATE TABLE lab.t (id INT PRIMARY KEY AUTO_INCREMENT)"} {
		if err := s.Exec(t.Context(), st); err != nil {
			t.Fatal(err)
		}
	}
	d := startDaemon(t, l)
	f := newFollower()
	f.Settings.ProxySQL.Timeout = topology.Duration(5 * time.Second) // a busy host must not look like a hung proxy
	f.Ports.Proxy = proxysql.New(proxysql.Config{Addr: d.admin, User: lab.AdminUser.Name,
		Password: lab.AdminUser.Password, Timeout: 5 * time.Second},
		slog.New(slog.DiscardHandler), func() {
			select {
			case f.broke <- struct{}{}:
			default:
			}
		})
	f.build()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	writer := topology.MustParseAddr(s.Addr)
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{writer, fake.B}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: writer}})
	rows := func() (n int) {
		if err := s.DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM lab.t").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	applied := func(mode topology.Mode) bool {
		p := f.Local.States.All()["main"]
		return p.Mode == mode && p.Epoch == f.raft.State().Clusters["main"].Desired().Epoch && p.Error == ""
	}
	fake.Await(t, "the first write", func() bool { return applied(topology.Open) && d.write() == nil })
	fake.Await(t, "the disk copy", func() bool {
		onDisk, err := d.query("SELECT status FROM disk.mysql_servers WHERE hostgroup_id = 10")
		open, err2 := d.query("SELECT status FROM disk.mysql_servers WHERE hostgroup_id = 10 AND status <> 'OFFLINE_HARD'")
		return err == nil && err2 == nil && len(onDisk) > 0 && len(open) == 0
	})

	began := time.Now()
	d.again(t, d.kill(t))
	fake.Await(t, "writes after a restart", func() bool { return d.write() == nil })
	t.Logf("killed under a lease: writes go on after %s", time.Since(began).Round(time.Millisecond))

	// The epoch changes while ProxySQL is down.
	before := rows()
	old := d.kill(t)
	f.raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{
		Intent: model.Intent{ID: "i1", Cluster: "main", Kind: model.KindFailover, From: writer, To: fake.B,
			Deadline: time.Now().Add(time.Hour)},
		Expect: f.raft.State().Clusters["main"].Route.Epoch,
	}})
	for range 3 { // before ProxySQL answers, while the sidecar applies the route, and afterwards
		if d.write() == nil {
			t.Error("a write passed after the intent was committed")
		}
	}
	d.again(t, old)
	fake.Await(t, "the intent's epoch", func() bool { return applied(topology.Fenced) })
	if d.write() == nil || rows() != before {
		t.Errorf("%d rows became %d", before, rows())
	}
	f.raft.MustApply(t, ledger.Command{Conclude: &ledger.Conclude{Cluster: "main", IntentID: "i1",
		Outcome: model.RolledBack, To: writer}})
	fake.Await(t, "writes after the roll-back", func() bool { return applied(topology.Open) && d.write() == nil })

	// Without a lease nothing may set the writer hostgroup online again.
	f.peer.Set(false)
	fake.Await(t, "the fence", func() bool {
		return f.Local.States.All()["main"].Mode == topology.Fenced &&
			d.write() != nil
	})
	before = rows()
	old = d.kill(t)
	for range 2 {
		if d.write() == nil {
			t.Error("a write passed without a lease")
		}
	}
	d.again(t, old)
	if d.write() == nil || rows() != before {
		t.Errorf("%d rows became %d", before, rows())
	}
	f.peer.Set(true)
	fake.Await(t, "writes under the next lease", func() bool { return d.write() == nil })
}

// A lost ledger has left a higher epoch in the proxy, and a writer that is not the primary.
func TestAProxyWithTheWriterOfALostLedgerIsFenced(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	s, err := l.Server(t.Context(), lab.ServerOptions{Name: "db", Writable: true})
	lab.Must(t, err)
	lab.Must(t, s.Exec(t.Context(), "CREATE DATABASE lab", "CREATE TABLE lab.t (id INT PRIMARY KEY AUTO_INCREMENT)"))
	p, err := l.Proxy(t.Context(), lab.ProxyOptions{Name: "proxy",
		Variables: map[string]string{"mysql-connect_timeout_server_max": "1000"}})
	lab.Must(t, err)
	admin := proxysql.New(proxysql.Config{Addr: p.AdminAddr, User: lab.AdminUser.Name,
		Password: lab.AdminUser.Password, Timeout: 5 * time.Second}, nil, nil)
	f := newFollower()
	_, err = admin.Apply(t.Context(), topology.Route{Cluster: "main", Epoch: 400, Writer: topology.MustParseAddr(s.Addr),
		Mode: topology.Open}, f.Settings.Clusters["main"].Hostgroups)
	lab.Must(t, err)
	db := open(p.ClientAddr, lab.AppUser, "lab")
	defer db.Close()
	tx, err := db.BeginTx(t.Context(), nil)
	lab.Must(t, err)
	_, err = tx.ExecContext(t.Context(), "INSERT INTO t VALUES (NULL)")
	lab.Must(t, err)

	f.Settings.ProxySQL.Timeout = topology.Duration(5 * time.Second)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	lab.Must(t, err)
	defer log.Close()
	f.Ports.Proxy, f.Log = admin, slog.New(slog.NewTextHandler(log, nil))
	f.build()
	f.Lease.Inherit(f.Ports.Clock().Boot + time.Hour) // a missing lease would fence it too
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.Run(ctx) }()
	defer func() {
		stop()
		lab.Must(t, <-ended)
	}()
	f.routed(t)
	fake.Await(t, "a fence that is explained", func() bool {
		logged, _ := os.ReadFile(log.Name())
		return f.Local.States.Of("main").Mode == topology.Fenced &&
			regexp.MustCompile(`"proxy fenced".*epoch 400.* writer=`+s.Addr).Match(logged)
	})
	if tx.Commit() == nil {
		t.Error("the open transaction was committed")
	}
	if (daemon{clients: p.ClientAddr}).write() == nil {
		t.Error("a new write passed")
	}
}

// If ProxySQL is frozen when a failover begins, the sidecar kills it and reports the epoch to the
// leader. Then the failover can continue.
func TestAFailoverGoesOnPastAFrozenProxy(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	d := startDaemon(t, l)
	f := newFollower()
	cutoff, err := proxy.NewCutoff([]config.Cutoff{{Method: config.Stop, PIDFile: d.pidFile,
		Timeout: topology.Duration(10 * time.Second)}}, d.admin, "", f.Log)
	lab.Must(t, err)
	f.Ports.Cutoff = cutoff
	f.Ports.Proxy = proxysql.New(proxysql.Config{Addr: d.admin, User: lab.AdminUser.Name,
		Password: lab.AdminUser.Password}, nil, nil)
	f.build()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	f.routed(t)
	told := func() topology.Proxy { return f.Local.States.All()["main"] }
	fake.Await(t, "the route", func() bool { return told().Mode == topology.Open && told().Epoch > 0 })
	child := d.child(t)
	if err := syscall.Kill(child, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	f.begin(t, model.KindFailover)
	epoch := f.raft.State().Clusters["main"].Intent.Epoch
	fake.Await(t, "the fence", func() bool { return told().Satisfies(epoch) })
	if p := told(); p.CutoffMethod != "stopped" || p.Epoch >= epoch {
		t.Errorf("the leader is told %+v", p)
	}
	if p, err := process.Read(child); err == nil && !p.Ended {
		t.Errorf("it runs: %+v", p)
	}
	fake.Await(t, "the end to be seen", func() bool { return told().ProcessEnded && told().Satisfies(epoch) })
}

// A frozen ProxySQL forwards nothing, but it would continue with all its sessions as soon as it
// runs again. So the sidecar kills both ProxySQL and its angel.
func TestAFrozenProxyIsStoppedWithItsAngel(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	d := startDaemon(t, l)
	child := d.child(t)
	if err := syscall.Kill(child, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	cut, err := d.stop(t)
	if err != nil || cut.Method != "stopped" {
		t.Fatalf("%+v, %v", cut, err)
	}
	if p, err := process.Read(child); err == nil && !p.Ended {
		t.Errorf("%+v", p)
	}
	if d.serves() || d.child(t) != 0 {
		t.Error("it serves, or the angel has started another one")
	}
}

// stop cuts the proxy off by killing its processes.
func (d daemon) stop(t *testing.T) (proxy.CutoffResult, error) {
	t.Helper()
	methods := []config.Cutoff{{Method: config.Stop, PIDFile: d.pidFile, Timeout: topology.Duration(10 * time.Second)}}
	l, err := proxy.NewCutoff(methods, "127.0.0.1:1", "", slog.New(slog.DiscardHandler))
	lab.Must(t, err)
	return l.Disconnect(context.Background(), "main", nil)
}
