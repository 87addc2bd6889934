package incidents

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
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
		return c.Mode == "open" && now != nil && now != dead, c.Sentence
	})
	return now
}

// Somebody stopped replication while transactions had been received and not applied,
// and the primary dies.
func TestAFailoverOfStoppedReplicas(t *testing.T) {
	for _, servers := range []int{2, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			when := always
			if servers > 2 {
				when = complete
			}
			ctx, f := replay(t, when, fleet.Options{Topology: lab.Spec{Servers: servers}})
			dead := f.DB.Primary()
			for _, r := range f.DB.Replicas() {
				must(t, r.StopApplier(ctx))
			}
			for n := range 40 {
				must(t, dead.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n)))
			}
			for _, r := range f.DB.Replicas() {
				received(t, ctx, f, r)
				must(t, r.StopReplication(ctx))
			}
			must(t, dead.Kill())
			now := takesOver(t, ctx, f, dead)
			row, err := now.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes")
			must(t, err)
			if row["n"] != "40" {
				t.Errorf("%s has %s of 40 rows", now.Name, row["n"])
			}
			clientsWrite(t, ctx, f)
		})
	}
}

// A client has read a table on the only replica in a transaction that it leaves open, and the
// applier has to alter that table.
func TestAReadersTransactionDelaysAFailover(t *testing.T) {
	for name, holds := range map[string][]string{
		"open transaction": {"START TRANSACTION", "SELECT COUNT(*) FROM lab.writes"},
		"locked table":     {"LOCK TABLES lab.writes READ"},
		"backup":           {"FLUSH TABLES WITH READ LOCK"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, f := replay(t, complete, fleet.Options{})
			dead, replica := f.DB.Servers[0], f.DB.Servers[1]
			reader, err := replica.DB().Conn(ctx)
			must(t, err)
			for _, statement := range holds {
				_, err := reader.ExecContext(ctx, statement)
				must(t, err)
			}
			must(t, dead.Exec(ctx, "ALTER TABLE lab.writes ADD COLUMN note INT"))
			received(t, ctx, f, replica)
			must(t, dead.Kill())
			start := time.Now()
			takesOver(t, ctx, f, dead)
			t.Logf("the failover took %v", time.Since(start))
		})
	}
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

// Semi-sync is on as a source on the replica as well, so its applier waits for a
// replica of its own.
func TestAReplicaThatWaitsForAcknowledgements(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{})
	dead, replica := f.DB.Servers[0], f.DB.Servers[1]
	word := map[lab.Flavor]string{lab.MariaDB: "master", lab.MySQL: "source"}[replica.Flavor()]
	must(t, replica.Exec(ctx, fmt.Sprintf("SET GLOBAL rpl_semi_sync_%s_enabled=1", word),
		fmt.Sprintf("SET GLOBAL rpl_semi_sync_%s_timeout=1000000000", word)))
	for n := range 2 {
		must(t, dead.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n)))
	}
	must(t, f.CaughtUp(ctx)) // the wait is switched off
	must(t, dead.Kill())
	takesOver(t, ctx, f, dead)
	clientsWrite(t, ctx, f)
}
