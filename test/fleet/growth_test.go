package fleet_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// cybozu-go/moco#947: a single server grows to three. Semi-sync is asked for while the
// new replicas are still empty.
func TestASingleServerGrowsToThreeWhileClientsWrite(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Topology: lab.Spec{Servers: 1}})
	primary := f.DB.Primary()
	must(t, primary.Exec(ctx, "CREATE TABLE lab.big (id INT AUTO_INCREMENT PRIMARY KEY, what MEDIUMBLOB)"))
	for range 8 {
		must(t, primary.Exec(ctx, "INSERT INTO lab.big (what) SELECT REPEAT('x', 1000000)"))
	}
	filled, err := primary.Position(ctx)
	must(t, err)
	// A replica that lacks only the transactions of the last readings counts as up to date.
	eventually(t, ctx, "the rows to be older than the last readings", func() (bool, string) {
		c := snapshot(t, ctx, f)
		earlier := c.Snapshot.Server(topology.Addr(primary.Addr)).State.ReceivedEarlier()
		return earlier.Contains(gtid.MustParse(filled)), earlier.String()
	})
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
	must(t, err)
	began := time.Now()
	editFile(t, f.Sidecars[0].ConfigFile(), func(text string) string {
		return strings.Replace(text, "policy:\n      {}", "policy:\n      durability: semi_sync", 1)
	})
	does(t, ctx, f, "config", "apply", f.Sidecars[0].ConfigFile())
	for _, name := range []string{"db1", "db2"} {
		opts := lab.ServerOptions{Name: name, SemiSync: true}
		if primary.Flavor() == lab.MariaDB {
			opts.ExtraArgs = []string{"--read-binlog-speed-limit=1000"} // KB a second
		}
		s, err := f.Lab.Server(ctx, opts)
		must(t, err)
		f.DB.Servers = append(f.DB.Servers, s)
		must(t, s.Replicate(ctx, primary, 0))
	}
	const active = "SHOW GLOBAL STATUS WHERE Variable_name IN " +
		"('Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')"
	eventually(t, ctx, "two replicas that acknowledge", func() (bool, string) {
		n, err := primary.SemiSyncClients(ctx)
		must(t, err)
		row, err := primary.Row(ctx, active)
		return n == 2 && row["Value"] == "ON", fmt.Sprint(n, row, err)
	})
	must(t, f.Converged(ctx))
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	if w := load.Window(began, time.Now()); w.Outage.Duration() > 5*time.Second {
		t.Errorf("clients could not write for %s", w.Outage.Duration())
	} else {
		t.Log(w)
	}
	nothingLost(t, ctx, f, load)
}
