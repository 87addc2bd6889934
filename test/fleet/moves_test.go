package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// sourceOf asks a server from which server it replicates; nil: from none.
func sourceOf(t *testing.T, ctx context.Context, f *fleet.Fleet, s *lab.Server) (source *lab.Server, runs bool) {
	t.Helper()
	r, err := s.Replica(ctx)
	must(t, err)
	if r == nil {
		return nil, false
	}
	source, _ = xslices.Find(f.DB.Servers, func(o *lab.Server) bool { return o.Port == r.SourcePort })
	return source, r.IO == "Yes" && r.SQL == "Yes"
}

func everyServerHasEveryRow(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	t.Helper()
	load.Stop()
	must(t, f.CaughtUp(ctx))
	for _, s := range f.DB.Servers {
		if v, err := load.Verify(ctx, s.DB()); err != nil || len(v.Lost) > 0 || v.Doubled > 0 || v.Acked == 0 {
			t.Errorf("%s: %s, %v", s.Name, v, err)
		}
	}
}

func TestAnOperatorMovesStopsAndDetachesReplicas(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	told := filepath.Join(t.TempDir(), "hooks")
	ctx, f, load := start(t, fleet.Options{
		Topology: lab.Spec{Servers: 4, Server: lab.ServerOptions{SemiSync: true}},
		Config:   "api: {orchestrator: read_write}\n",
		Policy: fmt.Sprintf(`repair: {stopped: start, grace: 100ms}
servers: [{tag: role=backup, promotion: must_not}]
queries: {alias: "SELECT CONCAT('s', @@port)", region: "SELECT SLEEP(100)"}
hooks:
  before_intermediate: [{command: 'echo before {failedPort} >> %[1]s'}]
  after_intermediate: [{command: 'echo after {failedPort} {successorPort} >> %[1]s'}]`, told),
	}, lab.LoadOptions{Writers: 2, Pace: 10 * time.Millisecond})
	a, b, c, d := f.DB.Servers[0], f.DB.Servers[1], f.DB.Servers[2], f.DB.Servers[3]
	run := func(args ...string) output { return remora(t, ctx, f, "", args...) }
	wantSource := func(s, want *lab.Server, wantRuns bool) {
		t.Helper()
		if source, runs := sourceOf(t, ctx, f, s); source != want || runs != wantRuns {
			t.Fatalf("%s has the source %v, and its replication runs: %t", s.Name, source, runs)
		}
	}

	run("replica", "relocate", c.Addr, "--below", b.Addr, "--dry-run").want(t, 0, "Nothing was changed")
	wantSource(c, a, true)
	run("replica", "relocate", "--replicas-of", a.Addr, "--below", b.Addr).want(t, 0, "Done: relocate "+d.Addr)
	wantSource(c, b, true)
	wantSource(d, b, true)
	run("replica", "relocate", b.Addr, "--below", c.Addr).want(t, 3, "would replicate from itself")
	run("replica", "relocate", a.Addr, "--below", c.Addr).want(t, 3, "is the primary")
	run("replica", "stop", b.Addr).want(t, 3, "acknowledge")

	must(t, c.StopReplication(ctx)) // a repair reverts this, but not the next two
	run("replica", "stop", d.Addr).want(t, 0)
	eventually(t, ctx, "the repair", func() (bool, string) { _, runs := sourceOf(t, ctx, f, c); return runs, "" })
	wantSource(d, b, false)
	run("replica", "detach", d.Addr).want(t, 0)
	run("fleet", "transfer-leader").want(t, 0)
	wantSource(d, nil, false)
	run("replica", "attach", d.Addr).want(t, 0)
	wantSource(d, b, true)

	old := orchestratorAPI(t, ctx, f)
	old.want(t, fmt.Sprintf("move-up/%s/%d", c.Host, c.Port), `"Code":"OK"`)
	wantSource(c, a, true)
	old.want(t, "master/main", fmt.Sprintf(`"Port":%d`, a.Port))
	old.want(t, fmt.Sprintf("tag/%s/%d?tag=role%%3Dbackup", d.Host, d.Port), `"Code":"OK"`)
	run("server", "promotion", "main", d.Addr, "prefer").want(t, 0)
	eventually(t, ctx, "the alias", func() (bool, string) {
		out := run("sql", "--csv", "SELECT alias, promotion FROM servers JOIN tags USING (cluster, server)")
		return out.stdout == fmt.Sprintf("alias,promotion\ns%d,must_not\n", d.Port), out.stdout + out.stderr
	})
	run("events", "--audit").want(t, 0, "Moved "+c.Addr, "orchestrator API")
	if failures := load.Window(time.Now().Add(-time.Hour), time.Now()).Failures; len(failures) > 0 {
		t.Errorf("clients saw errors: %v", failures)
	}

	must(t, b.Kill())
	eventually(t, ctx, "the hooks", func() (bool, string) {
		text, _ := os.ReadFile(told)
		return string(text) == fmt.Sprintf("before %d\nafter %[1]d %d\n", b.Port, a.Port), string(text)
	})
	wantSource(d, a, true)
	_, err := f.ReturnServer(ctx, b)
	must(t, err)
	everyServerHasEveryRow(t, ctx, f, load)
}

