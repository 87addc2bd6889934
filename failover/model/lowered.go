package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// LoweredWait records that a primary may have confirmed commits with fewer acknowledgements than
// the policy asks for. The ledger has it before Remora lowers the wait, and until enough replicas
// have all these commits.
type LoweredWait struct {
	// WaitCount is the lowest number of acknowledgements of such a commit. With 0, the primary is
	// alone.
	WaitCount int `json:"wait_count"`
	// Since is when the primary began to wait for that number.
	Since time.Time `json:"since"`
	// Epoch is that of the last lowering.
	Epoch uint64 `json:"epoch,omitempty"`
	// Proof is set when commits wait for more replicas again.
	Proof *WaitProof `json:"proof,omitempty"`
}

// WaitProof shows from where on the commits of a primary have waited for a number of replicas.
type WaitProof struct {
	// Epoch is that of the lowering that it ends.
	Epoch uint64 `json:"epoch,omitempty"`
	// WaitCount is the number of replicas.
	WaitCount int `json:"wait_count"`
	// Before contains all commits that may have waited for fewer.
	Before gtid.Set `json:"before"`
}

// IsAlone reports whether confirmed commits may exist only on the primary. It accepts nil.
func (x *LoweredWait) IsAlone() bool { return x != nil && x.WaitCount == 0 }

// Limit returns a wait count, or the recorded one if that is lower. It accepts nil.
func (x *LoweredWait) Limit(waitCount int) int {
	if x == nil {
		return waitCount
	}
	return min(waitCount, x.WaitCount)
}

// To returns the record after a further lowering, which ends a proof. It accepts nil.
func (x *LoweredWait) To(waitCount int, at time.Time, epoch uint64) *LoweredWait {
	if x != nil && x.WaitCount <= waitCount {
		return &LoweredWait{WaitCount: x.WaitCount, Since: x.Since, Epoch: epoch}
	}
	return &LoweredWait{WaitCount: waitCount, Since: at, Epoch: epoch}
}
