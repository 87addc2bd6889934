package facts

import (
	"fmt"
	"slices"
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
		LocalTime(f, last.EndedAt).After(routed) && !leftReadOnly(f, last) {
		routed = last.EndedAt // the primary was writable at that time
	}
	switch {
	case closedLate(f), restartedSinceWritable(f):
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

// restartedSinceWritable says that the leader has last seen the primary writable in an earlier run
// of the server. The uptime alone cannot show a quick restart, because it is in whole seconds. Boot
// alone cannot either, because it also changes when the server's clock is set back.
func restartedSinceWritable(f *Facts) bool {
	w, boot := f.Case.ObservedWriter, f.Primary.State.Boot
	return w.Writer == f.PrimaryAddr && w.Boot != "" && boot != "" && w.Boot != boot &&
		!f.Primary.State.StartedBefore(w.Open.Add(-2*time.Second), f.Primary.ReadAt)
}

// RestartedDuring says that the readable old primary of a recovery has restarted since it was last
// known to accept writes.
func RestartedDuring(from *topology.Instance, in *failover.Intent) bool {
	restartedAfter := func(t time.Time) bool { return !t.IsZero() && !from.State.StartedBefore(t, from.ReadAt) }
	return restartedAfter(in.At) || restartedAfter(in.LastWritable) || in.Code == CodePrimaryLostTransactions
}

// MayHaveLostData says that the old primary of the open recovery is readable and has restarted.
// [topology.State.Lost] alone is no evidence, because it can remain from an old `RESET MASTER`.
func MayHaveLostData(f *Facts) bool {
	return f.Primary.Fresh() && (RestartedDuring(f.Primary, f.Case.Intent) || restartedSinceWritable(f))
}

// StillLost returns the transactions that a server has lost, and whose GTIDs it has not used again.
func StillLost(st *topology.State) gtid.Set { return st.Lost.Subtract(st.Executed) }

// leftReadOnly says that a rollback did not open the primary after its restart.
func leftReadOnly(f *Facts, r *failover.Recovery) bool {
	return !r.Intent.At.IsZero() && RestartedDuring(f.Primary, &r.Intent) &&
		!slices.ContainsFunc(r.Steps, func(s failover.StepResult) bool {
			return s.Step.Act == failover.SetWritable && s.Error == ""
		})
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
