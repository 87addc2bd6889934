package fleet_test

import (
	"context"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A ProxySQL that hangs cannot pause writes, so a switchover would be rolled back after a while. It
// is refused before it affects clients, even if it is forced.
func proxyHangs(t *testing.T, ctx context.Context, f *fleet.Fleet, _ *lab.Load) {
	must(t, f.Proxies[2].Freeze())
	eventually(t, ctx, "the leader to notice it", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && c.Writes.Possible == "unknown", c.Writes.String()
	})
	for _, args := range [][]string{{"switchover", fleet.Cluster}, {"switchover", fleet.Cluster, "--force", "--yes"}} {
		remora(t, ctx, f, "", args...).want(t, 3, "ProxySQL on node3 is not responding",
			"a query through ProxySQL on node3")
	}
	if list, err := f.Recoveries(ctx); err != nil || len(list) > 0 {
		t.Errorf("a recovery was started: %+v, %v", list, err)
	}
	must(t, f.Proxies[2].Thaw())
	must(t, f.Converged(ctx))
	remora(t, ctx, f, "", "switchover", fleet.Cluster).want(t, 0, "writes impossible for")
}
