package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// dnsAddr is the name of server i in the proxies. The server itself reports its IP address.
func dnsAddr(f *fleet.Fleet, i int) string {
	return fmt.Sprintf("%s:%d", f.Network.Hosts[len(f.Nodes)+i].DNSName(), f.DB.Servers[i].Port)
}

// usualSetup lets ProxySQL's monitor find the writer, with DNS names, weights and limits.
func usualSetup(ctx context.Context, f *fleet.Fleet) (err error) {
	list := []string{
		"INSERT INTO mysql_replication_hostgroups (writer_hostgroup, reader_hostgroup, comment) VALUES (10, 20, 'ann''s')"}
	for i := range f.DB.Servers {
		host, port, _ := strings.Cut(dnsAddr(f, i), ":")
		list = append(list, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port, weight, max_connections) "+
			"VALUES (%d, '%s', %s, %d, 77)", min(10+10*i, 20), host, port, 100+i))
	}
	for _, p := range f.Proxies {
		err = errors.Join(err, p.Exec(ctx, append(list, "LOAD MYSQL SERVERS TO RUNTIME", "SAVE MYSQL SERVERS TO DISK")...))
	}
	return err
}

// column returns the result of a query with one column.
func column(t *testing.T, ctx context.Context, p *lab.Proxy, query string) string {
	t.Helper()
	var text string
	must(t, p.Admin().QueryRowContext(ctx, "SELECT COALESCE(group_concat(x, '; '), '') FROM ("+query+")").Scan(&text))
	return text
}

func TestAUsualSetupIsManagedAndReleased(t *testing.T) {
	t.Parallel()
	lab.NetworkForTest(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	needsRealProxySQL(t)
	f, err := fleet.Start(ctx, newLab(t, lab.Options{}), fleet.Options{Hosts: true, Observe: true,
		PrepareProxies: usualSetup, Variables: map[string]string{"mysql-monitor_enabled": "true"}})
	must(t, err)
	_, err = f.StartWatchdogs(ctx)
	must(t, err)
	load, err := f.Load(ctx, lab.LoadOptions{Writers: 16, Pace: 100 * time.Millisecond})
	must(t, err)
	run := func(line string, code int, words ...string) {
		t.Helper()
		remora(t, ctx, f, "", strings.Fields(line)...).want(t, code, words...)
	}
	unnoticed := func(what string, do func()) {
		t.Helper()
		_, err := load.AwaitWrites(ctx, time.Now())
		must(t, err)
		began := time.Now()
		do()
		outlastLease(ctx, f)
		seen := load.Window(began, time.Now())
		if len(seen.Failures) > 0 {
			t.Errorf("clients noticed %s: %s %v", what, seen, seen.Samples(3))
		}
		suite.Within(t, "the longest wait of a client", seen.LongestGap(), time.Second)
	}
	unnoticed("observe mode and manage", func() {
		run("status", 0, "Observed")
		run("doctor", 2, "1 error,", "[proxy_query_retries]") // manage corrects it
		run("cluster manage main --dry-run", 0, "mysql_replication_hostgroups")
		run("cluster manage main", 0)
	})
	wantOperatorsRows(t, ctx, f)

	must(t, f.DB.Servers[0].Kill())
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	_, err = f.ReturnServer(ctx, f.DB.Servers[0])
	must(t, err)
	must(t, f.Proxies[2].Reinstall(ctx)) // a new proxy gets the names and values of the others
	must(t, f.Converged(ctx))
	wantOperatorsRows(t, ctx, f)

	unnoticed("the release", func() {
		run("cluster release main --dry-run", 0, "restore the row of mysql_replication_hostgroups", "Nothing was changed")
		run("cluster release main --yes", 0, "heartbeat")
	})
	if c := ledState(t, ctx, f); !c.Observed || c.Writes.Possible != model.WritesPossible {
		t.Errorf("after the release: %s", c.Message)
	}
	withoutRemora(t, ctx, f, load)
}

// wantOperatorsRows checks that all proxies have only the operator's names, limits and weights.
func wantOperatorsRows(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	for _, p := range f.Proxies {
		if other := column(t, ctx, p, "SELECT hostgroup_id || ' ' || hostname || ' ' || weight || ' ' || max_connections x "+
			"FROM mysql_servers WHERE hostname NOT LIKE 'db%' OR max_connections <> 77 OR weight < 100"); other != "" {
			t.Errorf("%s has the rows %s", p.Name, other)
		}
	}
}

// withoutRemora restarts each ProxySQL after the sidecars have stopped, and changes the primary by
// hand.
func withoutRemora(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, forAll(f.Sidecars, func(p *lab.Process) error { return p.Stop(ctx) }))
	for _, p := range f.Proxies {
		must(t, p.Restart(ctx))
		if left := column(t, ctx, p, "SELECT comment x FROM mysql_query_rules WHERE comment LIKE '%remora%' UNION "+
			"SELECT comment FROM mysql_hostgroup_attributes UNION SELECT name FROM disk.sqlite_master WHERE name LIKE 'remora%'"); left != "" {
			t.Errorf("%s still has %s", p.Name, left)
		}
	}
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	next := f.DB.Servers[0]
	must(t, errors.Join(primary.SetWritable(ctx, false), next.StopReplication(ctx), next.SetWritable(ctx, true)))
	for _, p := range f.Proxies[:2] { // the new proxy never had a row in mysql_replication_hostgroups
		opens(t, ctx, p, dnsAddr(f, 0))
	}
}

func TestAProxyIsReleasedWithoutTheFleet(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{Nodes: 1}, lab.LoadOptions{Writers: 2, Pace: 50 * time.Millisecond})
	_, err := f.StartWatchdogs(ctx)
	must(t, err)
	began, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
	must(t, f.Sidecars[0].Stop(ctx))
	remora(t, ctx, f, "", "proxy", "release", "main", "--dry-run").want(t, 0, "at runtime and on disk",
		"Nothing was changed")
	remora(t, ctx, f, "", "proxy", "release", "main", "--yes").want(t, 0, "Disable the sidecar")
	if seen := load.Window(began, time.Now()); len(seen.Failures) > 0 {
		t.Errorf("clients noticed the release: %v", seen.Samples(3))
	}
	must(t, f.DB.Servers[1].Kill()) // the watchdog could not confirm the route
	must(t, f.Proxies[0].Restart(ctx))
	outlastLease(ctx, f)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
}
