package facts

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// decidingPart is the part of a GTID set that another server must have in order to have all of it.
// With gtid: last_executed that is the newest transaction of each domain, on MySQL the last one
// that the primary wrote.
func decidingPart(f *Facts, st *topology.State, set gtid.Set) gtid.Set {
	switch {
	case f.Policy.GTID != policy.GTIDLastExecuted && st.GTIDStrict:
		return set.Heads() // in strict mode, the newest transactions include the earlier ones
	case f.Policy.GTID != policy.GTIDLastExecuted:
		return set
	case st.Flavor == "mysql" && f.Primary != nil && f.Primary.State != nil && f.Primary.State.ServerUUID != "":
		return KeepOrigin(set, f.Primary.State).Last()
	default:
		return set.Last()
	}
}

// LacksForever returns the transactions that a replica has not received and a source has purged or
// never logged, if the policy considers them.
func LacksForever(f *Facts, source, replica *topology.State) gtid.Set {
	return unavailable(f, source, replica, replica.Received())
}

// LacksAfterMove is LacksForever for a replica that is to follow the source. Its relay log from
// another source does not count, because the move discards it.
func LacksAfterMove(f *Facts, source, replica *topology.State) gtid.Set {
	if src := replica.Source(); src != nil && f.Snapshot.State(f.Snapshot.Resolve(src.Addr)) == source {
		return LacksForever(f, source, replica)
	}
	return unavailable(f, source, replica, replica.Executed)
}

// unavailable returns what a source cannot send to a replica. `position` is where the replica
// continues.
func unavailable(f *Facts, source, replica *topology.State, position gtid.Set) gtid.Set {
	if f.Policy.GTID == policy.GTIDLastExecuted || f.Policy.GTID == policy.GTIDDeclarative {
		return gtid.Set{}
	}
	purged := Purged(f, source)
	if !f.UsesGTID {
		return failover.NotKept(source, replica)
	}
	if purged.Union(source.LogGap).Flavor() != gtid.MariaDB {
		return purged.Subtract(position)
	}
	// Only the numbers count: a replica that is beyond a position may have no entry for the server
	// that wrote it.
	lacking := purged.Union(source.LogGap).Heads().AheadOf(position)
	if source.Writable() && !position.Empty() { // its logs are not read again, so a domain may have been deleted
		return lacking
	}
	return lacking.Union(purged.OutsideDomainsOf(position))
}

// Purged returns the transactions that the binary logs of an instance no longer contain, as far as
// that is known. `st` is the state of the instance in the snapshot.
func Purged(f *Facts, st *topology.State) gtid.Set {
	for n := range f.Case.ServerTests {
		t := &f.Case.ServerTests[n]
		if !t.Purged.Empty() && f.Snapshot.State(t.Instance) == st && st.Executed.Contains(t.Purged) {
			return t.Purged
		}
	}
	return st.Purged
}

// Covers says that the GTID sets permit a replica to follow a source: the source has everything
// that the replica has executed, and still has the binary logs that the replica needs.
func (f *Facts) Covers(source, replica *topology.State) bool {
	switch f.Policy.GTID {
	case policy.GTIDDeclarative:
		return true
	case policy.GTIDLastExecuted:
		return source.Received().Contains(decidingPart(f, replica, replica.Executed))
	default:
		return source.Covers(replica) && LacksAfterMove(f, source, replica).Empty()
	}
}

// IsUnsettled says that the last reading of an instance proves nothing about its replication for
// that reason.
func IsUnsettled(f *Facts, i *topology.Instance) bool { return !isSettledAt(f, i.Addr, i.ReadAt) }

// LocalTime is a time from the clock of an earlier leader. A time in the future comes from a wrong
// clock, and becomes zero.
func LocalTime(f *Facts, t time.Time) time.Time {
	if t.After(f.Snapshot.TakenAt.Add(failover.ClockTolerance)) {
		return time.Time{}
	}
	return t
}

// LastRecoveryEnd returns the end of the last recovery; zero if the only known time is from a wrong
// clock.
func LastRecoveryEnd(f *Facts) time.Time {
	if seen := f.Case.FirstSeen.Ended; !seen.IsZero() {
		return seen
	}
	return LocalTime(f, f.Case.Last.EndedAt)
}

// SwitchoverDeadline is the deadline of the open intent, at most its time limit after this leader
// saw it.
func SwitchoverDeadline(f *Facts) time.Time {
	in := f.Case.Intent
	if own := f.RecoveryStart().Add(in.Deadline.Sub(in.At)); own.Before(in.Deadline) {
		return own
	}
	return in.Deadline
}

// RecoveryStart is the start of the open intent or later, so that every newer reading is newer than
// the intent.
func (f *Facts) RecoveryStart() time.Time {
	if seen := f.Case.FirstSeen.Intent; !seen.IsZero() {
		return seen
	}
	return f.Case.Intent.At
}

// LastTry returns the attempts of a step within repair.window of the policy; nil if there were
// none.
func LastTry(f *Facts, step failover.Step) *failover.RepairAttempt {
	for i := range f.Case.RepairAttempts {
		if t := &f.Case.RepairAttempts[i]; t.AppliesTo(step) && f.Snapshot.TakenAt.Sub(t.First) < f.Policy.Repair.Window.D() {
			return t
		}
	}
	return nil
}

// StoppedByHook prevents an automatic failover for a while after a hook has stopped one.
func StoppedByHook(f *Facts) *failover.Refusal {
	last := f.Case.Stopped
	if last == nil || last.Intent.Kind != failover.KindFailover || last.Intent.From != f.PrimaryAddr {
		return nil
	}
	until := LocalTime(f, last.EndedAt).Add(f.Policy.Hooks.Retry.D())
	if !until.After(f.Snapshot.TakenAt) {
		return nil
	}
	return &failover.Refusal{
		Rule: "hook", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s was stopped %s: %s", last.Intent.ID, f.Ago(last.EndedAt), last.Error),
		Remedy: fmt.Sprintf("Remora will retry in %s. To see the hook's output, run `remora recoveries %s`. A forced "+
			"failover ignores the hook's result", phrase.Duration(until.Sub(f.Snapshot.TakenAt)), last.Intent.ID),
	}
}

// isSettledAt says that no statement of Remora can start replication on a server after a time.
func isSettledAt(f *Facts, a topology.Addr, t time.Time) bool {
	return !slices.ContainsFunc(f.Case.PendingStatements, func(u failover.PendingStatement) bool {
		return u.Instance == a && (u.Until.IsZero() || !t.After(u.Until))
	})
}
