package model

import "time"

// A switchover tries short pauses first, if applications are idle within their transactions. Such a
// transaction may wait for a second connection, and cannot end while a pause holds that.
const (
	// PauseHandover is how long a proxy whose transactions have ended waits for the stored pause,
	// unless the leader ends the attempt.
	PauseHandover = time.Second
	// HoldStart is how long an attempt waits until a proxy holds writes. Clients still write in that
	// time, so it is no part of the attempt's length.
	HoldStart = 400 * time.Millisecond
	// longestAttempts limits the time of all attempts.
	longestAttempts = 5 * time.Second
)

// AttemptLength returns how long writes wait in an attempt, counted from 1. Later ones are longer,
// because transactions that overlap may all need more than 100 ms.
func AttemptLength(n int) time.Duration {
	return time.Duration(min(max(n-1, 1), 4)) * 100 * time.Millisecond
}

// TimeForAttempts returns for how long after its start a switchover tries short pauses. The last
// pause keeps half of the timeout.
func (i *Intent) TimeForAttempts() time.Duration {
	return min(longestAttempts, i.Deadline.Sub(i.At)/2)
}
