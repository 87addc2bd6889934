package fleet_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// group is a fleet in front of Galera, or of what REMORA_FLAVOR names.
type group struct {
	*fleet.Fleet
	t    *testing.T
	ctx  context.Context
	kind lab.Group
	load *lab.Load
}

func startGroup(t *testing.T, o fleet.Options) *group {
	ctx, cancel := context.WithTimeout(t.Context(), 12*time.Minute)
	t.Cleanup(cancel)
	g := &group{t: t, ctx: ctx, kind: cmp.Or(lab.DefaultGroup(), lab.Galera)}
	l := lab.ForTest(t, lab.Options{Logf: t.Logf})
	service, err := l.Service(ctx, "servers", func(ctx context.Context, args []string) error {
		s := g.DB.ByAddr(args[0])
		return errors.Join(s.Stop(ctx), s.Start(ctx))
	})
	must(t, err)
	o.Topology.Group, o.Commands = g.kind, map[string]string{"restart": service + " {server}"}
	g.Fleet, err = fleet.Start(ctx, l, o)
	must(t, err)
	return g
}

func (g *group) startLoad() {
	var err error
	g.load, err = g.Load(g.ctx, lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond, Timeout: 40 * time.Second})
	must(g.t, err)
}

func (g *group) run(args ...string) output {
	g.t.Helper()
	out := remora(g.t, g.ctx, g.Fleet, "", args...)
	g.t.Logf("remora %s\n%s%s", strings.Join(args, " "), out.stderr, out.stdout)
	return out
}

func (g *group) await(what string, is func(*api.ClusterStatus) bool) {
	g.t.Helper()
	eventually(g.t, g.ctx, what, func() (bool, string) {
		c, err := state(g.ctx, g.Fleet)
		return err == nil && is(&c), fmt.Sprintf("%s: %s; %v; %v; %v", c.State, c.Message, c.Writes, c.Findings, err)
	})
}

func (g *group) writer() *lab.Server {
	s, err := g.Primary(g.ctx)
	must(g.t, err)
	return s
}

func (g *group) healthy() {
	g.t.Helper()
	if c, _ := state(g.ctx, g.Fleet); !c.Observed {
		must(g.t, g.Converged(g.ctx))
	}
	g.await("a healthy group", func(c *api.ClusterStatus) bool { return c.State == model.StateHealthy })
}

// harmless fails the test if clients get an error during an action.
func (g *group) harmless(name string, do func()) {
	g.t.Helper()
	began := time.Now()
	do()
	_, err := g.load.AwaitWrites(g.ctx, time.Now())
	must(g.t, err)
	w := g.load.Window(began, time.Now())
	fmt.Printf("MEASURED %s, %s: %d writes, %d errors, the longest wait was %v\n", g.kind, name, w.Acked, len(w.Failures),
		w.Longest.Duration().Round(time.Millisecond))
	if len(w.Failures) > 0 {
		g.t.Errorf("%s has caused errors: %v", name, w.Failures)
	}
}

func (g *group) verify() {
	g.t.Helper()
	v, err := g.load.Verify(g.ctx, g.writer().DB())
	if g.t.Log(v); err != nil || len(v.Lost) > 0 {
		g.t.Errorf("%v, %v", v, err)
	}
}

