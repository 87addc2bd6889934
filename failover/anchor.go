package failover

import "github.com/remora-ha/remora/failover/topology"

// Without GTID positioning, a replica reports its position in the binary log of its source only.
// Positions in the logs of two servers have no relation. So the replicas of one source can be
// compared, but none of them can tell where to continue in the log of another one.
//
// One position is known in both logs: that of the new primary after it has applied everything and
// before it accepts writes. This is the anchor. A replica that is at the same position in the log
// of the old primary continues at the anchor in the log of the new one. No other replica can
// follow, because Remora cannot find out what it lacks.

// Anchor is one position in the history of a cluster, in the binary logs of the old primary and of
// the new one.
type Anchor struct {
	Target topology.Addr        `json:"target"` // the new primary
	Source topology.Coordinates `json:"source"` // in the log of the old primary: Target had executed everything before it
	At     topology.Coordinates `json:"at"`     // in the log of Target: the old primary never had what follows
	// Complete says that the log of From ended at Source, and that From accepted no more writes.
	Complete bool `json:"complete,omitempty"`
}
