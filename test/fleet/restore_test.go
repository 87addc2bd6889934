package fleet_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The steps are those of docs/operate/backups.md. A restored MySQL server has a new server_uuid.
func TestTheRestoreOfAllMySQLServersIsReportedAsALoss(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	if lab.DefaultFlavor() != lab.MySQL {
		t.Skip("only MySQL has a server_uuid")
	}
	w := newWorkshop(t, defaultVersion(), defaultVersion())
	primary, replicas := w.DB.Servers[0], w.DB.Servers[1:]
	w.load.Stop()
	must(t, w.CaughtUp(w.ctx))
	w.run("pause", fleet.Cluster, "--reason", "restore").want(t, 0)
	for _, s := range w.DB.Servers {
		must(t, s.Backup(w.ctx))
	}
	must(t, primary.Exec(w.ctx, "CREATE DATABASE after_the_backup"))
	must(t, w.CaughtUp(w.ctx))
	position, err := primary.Position(w.ctx)
	must(t, err)
	eventually(t, w.ctx, "the sidecars to read the last transaction", func() (bool, string) {
		out := w.run("status", "--json").stdout
		return strings.Count(out, position) >= len(w.DB.Servers), position + out
	})

	for _, s := range w.DB.Servers {
		must(t, s.Kill())
	}
	for _, s := range w.DB.Servers {
		s.SetArgs("--super-read-only=ON")
		must(t, errors.Join(s.Restore(w.ctx), os.Remove(filepath.Join(s.DataDir(), "auto.cnf")), s.Start(w.ctx),
			s.Exec(w.ctx, "STOP REPLICA", "RESET REPLICA ALL")))
	}
	for _, s := range replicas {
		must(t, s.Replicate(w.ctx, primary, 0))
	}
	w.run("resume", fleet.Cluster).want(t, 0)
	eventually(t, w.ctx, "the loss in the status", func() (bool, string) {
		out := w.run("status").stdout
		return mentions(out, "clients can write") && mentions(out, "lost about 1 transaction"), out
	})
	w.run("recovery", "ack", fleet.Cluster).want(t, 0)
	ctx, cancel := context.WithTimeout(w.ctx, 2*time.Minute)
	defer cancel()
	must(t, lab.Eventually(ctx, "a status without problems", 5*time.Second, func() (bool, string) {
		out := w.run("status")
		return out.code == 0, out.stdout
	}))
}
