package leader

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

// After the loss of its ledger, a leader must choose epochs above all that sidecars have
// acknowledged. Otherwise no proxy would apply the route.
func TestALostLedgerBeginsAboveWhatWasAcknowledged(t *testing.T) {
	f := newFixture()
	f.setTerm(f.newTerm(1))
	beat := peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: 1, Started: time.Now(),
		Acknowledged: map[string]uint64{"main": 90}}
	for range 2 {
		if _, err := f.SubmitReport(t.Context(), beat); err != nil {
			t.Fatal(err)
		}
		beat.Seq++
	}
	f.routed(t)
	if epoch := f.raft.State().Clusters["main"].Route.Epoch; epoch <= 90 {
		t.Errorf("the next epoch is %d", epoch)
	}
	beat.Acknowledged = map[string]uint64{"main": 400} // from a node that joins later
	if _, err := f.SubmitReport(t.Context(), beat); err != nil {
		t.Fatal(err)
	}
	d := f.leading().Controller("main")
	c := d.refresher.InputOf(nil)
	for i := range c.Snapshot.Servers {
		inst := &c.Snapshot.Servers[i]
		inst.Reach, inst.State, inst.ReadAt = topology.Up, &topology.State{}, c.Snapshot.TakenAt
	}
	if !d.updateReadRoute(t.Context(), assess.Of(&c), nil) || f.raft.State().Clusters["main"].Route.Epoch <= 400 {
		t.Errorf("the route stays at epoch %d", f.raft.State().Clusters["main"].Route.Epoch)
	}
}

// A node that has not registered yet may have acknowledged a higher epoch than the first route of a
// new ledger.
func TestANewLedgerGetsNoRouteBeforeAllNodesHaveRegistered(t *testing.T) {
	f := newFixture()
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{fake.A, fake.B}}})
	f.setTerm(f.newTerm(1))
	d := f.leading().Controller("main")
	c := d.refresher.InputOf(nil)
	for i := range c.Snapshot.Servers {
		inst := &c.Snapshot.Servers[i]
		inst.Reach, inst.State, inst.ReadAt = topology.Up, &topology.State{}, c.Snapshot.TakenAt
		if inst.Addr != fake.A {
			inst.State = &topology.State{ReadOnly: true, Sources: []topology.Source{{Addr: fake.A, IO: "yes", SQL: "yes"}}}
		}
	}
	if _, refusal := routing.Adopt(assess.Of(&c)); refusal != nil {
		t.Fatal(refusal)
	}
	for i, n := range f.cfg.Nodes {
		if d.adopt(t.Context(), assess.Of(&c)) {
			t.Errorf("a route was committed after %d of %d registrations", i, len(f.cfg.Nodes))
		}
		if _, err := f.SubmitReport(t.Context(), peer.Report{Node: n.Name, ID: n.Name, TTL: f.cfg.Lease.TTL, Seq: 1,
			Started: time.Now()}); err != nil {
			t.Fatal(err)
		}
	}
	if !d.adopt(t.Context(), assess.Of(&c)) {
		t.Error("no route was committed after all nodes had registered")
	}
}
