package dialect

import (
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Forgotten returns the transactions that a MySQL replica has received and applied but does not
// count as executed. RESET BINARY LOGS AND GTIDS has this effect, and so has a clone that was
// interrupted. Only the first keeps the data, and Remora cannot tell them apart.
func (r *Reading) Forgotten() (missing gtid.Set) {
	for _, c := range r.Channels {
		applierRuns := c.SQL == topology.ThreadYes && c.SQLErrno == 0
		isAtEnd := !c.PartialTransaction && c.AppliedAll() && c.AppliedPosition == c.ReadPosition
		if r.State.Flavor != "mysql" || !c.GTID || !applierRuns || !isAtEnd {
			return gtid.Set{}
		}
		missing = missing.Union(c.Received.Subtract(r.State.Executed))
	}
	return missing
}
