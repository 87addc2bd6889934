package failover

import "time"

// FirstSeen contains the times when this leader first saw the committed state, on its own clock.
// The times in the ledger are from the clock of an earlier leader, which may be different. Zero:
// unknown.
type FirstSeen struct {
	Intent time.Time `json:"intent,omitzero"` // the open intent
	Route  time.Time `json:"route,omitzero"`  // the route at its epoch
	// Ended is when this node saw the end of the last recovery. Zero: it was not running or not up to
	// date then.
	Ended time.Time `json:"ended,omitzero"`
}

// clockTolerance is how far the clocks of two sidecars may differ.
const clockTolerance = time.Minute

// localTime is a time from the clock of an earlier leader. A time in the future comes from a wrong
// clock, and becomes zero.
func localTime(f *facts, t time.Time) time.Time {
	if t.After(f.Snapshot.TakenAt.Add(clockTolerance)) {
		return time.Time{}
	}
	return t
}

// lastRecoveryEnd returns the end of the last recovery; zero if the only known time is from a wrong
// clock.
func lastRecoveryEnd(f *facts) time.Time {
	if seen := f.Case.FirstSeen.Ended; !seen.IsZero() {
		return seen
	}
	return localTime(f, f.Case.Last.EndedAt)
}

// recoveryStart is the start of the open intent or later, so that every newer reading is newer than
// the intent.
func (f *facts) recoveryStart() time.Time {
	if seen := f.Case.FirstSeen.Intent; !seen.IsZero() {
		return seen
	}
	return f.Case.Intent.At
}

// switchoverDeadline is the deadline of the open intent, at most its time limit after this leader
// saw it.
func switchoverDeadline(f *facts) time.Time {
	in := f.Case.Intent
	if own := f.recoveryStart().Add(in.Deadline.Sub(in.At)); own.Before(in.Deadline) {
		return own
	}
	return in.Deadline
}
