package proxysql

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

func TestAFenceClosesTheWriter(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		must(t, b.admin.Fence(within(t), "main", tens, false))
		wantText(t, "soft", servers(t, b.Proxy, "runtime_mysql_servers"),
			strings.Replace(openDB1, "10 db1 ONLINE", "10 db1 OFFLINE_SOFT", 1))
		if p := b.status(t, r); p.Epoch != 0 || p.Mode != topology.Paused || p.Writer != "db1:3306" {
			t.Errorf("soft: %+v", p)
		}
		must(t, b.admin.Fence(within(t), "main", tens, true))
		if p := b.status(t, r); p.Epoch != 0 || p.Mode != topology.Fenced || p.Writer != "" {
			t.Errorf("hard: %+v", p)
		}
		must(t, b.admin.Fence(within(t), "main", tens, false)) // a soft fence must not weaken a hard one
		if p := b.status(t, r); p.Mode != topology.Fenced {
			t.Errorf("soft after hard: %+v", p)
		}
		if p := b.apply(t, r); p.Epoch != 5 || p.Mode != topology.Open || len(p.Drift) > 0 {
			t.Errorf("opened again: %+v", p)
		}
		_, err := b.admin.Apply(within(t), route(4, "db2:3306", topology.Open), tens)
		wantErr(t, err, ErrStaleEpoch)
	})
}

// A ProxySQL without a route uses the rows on its disk. Fencing it must work in spite of any other
// problem.
func TestAFenceIsAlwaysCarriedOut(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		open := func() {
			sqlExec(t, b.Proxy, "DELETE FROM mysql_servers",
				"INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (10, 'db1', 3306), (10, 'db9', 3306), (11, 'db2', 3306)",
				"LOAD MYSQL SERVERS TO RUNTIME")
		}
		fenced := func(when string) {
			t.Helper()
			must(t, b.admin.Fence(within(t), "main", tens, true))
			wantText(t, when, servers(t, b.Proxy, "runtime_mysql_servers"), "11 db2 ONLINE")
		}
		open()
		fenced("without our table")
		open()
		sqlExec(t, b.Proxy, "INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup) VALUES (10, 11)",
			"LOAD MYSQL SERVERS TO RUNTIME")
		fenced("in a conflict")
		open()
		sqlExec(t, b.Proxy, "DELETE FROM mysql_servers")
		fenced2 := servers(t, b.Proxy, "runtime_mysql_servers")
		if !strings.Contains(fenced2, "10 db1 ONLINE") {
			t.Fatalf("runtime is closed already: %s", fenced2)
		}
		must(t, b.admin.Fence(within(t), "main", tens, true))
		wantText(t, "rows gone from memory", servers(t, b.Proxy, "runtime_mysql_servers"), "")
		open()
		sqlExec(t, b.Proxy, "DROP TABLE remora_epoch", "CREATE TABLE remora_epoch (x INT)")
		if err := b.admin.Fence(within(t), "main", tens, true); err == nil {
			t.Error("a broken table was not reported")
		}
		_, err := b.admin.Apply(within(t), route(5, "db1:3306", topology.Open), tens)
		wantErr(t, err, ErrRefused)
		wantText(t, "with a broken table", servers(t, b.Proxy, "runtime_mysql_servers"), "11 db2 ONLINE")
	})
}

func TestARestartIsNoticedAtOnceAndComesBackFenced(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		p := b.Proxy
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		sqlExec(t, p, "INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (50, 'other', 3306)",
			"SAVE MYSQL SERVERS TO DISK") // an operator saves an open writer
		wantText(t, "an operator's disk", servers(t, p, "disk.mysql_servers"), openDB1+"\n50 other ONLINE")
		must(t, b.admin.Save(within(t), tens))
		wantText(t, "disk", servers(t, p, "disk.mysql_servers"), strings.TrimPrefix(openDB1, "10 db1 ONLINE\n")+
			"\n50 other ONLINE")

		must(t, p.Kill())
		select {
		case <-b.breaks:
		case <-within(t).Done():
			t.Fatal("the break was not noticed")
		}
		if _, err := b.admin.Status(within(t), r, tens); err != nil {
			wantErr(t, err, ErrUnreachable)
			wantErr(t, err, syscall.ECONNREFUSED) // distinguishes a ProxySQL that has ended from one that hangs
		} else {
			t.Error("the status of a dead proxy")
		}
		must(t, p.Start(within(t)))
		if got := b.status(t, r); got.Epoch != 0 || got.Mode != topology.Fenced || got.Error == "" {
			t.Errorf("restarted: %+v", got)
		}
		wantText(t, "runtime", servers(t, p, "runtime_mysql_servers"), strings.TrimPrefix(openDB1, "10 db1 ONLINE\n")+
			"\n50 other ONLINE")
		if got := b.apply(t, r); got.Epoch != 5 || got.Writer != "db1:3306" || len(got.Drift) > 0 {
			t.Errorf("applied again: %+v", got)
		}
		if n := len(b.breaks); n > 0 {
			t.Errorf("%d more breaks", n)
		}
	})
}

