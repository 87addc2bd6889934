package fleet_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// attempt is one write. server is the number of the member that has acknowledged an insert, from 1.
type attempt struct {
	sent, done    time.Time
	proxy, server int
	err           error
}

// witness writes through the proxies, and directly to each member. Half of its writes change one
// row.
type witness struct {
	mu              sync.Mutex
	clients, direct []attempt
}

func (w *witness) write(ctx context.Context, db *sql.DB, list *[]attempt, proxy int, statement string) {
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		bounded, cancel := context.WithTimeout(ctx, 40*time.Second)
		a := attempt{sent: time.Now(), proxy: proxy}
		res, err := db.ExecContext(bounded, statement)
		if cancel(); err == nil {
			id, _ := res.LastInsertId()
			a.server = int(id % 10)
		}
		a.done, a.err = time.Now(), err
		w.mu.Lock()
		*list = append(*list, a)
		w.mu.Unlock()
	}
}

func (w *witness) since(began time.Time) (clients, direct []attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isOld := func(a attempt) bool { return a.done.Before(began) }
	return slices.DeleteFunc(slices.Clone(w.clients), isOld), slices.DeleteFunc(slices.Clone(w.direct), isOld)
}

// outcome is what clients have seen of one event.
type outcome struct {
	errors, deadlocks, overlaps int
	// back is when all proxies wrote again after their longest gap, and groupBack when a member did.
	pause, back, groupBack time.Duration
}

func (w *witness) judge(began time.Time) (o outcome) {
	clients, direct := w.since(began)
	last, gap, ends := map[int]time.Time{}, map[int]time.Duration{}, map[int]time.Time{}
	var acked []attempt
	for _, a := range clients {
		if e, ok := errors.AsType[*mysql.MySQLError](a.err); ok && e.Number == 1213 {
			o.deadlocks++
		}
		if a.err != nil {
			o.errors++
			continue
		}
		if since := a.done.Sub(slices.MaxFunc([]time.Time{last[a.proxy], began}, time.Time.Compare)); since > gap[a.proxy] {
			gap[a.proxy], ends[a.proxy] = since, a.done
		}
		last[a.proxy] = a.done
		if a.server == 0 {
			continue
		}
		// A member acknowledges after another one has, and it had done so a moment before.
		if n := len(acked); n > 1 && acked[n-2].server == a.server && acked[n-1].server != a.server &&
			a.sent.After(acked[n-1].done) && a.done.Sub(acked[n-2].done) < time.Second {
			o.overlaps++
		}
		acked = append(acked, a)
	}
	for p := range gap {
		o.pause, o.back = max(o.pause, gap[p]), max(o.back, ends[p].Sub(began))
	}
	previous, longest := began, time.Duration(0)
	for _, a := range slices.DeleteFunc(direct, func(a attempt) bool { return a.err != nil }) {
		if a.done.Sub(previous) > longest {
			longest, o.groupBack = a.done.Sub(previous), a.done.Sub(began)
		}
		previous = a.done
	}
	return o
}

// comparison plays the same events with ProxySQL's own monitor, and with Remora.
type comparison struct {
	*group
	witness
	isNative bool
}

func (c *comparison) onProxies(statements ...string) {
	for _, p := range c.Proxies {
		must(c.t, p.Exec(c.ctx, statements...))
	}
}

// current returns the member that has acknowledged the last insert.
func (c *comparison) current() *lab.Server {
	clients, _ := c.since(time.Time{})
	clients = slices.DeleteFunc(clients, func(a attempt) bool { return a.server == 0 })
	return c.DB.Servers[clients[len(clients)-1].server-1]
}

// calm waits until each proxy has written without an error for some time.
func (c *comparison) calm(d time.Duration) {
	began := time.Now()
	eventually(c.t, c.ctx, "calm writes", func() (bool, string) {
		clients, _ := c.since(time.Now().Add(-d))
		for p := range c.Proxies {
			if len(slices.DeleteFunc(slices.Clone(clients),
				func(a attempt) bool { return a.proxy != p })) < int(d.Seconds())*12 {
				return false, fmt.Sprint("too few writes through proxy ", p+1)
			}
		}
		return time.Since(began) > d && !slices.ContainsFunc(clients, func(a attempt) bool { return a.err != nil }), "errors"
	})
}

