package world

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/sidecar"
)

// The primary dies during a pause. Nobody fails over until the pause has ended, also not a new
// leader, and the status says what would have happened.
func TestAPausedClusterFailsOverAfterThePause(t *testing.T) {
	inWorkshop(t, Options{Seed: 1, SemiSync: true}, nil, func(w *workshop) {
		old := w.servers[0]
		status := func() api.ClusterStatus { return w.nodeNamed("leader").running.sidecar.Status().Clusters[0] }
		staysPaused := func() {
			w.Wait(15 * time.Second)
			if c := status(); c.Primary != old.addr || c.Recovery != nil || len(c.Suppressed) == 0 {
				w.t.Errorf("during the pause: %+v", c)
			}
		}
		if err := w.ask(func(ctx context.Context, s *sidecar.Sidecar) error {
			_, err := s.Pause(ctx, Cluster, api.PauseRequest{By: "ana"})
			return err
		}); err != nil {
			w.t.Fatal(err)
		}
		old.crash(false)
		staysPaused()
		restartLeader := w.strike(Fault{Kind: KillHost, Who: []string{"leader"}}, 0)
		staysPaused()
		restartLeader()

		if err := w.ask(func(ctx context.Context, s *sidecar.Sidecar) error {
			return s.Resume(ctx, Cluster, api.ResumeRequest{By: "ana"})
		}); err != nil {
			w.t.Fatal(err)
		}
		w.Wait(10 * time.Second)
		if c := status(); c.Primary == old.addr {
			w.t.Errorf("after the pause: %s", c.Message)
		}
		old.restart(false)
	})
}
