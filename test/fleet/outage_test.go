package fleet_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The policy forbids the failover, and the primary returns by itself. The history must show that
// outage.
func TestAnOutageWithoutAFailoverIsInTheHistory(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{Topology: lab.Spec{Servers: 2}, Policy: "failover: manual"},
		lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, primary.Kill())
	found(t, ctx, f, "DeadMaster", primary.Addr)
	remora(t, ctx, f, "", "switchover", fleet.Cluster).want(t, 3, "`remora failover "+fleet.Cluster+"`")
	must(t, primary.Start(ctx))
	eventually(t, ctx, "the outage in the history", func() (bool, string) {
		list, err := f.Recoveries(ctx)
		return err == nil && len(list) > 0, ""
	})
	out := remora(t, ctx, f, "", "recovery", "list")
	out.want(t, 0, "outage", primary.Addr, "no failover", "at most")
	if n := strings.Count(out.stdout, "outage"); n != 1 {
		t.Errorf("%d outages, want 1", n)
	}
	remora(t, ctx, f, "", "recovery", "show", newest(t, ctx, f).Intent.ID).want(t, 0, "failover: manual")
	_, err = load.First(ctx, time.Now())
	must(t, err)
}
