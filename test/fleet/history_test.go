package fleet_test

import (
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
	ctx, f := replay(t, opts)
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
		c, err := state(ctx, f)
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
	if c, err := state(ctx, f); err != nil || row["n"] != "1" || string(c.Primary) != primary.Addr {
		t.Errorf("%s is primary, and the old one has %s rows: %v", c.Primary, row["n"], err)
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
	ctx, f := longReplay(t, fleet.Options{Topology: lab.Spec{Servers: 1,
		Server: lab.ServerOptions{ExtraArgs: []string{"--log-bin=" + filepath.Join(logs, "binlog")}}}})
	primary := f.DB.Servers[0]
	must(t, os.Rename(logs, logs+".away"))
	if err := primary.Exec(ctx, "FLUSH BINARY LOGS"); err == nil {
		t.Fatal("the rotation succeeded")
	}
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	finding := found(t, ctx, f, "PrimaryLogClosed", primary.Addr)
	if finding.Actions[0].Command != "remora explain PrimaryLogClosed" {
		t.Errorf("the advice is %+v", finding.Actions)
	}
}
