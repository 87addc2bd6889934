package failover

import (
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// PendingStatement is a server that may still execute a statement of an interrupted repair or an
// abandoned act. A stopped replica may start to receive from the old primary a moment later. Its
// readings prove nothing until that is over. A server that cannot be read is no special case, so
// nobody waits longer for a frozen server.
type PendingStatement struct {
	Instance topology.Addr `json:"instance"`
	// Until is when that was over: a later reading counts. Zero: it is not over.
	Until time.Time `json:"until,omitzero"`
}

// isUnsettled says that the last reading of an instance proves nothing about its replication for
// that reason.
func isUnsettled(f *facts, i *topology.Instance) bool {
	for _, u := range f.Case.PendingStatements {
		if u.Instance == i.Addr && (u.Until.IsZero() || !i.ReadAt.After(u.Until)) {
			return true
		}
	}
	return false
}