// A row that is missing in memory must not come back from the disk as a writer.
func TestTheDiskIsFencedToo(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy,
			"INSERT INTO disk.mysql_servers (hostgroup_id, hostname, port) VALUES (10, 'old', 3306), (50, 'other', 3306)")
		b.apply(t, route(5, "db1:3306", topology.Open))
		must(t, b.admin.Save(within(t), tens))
		wantText(t, "disk", servers(t, b.Proxy, "disk.mysql_servers"), strings.TrimPrefix(openDB1, "10 db1 ONLINE\n")+
			"\n50 other ONLINE")
		wantText(t, "limit", table(t, b.Proxy,
			"SELECT max_num_online_servers FROM disk.mysql_hostgroup_attributes WHERE hostgroup_id=10"), "1")
		must(t, b.admin.Save(within(t), tens))
		heavier := route(6, "db1:3306", topology.Open)
		heavier.Readers[0].Weight = 8
		b.apply(t, heavier)
		must(t, b.admin.Save(within(t), tens))
		wantText(t, "a changed weight", table(t, b.Proxy, "SELECT hostname FROM disk.mysql_servers WHERE weight=8"), "db2")
	})
}

// A missing table stands for a full disk. Only a disk that is shown to have no writer is harmless.
func TestAFailedSaveSaysWhetherTheDiskHasAWriter(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(5, "db1:3306", topology.Open))
		sqlExec(t, b.Proxy, "ALTER TABLE disk."+attributesTable+" RENAME TO away")
		defer sqlExec(t, b.Proxy, "ALTER TABLE disk.away RENAME TO "+attributesTable)
		if err := b.admin.Save(within(t), tens); !errors.Is(err, ErrOnlyOutdated) {
			t.Errorf("without a writer on the disk: %v", err)
		}
		sqlExec(t, b.Proxy, "INSERT INTO disk.mysql_servers (hostgroup_id, hostname, port) VALUES (10, 'old', 3306)")
		if err := b.admin.Save(within(t), tens); err == nil || errors.Is(err, ErrOnlyOutdated) {
			t.Errorf("with a writer on the disk: %v", err)
		}
	})
}

// If the admin interface accepts the connection but never answers, a call ends at its deadline, and
// a fence after one retry.
func TestAHungAdminIsBounded(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { must(t, listener.Close()) }()
	admin := New(Config{Addr: listener.Addr().String(), User: "admin", Password: "secret", Timeout: 50 * time.Millisecond},
		nil, nil)
	defer admin.Close()
	ctx := t.Context() // without a deadline
	for name, do := range map[string]func() error{
		"apply":  func() error { _, err := admin.Apply(ctx, route(1, "db1:3306", topology.Open), tens); return err },
		"status": func() error { _, err := admin.Status(ctx, route(1, "db1:3306", topology.Open), tens); return err },
		"fence":  func() error { return admin.Fence(ctx, "main", tens, true) },
	} {
		start := time.Now()
		err := do()
		wantErr(t, err, ErrUnreachable)
		suite.Within(t, name, time.Since(start), 10*time.Second)
		if text := err.Error(); strings.Contains(text, "secret") || !strings.Contains(text, "connect") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// If ProxySQL is frozen, a call fails at its deadline, and the error names the statement. When
// ProxySQL continues, the Admin makes a new connection.
func TestAFrozenProxy(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		admin := New(Config{Addr: b.AdminAddr, User: lab.AdminUser.Name, Password: lab.AdminUser.Password,
			Timeout: 500 * time.Millisecond}, nil, nil)
		defer admin.Close()
		eventually(t, "a connection", func() (bool, string) { // a busy machine can exceed the timeout too
			_, err := admin.Status(within(t), r, tens)
			return err == nil, fmt.Sprint(err)
		})
		must(t, b.Freeze())
		_, err := admin.Apply(within(t), route(6, "db2:3306", topology.Open), tens)
		wantErr(t, err, ErrUnreachable)
		wantErr(t, err, context.DeadlineExceeded)
		if !strings.Contains(err.Error(), "read servers") {
			t.Errorf("error: %v", err)
		}
		must(t, b.Thaw())
		eventually(t, "an answer", func() (bool, string) {
			p, err := admin.Status(within(t), r, tens)
			if err != nil {
				return false, err.Error()
			}
			return p.Epoch == 5, p.Error
		})
	})
}

