package leader

import (
	"errors"
	"log/slog"
	"strings"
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
			if _, err := ctl.BeginOperation(t.Context(), api.OperationRequest{ID: "m", Wait: true,
				Order: model.Order{Kind: model.MoveReplicas, Moves: []model.Move{{Server: fake.B, Action: model.MoveStop}}}}); err != nil {
				t.Fatal(err)
			}
			for _, isStopped := range []bool{false, true} {
				s.mu.Lock()
				s.stopped[fake.B] = isStopped
				s.mu.Unlock()
				fake.AdvanceTime(replicatesFor)
			}
			if manual := s.main().Records.Of(fake.B).Manual; manual.IsSuspended() != wantHold {
				t.Errorf("after %s of replication, the ledger has %v", replicatesFor, manual)
			}
		})
	}
}

func TestMovesAreAnOperationThatCanOnlyBeCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		ctl, _ := s.lead(1)
		r := api.OperationRequest{ID: "m",
			Order: model.Order{Kind: model.MoveReplicas, Moves: []model.Move{{Server: fake.B, Action: model.MoveStop}}}}
		op, err := ctl.BeginOperation(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ctl.ControlOperation(t.Context(), op.ID, api.ControlRequest{Action: "pause"}); err == nil {
			t.Error("a move was paused, which could leave its replica stopped")
		}
		r.Wait = true
		again, err := ctl.BeginOperation(t.Context(), r)
		if err != nil || again.ID != op.ID || len(ctl.Operations()) != 1 {
			t.Errorf("the repeated request returned %s, %v; the operations are %+v", again.ID, err, ctl.Operations())
		}
		r.Moves = []model.Move{{Server: fake.B, Action: model.MoveStart}}
		if _, err := ctl.BeginOperation(t.Context(), r); !errors.Is(err, api.ErrBadInput) {
			t.Errorf("another request with the same ID returned %v", err)
		}
	})
}

func TestARefusedOperationIsLoggedUnlessItIsADryRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s := newStage(t, policy.Hooks{})
		s.log = slog.New(slog.NewTextHandler(&log, nil))
		ctl, end := s.lead(1)
		for _, isDryRun := range []bool{true, false} {
			r := api.OperationRequest{ID: "d", DryRun: isDryRun, Order: model.Order{Kind: model.DrainServer, Server: "other:3306"}}
			if _, err := ctl.BeginOperation(t.Context(), r); err == nil {
				t.Fatal("an unknown server was drained")
			}
		}
		end()
		synctest.Wait()
		if strings.Count(log.String(), "operation not started") != 1 {
			t.Error(log.String())
		}
	})
}
