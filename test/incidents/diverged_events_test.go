package incidents

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A killed primary returns read-only, and its events still run under an account that ignores
// read_only. They are stopped. Their writes must not keep the new primary read-only after its
// restart.
func TestTheEventsOfAnOldPrimaryEndWhenItReturns(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Policy: "anti_flap: 1h", Topology: lab.Spec{
		Servers: 3, Server: lab.ServerOptions{SemiSync: true, ExtraArgs: []string{"--event-scheduler=ON"}},
	}})
	old := f.DB.Servers[0]
	must(t, old.Exec(ctx, tick...))
	eventually(t, ctx, "the event to run", func() (bool, string) {
		_, rows := newest(ctx, f.DB.Servers[1])
		return rows != "", rows
	})
	must(t, old.Kill())
	next := takesOver(t, ctx, f, old)
	clientsWrite(t, ctx, f)
	must(t, f.Sidecars[0].Kill()) // so that the event runs before anybody can disable it
	must(t, old.Start(ctx))
	if old.Flavor() == lab.MariaDB { // MySQL's super_read_only holds the event, too
		_, before := newest(ctx, old)
		eventually(t, ctx, "the event to run on "+old.Name, func() (bool, string) {
			_, rows := newest(ctx, old)
			return rows != before, rows
		})
	}
	must(t, f.Sidecars[0].Start(ctx))
	eventually(t, ctx, "the events of "+old.Name+" to be disabled", func() (bool, string) {
		row, err := old.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'")
		return err == nil && row["n"] == "0", row["n"]
	})
	if old.Flavor() == lab.MariaDB {
		eventually(t, ctx, "its transactions to be saved", func() (bool, string) {
			said := finds(t, ctx, f, "OldPrimaryDiverged", old.Addr).Message
			return strings.Contains(said, "saved as SQL") && !strings.Contains(said, "not all saved"), said
		})
		saved := time.Now()
		eventually(t, ctx, "the primary to be seen in service after that", func() (bool, string) {
			c, err := status(ctx, f)
			return err == nil && c.Writes.Possible == failover.WritesPossible && time.Since(saved) > 2*time.Second, c.Message
		})
	}
	must(t, next.Kill())
	must(t, next.Start(ctx))
	start := time.Now()
	clientsWrite(t, ctx, f)
	t.Logf("writes were back %v after the restart", time.Since(start))
}
