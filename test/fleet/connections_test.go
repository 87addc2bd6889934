package fleet_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// yandex/mysync#132: many clients write to the primary without a proxy, and connect again faster
// than their sessions are ended.
func TestASwitchoverBesideClientsThatConnectAgainAtOnce(t *testing.T) {
	quick := []string{"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2"} // so that the replicas keep up
	topology := lab.Spec{Servers: 2, Server: lab.ServerOptions{Appliers: 4, ExtraArgs: quick}}
	ctx, f := longReplay(t, fleet.Options{Topology: topology})
	old := f.DB.Primary()
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: []string{old.Addr}, Writers: 50, Pace: time.Second})
	must(t, err)
	eventually(t, ctx, "the switchover", func() (bool, string) { // a busy machine may need another attempt
		began := time.Now()
		out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster).all()
		t.Logf("exit code %d after %s", code, time.Since(began))
		return code == 0, out
	})
	clientsWrite(t, ctx, f)
	must(t, f.Converged(ctx))
	nothingLost(t, ctx, f, load)
}
