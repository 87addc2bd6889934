package model

import "time"

// A switchover tries short pauses first, if applications rest within their transactions. Such a
// transaction may wait for a second connection, and cannot end while a pause holds that.
const (
	// RestInTransaction is how long a session must be idle in a transaction to show that.
	RestInTransaction = 10 * time.Millisecond
	// PauseHandover is the end of each attempt, in which the leader commits the pause.
	PauseHandover = 80 * time.Millisecond
	// longestAttempts limits the time of all attempts.
	longestAttempts = 5 * time.Second
)

// AttemptLength returns how long writes wait in an attempt, counted from 1. Later ones are longer,
// because transactions that overlap may all need more than 100 ms.
func AttemptLength(n int) time.Duration {
	return time.Duration(min(max(n-1, 1), 4))*100*time.Millisecond + PauseHandover
}

// TimeForAttempts returns for how long after its start a switchover tries short pauses. The last
// pause keeps half of the timeout.
func (i *Intent) TimeForAttempts() time.Duration {
	return min(longestAttempts, i.Deadline.Sub(i.At)/2)
}
