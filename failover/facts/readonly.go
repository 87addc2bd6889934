package facts

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// unwatched is how long a restarted primary may have run without a leader, for the leader to assume
// that nobody has changed read_only. It covers a power failure of the whole fleet.
const unwatched = 10 * time.Minute

// SetReadOnlyManually says why somebody may have set the writer read-only; empty if Remora did so,
// or its configuration at a restart.
func SetReadOnlyManually(f *Facts) string {
	r, term := f.Record(f.PrimaryAddr), f.Case.ObservedWriter.Since
	switch uptime := f.Primary.State.Uptime.D(); {
	case r.ClosedBy != "" && term.Sub(f.endOf(r.Handover)) < lateFor:
		return ""
	case !f.HasRestarted(f.Primary):
		return "this server has not restarted since it was last writable, so someone must have set it read-only"
	case !term.IsZero() && uptime-f.Primary.ReadAt.Sub(term) > unwatched:
		return fmt.Sprintf("this server restarted %s ago, long before the current leader began monitoring it, so "+
			"someone may have set it read-only on purpose in the meantime", phrase.Duration(uptime))
	}
	return ""
}

// MayHaveLostData says that the old primary of the open recovery is readable and has restarted.
// [topology.State.Lost] alone is no evidence, because it can remain from an old `RESET MASTER`.
func MayHaveLostData(f *Facts) bool { return f.Primary.Fresh() && HasFailedAndReturned(f, f.Primary) }

// StillLost returns the transactions that a server has lost, and whose GTIDs it has not used again.
func StillLost(st *topology.State) gtid.Set { return st.Lost.Subtract(st.Executed) }

// ExtraBeyond returns the transactions of another instance that st lacks. st is read-only and so
// writes nothing. Therefore every difference counts.
func ExtraBeyond(st, other *topology.State) gtid.Set { return Beyond(other, st.Executed) }

// HasFailedAndReturned says that the old primary of the open recovery has restarted since it was
// last known to accept writes, or that its lost transactions caused the recovery.
func HasFailedAndReturned(f *Facts, from *topology.Instance) bool {
	return f.HasRestarted(from) || f.Case.Intent.Code == CodePrimaryLostTransactions
}
