package async

import (
	"context"
	"time"
)

// Turn is a semaphore. It is a channel and not a mutex, because waiting for a channel can be
// cancelled and works in the virtual time of tests.
type Turn chan struct{}

// Take waits for a slot. It returns false if ctx ended first.
func (t Turn) Take(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// End frees a slot.
func (t Turn) End() { <-t }

// Await returns when one of two channels delivers, when a time has passed, or when ctx ends. A
// channel may be nil.
func Await(ctx context.Context, first, second <-chan struct{}, limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-first:
	case <-second:
	case <-timer.C:
	case <-ctx.Done():
	}
}