// REMORA_FLAVOR=group_replication runs the tests of this file on Group Replication.
func TestAGaleraCluster(t *testing.T) {
	t.Parallel()
	oneFlavorIsEnough(t)
	g := startGroup(t, fleet.Options{Topology: lab.Spec{Servers: 4, Replicas: 1, Chain: map[int]int{3: 1}}})
	g.startLoad()
	g.healthy()
	first, replica := g.DB.Servers[1], g.DB.Servers[3]
	g.run("status").want(t, 0, "member", "synced", "ready, without loss")
	if out := g.run("doctor"); strings.Contains(out.stdout, "read_only = ON") || !strings.Contains(out.stdout, "crash") {
		t.Error("the doctor does not know the group")
	}
	g.run("cluster", "set-writable", fleet.Cluster).want(t, 3, "does not apply")
	g.run("server", "rejoin", fleet.Cluster, first.Addr).want(t, 3, "does not apply")
	g.run("switchover", fleet.Cluster, "--to", replica.Addr).want(t, 3, "no member")
	if g.writer() == first { // the proxies were empty, so any member can be the first writer
		g.run("switchover", fleet.Cluster).want(t, 0)
	}
	g.harmless("a switchover", func() { g.run("switchover", fleet.Cluster, "--to", first.Addr).want(t, 0) })

	r, err := g.ApplyFault(g.ctx, g.load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	fmt.Printf("MEASURED %s, %v\n", g.kind, r)
	g.run("recovery", "show", r.Recovery.Intent.ID).want(t, 0)
	if r.From != first || r.Recovery.MayHaveLost() {
		t.Errorf("the failover is %+v", r.Recovery)
	}
	g.harmless("the return of a member", func() {
		_, err := g.ReturnServer(g.ctx, first)
		must(t, err)
		g.healthy()
	})
	if source, err := replica.Replica(g.ctx); g.writer() != r.To || err != nil || source.SourcePort == first.Port {
		t.Errorf("the writer is %s, and the replica follows %+v: %v", g.writer().Name, source, err)
	}
	g.load.Stop()
	g.verify()
	eventually(t, g.ctx, "the replica to have all rows", func() (bool, string) {
		v, err := g.load.Verify(g.ctx, replica.DB())
		return err == nil && len(v.Lost) == 0, fmt.Sprint(v, err)
	})
}

func TestPlannedWorkInAGroup(t *testing.T) {
	t.Parallel()
	suite.Long(t, "it depends on the timeouts of the group")
	g := startGroup(t, fleet.Options{Topology: lab.Spec{Adjust: func(_ int, o *lab.ServerOptions) {
		if lab.DefaultGroup() != lab.GroupReplication {
			o.ServerID = 1 // as many Galera clusters have it
		}
	}}})
	g.startLoad()
	g.healthy()
	g.harmless("a rolling restart", func() {
		g.run("cluster", "rolling-restart", fleet.Cluster, "--command", "restart").want(t, 0, "succeeded")
	})
	g.healthy()
	old := g.writer()
	g.harmless("a drain of the writer", func() {
		g.run("server", "drain", fleet.Cluster, old.Addr).want(t, 0)
		g.run("server", "undrain", fleet.Cluster, old.Addr).want(t, 0)
	})

	// A session that keeps its connection must not write to the old writer after a switchover.
	db, err := g.Nodes[0].Connect(g.Proxies[0].ClientAddr, lab.AppUser)
	must(t, err)
	defer db.Close()
	pinned, err := db.Conn(g.ctx)
	must(t, err)
	_, err = pinned.ExecContext(g.ctx, "CREATE TEMPORARY TABLE lab.mine (n INT)")
	must(t, err)
	old = g.writer()
	direct, err := old.DB().Conn(g.ctx) // Group Replication waits for it without limit
	must(t, err)
	defer direct.Close()
	_, err = direct.ExecContext(g.ctx, "CREATE TEMPORARY TABLE lab.direct (n INT)")
	must(t, err)
	g.harmless("a switchover with a pinned session", func() { g.run("switchover", fleet.Cluster, "--yes").want(t, 0) })
	var port int
	if err := pinned.QueryRowContext(g.ctx, "SELECT @@port FOR UPDATE").Scan(&port); err == nil && port == old.Port {
		t.Error("the session still uses the old writer")
	}
	g.verify()
}

// A proxy stays open without its leader, and follows a failover on its own.
func TestAGroupConfirmsRoutes(t *testing.T) {
	t.Parallel()
	suite.Long(t, "it depends on the timeouts of the group")
	g := startGroup(t, fleet.Options{Hosts: true})
	g.startLoad()
	g.healthy()
	old := g.writer()
	cut := func(a, b []*lab.Host) { must(t, g.Network.Cut(g.ctx, lab.Partition(a, b)...)) }
	during := func(d time.Duration) {
		began := time.Now()
		eventually(t, g.ctx, "the end of the period", func() (bool, string) { return time.Since(began) > d, "" })
	}
	g.harmless("no leader", func() {
		must(t, errors.Join(g.Sidecars[1].Freeze(), g.Sidecars[2].Freeze()))
		_, err := g.StartWatchdogs(g.ctx)
		must(t, errors.Join(err, g.Sidecars[1].Thaw(), g.Sidecars[2].Thaw()))
		g.healthy()
		for _, p := range g.Sidecars {
			must(t, p.Kill())
		}
		during(8 * time.Second)
		for _, p := range g.Sidecars {
			must(t, p.Start(g.ctx))
		}
		g.healthy()
	})
	cut(g.Nodes[2:], g.Nodes[:2])
	g.await("a silent sidecar", func(c *api.ClusterStatus) bool { return len(c.Findings) > 0 && c.Primary != "" })
	g.harmless("a sidecar that is cut off", func() { during(5 * time.Second) })
	g.run("switchover", fleet.Cluster).want(t, 3, "not reporting")
	must(t, old.Stop(g.ctx))
	_, err := g.load.AwaitWrites(g.ctx, time.Now()) // through each proxy
	must(t, errors.Join(err, old.Start(g.ctx)))
	must(t, g.Network.Cut(g.ctx))
	g.healthy()

	// Without a majority, the status names the member and the statement, which then works.
	survivor := g.writer()
	for _, s := range g.DB.Servers {
		if s != survivor {
			must(t, s.Kill())
		}
	}
	var statement string
	g.await("the loss of the majority", func(c *api.ClusterStatus) bool {
		if n := len(c.Writes.Actions); n > 1 && string(c.Writes.Actions[n-1].Server()) == survivor.Addr {
			statement = c.Writes.Actions[n-1].Statement
		}
		return statement != ""
	})
	g.run("status").want(t, 2, "no majority")
	must(t, survivor.Exec(g.ctx, statement))
	_, err = g.load.AwaitWrites(g.ctx, time.Now())
	must(t, err)
	g.verify()
}
