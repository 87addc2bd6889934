package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// If a node registers with the highest allowed epoch, the next epochs are even higher. Nodes that
// have acknowledged those must still be able to register.
func TestNodesRegisterAfterTheHighestClaimedEpoch(t *testing.T) {
	bk := &testLedger{t: t, s: NewState()}
	bk.must(&RegisterNode{Node: Node{Name: "a", Proxy: true}, Epoch: maxEpoch})
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{a}})
	set := bk.must(&SetRoute{Cluster: "main", Writer: a})
	if set.Epoch <= maxEpoch {
		t.Fatalf("epoch %d was set", set.Epoch)
	}
	bk.must(&RegisterNode{Node: Node{Name: "b", Proxy: true}, Epoch: set.Epoch})
	if res := bk.apply(&RegisterNode{Node: Node{Name: "c"}, Epoch: set.Epoch + 1000}); res.Rule != RuleCommand {
		t.Errorf("a claim above all limits: %+v", res)
	}
}
