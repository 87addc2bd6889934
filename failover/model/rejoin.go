package model

import (
	"errors"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Cloning records that Remora is replacing the data of a server. The old data are deleted first. So
// the server counts as empty until the clone has finished, even if it reports GTIDs.
type Cloning struct {
	// Donor is the server from which the data is copied.
	Donor topology.Addr `json:"donor"`
	// Since is when the clone started.
	Since time.Time `json:"since"`
	// AwaitsOperator is true if the policy must not repeat the clone. It has failed, or an operator
	// has cancelled it.
	AwaitsOperator bool `json:"awaits_operator,omitempty"`
	// IsOutdated is true if no copy has begun. A rebuild of the site has given up the data.
	IsOutdated bool `json:"is_outdated,omitempty"`
	// IsUnchecked is true if the server was unavailable when its site was rebuilt. It still has its
	// old data, which may be the only copy of some rows.
	IsUnchecked bool `json:"is_unchecked,omitempty"`
}

// HasUncheckedData returns [Cloning.IsUnchecked]; x may be nil.
func (x *Cloning) HasUncheckedData() bool { return x != nil && x.IsUnchecked }

// RejoinRequest asks to make a server a replica of the primary again.
type RejoinRequest struct {
	Server topology.Addr `json:"server"`
	// Discard reverts the transactions that the primary lacks. Clone replaces all data.
	Discard bool `json:"discard,omitempty"`
	// Clone replaces all data of the server with a copy of another server.
	Clone bool `json:"clone,omitempty"`
	// AllowDataLoss continues if the discarded transactions could not be saved completely.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Restored confirms that the data are complete, because the operator has restored or checked
	// them. It ends all taints about the server, and accepts its present identity.
	Restored bool `json:"restored,omitempty"`
	// Donor is the server to copy. If it is empty, Remora chooses one.
	Donor topology.Addr `json:"donor,omitempty"`
	By    string        `json:"by,omitempty"`
}

// Ways counts the requested methods, of which only one is allowed.
func (r RejoinRequest) Ways() (n int) {
	for _, asked := range []bool{r.Discard, r.Clone, r.Restored} {
		if asked {
			n++
		}
	}
	return n
}

// ErrDataGone is the error of a failed clone that has deleted the data of the server, or may
// have.
var ErrDataGone = errors.New("the server's data may have been deleted")
