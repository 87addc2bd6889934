package facts

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
)

// unwatched is the maximum time between a restart and the leader's term for which the leader
// assumes that nobody has changed read_only in between. It covers a power failure of the whole
// fleet.
const unwatched = 10 * time.Minute

// SetReadOnlyManually says why somebody may have set the writer read-only; empty if its
// configuration did so at a restart, and it has not been writable since.
func SetReadOnlyManually(f *Facts) string {
	restart, w := f.Primary.ReadAt.Add(-f.Primary.State.Uptime.D()), f.Case.ObservedWriter
	routed := LocalTime(f, f.Snapshot.Route.Began())
	last := f.Case.Last
	if last != nil && last.Outcome == failover.RolledBack && last.To == f.PrimaryAddr &&
		LocalTime(f, last.EndedAt).After(routed) {
		routed = last.EndedAt // the primary was writable at that time
	}
	switch {
	case closedLate(f):
		return ""
	case !restart.After(routed):
		return fmt.Sprintf("this server became the primary %s and has not restarted since then, so someone must have "+
			"set it read-only", f.Ago(routed))
	case w.Writer == f.PrimaryAddr && w.Open.After(restart):
		return fmt.Sprintf("this server restarted %s and was writable after that, so someone must have set it "+
			"read-only", f.Ago(restart))
	case restart.Before(w.Since.Add(-unwatched)):
		return fmt.Sprintf("this server restarted %s, long before the current leader began monitoring it, so someone "+
			"may have set it read-only on purpose in the meantime", f.Ago(restart))
	}
	return ""
}

// lateFor is how long after a rollback a delayed statement can still set the primary read-only.
// This happens if the statement waited for a transaction when its leader was killed.
const lateFor = time.Minute

// closedLate says that the writer became read-only just after a rollback, probably by a delayed
// statement of that recovery. The leader may not have read it in between.
func closedLate(f *Facts) bool {
	last, w := f.Case.Last, f.Case.ObservedWriter
	if last == nil || last.Outcome != failover.RolledBack || last.To != f.PrimaryAddr {
		return false
	}
	if w.Writer != f.PrimaryAddr || w.Open.Before(last.EndedAt) { // it was not seen writable since the rollback
		return !w.Since.After(last.EndedAt)
	}
	return w.Open.Before(last.EndedAt.Add(lateFor))
}

// ExtraBeyond returns the transactions of another instance that st lacks. st is read-only and so
// writes nothing. Therefore every difference counts.
func ExtraBeyond(st, other *topology.State) gtid.Set { return Beyond(other, st.Executed) }
