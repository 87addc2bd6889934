package proxysql

import (
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// During switchovers no client of ProxySQL sees an error, and the limit of one ONLINE writer does
// not prevent a switchover.
func TestSwitchoversUnderLoad(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	sides := []topology.Addr{topology.Addr(database(t).Addr), topology.Addr(database(t).Addr)} // without replication
	onProxies(t, func(t *testing.T, b *bench) {
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: sides[0], Mode: topology.Open,
			Servers: slices.Sorted(slices.Values(sides))}
		b.apply(t, r)
		load, err := l.Load(within(t),
			lab.LoadOptions{Addrs: []string{b.ClientAddr}, Writers: 16, Pace: 2 * time.Millisecond, Timeout: testLimit})
		must(t, err)
		defer load.Stop()
		const rounds = 20
		var paused []time.Duration
		for i := range rounds {
			from := time.Now()
			r.Epoch, r.Mode = r.Epoch+1, topology.Paused
			b.apply(t, r)
			eventually(t, "no statement in progress", func() (bool, string) {
				n := table(t, b.Proxy, fmt.Sprintf("SELECT SUM(ConnUsed) FROM stats_mysql_connection_pool WHERE hostgroup = %d",
					tens.Writer))
				return n == "0", n
			})
			r.Epoch, r.Mode, r.Writer = r.Epoch+1, topology.Open, sides[(i+1)%2]
			b.apply(t, r)
			paused = append(paused, time.Since(from))
			_, err := load.AwaitWrites(within(t), time.Now())
			must(t, err)
		}
		load.Stop()
		s := load.Snapshot()
		slices.Sort(paused)
		t.Logf("%d switchovers, %d writes: closed for %s at the median, %s at most; %d errors", rounds, s.Acked,
			paused[rounds/2], paused[rounds-1], s.Errors)
		if s.Errors > 0 {
			t.Errorf("%v", load.Window(time.Time{}, time.Now()).Failures)
		}
	})
}

// A server that hangs while it executes statements does not delay the fence or the end of its
// sessions.
func TestAHungServerIsFenced(t *testing.T) {
	l := lab.ForTest(t, lab.Options{})
	onProxies(t, func(t *testing.T, b *bench) {
		s := database(t)
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.Addr(s.Addr), Mode: topology.Open}
		b.apply(t, r)
		load, err := l.Load(within(t), lab.LoadOptions{Addrs: []string{b.ClientAddr}, Writers: 8, Timeout: testLimit})
		must(t, err)
		defer load.Stop()
		must(t, s.Freeze())
		// The writers share the connections to the server, so some may wait for a new one.
		eventually(t, "statements in flight", func() (bool, string) {
			n := table(t, b.Proxy, "SELECT COUNT(*) FROM stats_mysql_processlist WHERE command IN ('Query', 'Connect')")
			sent := table(t, b.Proxy, "SELECT COUNT(*) FROM stats_mysql_processlist WHERE srv_port <> ''")
			return n == "8" && sent != "0", n + " of 8 wait, " + sent + " of them for the server"
		})
		start := time.Now()
		r.Epoch, r.Mode = 2, topology.Fenced
		p := b.apply(t, r)
		t.Logf("fenced, and all sessions ended, in %s", time.Since(start))
		if p.Mode != topology.Fenced || p.Epoch != 2 {
			t.Errorf("%+v", p)
		}
		load.Stop()
		must(t, s.Thaw())
	})
}

// An open transaction keeps its connection, even before its first statement.
func TestAPausedProxyIsDrainedOnlyWithoutConnections(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.Addr(s.Addr), Mode: topology.Open}
		if b.apply(t, r).IsWriterIdle {
			t.Error("an open proxy is drained")
		}
		db, err := sql.Open("mysql", b.DSN(lab.AppUser, "lab"))
		must(t, err)
		defer db.Close()
		tx, err := db.BeginTx(within(t), nil)
		must(t, err)
		r.Epoch, r.Mode = 2, topology.Paused
		p := b.apply(t, r)
		if p.IsWriterIdle || len(p.Attached) != 1 {
			t.Fatalf("during a transaction: drained %v, attached %v", p.IsWriterIdle, p.Attached)
		}
		row, err := s.Row(within(t), fmt.Sprintf("SELECT USER, HOST FROM information_schema.PROCESSLIST "+
			"WHERE HOST LIKE '%%:%d'", p.Attached[0].Port))
		if !p.Attached[0].Is(0, row["USER"], row["HOST"]) {
			t.Errorf("the server does not have the connection %v: %v", p.Attached[0], err)
		}
		must(t, tx.Commit())
		eventually(t, "a drained proxy", func() (bool, string) { return b.apply(t, r).IsWriterIdle, "it is not" })
	})
}

// Remora ends the sessions on an old primary. ProxySQL must not keep such connections, whether the
// pause found the writer drained or not.
func TestAnOldWriterKeepsNoConnections(t *testing.T) {
	runParallel(t)
	for name, isDrained := range map[string]bool{"drained": true, "with a transaction": false} {
		t.Run(name, func(t *testing.T) {
			s := database(t)
			onProxies(t, func(t *testing.T, b *bench) {
				if b.Kind() != lab.StandIn { // its own maintenance must not close the connections
					sqlExec(t, b.Proxy, "SET mysql-ping_interval_server_msec=3600000", "LOAD MYSQL VARIABLES TO RUNTIME")
				}
				r := topology.Route{Cluster: "main", Epoch: 1, Writer: topology.Addr(s.Addr), Mode: topology.Open}
				b.apply(t, r)
				db, err := sql.Open("mysql", b.DSN(lab.AppUser, "lab"))
				must(t, err)
				defer db.Close()
				tx, err := db.BeginTx(within(t), nil)
				must(t, err)
				defer func() { _ = tx.Rollback() }()
				if isDrained {
					must(t, tx.Commit())
				}
				r.Epoch, r.Mode = 2, topology.Paused
				eventually(t, "the pause", func() (bool, string) { return b.apply(t, r).IsWriterIdle == isDrained, name })
				r.Epoch, r.Mode, r.Writer = 3, topology.Open, "db2:3306"
				b.apply(t, r)
				eventually(t, "no connections", func() (bool, string) {
					row, err := s.Row(within(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE USER = '"+
						lab.AppUser.Name+"'")
					return row["n"] == "0", fmt.Sprint(row, err)
				})
			})
		})
	}
}
