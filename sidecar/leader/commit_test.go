package leader

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/test/fake"
)

// fullRaft refuses to commit discovered servers.
type fullRaft struct {
	*fake.Raft
	routes int
}

func (r *fullRaft) Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	switch {
	case cmd.Discover != nil:
		return ledger.Result{}, errors.New("no room")
	case cmd.SetRoute != nil:
		r.routes++
	}
	return r.Raft.Apply(ctx, cmd)
}

// If the servers of a cluster cannot be recorded, the leader still examines it but commits no
// route.
func TestAClusterWithUnrecordedServersIsNotAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		raft := &fullRaft{Raft: f.raft}
		f.ports.Consensus = raft
		f.build()
		d := f.newTerm(1).Controller("main")
		v := fake.HealthyView("n2", fake.A, fake.A, time.Now())
		v.State.Sources, v.State.ReadOnly = nil, false
		d.Evidence.Add(peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 1, Started: time.Unix(1, 0),
			Views: []peer.AgedView{peer.Age(v, time.Now())}}, time.Now())
		if d.cycle(context.Background(), true) || raft.routes > 0 {
			t.Errorf("%d routes were committed to a ledger that knows no server", raft.routes)
		}
		if d.LastExamination().Decision.Message == "" || d.refresher.Idle.IsIdle {
			t.Errorf("the cluster was not examined, or counts as idle: %q", d.LastExamination().Decision.Message)
		}
		d.background.Wait()
	})
}

// The ledger would drop such a record, and the leader would commit it again in each cycle.
func TestOnlyRoutedServersAreRecordedAsIncomplete(t *testing.T) {
	for _, isRouted := range []bool{true, false} {
		f := newFixture()
		f.setTerm(f.newTerm(1))
		f.routed(t)
		d := f.leading().Controller("main")
		c := d.refresher.InputOf(nil)
		for i := range c.Snapshot.Servers {
			inst := &c.Snapshot.Servers[i]
			inst.Reach, inst.State, inst.ReadAt = topology.Up, &topology.State{LogBin: true}, c.Snapshot.TakenAt
			if inst.Addr != fake.A {
				inst.State.ReadOnly = true
				inst.State.Sources = []topology.Source{{Addr: fake.A, IO: "yes", SQL: "yes"}}
			} else {
				inst.State.LogClosed = true
			}
		}
		if !isRouted {
			c.Snapshot.Route.Servers = []topology.Addr{fake.A}
		}
		if got := d.updateRecords(t.Context(), assess.Of(&c)); got != isRouted {
			t.Errorf("in the route: %t, recorded: %t", isRouted, got)
		}
	}
}

// hangingRaft leaves the outcome of commands open.
type hangingRaft struct {
	*fake.Raft
	isHanging bool
}

func (r *hangingRaft) Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	if r.isHanging {
		<-ctx.Done()
		return ledger.Result{}, consensus.ErrAmbiguous
	}
	return r.Raft.Apply(ctx, cmd)
}

// The simulation found this: a rollback hung on the leader's disk, the leader promoted the target,
// and then the rollback was committed.
func TestARecoveryContinuesOnlyWhenTheOutcomeOfItsLastCommitIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raft := &hangingRaft{Raft: fake.NewRaft("n1"), isHanging: true}
		raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A,
			fake.B}}})
		epoch := raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}}).Epoch
		raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{Expect: epoch,
			Intent: model.Intent{ID: "main-1", Cluster: "main", Kind: model.KindFailover, From: fake.A, To: fake.B}}})
		c := &model.Input{Committed: model.Committed{Intent: raft.State().Clusters["main"].Intent}}
		r := &recovery.Recovery{Cluster: "main", Proposer: consensus.Proposer{Raft: raft}, Memory: &survey.Memory{},
			Runner: &runner.Runner{}} // no executor
		rollback := ledger.Command{Conclude: &ledger.Conclude{Cluster: "main", IntentID: c.Intent.ID,
			Outcome: model.RolledBack}}
		if _, err := r.Commit(t.Context(), c.Intent.ID, rollback); err == nil {
			t.Fatal("the commit did not hang")
		}
		r.Advance(t.Context(), assess.Of(c), plan.Remaining(assess.Of(c)))
		raft.isHanging = false
		r.Advance(t.Context(), assess.Of(c), plan.Remaining(assess.Of(c)))
		if last := raft.State().Clusters["main"].Last(); last == nil || last.Outcome != model.RolledBack {
			t.Errorf("the last recovery is %+v", last)
		}
	})
}
