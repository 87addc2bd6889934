package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/scene"
)

// The empty transactions have the server_id of the primary, so their origin does not skip them.
func TestAReplicaThatLagsBehindItsReservedGTIDsHasLostNothing(t *testing.T) {
	for _, areReserved := range []bool{false, true} {
		b := scene.Three().MySQLHistories(map[string]string{"a": "a:1-10,b:1-3", "b": "a:1-10,b:1", "c": "a:1-10,b:1-3"})
		if areReserved {
			removed := b.Inst("a").State.Executed.Subtract(b.Inst("b").State.Executed)
			b.Ledger(scene.At("b"), func(r *model.Record) { r.Extra.Removed = removed })
		}
		c := b.Assessed()
		if follows := c.Server(scene.At("b")).Below(c.Primary).Follows(); (follows.Answer == assess.Yes) != areReserved {
			t.Errorf("reserved: %v, follows: %+v", areReserved, follows)
		}
	}
}
