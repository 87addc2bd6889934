package incidents

import (
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// The main job. All other tests of this package depend on it.
func TestAKilledPrimaryIsReplaced(t *testing.T) {
	ctx, f := replay(t, always, fleet.Options{})
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, primary.Kill())
	clientsWrite(t, ctx, f)
	if out, code := remora(t, ctx, f, "recoveries"); code != 0 {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// cybozu-go/moco#370: the next primary dies right after a failover. Its replicas have received
// nothing from it yet, and nobody was chosen.
func TestTheNextPrimaryDiesRightAfterAFailover(t *testing.T) {
	for _, semiSync := range []bool{true, false} {
		t.Run(fmt.Sprintf("semi-sync %t", semiSync), func(t *testing.T) {
			ctx, f := replay(t, complete, fleet.Options{
				Nodes: 3, Policy: "anti_flap: 0s", Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: semiSync}},
			})
			first := f.DB.Primary()
			must(t, first.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
			must(t, f.CaughtUp(ctx))
			must(t, first.Kill())
			second := takesOver(t, ctx, f, first)
			if semiSync { // or nobody could acknowledge the third one's writes
				must(t, first.Start(ctx))
				must(t, f.Converged(ctx))
			}
			must(t, second.Kill())
			began := time.Now()
			third := takesOver(t, ctx, f, second)
			clientsWrite(t, ctx, f)
			t.Logf("clients write again after %s", time.Since(began).Round(time.Millisecond))
			row, err := third.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes")
			must(t, err)
			if row["n"] != "1" {
				t.Errorf("%s has %s rows of 1", third.Name, row["n"])
			}
		})
	}
}

// vitessio/vitess#18528: the server of one replica was down long before the primary died, and the
// failover failed because of it.
func TestAReplicaThatWasDownDoesNotPreventAFailover(t *testing.T) {
	for _, semiSync := range []bool{true, false} {
		t.Run(fmt.Sprintf("semi-sync %t", semiSync), func(t *testing.T) {
			ctx, f := replay(t, complete, fleet.Options{Nodes: 3,
				Topology: lab.Spec{Servers: 4, Server: lab.ServerOptions{SemiSync: semiSync}}})
			load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
			must(t, err)
			dead, down := f.DB.Servers[0], f.DB.Servers[1]
			must(t, down.Kill())
			must(t, f.Converged(ctx))
			for _, s := range f.Sidecars { // nobody has read it since
				must(t, s.Restart(ctx))
			}
			must(t, f.Converged(ctx))
			_, err = load.AwaitWrites(ctx, time.Now())
			must(t, err)
			must(t, dead.Kill())
			began := time.Now()
			takesOver(t, ctx, f, dead)
			back, err := load.First(ctx, began)
			must(t, err)
			t.Logf("writes are back after %s", back.Sub(began).Round(time.Millisecond))
			must(t, f.Converged(ctx))
			if semiSync {
				nothingLost(t, ctx, load, primaryOf(t, ctx, f))
			}
		})
	}
}
