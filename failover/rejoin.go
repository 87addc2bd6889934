package failover

import (
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Rejoining is a rejoin that is running or has failed, as far as this leader knows.
type Rejoining struct {
	Instance topology.Addr `json:"instance"`
	Activity string        `json:"activity"` // description of the current step
	Since    time.Time     `json:"since"`
	By       string        `json:"by,omitempty"`
	Error    string        `json:"error,omitempty"` // why it failed; empty while it is running
}

// Cloning says that Remora is replacing the data of an instance. The old data are deleted first. So
// the instance counts as empty until the clone has finished, even if it reports GTIDs.
type Cloning struct {
	Instance topology.Addr `json:"instance"`
	Donor    topology.Addr `json:"donor"`
	Since    time.Time     `json:"since"`
}
