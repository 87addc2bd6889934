package leader

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/fake"
)

// A report from before the stop can arrive after it.
func TestAStopEndsOnlyIfTheReplicaKeepsReplicating(t *testing.T) {
	for replicatesFor, wantHold := range map[time.Duration]bool{time.Second: true, 10 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, policy.Hooks{})
			ctl, _ := s.lead(1)
			if _, err := ctl.Move(t.Context(), api.MoveRequest{ID: "m",
				Moves: []model.Move{{Instance: fake.B, Action: model.MoveStop}}}); err != nil {
				t.Fatal(err)
			}
			for _, isStopped := range []bool{false, true} {
				s.mu.Lock()
				s.stopped[fake.B] = isStopped
				s.mu.Unlock()
				fake.AdvanceTime(replicatesFor)
			}
			if manual := s.main().Records.Of(fake.B).Manual; manual.IsHold() != wantHold {
				t.Errorf("after %s of replication, the ledger has %v", replicatesFor, manual)
			}
		})
	}
}
