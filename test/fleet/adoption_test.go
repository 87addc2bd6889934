package fleet_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// withPackageDefaults gives the servers the settings that nobody has changed for Remora.
func withPackageDefaults(ctx context.Context, db *lab.Topology) error {
	for n, s := range db.Servers {
		statements := []string{"STOP SLAVE", "CHANGE MASTER TO MASTER_CONNECT_RETRY=60, MASTER_HEARTBEAT_PERIOD=2", "START SLAVE"}
		if s.Flavor() == lab.MySQL {
			s.SetArgs("--read-only=OFF", "--super-read-only=OFF", lab.LoadsPersisted)
			if err := s.Restart(ctx); err != nil {
				return err
			}
			if err := s.Exec(ctx, "SET GLOBAL read_only=OFF", "UNINSTALL PLUGIN rpl_semi_sync_source",
				"UNINSTALL PLUGIN rpl_semi_sync_replica"); err != nil {
				return err
			}
			statements = []string{"SET GLOBAL super_read_only=ON", "STOP REPLICA",
				"CHANGE REPLICATION SOURCE TO SOURCE_RETRY_COUNT=10", "START REPLICA"}
		}
		if n == 0 {
			continue
		}
		if err := s.Exec(ctx, append(statements, "SET GLOBAL sync_binlog=0")...); err != nil {
			return err
		}
	}
	return db.CaughtUp(ctx)
}

func TestOneCommandAdoptsAClusterWithTheDefaultsOfItsPackages(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{Observe: true, Policy: "durability: semi_sync", UsesDefaults: true,
		Topology: fleet.AsInTheTutorial(lab.Spec{}), Prepare: withPackageDefaults,
		Variables: map[string]string{"mysql-connect_timeout_server_max": "10000"}},
		lab.LoadOptions{Writers: 3, Pace: 20 * time.Millisecond})
	began, replica, isMySQL := time.Now(), f.DB.Servers[1], lab.DefaultFlavor() == lab.MySQL
	manage := func(password string, flags ...string) output {
		file := filepath.Join(t.TempDir(), "password")
		must(t, os.WriteFile(file, []byte(password+"\n"), 0o600))
		return remora(t, ctx, f, "", append([]string{"cluster", "manage", fleet.Cluster, "--password-file", file}, flags...)...)
	}
	eventually(t, ctx, "a plan", func() (bool, string) {
		out := manage("", "--yes", "--dry-run")
		return out.code == 0, out.stdout + out.stderr
	})
	manage(lab.RootUser.Password).want(t, 3, "--yes")
	if isMySQL {
		manage("wrong", "--yes").want(t, 1, "nothing was changed")
	}
	if row, err := replica.Row(ctx, "SELECT @@sync_binlog AS n"); err != nil || row["n"] != "0" {
		t.Fatalf("a dry run or a refusal has changed a server: %v, %v", row, err)
	}

	out := manage(lab.RootUser.Password, "--yes")
	t.Log(out.stderr, out.stdout)
	out.want(t, 0, "Remora manages cluster main", "sync_binlog = 1", "mysql-connect_timeout_server_max", "reconnect to the primary")
	if !isMySQL {
		out.want(t, 0, "[mysqld]", "slave_parallel_threads = 32", "read_only = ON")
	}
	eventually(t, ctx, "a cluster without errors", func() (bool, string) {
		out := remora(t, ctx, f, "", "doctor").stdout
		return mentions(out, "ready, without loss") && !strings.Contains(out, "ERROR") && !strings.Contains(out, "[channel_retry]"), out
	})
	if seen := load.Window(began, time.Now()); len(seen.Failures) > 0 {
		t.Errorf("clients noticed the adoption: %v", seen.Samples(3))
	}

	awaitUptime(t, ctx, f)
	r, err := f.ApplyFault(ctx, load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	nothingLost(t, ctx, f, load)
	for _, s := range f.Sidecars {
		must(t, s.Kill())
	}
	must(t, r.From.Start(ctx))
	if isClosed, err := r.From.Closed(ctx); err != nil || !isClosed {
		t.Errorf("the old primary has started writable: %v", err)
	}
}
