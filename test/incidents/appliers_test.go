package incidents

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A blocked applier on a replica must not prevent a failover from finishing.

// received waits until a replica has received all that the primary has written.
func received(t *testing.T, ctx context.Context, f *fleet.Fleet, r *lab.Server) {
	t.Helper()
	query, column := "SHOW ALL SLAVES STATUS", "Gtid_IO_Pos"
	position := "SELECT @@gtid_binlog_pos AS pos"
	if r.Flavor() == lab.MySQL {
		query, column, position = "SHOW REPLICA STATUS", "Retrieved_Gtid_Set", "SELECT @@gtid_executed AS pos"
	}
	want, err := f.DB.Primary().Row(ctx, position)
	must(t, err)
	last := want["pos"][strings.LastIndexAny(want["pos"], "-:")+1:]
	eventually(t, ctx, r.Name+" to receive "+want["pos"], func() (bool, string) {
		row, err := r.Row(ctx, query)
		return err == nil && strings.HasSuffix(row[column], last), fmt.Sprint(row[column], err)
	})
}

// takesOver waits until another server is the primary and accepts writes.
func takesOver(t *testing.T, ctx context.Context, f *fleet.Fleet, dead *lab.Server) *lab.Server {
	t.Helper()
	var now *lab.Server
	eventually(t, ctx, "another primary", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		now = f.DB.ByAddr(string(c.Primary))
		return c.Mode == "open" && now != nil && now != dead, c.Message
	})
	return now
}

// The only replica is delayed by an hour, and an operator forces the failover to it.
func TestAForcedFailoverToADelayedReplica(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 2, Delayed: map[int]int{1: 3600}}})
	dead := f.DB.Primary()
	must(t, dead.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	received(t, ctx, f, f.DB.Servers[1])
	must(t, dead.Kill())
	finds(t, ctx, f, "DeadMaster", "")
	if out, code := remora(t, ctx, f, "failover", fleet.Cluster, "--yes"); code != 0 {
		t.Errorf("exit code %d: %s", code, out)
	}
	now := takesOver(t, ctx, f, dead)
	row, err := now.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes")
	must(t, err)
	if row["n"] != "1" {
		t.Errorf("%s has %s rows", now.Name, row["n"])
	}
}
