package fleet_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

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
