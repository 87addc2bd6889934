package incidents

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// purge removes the binary logs that a stopped replica needs, and starts it again:
// it stops at error 1236.
func purge(t *testing.T, ctx context.Context, primary, replica *lab.Server) {
	t.Helper()
	// The old connection may hold a log for a moment. Then the replica receives everything, and the
	// next attempt needs a new transaction.
	eventually(t, ctx, "error 1236 of "+replica.Name, func() (bool, string) {
		must(t, replica.StopReplication(ctx))
		must(t, primary.Exec(ctx, "REPLACE INTO lab.writes VALUES (1000, 1)",
			"FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 HOUR"))
		must(t, replica.StartReplication(ctx))
		r, err := replica.Replica(ctx)
		return err == nil && r.IO == "No" && r.IOError != "", fmt.Sprintf("%+v, %v", r, err)
	})
}

// openark/orchestrator#1050: the only replica has received nothing for two days, nobody
// noticed, and the primary dies.
func TestAReplicaThatStoppedLongAgoIsNotPromoted(t *testing.T) {
	for name, stop := range map[string]func(*testing.T, context.Context, *lab.Server, *lab.Server){
		"error 1236": purge,
		"STOP SLAVE": func(t *testing.T, ctx context.Context, _, replica *lab.Server) {
			must(t, replica.StopReplication(ctx))
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, f := replay(t, complete, fleet.Options{Policy: "lag: {max: 2s}"}) // in place of two days
			primary, replica := f.DB.Servers[0], f.DB.Servers[1]
			load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 20 * time.Millisecond})
			must(t, err)
			stop(t, ctx, primary, replica)
			stopped := time.Now()
			eventually(t, ctx, "clients to write for some time", func() (bool, string) {
				return time.Since(stopped) > 4*time.Second, ""
			})
			must(t, primary.Kill())
			eventually(t, ctx, "the refusal", func() (bool, string) {
				c, err := status(ctx, f)
				if err == nil && string(c.Primary) != primary.Addr {
					t.Fatalf("%s was promoted: %s", c.Primary, c.Sentence)
				}
				return slices.ContainsFunc(c.Refusals, func(r failover.Refusal) bool {
					return r.Rule == "outdated" && strings.Contains(r.Sentence, "it received nothing for")
				}), fmt.Sprint(c.Sentence, c.Refusals, err)
			})
			must(t, primary.Start(ctx))
			_, err = load.AwaitWrites(ctx, time.Now())
			must(t, err)
			nothingLost(t, ctx, load, primary)
		})
	}
}