func (c *comparison) event(name string, isHarmless bool, do func(writer *lab.Server) error) {
	writer, began := c.current(), time.Now()
	must(c.t, do(writer))
	c.calm(2 * time.Second)
	o := c.judge(began)
	late := ""
	if o.groupBack > 3*time.Second && (strings.HasSuffix(name, "killed") || strings.HasSuffix(name, "freezes")) {
		late = fmt.Sprintf(", %v after the group", (o.back - o.groupBack).Round(10*time.Millisecond))
	}
	monitor := "Remora"
	if c.isNative {
		monitor = "native"
	}
	fmt.Printf("MEASURED %s, %s, %s: longest gap %v%s; %d errors (%d deadlocks); %d writes of a second writer\n", c.kind,
		monitor, name, o.pause.Round(10*time.Millisecond), late,
		o.errors,
		o.deadlocks, o.overlaps)
	if !c.isNative && (o.overlaps > 0 || (isHarmless && o.errors > 0)) {
		clients, _ := c.since(began)
		var errs []error
		for _, a := range clients {
			errs = append(errs, a.err)
		}
		c.t.Errorf("%s: %+v: %v", name, o, errors.Join(errs...))
	}
}

func (c *comparison) play() {
	var away *lab.Server
	returns := func(*lab.Server) error {
		if away.Frozen() {
			must(c.t, away.Kill())
		}
		return errors.Join(away.Start(c.ctx), away.Synced(c.ctx))
	}
	c.event("the writer is killed", false, func(s *lab.Server) error { away = s; return s.Kill() })
	c.event("it returns", true, returns)
	c.event("the writer freezes", false, func(s *lab.Server) error { away = s; return s.Freeze() })
	c.event("it returns", true, returns)
	c.event("the writer stops cleanly", false, func(s *lab.Server) error { away = s; return s.Stop(c.ctx) })
	c.event("it returns", true, returns)
	c.event("a planned change", true, c.changeWriter)
	c.event("one proxy loses its way to the writer", false, func(s *lab.Server) error {
		must(c.t, c.Network.Cut(c.ctx, lab.Partition(c.Nodes[2:], c.Network.Hosts[3+slices.Index(c.DB.Servers, s):][:1])...))
		began := time.Now()
		eventually(c.t, c.ctx, "the end of the cut", func() (bool, string) { return time.Since(began) > 6*time.Second, "" })
		return c.Network.Cut(c.ctx)
	})
}

func (c *comparison) after(s *lab.Server) *lab.Server {
	return c.DB.Servers[(slices.Index(c.DB.Servers, s)+1)%len(c.DB.Servers)]
}

func (c *comparison) changeWriter(old *lab.Server) error {
	next := c.after(old)
	switch {
	case !c.isNative:
		c.healthy()
		c.run("switchover", fleet.Cluster, "--to", next.Addr, "--yes").want(c.t, 0)
	case c.kind == lab.GroupReplication:
		return next.Exec(c.ctx, "SELECT group_replication_set_as_primary(@@server_uuid, 2)")
	default:
		c.onProxies(fmt.Sprintf("UPDATE mysql_servers SET weight = 1000 WHERE port = %d", next.Port),
			"LOAD MYSQL SERVERS TO RUNTIME")
	}
	return nil
}

func nativeRows(kind lab.Group) func(context.Context, *fleet.Fleet) error {
	return func(ctx context.Context, f *fleet.Fleet) (err error) {
		monitor := "SET mysql-monitor_" + strings.ReplaceAll(string(kind), "_", "") + "_healthcheck_"
		list := []string{"SET mysql-monitor_enabled = 'true'", monitor + "interval = 500", monitor + "timeout = 400",
			"LOAD MYSQL VARIABLES TO RUNTIME"}
		for n, s := range f.DB.Servers {
			list = append(list, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port, weight) "+
				"VALUES (10, '%s', %d, %d)", s.Host, s.Port, 300-100*n))
		}
		list = append(list, "INSERT INTO mysql_"+string(kind)+"_hostgroups (writer_hostgroup, backup_writer_hostgroup, "+
			"reader_hostgroup, offline_hostgroup, max_writers, writer_is_also_reader, max_transactions_behind) "+
			"VALUES (10, 11, 20, 30, 1, 1, 100)", "LOAD MYSQL SERVERS TO RUNTIME", "SAVE MYSQL SERVERS TO DISK")
		for _, p := range f.Proxies {
			err = errors.Join(err, p.Exec(ctx, list...))
		}
		return err
	}
}

