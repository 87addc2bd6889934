package leader

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/test/fake"
)

// refusingServers cannot be taken over while refusal is set.
type refusingServers struct {
	fake.SlowServers
	refusal error
}

func (s *refusingServers) Lock(context.Context, topology.Addr, time.Time) error { return s.refusal }

func TestReadingsCountOnlyAfterTheTakeoverOfTheirServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, readings := &refusingServers{refusal: errors.New("too many connections")}, 0
		s := &runner.Sessions{Servers: servers, Log: slog.New(slog.DiscardHandler), Background: &sync.WaitGroup{},
			Read: func(context.Context, ...topology.Addr) bool { readings++; return true }}
		isCurrent := func(age time.Duration) bool {
			defer s.Background.Wait()
			return s.LockServers(t.Context(), &model.Input{Snapshot: topology.Snapshot{
				TakenAt: time.Now().Add(-age), Route: topology.Route{Epoch: 1},
				Servers: []topology.Server{{Addr: fake.A, Reach: topology.Up, State: &topology.State{}}}}})
		}
		if isCurrent(0) || !isCurrent(0) || !s.MayRunOldBatch(fake.A) {
			t.Error("after a failure, the recovery must continue without relying on that server")
		}
		servers.refusal = nil
		<-time.After(runner.LockAgain)
		if !isCurrent(0) || s.MayRunOldBatch(fake.A) || readings != 1 {
			t.Errorf("the second attempt: %+v, %d readings", s.At(fake.A), readings)
		}
		if isCurrent(time.Millisecond) || !isCurrent(0) {
			t.Error("only a case from after the takeover is current")
		}
	})
}
