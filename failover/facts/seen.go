package facts

import (
	"time"

	"github.com/remora-ha/remora/failover"
)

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
