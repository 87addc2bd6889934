package incidents

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The power fails for all servers and sidecars. The replica that acknowledged a transaction had
// not applied it, and boots without its relay log. Nobody is promoted, and the transaction is
// there when the primary returns.
func TestAPowerFailureLosesNoAcknowledgedTransaction(t *testing.T) {
	opts := fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}}
	if lab.DefaultFlavor() == lab.MySQL {
		opts.Topology.Server.ExtraArgs = []string{"--relay-log-recovery=ON"} // MariaDB does the same by itself
	}
	ctx, f := replay(t, always, opts)
	primary, acker, other := f.DB.Servers[0], f.DB.Servers[1], f.DB.Servers[2]
	must(t, other.Kill())
	must(t, acker.StopApplier(ctx)) // or it lags
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	eventually(t, ctx, "the saved reading of the primary", func() (bool, string) {
		raw, err := os.ReadFile(filepath.Join(f.DataDir(0), "readings.json"))
		return strings.Contains(string(raw), primary.Addr), fmt.Sprintf("%s, %v", raw, err)
	})

	must(t, primary.Kill())
	must(t, acker.Kill())
	must(t, f.Sidecars[0].Kill())
	must(t, acker.Start(ctx))
	must(t, other.Start(ctx))
	must(t, f.Sidecars[0].Start(ctx))
	eventually(t, ctx, "the refusal", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		if c.Primary != "" && string(c.Primary) != primary.Addr { // it is not known while there is no leader
			t.Fatalf("%s was promoted: %s", c.Primary, c.Message)
		}
		return strings.Contains(c.Message, "acknowledged transactions may be lost"), c.Message
	})
	must(t, primary.Start(ctx))
	must(t, acker.StartReplication(ctx)) // which MySQL does not start at boot here
	must(t, other.StartReplication(ctx))
	clientsWrite(t, ctx, f)
	row, err := primary.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=1")
	must(t, err)
	if c, err := status(ctx, f); err != nil || row["n"] != "1" || string(c.Primary) != primary.Addr {
		t.Errorf("%s is primary, and the old one has %s rows: %v", c.Primary, row["n"], err)
	}
}

// The servers lose their power one after the other under async, so that a failover begins
// before the last one stops. That one is behind and boots first. The replica that has
// everything is given time to return.
func TestTheFirstServerToBootIsNotPromotedInABegunFailover(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	primary, whole, behind := f.DB.Servers[0], f.DB.Servers[1], f.DB.Servers[2]
	must(t, behind.StopReceiver(ctx))
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	must(t, whole.Applied(ctx, positionOf(t, ctx, primary)))
	eventually(t, ctx, "two readings with the last write", func() (bool, string) {
		c, err := status(ctx, f)
		read := fmt.Sprint(c.Instances, err)
		return strings.Count(read, positionOf(t, ctx, primary)) > 1, read
	})
	must(t, f.Proxies[0].Freeze()) // the failover waits for it
	must(t, primary.Kill())
	must(t, whole.Kill())
	eventually(t, ctx, "the failover", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && c.Recovery != nil, fmt.Sprint(c.Message, err)
	})
	must(t, behind.Kill())
	must(t, behind.Start(ctx))
	must(t, f.Proxies[0].Thaw())
	eventually(t, ctx, "the failover to wait", func() (bool, string) {
		c, err := status(ctx, f)
		return strings.Contains(c.Message, "has just started and is missing"), fmt.Sprint(c.Message, err)
	})
	must(t, whole.Start(ctx))
	clientsWrite(t, ctx, f)
	if now, err := f.Primary(ctx); err != nil || now != whole {
		t.Errorf("the primary is %v: %v", now, err)
	}
}

func positionOf(t *testing.T, ctx context.Context, s *lab.Server) string {
	t.Helper()
	position, err := s.Position(ctx)
	must(t, err)
	return position
}

// Somebody types RESET MASTER on the primary. Replicas of MariaDB skip new transactions
// under the numbers that they know.
func TestReplicasOfAPrimaryThatWasResetAreNotPromoted(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{})
	primary, replica := f.DB.Servers[0], f.DB.Servers[1]
	for n := range 5 {
		must(t, primary.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n)))
	}
	must(t, f.DB.CaughtUp(ctx))
	position := positionOf(t, ctx, primary)
	eventually(t, ctx, "a reading of the primary at "+position, func() (bool, string) {
		c, err := status(ctx, f)
		read := fmt.Sprint(c.Instances, err)
		return strings.Count(read, position) > 1, read
	})
	reset := "RESET MASTER"
	if lab.DefaultFlavor() == lab.MySQL {
		reset = "RESET BINARY LOGS AND GTIDS"
	}
	must(t, primary.Exec(ctx, reset))
	finds(t, ctx, f, "PrimaryHistoryShortened", primary.Addr)
	finds(t, ctx, f, "ReplicaIncomplete", replica.Addr)
	for n := range 20 { // the numbers meet again
		must(t, primary.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (2, %d)", n)))
	}
	finds(t, ctx, f, "ReplicaIncomplete", replica.Addr)
	if out, code := remora(t, ctx, f, "switchover", "main", "--yes"); code == 0 {
		t.Errorf("the switchover goes on: %s", out)
	}
}

// A rotation fails. MariaDB closes its binary log and goes on writing, and log_bin stays ON.
func TestAPrimaryThatClosedItsBinaryLogIsReported(t *testing.T) {
	if lab.DefaultFlavor() == lab.MySQL {
		t.Skip("MySQL stops instead (binlog_error_action=ABORT_SERVER)")
	}
	logs := filepath.Join(t.TempDir(), "logs")
	must(t, os.Mkdir(logs, 0o700))
	must(t, os.Chmod(logs, 0o777)) // the server may run as another user
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 1,
		Server: lab.ServerOptions{ExtraArgs: []string{"--log-bin=" + filepath.Join(logs, "binlog")}}}})
	primary := f.DB.Servers[0]
	must(t, os.Rename(logs, logs+".away"))
	if err := primary.Exec(ctx, "FLUSH BINARY LOGS"); err == nil {
		t.Fatal("the rotation succeeded")
	}
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	if found := finds(t, ctx, f, "PrimaryLogClosed", primary.Addr); !strings.Contains(found.Actions[0].Text, "restart") {
		t.Error(found.Message)
	}
}
