package server

import (
	"context"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
)

// catchUpTime is how long a stream waits for events that its client already has. After a lost
// connection, the client may reach a follower whose ledger is behind for a moment.
const catchUpTime = 2 * time.Second

// eventFeed is the stream of GET /v1/events.
type eventFeed struct {
	node    Node
	q       api.EventQuery
	last    uint64 // ID of the last event that was read from the ledger
	waiting []event.Event
	began   time.Time
}

// Next implements [Feed]. It continues after the last event that it has returned.
func (f *eventFeed) Next(ctx context.Context, _ uint64) (Message, error) {
	for {
		for len(f.waiting) > 0 { // they are encoded one by one, because many clients may read slowly
			x := &f.waiting[0]
			f.waiting = f.waiting[1:]
			if f.q.Selects(x) {
				m, err := message(string(x.Kind), x)
				m.ID = x.ID
				return m, err
			}
		}
		log, changed := f.node.Events()
		var caughtUp <-chan time.Time
		if left := catchUpTime - time.Since(f.began); log != nil && log.Last < f.last && left > 0 {
			caughtUp = time.After(left)
		} else if log != nil && log.Last != f.last {
			after, missed := f.last, false
			f.waiting, missed = log.After(after)
			f.last = log.Last
			if missed {
				return message("missed", map[string]uint64{"after": after})
			}
			continue
		}
		select {
		case <-ctx.Done():
			return Message{}, ctx.Err()
		case <-changed:
		case <-caughtUp:
		}
	}
}

// Close implements [Feed].
func (f *eventFeed) Close() {}
