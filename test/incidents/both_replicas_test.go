package incidents

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Both replicas restart while clients write. They start receiving before semi-sync is enabled
// again, so they do not acknowledge those transactions. Every commit used to wait for that forever.
func TestWritesGoOnAfterBothReplicasRestarted(t *testing.T) {
	ctx, f := replay(t, fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{
		SemiSync: true, Resumes: true, SemiSyncTimeout: time.Hour,
	}}})
	load, err := f.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 5 * time.Millisecond, Timeout: 3 * time.Minute})
	must(t, err)
	for _, s := range f.DB.Replicas() {
		must(t, s.Kill())
	}
	for _, s := range f.DB.Replicas() {
		s.SetArgs("--loose-rpl-semi-sync-slave-enabled=0", "--loose-rpl-semi-sync-replica-enabled=0")
		must(t, s.Start(ctx))
	}
	started := time.Now()
	_, err = load.AwaitWrites(ctx, started)
	must(t, err)
	t.Logf("all clients write again %s after the replicas started", time.Since(started).Round(time.Millisecond))
	if w := load.Window(started, time.Now()); len(w.Failures) > 1 {
		t.Errorf("%d clients got an error: %v", len(w.Failures), w.Failures)
	}
	keptEverywhere(t, ctx, f, load)
}
