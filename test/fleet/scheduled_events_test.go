package fleet_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// tick is an event that writes each second, under an account that ignores MariaDB's read_only.
var tick = []string{
	"CREATE TABLE lab.ticks (id INT AUTO_INCREMENT PRIMARY KEY, server INT)",
	"CREATE EVENT lab.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO lab.ticks (server) VALUES (@@server_id)",
}

// many is how many other events there are. They follow after the switchover.
const many = 300

// lastTick returns which server's event wrote last, and how often.
func lastTick(ctx context.Context, s *lab.Server) (server, rows string) {
	row, err := s.Row(ctx, "SELECT server, (SELECT COUNT(*) FROM lab.ticks) AS n FROM lab.ticks ORDER BY id DESC LIMIT 1")
	if err != nil {
		return err.Error(), ""
	}
	return row["server"], row["n"]
}

// A scheduled event continues only on the new primary, and the old one gets no errant transactions.
func TestAScheduledEventFollowsThePrimary(t *testing.T) {
	ctx, f := longReplay(t,
		fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{ExtraArgs: []string{"--event-scheduler=ON"}}}})
	old, next := f.DB.Servers[0], f.DB.Servers[1]
	must(t, old.Exec(ctx, tick...))
	for i := range many {
		must(t, old.Exec(ctx,
			fmt.Sprintf("CREATE DEFINER=app EVENT lab.daily%d ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DO 1",
				i)))
	}
	eventually(t, ctx, "the event to run", func() (bool, string) {
		_, rows := lastTick(ctx, next)
		return rows != "", rows
	})
	for _, s := range []*lab.Server{next, old} { // there and back
		if out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster).all(); code != 0 {
			t.Fatalf("exit code %d: %s", code, out)
		}
		row, err := s.Row(ctx, "SELECT @@server_id AS id")
		must(t, err)
		for _, server := range f.DB.Servers {
			want := 0
			if server == s {
				want = many + 1
			}
			eventually(t, ctx, fmt.Sprintf("%d enabled events on %s", want, server.Name), func() (bool, string) {
				found, err := server.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'")
				return found["n"] == strconv.Itoa(want), fmt.Sprint(found, err)
			})
		}
		for _, reader := range f.DB.Servers {
			since := time.Now()
			eventually(t, ctx, "ticks of "+s.Name+" on "+reader.Name, func() (bool, string) {
				server, rows := lastTick(ctx, reader)
				return server == row["id"] && time.Since(since) > 2*time.Second, server + " " + rows
			})
		}
	}
	eventually(t, ctx, "a status without findings", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && len(c.Findings) == 0, fmt.Sprint(c.Findings, err)
	})
}
