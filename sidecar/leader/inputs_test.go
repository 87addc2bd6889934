package leader

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/test/fake"
)

// A cancelled repair may still start replication until it has ended. The durability fence must know
// that, because earlier readings of the server are then not reliable.
func TestCancelledRepairsAreUnsettled(t *testing.T) {
	for _, tt := range []struct {
		step model.Step
		told bool
	}{
		{model.Step{Kind: model.StartReplica, Target: fake.C, Source: fake.A}, true},
		{model.Step{Kind: model.SetSemiSync, Target: fake.C, SemiSync: &model.SemiSyncPlan{Replica: true}}, true},
		{model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.A}, true},
		{model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.B}, false},
		// If this repoint fails, replication continues from the old source.
		{model.Step{Kind: model.Repoint, Target: fake.C, Source: fake.B, Position: topology.Coordinates{File: "l.1", Pos: 4}}, true},
		{model.Step{Kind: model.SetReadOnly, Target: fake.C}, false},
		{model.Step{Kind: model.Clone, Target: fake.C, Source: fake.A}, false},
	} {
		t.Run(tt.step.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := withDetachedReplica(t)
				d := s.newTerm(1).Controller("main")
				told := func() []model.PendingStatement {
					c := d.WithLeaderState(d.refresher.InputOf(nil))
					return c.PendingStatements
				}
				wait := make(chan struct{})
				ctx, m := d.runner.Begin(context.Background(), model.OwnerRepair, checked(tt.step))
				go func() {
					d.executor.Execute(ctx, m.Step)
					d.runner.Finish(m)
					close(wait)
				}()
				fake.AdvanceTime(time.Second)
				want := []model.PendingStatement{{Server: fake.C}}
				if !tt.told {
					want = nil
				}
				if list := told(); !slices.Equal(list, want) {
					t.Errorf("without a recovery: %+v", list)
				}
				s.begin(t, model.KindFailover)
				d.runner.CancelShortRepairs()
				if list := told(); !slices.Equal(list, want) {
					t.Errorf("while it goes on: %+v", list)
				}
				if m.Cancel(); tt.step.Kind != model.Clone && !m.IsCancelled.Load() {
					t.Error("it was not broken off")
				}
				<-wait
				if tt.told {
					want[0].Until = time.Now()
				}
				if list := told(); !slices.Equal(list, want) {
					t.Errorf("when it has ended: %+v", list)
				}
			})
		})
	}
}

// withStatement is a stage in which c may still execute a statement of a cancelled step.
type withStatement struct {
	*stage
	since time.Time
}

func (s *withStatement) StatementsEnded(a topology.Addr) (time.Time, bool) {
	return s.since, a != fake.C || !s.since.IsZero()
}

func TestCancelledStatementsAreUnsettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &withStatement{stage: withDetachedReplica(t).stage}
		s.ports.Servers = map[string]runner.Servers{"main": s}
		d := s.newTerm(1).Controller("main")
		s.begin(t, model.KindFailover)
		c := d.WithLeaderState(d.refresher.InputOf(nil))
		if !slices.Equal(c.PendingStatements, []model.PendingStatement{{Server: fake.C}}) {
			t.Errorf("while it waits: %+v", c.PendingStatements)
		}
		fake.AdvanceTime(time.Second)
		s.since = time.Now()
		c = d.WithLeaderState(d.refresher.InputOf(nil))
		if u := c.PendingStatements; len(u) == 0 || !u[len(u)-1].Until.Equal(s.since) {
			t.Errorf("when it was ended: %+v", u)
		}
	})
}
