package leader

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/test/fake"
)

// fullRaft refuses to commit discovered instances.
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

// If the instances of a cluster cannot be recorded, the leader still examines it but commits no
// route.
func TestAClusterWithUnrecordedInstancesIsNotAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		raft := &fullRaft{Raft: f.raft}
		f.ports.Consensus = raft
		f.build()
		d := f.newTerm(1).Controllers["main"]
		v := fake.HealthyView("n2", fake.A, fake.A, time.Now())
		v.State.Sources, v.State.ReadOnly = nil, false
		d.Evidence.Add(peer.Heartbeat{Node: "n2", Seq: 1, Started: time.Unix(1, 0),
			Views: []peer.AgedView{peer.Age(v, time.Now())}}, time.Now())
		if d.cycle(context.Background()) || raft.routes > 0 {
			t.Errorf("%d routes were committed to a ledger that knows no instance", raft.routes)
		}
		if d.LastVerdict().Decision.Message == "" || d.refresher.idle.isIdle {
			t.Errorf("the cluster was not examined, or counts as idle: %q", d.LastVerdict().Decision.Message)
		}
		d.background.Wait()
	})
}
