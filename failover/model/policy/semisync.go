package policy

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/topology"
)

// SemiSyncPolicy contains the settings of semi-synchronous replication. They apply if the
// durability is semi_sync.
type SemiSyncPolicy struct {
	// Manage is true if Remora always corrects settings of the servers that differ from the policy.
	// Without it, Remora changes them only when a server gets another role.
	Manage bool `yaml:"manage" json:"manage"`
	// Timeout is how long a commit waits for acknowledgements before the server continues without
	// them. With any value except infinite, a failover can lose acknowledged transactions.
	Timeout AckTimeout `yaml:"timeout" json:"timeout"`
	// Blocked specifies what to do if commits are blocked because replicas do not acknowledge them.
	Blocked Blocked `yaml:"blocked" json:"blocked"`
	// DegradeAfter is how long commits are blocked before BlockedDegrade takes effect.
	DegradeAfter Duration `yaml:"degrade_after" json:"degrade_after"`
}

// Blocked is "wait" or "degrade".
type Blocked string

// What to do if commits are blocked because replicas do not acknowledge them.
const (
	BlockedWait Blocked = "wait" // writes stay blocked, and no acknowledged transaction is lost
	// BlockedDegrade reduces the number of necessary acknowledgements to the number of replicas that
	// can acknowledge. Without such a replica, the primary is alone, and Remora does not replace it.
	BlockedDegrade Blocked = "degrade"
)

// AckTimeout is a Duration that may be "infinite".
type AckTimeout Duration

// Infinite means that a commit waits without a time limit.
const Infinite = AckTimeout(topology.Forever)

const infiniteWord = "infinite"

func (d AckTimeout) String() string {
	if d == Infinite {
		return infiniteWord
	}
	return Duration(d).String()
}

// MarshalText returns "infinite", or a duration such as "10s".
func (d AckTimeout) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (d *AckTimeout) UnmarshalText(text []byte) error {
	if string(text) == infiniteWord {
		*d = Infinite
		return nil
	}
	var plain Duration
	if err := plain.UnmarshalText(text); err != nil {
		return fmt.Errorf("%w, nor the word %s", err, infiniteWord)
	}
	*d = AckTimeout(plain)
	return nil
}
