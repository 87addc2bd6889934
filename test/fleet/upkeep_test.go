package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// TestAFleetThroughItsTroubles runs the typical incidents of several years on one fleet under load.
// Each part leaves the fleet healthy.
func TestAFleetThroughItsTroubles(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	onOneFleet(t, []part{
		{"a switchover that cannot finish puts everything back", switchoverFails},
		{"a writer changed by another tool is put back", anotherHand},
		{"a restarted proxy comes back closed, and is opened", proxyRestarts},
		{"every node has the events of a failover", eventsOfAFailover},
		{"an operator at the command line", operator},
	})
}

func TestOperatingTheSidecars(t *testing.T) {
	t.Parallel()
	onOneFleet(t, []part{
		{"the leadership moves", leadershipMoves},
		{"a switchover is refused while a proxy hangs", proxyHangs},
		{"tokens count on every node", tokensOnEveryNode},
	})
}

// part is a test that shares its fleet with others.
type part struct {
	name string
	play func(*testing.T, context.Context, *fleet.Fleet, *lab.Load)
}

// onOneFleet plays parts under load, until one fails.
func onOneFleet(t *testing.T, parts []part) {
	ctx, f, load := start(t, measured, forSwitchover(lab.LoadOptions{Writers: 6, Pace: 20 * time.Millisecond}))
	for _, p := range parts {
		must(t, f.Converged(ctx))
		if !t.Run(p.name, func(t *testing.T) { p.play(t, ctx, f, load) }) {
			return
		}
	}
	nothingLost(t, ctx, f, load)
}

// blockApplier locks the end of the table on a replica, and waits until the newest load has written
// there. The checks before a switchover find only the lock of a table. A lock on existing rows
// could deadlock with parallel appliers that wait for their turn to commit.
func blockApplier(t *testing.T, ctx context.Context, s *lab.Server, newest *lab.Load) (unlock func()) {
	t.Helper()
	lock, err := s.DB().BeginTx(ctx, nil)
	must(t, err)
	_, err = lock.ExecContext(ctx, "SELECT * FROM lab.writes WHERE writer > 2000000000 LOCK IN SHARE MODE")
	must(t, err)
	_, err = newest.AwaitWrites(ctx, time.Now())
	must(t, err)
	return func() { _ = lock.Rollback() } // if the session was ended, so was the lock
}

// switchoverFails: the target cannot apply what it receives, so it cannot catch up.
func switchoverFails(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	primary, err := f.Primary(ctx)
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)
	target := others[0]
	unlock := blockApplier(t, ctx, target, load)
	defer unlock()

	began := time.Now()
	out := remora(t, ctx, f, "", "switchover", fleet.Cluster, "--to", target.Addr, "--timeout", "1500ms")
	out.want(t, 4, "rolled back", target.Addr)
	routed(t, ctx, f, primary.Addr)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	unlock()
	must(t, f.Converged(ctx))

	if now, err := f.Primary(ctx); err != nil || now != primary {
		t.Errorf("the primary was %s and is %v (%v)", primary.Name, now, err)
	}
	w := load.Window(began, time.Now())
	t.Log(w)
	for _, e := range w.Failures {
		t.Errorf("a client saw it: %s", e)
	}
	// On a slow machine the time is over before the target has failed.
	rec := newest(t, ctx, f)
	if rec.Outcome != model.RolledBack || (!strings.Contains(rec.Error, target.Addr) &&
		!strings.Contains(rec.Error, "not done within")) {
		t.Errorf("it is recorded as %q, and the reason as %q", rec.Outcome, rec.Error)
	}
}

// anotherHand changes the writer of one proxy, as another tool would. It first disables the writer,
// then sends writes to a replica.
func anotherHand(t *testing.T, ctx context.Context, f *fleet.Fleet, _ *lab.Load) {
	primary, err := f.Primary(ctx)
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)
	hostgroup := fmt.Sprintf("FROM mysql_servers WHERE hostgroup_id=%d", fleet.WriterHostgroup)
	for _, change := range [][]string{
		{strings.Replace(hostgroup, "FROM mysql_servers", "UPDATE mysql_servers SET status='OFFLINE_HARD'", 1)},
		{"DELETE " + hostgroup, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (%d, '%s', %d)", fleet.WriterHostgroup, others[0].Host, others[0].Port)},
	} {
		p := f.Proxies[1]
		for _, statement := range append(change, "LOAD MYSQL SERVERS TO RUNTIME") {
			_, err := p.Admin().ExecContext(ctx, statement)
			must(t, err)
		}
		drift := found(t, ctx, f, "ProxyDrift", "")
		if !strings.Contains(drift.Message, primary.Addr) || !strings.Contains(drift.Message, "node2") {
			t.Errorf("after %s the finding does not name node2 and %s: %s", change, primary.Addr, drift.Message)
		}
		opens(t, ctx, p, primary.Addr)
		eventually(t, ctx, "the finding to go", func() (bool, string) {
			c, err := state(ctx, f)
			return err == nil && !slices.ContainsFunc(c.Findings, func(f model.Finding) bool {
				return f.Code == "ProxyDrift"
			}), c.Message
		})
	}
}

