package incidents

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// Somebody frees disk space on a replica by RESET MASTER, and it becomes the primary. MariaDB would
// restart its transaction numbers and stop all replicas; MySQL would not count what it has as
// executed, and the recovery would not end.
func TestAReplicaWhoseBinaryLogWasResetBecomesPrimary(t *testing.T) {
	for _, killed := range []bool{false, true} {
		t.Run(fmt.Sprint("killed ", killed), func(t *testing.T) {
			ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
			old, next := f.DB.Servers[0], f.DB.Servers[1]
			for n := range 5 {
				must(t, old.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n)))
			}
			must(t, f.DB.CaughtUp(ctx))
			reset := "RESET MASTER"
			if next.Flavor() == lab.MySQL {
				reset = "RESET BINARY LOGS AND GTIDS"
			}
			must(t, next.Exec(ctx, reset))
			if killed {
				must(t, f.DB.Servers[2].Kill())
				must(t, old.Kill())
			} else if out, code := remora(t, ctx, f, "switchover", fleet.Cluster, "--to", next.Addr); code != 0 {
				t.Errorf("exit code %d: %s", code, out)
			}
			clientsWrite(t, ctx, f)
			if killed {
				must(t, f.DB.Servers[2].Start(ctx))
			}
			must(t, f.Converged(ctx))
			must(t, f.DB.Servers[2].Applied(ctx, positionOf(t, ctx, next)))
		})
	}
}