// randomMove asks for a move, and checks that the tree is as requested, or unchanged with a reason.
// If a fault happens meanwhile, every result is allowed.
func randomMove(t *testing.T, ctx context.Context, f *fleet.Fleet, r *rand.Rand, fault func()) (outcome string) {
	t.Helper()
	s, to := f.DB.Servers[r.IntN(len(f.DB.Servers))], f.DB.Servers[r.IntN(len(f.DB.Servers))]
	tree := func() (sources []*lab.Server) {
		return xslices.Map(f.DB.Servers, func(x *lab.Server) *lab.Server {
			source, _ := sourceOf(t, ctx, f, x)
			return source
		})
	}
	want := tree()
	for fault != nil && (s == to || slices.Contains(want, s)) { // a move that is not refused at once
		s, to = f.DB.Servers[r.IntN(len(f.DB.Servers))], f.DB.Servers[r.IntN(len(f.DB.Servers))]
	}
	if fault != nil {
		var struck sync.WaitGroup
		struck.Add(1)
		time.AfterFunc(time.Duration(r.IntN(400))*time.Millisecond, func() { defer struck.Done(); fault() })
		defer struck.Wait()
	}
	out := remora(t, ctx, f, "", "replica", "relocate", s.Addr, "--below", to.Addr, "--json")
	var refused api.ErrorReply
	switch _ = json.Unmarshal([]byte(out.stdout), &refused); {
	case fault != nil:
		t.Logf("with a fault: exit %d %s", out.code, out.stderr)
		return fmt.Sprint("with a fault, exit ", out.code)
	case out.code == 0:
		want[slices.Index(f.DB.Servers, s)], outcome = to, "moved"
	case out.code == 3 && len(refused.Refusals) > 0 && refused.Refusals[0].Message != "":
		outcome = "refused: " + refused.Refusals[0].Rule
	default:
		t.Fatalf("%s below %s: exit %d: %s", s.Name, to.Name, out.code, out.stderr)
	}
	if !slices.Equal(tree(), want) {
		t.Fatalf("%s below %s was %s, but the tree is:\n%s", s.Name, to.Name, outcome,
			remora(t, ctx, f, "", "topology").stdout)
	}
	return outcome
}

func TestRandomMovesLoseNothing(t *testing.T) {
	t.Parallel()
	n := repetitions(t, 500)
	_, f, load := start(t, fleet.Options{Policy: "anti_flap: 0s",
		Topology: lab.Spec{Servers: 7, Server: lab.ServerOptions{SemiSync: true}}},
		lab.LoadOptions{Writers: 2, Pace: 20 * time.Millisecond})
	ctx, r, counts := t.Context(), rand.New(rand.NewPCG(suite.Seed(), 0)), map[string]int{}
	for i := 1; i <= n; i++ {
		if i%20 != 0 {
			counts[randomMove(t, ctx, f, r, nil)]++
			continue
		}
		primary, err := f.Primary(ctx)
		must(t, err)
		leader, err := f.Leader(ctx)
		must(t, err)
		victim := map[bool]*lab.Process{true: primary.Process, false: leader}[i%40 == 0]
		counts[randomMove(t, ctx, f, r, func() { _ = victim.Kill() })]++
		if victim == leader {
			must(t, leader.Start(ctx))
			must(t, f.Converged(ctx))
			continue
		}
		eventually(t, ctx, "a new primary", func() (bool, string) {
			c, err := state(ctx, f)
			return err == nil && string(c.Primary) != primary.Addr && c.Recovery == nil, c.Message
		})
		_, err = f.ReturnServer(ctx, primary)
		must(t, err)
		t.Logf("after %d moves: %v", i, counts)
	}
	must(t, f.Converged(ctx))
	everyServerHasEveryRow(t, ctx, f, load)
	t.Log(counts, load.Snapshot())
}