// proxyRestarts: ProxySQL uses the configuration on its disk as soon as it starts. Its sidecar is
// frozen meanwhile, so that the test sees only the behavior of the proxy.
func proxyRestarts(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	i := follower(t, ctx, f)
	p, sidecar := f.Proxies[i], f.Sidecars[i]
	others, err := f.Lab.Load(ctx,
		lab.LoadOptions{Addrs: []string{f.Proxies[(i+1)%3].ClientAddr, f.Proxies[(i+2)%3].ClientAddr}, Writers: 2,
			Pace: 10 * time.Millisecond})
	must(t, err)
	began := time.Now()
	eventually(t, ctx, "the writer on the proxy's disk", func() (bool, string) {
		var n int
		err := p.Admin().QueryRowContext(ctx,
			fmt.Sprintf("SELECT COUNT(*) FROM disk.mysql_servers WHERE hostgroup_id=%d", fleet.WriterHostgroup)).Scan(&n)
		return err == nil && n > 0, fmt.Sprint(n, err)
	})
	must(t, sidecar.Freeze())
	must(t, p.Kill())
	must(t, p.Start(ctx))
	got, err := writers(ctx, p)
	must(t, err)
	if len(got) > 0 {
		t.Errorf("%s came back with the writer %v, and nobody told it that this is the writer now", p.Name, got)
	}
	must(t, sidecar.Thaw())
	primary, err := f.Primary(ctx)
	must(t, err)
	opens(t, ctx, p, primary.Addr)
	must(t, f.Converged(ctx))
	_, err = load.AwaitWrites(ctx, time.Now()) // also through this one
	must(t, err)
	nothingLost(t, ctx, f, others)
	for _, e := range others.Window(began, time.Now()).Failures {
		t.Errorf("a client of another proxy saw it: %s", e)
	}
}

// follower is the number of a sidecar that does not lead.
func follower(t *testing.T, ctx context.Context, f *fleet.Fleet) int {
	t.Helper()
	leader, err := f.Leader(ctx)
	must(t, err)
	if f.Sidecars[0] == leader {
		return 1
	}
	return 0
}

// operator inspects the cluster, and then forces a failover of a live primary.
func operator(t *testing.T, ctx context.Context, f *fleet.Fleet, _ *lab.Load) {
	primary, err := f.Primary(ctx)
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)

	out := readyStatus(t, ctx, f, "--json")
	var s api.Status
	must(t, json.Unmarshal([]byte(out.stdout), &s))
	if len(s.Nodes) != len(f.Sidecars) || len(s.Clusters) != 1 || string(s.Clusters[0].Primary) != primary.Addr ||
		s.Leader == "" {
		t.Errorf("the status is not that of the fleet: %s", out.stdout)
	}
	remora(t, ctx, f, "", "topology", fleet.Cluster).want(t, 0, primary.Addr, others[0].Addr, others[1].Addr)
	kept := remora(t, ctx, f, "", "cluster", "snapshot", fleet.Cluster)
	kept.want(t, 0)
	remora(t, ctx, f, kept.stdout, "cluster", "analyze", "-").want(t, 0, primary.Addr+" is the primary", "start nothing")
	last := newest(t, ctx, f).Intent.ID
	remora(t, ctx, f, "", "recovery", "list").want(t, 0, last, "failover", "switchover", "rolled back")

	remora(t, ctx, f, "", "failover", fleet.Cluster).want(t, 3, "Expected loss", "not confirmed", "--yes")
	if now := newest(t, ctx, f); now.Intent.ID != last {
		t.Errorf("without --yes %s was begun", now.Intent.ID)
	}
	remora(t, ctx, f, "", "failover", fleet.Cluster, "--to", others[1].Addr, "--yes").
		want(t, 0, "Expected loss", others[1].Addr)
	rec := newest(t, ctx, f)
	if rec.Outcome != model.Succeeded || !rec.Intent.Waived.Has(model.RuleAlive) || string(rec.To) != others[1].Addr {
		t.Errorf("the failover is recorded as %s to %s, waived: %v", rec.Outcome, rec.To, rec.Intent.Waived)
	}
	remora(t, ctx, f, "", "recovery", "show", rec.Intent.ID, "--verbose").want(t, 0, primary.Addr, others[1].Addr, "promote")
	routed(t, ctx, f, others[1].Addr)
}
