package async

import (
	"context"
	"time"
)

// Limit limits how many goroutines work at the same time. The others wait outside of the queue of
// the Go scheduler, so that they do not delay Raft and the reports. A nil Limit has no limit.
type Limit chan struct{}

// turnTime is the longest duration of a turn. Longer work waits for a server that does not answer,
// which needs no CPU time here.
const turnTime = 50 * time.Millisecond

// Take waits for a turn. The caller calls end after its work. ok is false if ctx ended first.
func (t Limit) Take(ctx context.Context) (end func(), ok bool) {
	if t == nil {
		return func() {}, true
	}
	select {
	case t <- struct{}{}:
	case <-ctx.Done():
		return nil, false
	}
	late := time.AfterFunc(turnTime, func() { <-t })
	return func() {
		if late.Stop() {
			<-t
		}
	}, true
}
