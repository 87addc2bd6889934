package fleet_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A file without a mode and a durability describes a cluster that already has clients. One replica
// is stopped at first. On MySQL, the primary waits for two acknowledgements.
func TestWithTheDefaultsAClusterIsCheckedAndLosesNothing(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	isMySQL := lab.DefaultFlavor() == lab.MySQL
	opts := fleet.Options{UsesDefaults: true, Nodes: 1,
		Prepare: func(ctx context.Context, db *lab.Topology) error { return db.Servers[2].Exec(ctx, "STOP REPLICA") },
		PrepareProxies: func(ctx context.Context, f *fleet.Fleet) error {
			return routeTo(ctx, f.Proxies[0], fleet.WriterHostgroup, f.DB.Primary())
		}}
	if isMySQL {
		opts.Topology.Servers, opts.Prepare = 4, waitForTwo
	}
	ctx, f, load := start(t, opts, lab.LoadOptions{Writers: 4, Pace: 20 * time.Millisecond})
	began := time.Now()
	awaitStatus := func(cluster, text string) {
		t.Helper()
		eventually(t, ctx, text, func() (bool, string) {
			out, _ := remora(t, ctx, f, "", "status", cluster).all()
			return mentions(out, text), out
		})
	}

	awaitStatus(fleet.Cluster, "working replicas without a delay")
	remora(t, ctx, f, "", "cluster", "manage", fleet.Cluster).want(t, 3, "semi_sync.blocked degrade")
	must(t, f.DB.Servers[2].Exec(ctx, "START REPLICA"))
	awaitStatus(fleet.Cluster, "ready, without loss")
	if seen := load.Window(began, time.Now()); len(seen.Failures) > 0 {
		t.Errorf("clients noticed the checks: %v", seen.Samples(3))
	}
	remora(t, ctx, f, "", "config", "diff").want(t, 0, "No changes")

	awaitUptime(t, ctx, f)
	r, err := f.ApplyFault(ctx, load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	nothingLost(t, ctx, f, load)
	if isMySQL {
		row, err := r.To.Row(ctx, "SELECT @@rpl_semi_sync_source_wait_for_replica_count AS n")
		if err != nil || row["n"] != "2" {
			t.Errorf("the wait count of the new primary is %v, %v", row, err)
		}
		return
	}

	// Another cluster is added with a hostgroup that serves a server of the first one.
	shop, err := f.Lab.Topology(ctx, fleet.AsInTheTutorial(lab.Spec{Name: "shop", Servers: 2}))
	must(t, err)
	must(t, routeTo(ctx, f.Proxies[0], 30, r.To))
	add := strings.Fields("cluster add shop --writer-hostgroup 30 --reader-hostgroup 40 --seed " + shop.Primary().Addr)
	if out := remora(t, ctx, f, "", add...); out.code == 0 || !mentions(out.stderr, "--blocked") {
		t.Errorf("a script need not choose for two servers: %+v", out)
	}
	remora(t, ctx, f, "", append(add, "--blocked", "wait")...).want(t, 0, "durability semi_sync")
	awaitStatus("shop", "outside of this cluster")
	remora(t, ctx, f, "", "cluster", "manage", "shop", "--force").want(t, 3, "outside of this cluster")
	remora(t, ctx, f, "", "cluster", "remove", "shop", "--yes").want(t, 0)
	addWithOneCommand(t, ctx, f, shop.Primary())
}

// addWithOneCommand adds a cluster to a managed fleet whose files are as `remora init` writes them.
func addWithOneCommand(t *testing.T, ctx context.Context, f *fleet.Fleet, s *lab.Server) {
	run := func(line string) output { return remora(t, ctx, f, "", strings.Fields(line)...) }
	for _, sidecar := range f.Sidecars {
		edit(t, sidecar, "\nmysql:", "\nmode: observe\nmysql:")
	}
	add := "cluster add shop --durability async --reader-hostgroup 60 --seed " + s.Addr + " --writer-hostgroup "
	must(t, routeTo(ctx, f.Proxies[0], 50, s))
	run(add+"50").want(t, 0, "only observes", "another tool may manage it")
	run("cluster remove shop --yes").want(t, 0)
	run(add+"70").want(t, 0, "Remora manages cluster shop")
	eventually(t, ctx, "the proxies route the cluster", func() (bool, string) {
		out := run("status shop").stdout
		return mentions(out, "shop: clients can write"), out
	})
}

// routeTo makes a hostgroup serve a server, as another tool would.
func routeTo(ctx context.Context, p *lab.Proxy, hostgroup int, s *lab.Server) error {
	_, err := p.Admin().ExecContext(ctx, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port) "+
		"VALUES (%d, '%s', %d)", hostgroup, s.Host, s.Port))
	if err == nil {
		_, err = p.Admin().ExecContext(ctx, "LOAD MYSQL SERVERS TO RUNTIME")
	}
	return err
}

// waitForTwo sets up semi-sync as a person would, and leaves the second replica stopped.
func waitForTwo(ctx context.Context, db *lab.Topology) error {
	for _, s := range db.Servers[1:] {
		if err := s.Exec(ctx, "SET GLOBAL rpl_semi_sync_replica_enabled = ON", "STOP REPLICA", "START REPLICA"); err != nil {
			return err
		}
	}
	if err := db.Servers[2].Exec(ctx, "STOP REPLICA"); err != nil {
		return err
	}
	return db.Primary().Exec(ctx, "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = 2",
		"SET GLOBAL rpl_semi_sync_source_enabled = ON")
}
