package fleet_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

func TestADrainWaitsForABackupAndNamesOtherWaysToTheServer(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	w := newWorkshop(t, defaultVersion(), defaultVersion())
	replica, backup := w.DB.Servers[1], lab.User{Name: "dump", Password: "dump-secret"}
	must(t, w.DB.Primary().Exec(w.ctx, "CREATE USER dump IDENTIFIED BY 'dump-secret'", "GRANT SELECT ON lab.* TO dump"))
	must(t, w.CaughtUp(w.ctx))
	db, err := (*lab.Host)(nil).Connect(replica.Addr, backup)
	must(t, err)
	defer db.Close()
	dump, err := db.BeginTx(w.ctx, nil)
	must(t, err)
	must(t, dump.QueryRowContext(w.ctx, "SELECT COUNT(*) FROM lab.writes").Scan(new(int)))
	must(t, routeTo(w.ctx, w.Proxies[0], 77, replica))

	w.run("server", "drain", fleet.Cluster, replica.Addr, "--no-wait", "--reason", "new disks").want(t, 0)
	eventually(t, w.ctx, "the drain to wait for the dump", func() (bool, string) {
		op := w.operation()
		return strings.Contains(op.Progress.Activity, "from dump@"), op.Progress.Activity + op.Remedy
	})
	w.run("status").want(t, 0, ", draining")
	must(t, dump.Commit())
	must(t, db.Close())
	out := w.run("operation", "show", fleet.Cluster, "--wait")
	if out.want(t, 0, "succeeded", "hostgroup 77"); mentions(out.stdout, "you can stop the server") {
		t.Errorf("another hostgroup still has the server: %s", out.stdout)
	}
	audit := w.run("events", "--audit")
	audit.want(t, 0, "Started the drain", "Reason: new disks", "Result: succeeded")
	if strings.Count(audit.stdout, "the drain") != 1 {
		t.Errorf("the drain is not one entry: %s", audit.stdout)
	}

	must(t, w.Proxies[0].Exec(w.ctx, "DELETE FROM mysql_servers WHERE hostgroup_id = 77", "LOAD MYSQL SERVERS TO RUNTIME"))
	eventually(t, w.ctx, "a drain that no longer names the hostgroup", func() (bool, string) {
		out := w.run("server", "drain", fleet.Cluster, replica.Addr).stdout
		return strings.Contains(out, "succeeded") && !strings.Contains(out, "hostgroup 77"), out
	})
	w.verify(true, "lab.writes")
}
