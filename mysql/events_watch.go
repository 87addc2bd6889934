package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
)

const (
	listEventsWithin = 10 * time.Second
	// The pause between two listings doubles while their result stays the same.
	listEventsFirst, listEventsLast, listEventsAfterErrors = time.Second, time.Minute, 5 * time.Minute
	// listEventsShare is the least pause, as a multiple of the time that the last listing took.
	listEventsShare = 10
)

// eventWatch lists the events of a server in the background, and adds the last result to each
// state. Its methods are not for concurrent use.
type eventWatch struct {
	list func(context.Context) ([]scheduledEvent, error)

	running chan eventListing // nil if no listing runs
	cancel  context.CancelFunc
	role    eventRole
	last    eventListing
	due     time.Time
	pause   time.Duration
}

// eventRole changes when the events must be listed again.
type eventRole struct {
	boot       string
	isReadOnly bool
}

type eventListing struct {
	role   eventRole
	events *topology.Events // after an error, those of the listing before
	err    error
	took   time.Duration
}

// note adds the events to a new state, and starts the next listing if it is due. It never waits.
func (w *eventWatch) note(now time.Time, st *topology.State) {
	if role := (eventRole{st.Boot, !st.Writable()}); role != w.role {
		if w.role.isReadOnly && !role.isReadOnly {
			w.last.events = nil // they do not say what runs on the new primary
		}
		w.role, w.due, w.pause = role, time.Time{}, 0
	}
	select {
	case found := <-w.running:
		w.keep(now, found)
	default:
	}
	if w.running == nil && !now.Before(w.due) && !w.isSettled(st) {
		w.start()
	}
	w.show(st)
}

// isSettled reports whether a replica has no enabled events. Replication adds none.
func (w *eventWatch) isSettled(st *topology.State) bool {
	isCurrent := w.last.events != nil && w.last.err == nil && w.last.role == w.role
	return isCurrent && st.IsReplica() && w.role.isReadOnly && !w.last.events.Enabled
}

func (w *eventWatch) start() {
	ctx, cancel := context.WithTimeout(context.Background(), listEventsWithin)
	done, role := make(chan eventListing, 1), w.role
	w.running, w.cancel = done, cancel
	go func() {
		defer cancel()
		began := time.Now()
		events, err := w.list(ctx)
		done <- eventListing{role, summarize(events, role.isReadOnly), err, time.Since(began)}
	}()
}

func (w *eventWatch) keep(now time.Time, found eventListing) {
	w.running = nil
	if found.role != w.role {
		return
	}
	switch doubled := max(listEventsFirst, 2*w.pause); {
	case found.err != nil:
		found.events, w.pause = w.last.events, min(doubled, listEventsAfterErrors)
	case !found.events.Enabled && found.events.WaitingCount == 0: // Remora has nothing to change
		w.pause = listEventsLast
	case found.events.Equal(w.last.events):
		w.pause = min(doubled, listEventsLast)
	default:
		w.pause = listEventsFirst
	}
	w.last, w.due = found, now.Add(max(w.pause, listEventsShare*found.took))
}

func (w *eventWatch) show(st *topology.State) {
	st.Events = w.last.events
	err := w.last.err
	if err == nil || w.last.role.boot != st.Boot {
		return
	}
	if client.Reach(err) == topology.Denied { // the tests of logins and the doctor report it
		return
	}
	switch {
	case client.ErrorNumber(err) != 0:
		if st.Unread != "" {
			st.Unread += "; "
		}
		st.Unread += "cannot read the scheduled events: " + topology.ErrorText(err)
	case w.last.took >= listEventsWithin:
		st.EventsError = "no response within " + listEventsWithin.String()
	case client.Reach(err) == topology.InvalidAnswer:
		st.EventsError = topology.ErrorText(err)
	}
}

// close ends a running listing; w may be nil.
func (w *eventWatch) close() {
	if w != nil && w.running != nil {
		w.cancel()
		<-w.running
		w.running = nil
	}
}

// WatchEvents makes the prober list the scheduled events in another session, for which no probe
// waits. Call it before the first probe. It returns p.
func (p *Prober) WatchEvents() *Prober {
	p.events = &eventWatch{list: func(ctx context.Context) ([]scheduledEvent, error) {
		return listEventsAt(ctx, p.addr, p.cfg.current())
	}}
	return p
}

// ReadOnce probes a server, and then uses a part of the remaining time to list its events.
func ReadOnce(ctx context.Context, addr topology.Addr, cfg *Config, observer string) topology.View {
	p := NewProber(addr, cfg, observer, nil)
	defer p.Close()
	v := p.Probe(ctx)
	if v.State == nil || v.State.IsReplica() {
		return v
	}
	ctx, cancel := context.WithTimeout(ctx, timeLeft(ctx)/4)
	defer cancel()
	if events, err := listEventsAt(ctx, addr, cfg.current()); err == nil {
		v.State.Events = summarize(events, !v.State.Writable())
	}
	return v
}
