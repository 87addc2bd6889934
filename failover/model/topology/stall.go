package topology

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// Stall compares consecutive readings of a server to detect that its commits are blocked. The zero
// value is ready for use.
type Stall struct {
	since    time.Time // the first reading with waiting sessions and the same executed transactions
	executed gtid.Set
}

// Note sets Stalled in a reading. Without GTIDs it stays 0, because then Remora cannot see whether
// the server has committed something.
func (x *Stall) Note(now time.Time, st *State) {
	switch {
	case st.SemiSync.Waiting == 0 || st.GTIDMode != "ON":
		*x = Stall{}
	case x.since.IsZero() || !x.executed.Equal(st.Executed):
		*x = Stall{now, st.Executed}
	default:
		st.SemiSync.Stalled = Duration(now.Sub(x.since).Truncate(time.Second))
	}
}