// TestSessions tests which sessions a pause and a fence end, with real servers and clients.
func TestSessions(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		writer := topology.MustParseAddr(s.Addr)
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: writer, Mode: topology.Open}
		b.apply(t, r)
		idle, busy := openClient(t, b), openClient(t, b)
		idle.exec(t, "SELECT 1")
		busy.exec(t, "BEGIN")
		busy.exec(t, "SELECT 1")

		r.Epoch, r.Mode = 2, topology.Paused
		if p := b.apply(t, r); p.Mode != topology.Paused {
			t.Fatalf("paused with a transaction in progress: %+v", p)
		}
		busy.exec(t, "SELECT 2") // continues
		busy.exec(t, "COMMIT")

		r.Epoch, r.Mode = 3, topology.Open
		b.apply(t, r)
		busy.exec(t, "SET @kept = 1") // disables multiplexing for this session
		// ProxySQL lists the session after it has sent the answer.
		eventually(t, "a session keeps its connection", func() (bool, string) {
			kept, err := b.admin.PinnedSessions(within(t))
			must(t, err)
			return len(kept) == 1 && kept[0].User == lab.AppUser.Name && kept[0].Count == 1 &&
				(b.Kind() == lab.StandIn || strings.Contains(kept[0].Reason, "user variable")), fmt.Sprintf("%+v", kept)
		})
		r.Epoch, r.Mode = 4, topology.Fenced
		b.apply(t, r)
		if busy.ping() == nil {
			t.Error("the ended session lives")
		}

		r.Epoch, r.Mode = 5, topology.Open
		b.apply(t, r)
		idle.exec(t, "SELECT 3") // not affected
		busy = openClient(t, b)
		busy.exec(t, "BEGIN")
		busy.exec(t, "SELECT 1")
		r.Epoch, r.Mode = 6, topology.Fenced
		if p := b.apply(t, r); p.Mode != topology.Fenced {
			t.Errorf("fenced: %+v", p)
		}
		if busy.ping() == nil {
			t.Error("a transaction on a fenced writer lives")
		}
		if !slices.Contains([]string{"", writer.Host()}, string(b.status(t, r).Writer)) {
			t.Error("a writer")
		}
	})
}

// Such a session passes packets to an OFFLINE_HARD server until ProxySQL's next maintenance.
func TestAFenceEndsSessionsWithFastForward(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) {
		s := database(t)
		sqlExec(t, b.Proxy, "UPDATE mysql_users SET fast_forward = 1", "LOAD MYSQL USERS TO RUNTIME")
		r := topology.Route{Cluster: "main", Writer: topology.MustParseAddr(s.Addr)}
		for range 5 {
			r.Epoch, r.Mode = r.Epoch+1, topology.Open
			b.apply(t, r)
			client := openClient(t, b)
			client.exec(t, "DO 1")
			r.Epoch, r.Mode = r.Epoch+1, topology.Fenced
			b.apply(t, r)
			if client.ping() == nil {
				t.Fatal("the session lives")
			}
		}
	})
}

func TestAnAdvisoryLockIsListedWhileItsSessionIsBusy(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) { // the simulator does not report the flags of sessions
		s := database(t)
		b.apply(t, topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open})
		migration := openClient(t, b)
		migration.exec(t, "SELECT GET_LOCK('migration', 0)")
		var running sync.WaitGroup
		defer running.Wait()
		holder, err := s.DB().BeginTx(within(t), nil)
		must(t, err)
		defer func() { _ = holder.Rollback() }()
		_, err = holder.ExecContext(within(t), "INSERT INTO lab.writes VALUES (1, 1)")
		must(t, err)
		running.Go(func() { migration.exec(t, "DELETE FROM lab.writes") })
		eventually(t, "the statement runs", func() (bool, string) {
			commands := table(t, b.Proxy, "SELECT command FROM stats_mysql_processlist")
			return strings.Contains(commands, "Query"), commands
		})
		if kept, err := b.admin.PinnedSessions(within(t)); err != nil || len(kept) != 1 || !kept[0].HasLock {
			t.Errorf("%+v, %v", kept, err)
		}
	})
}

func TestAReadOnlyProxyIsAConflict(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) { // the simulator has no read-only mode
		sqlExec(t, b.Proxy, "PROXYSQL READONLY")
		defer sqlExec(t, b.Proxy, "PROXYSQL READWRITE")
		_, err := newBench(t, b.Proxy).admin.Apply(within(t), route(5, "db1:3306", topology.Open), tens)
		wantErr(t, err, ErrConflict)
	})
}

func TestTheAdminInterfaceWorksOverTLS(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) { // the simulator has no TLS
		cfg, isEncrypted := b.admin.cfg, false
		cfg.TLS = &tls.Config{InsecureSkipVerify: true,
			VerifyConnection: func(tls.ConnectionState) error { isEncrypted = true; return nil }}
		b.admin = New(cfg, slog.New(slog.DiscardHandler), func() {})
		defer b.admin.Close()
		if p := b.apply(t, route(5, "db1:3306", topology.Open)); p.Epoch != 5 || !isEncrypted {
			t.Errorf("%+v, encrypted: %t", p, isEncrypted)
		}
	})
}
