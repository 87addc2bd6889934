package fleet_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// TestWithoutGTID is a fleet whose servers replicate by file and position, under
// semi-sync: a planned change, a killed primary that comes back as a replica, and a
// failover that is refused as nobody could follow.
func TestWithoutGTID(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, NoGTID: true}},
		// all happens within the second that servers tell their uptime by
		Policy: "anti_flap: 0s\nrepair: {stopped: leave, read_only_primary: always}",
	}, forSwitchover(lab.LoadOptions{Writers: 4, Pace: 5 * time.Millisecond}))
	r, err := f.Switchover(ctx, load, 1, "")
	must(t, err)
	t.Log(r)
	for _, e := range r.Failures {
		t.Errorf("a client saw the switchover: %s", e)
	}
	must(t, f.Converged(ctx))
	rec := newest(t, ctx, f)
	if an := rec.Intent.Anchor; !rec.Intent.Positions || an == nil || !an.Complete || len(rec.Lost) > 0 {
		t.Errorf("the recovery was by position: %v; anchor %+v, lost %q", rec.Intent.Positions, an, rec.Lost)
	}

	// Nobody writes when the primary dies: both replicas stand at the same position.
	nothingLost(t, ctx, f, load)
	// Remora refuses the failover of a MySQL primary whose commits were last seen waiting.
	eventually(t, ctx, "a reading without waiting commits", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && c.Writes.Possible == model.WritesPossible, c.Message
	})
	old, err := f.Primary(ctx)
	must(t, err)
	must(t, old.Kill())
	eventually(t, ctx, "another primary", func() (bool, string) {
		now, err := f.Primary(ctx)
		return err == nil && now != old, fmt.Sprint(err)
	})
	nothingLost(t, ctx, f, load)
	took, err := f.ReturnServer(ctx, old)
	must(t, err)
	t.Logf("%s replicates again %s after its start", old.Name, took.Round(time.Millisecond))

	// One replica has what the other lacks: whoever was promoted, one would be left out. MySQL
	// tells a moment late what it has applied, so that the failover may have begun when that is
	// seen. It then ends on any server, once the old primary has returned and both have the row.
	primary, err := f.Primary(ctx)
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)
	must(t, others[0].StopReceiver(ctx))
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (900, 1)"))
	looks := []func(){neverRouted(t, ctx, f, others[0].Addr), neverRouted(t, ctx, f, others[1].Addr)}
	must(t, primary.Kill())
	eventually(t, ctx, "the refusal", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && strings.Contains(c.Message, "in the binary log of "+primary.Addr), fmt.Sprint(c.Message, err)
	})
	c := ledState(t, ctx, f)
	t.Log(c.Message)
	outlastLease(ctx, f)
	for _, stop := range looks {
		stop()
	}
	must(t, primary.Start(ctx))
	must(t, others[0].StartReceiver(ctx))
	must(t, f.Converged(ctx))
	for _, s := range f.DB.Servers {
		eventually(t, ctx, "the last row on "+s.Name, func() (bool, string) {
			row, err := s.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer = 900")
			return row["n"] == "1", fmt.Sprint(row, err)
		})
	}
	nothingLost(t, ctx, f, load)
}
