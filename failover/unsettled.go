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