func (c *comparison) start() {
	for n, s := range c.DB.Servers {
		if n == 0 {
			must(c.t, s.Exec(c.ctx, "CREATE TABLE lab.ids (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
				"CREATE TABLE lab.direct (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
				"CREATE TABLE lab.hot (id INT PRIMARY KEY, n INT)", "INSERT INTO lab.hot VALUES (1, 0)"))
		}
		db, err := c.Network.Hosts[3+n].Connect(s.Addr, lab.AppUser)
		must(c.t, err)
		go c.write(c.ctx, db, &c.direct, n, "INSERT INTO lab.direct VALUES ()")
	}
	for n, p := range c.Proxies {
		db, err := c.Nodes[n].Connect(p.ClientAddr, lab.AppUser)
		must(c.t, err)
		go c.write(c.ctx, db, &c.clients, n, "INSERT INTO lab.ids VALUES ()")
		go c.write(c.ctx, db, &c.clients, n, "UPDATE lab.hot SET n = n + 1 WHERE id = 1")
	}
	c.calm(2 * time.Second)
}

func (c *comparison) rows() string {
	var text string
	must(c.t, c.Proxies[0].Admin().QueryRowContext(c.ctx, "SELECT (SELECT GROUP_CONCAT(port || ' ' || status || weight) "+
		"FROM (SELECT * FROM mysql_servers WHERE hostgroup_id = 10 ORDER BY port)) || ' rules: ' || COUNT(*) FROM mysql_"+
		string(c.kind)+"_hostgroups").Scan(&text))
	return text
}

// TestAGroupComparedWithProxySQLsMonitor needs the real ProxySQL. It also goes from observe mode to
// `remora cluster manage`, and back with `remora cluster release`.
func TestAGroupComparedWithProxySQLsMonitor(t *testing.T) {
	t.Parallel()
	suite.Long(t, "it depends on the timeouts of the group")
	needsRealProxySQL(t)
	lab.NetworkForTest(t)
	kind := map[bool]lab.Group{true: lab.GroupReplication, false: lab.Galera}[lab.DefaultGroup() == lab.GroupReplication]
	c := &comparison{isNative: true, group: startGroup(t, fleet.Options{Hosts: true, Observe: true, RemovesConflicts: true,
		PrepareProxies: nativeRows(kind), Topology: lab.Spec{Adjust: func(i int, o *lab.ServerOptions) {
			o.ExtraArgs = []string{"--loose-wsrep-auto-increment-control=OFF", "--auto-increment-increment=10",
				fmt.Sprint("--auto-increment-offset=", i+1), "--loose-group-replication-member-expel-timeout=0"}
		}}})}
	c.start()
	c.checkInit()
	c.healthy()
	c.run("cluster", "manage", fleet.Cluster, "--dry-run").want(t, 0, "mysql_"+string(kind)+"_hostgroups")
	c.play()
	if kind == lab.Galera {
		prefer := []string{fmt.Sprint("UPDATE mysql_servers SET weight = 2000 WHERE port = ", c.after(c.current()).Port),
			"LOAD MYSQL SERVERS TO RUNTIME"}
		must(t, c.Proxies[0].Exec(c.ctx, prefer...))
		c.await("the report of two writers", func(s *api.ClusterStatus) bool {
			return slices.ContainsFunc(s.Findings, func(x model.Finding) bool { return x.Code == "ProxiesDisagree" })
		})
		c.onProxies(prefer...)
	}
	c.healthy()
	c.calm(2 * time.Second)
	before := c.rows()
	c.event("remora cluster manage", false, func(*lab.Server) error { // some clients still use another writer
		c.run("cluster", "manage", fleet.Cluster).want(t, 0)
		return nil
	})
	c.isNative = false
	if t.Failed() {
		t.FailNow()
	}
	c.play()
	c.healthy()
	c.isNative = true
	c.event("remora cluster release", false, func(*lab.Server) error {
		c.run("cluster", "release", fleet.Cluster, "--yes").want(t, 0)
		return nil
	})
	if after := c.rows(); after != before {
		t.Errorf("the rows were %q, and are %q after the release", before, after)
	}
}

// checkInit runs `remora init` with a member that is not the writer.
func (c *comparison) checkInit() {
	dir := c.t.TempDir()
	for _, u := range []lab.User{lab.RootUser, lab.AdminUser} {
		must(c.t, os.WriteFile(filepath.Join(dir, u.Name), []byte(u.Password), 0o600))
	}
	c.run("init", "--server", c.DB.Servers[1].Addr, "--password-file", dir+"/root", "--trust-servers", "--create-accounts",
		"--account", "second", "--proxysql", c.Proxies[0].AdminAddr, "--proxysql-password-file", dir+"/admin", "--address",
		"10.77.0.1", "--peer", "10.77.0.2", "--peer", "10.77.0.3", "--dir", dir+"/etc", "--data-dir", dir+"/data").
		want(c.t, 0, "member", "writer hostgroup 10, reader hostgroup 20", c.DB.Servers[0].Addr, c.DB.Servers[2].Addr)
}
