package mysql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Scheduled events run only on the primary. A server disables the events that it receives by
// replication. Remora does the same on a server that is no longer the primary, and enables them on
// the next one. These changes are not logged: each server has its own state, and a commit would
// wait for an acknowledgement that no replica can send yet.
//
// A step for which clients wait changes only a few events, or those that cannot wait. It uses
// another session with its own time limit, so events never fail it. Repairs do the rest.
//
// ALTER EVENT contains the definer, which was read before. If somebody replaced the event
// meanwhile, it would run as that account. So on a writable server, Remora changes only the events
// that nobody but their definer can replace.

const (
	// fewEvents are changed at once, without a look at their accounts.
	fewEvents = 10
	// eventsWait is how long scheduled events may delay a promotion.
	eventsWait = time.Second
	// eventsPart is how long one run of a repair changes events. Other repairs can run in between.
	eventsPart = 3 * time.Second
)

// closedEventsFor is how long [closedEvents] stay valid.
const closedEventsFor = time.Minute

// closedEvents are the events of a primary at the moment at which it became read-only.
type closedEvents struct {
	events *topology.Events
	at     time.Time
}

// mayHaveEvents is false if the server certainly has none.
func (a *actor) mayHaveEvents(ctx context.Context) bool {
	found, err := a.session.QueryOne(ctx, a.session.Dialect.Texts().AnyEvent)
	return err != nil || len(found) > 0
}

// eventWork changes events through an actor that has a session of its own.
type eventWork func(ctx context.Context, side *actor, events []session.ScheduledEvent) error

// withEvents lists the events, and passes them to work.
func (a *actor) withEvents(ctx context.Context, limit time.Duration, work eventWork) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// No later step waits for a lost statement of this session.
	side := &actor{op: a.op, addr: a.addr, cfg: a.cfg, confirm: a.confirm, lost: &lostStatements{}, limits: a.limits,
		log: a.log, isStep: true}
	if err := side.connect(ctx); err != nil {
		return a.fail(sqltext.Statement{}, err)
	}
	defer side.session.Close()
	defer side.cleanUp(ctx)
	if side.session.ServerID != a.session.ServerID {
		return a.failed("another server now answers at this address")
	}
	events, err := side.session.ListEvents(ctx)
	if err != nil {
		return a.fail(sqltext.Plain("list the scheduled events"), err)
	}
	return work(ctx, side, events)
}

// eventsTime is how long a step may work on events while clients wait.
func (a *actor) eventsTime(ctx context.Context) time.Duration {
	return min(a.allow(eventsWait), session.TimeLeft(ctx)/3)
}

// alterEvents gives events a new state, until `length` has passed. It continues after a refusal,
// and returns the first one.
func (a *actor) alterEvents(ctx context.Context, events []session.ScheduledEvent, state string,
	length time.Duration) (refused error) {
	if len(events) == 0 {
		return nil
	}
	if err := a.do(ctx, sqltext.Plain("SET SESSION sql_log_bin=0, lock_wait_timeout=1")); err != nil {
		return err
	}
	began, changed := time.Now(), 0
	defer func() {
		a.log.Info("scheduled events changed", "to", state, "count", changed, "left", len(events)-changed)
	}()
	for _, e := range events {
		switch err := a.do(ctx, sqltext.Plain("ALTER %s %s", e.Clause(), state)); {
		case err == nil:
			changed++
		case client.ErrorNumber(err) == 0:
			return err
		default:
			refused = cmp.Or(refused, err)
		}
		if changed > 0 && time.Since(began) > length {
			return nil // the next part reports a refusal that remains
		}
	}
	return refused
}

// allowEventChanges lets Remora write on a read-only server. It uses the session of the step,
// because this statement must not run late.
func (a *actor) allowEventChanges(ctx context.Context, r *dialect.Reading) error {
	allow, _ := r.AdminWrites()
	return a.do(ctx, allow)
}

// disableEvents disables events on a read-only server that was the primary, as a part of another
// step. It does not change those of a replica, which somebody may have enabled intentionally.
func (a *actor) disableEvents(ctx context.Context, r *dialect.Reading) {
	if r.State.IsReplica() {
		return
	}
	if !a.mayHaveEvents(ctx) {
		a.noteClosed(nil)
		return
	}
	limit := a.eventsTime(ctx)
	if !r.State.SuperReadOnly { // an event may be a second writer
		limit = session.TimeLeft(ctx) / 3
	}
	err := a.disable(ctx, r, limit, limit, func(ctx context.Context, side *actor,
		all []session.ScheduledEvent) []session.ScheduledEvent {
		a.noteClosed(all)
		enabled := enabledEvents(all)
		if len(enabled) <= fewEvents {
			return enabled
		}
		return xslices.Filter(enabled, side.ignoresReadOnly(ctx))
	})
	if err != nil {
		a.log.Warn("scheduled events not disabled", "error", cause(err))
	}
}

func enabledEvents(all []session.ScheduledEvent) []session.ScheduledEvent {
	return xslices.Filter(all, func(e session.ScheduledEvent) bool { return e.IsEnabled })
}

// endEvents is the repair that disables a part of the remaining events.
func (a *actor) endEvents(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if !r.State.ReadOnly {
		return a.failed("the server is not read-only")
	}
	if d := a.session.Dialect; !d.IsReadOnly(r.State) { // a change of the leader has interrupted the last part
		a.queue(d.SetReadOnly(true))
		if r, err = a.read(ctx); err != nil {
			return err
		}
	}
	all := func(_ context.Context, _ *actor, all []session.ScheduledEvent) []session.ScheduledEvent {
		return enabledEvents(all)
	}
	return a.disable(ctx, r, session.TimeLeft(ctx), eventsPart, all)
}

// disable disables the chosen events, and then forbids the writes of administrators again.
func (a *actor) disable(ctx context.Context, r *dialect.Reading, limit, length time.Duration,
	choose func(context.Context, *actor, []session.ScheduledEvent) []session.ScheduledEvent) error {
	var chosen []session.ScheduledEvent
	err := a.withEvents(ctx, limit, func(bounded context.Context, side *actor, all []session.ScheduledEvent) error {
		chosen = choose(bounded, side, all)
		if len(chosen) == 0 {
			return nil
		}
		if err := a.allowEventChanges(ctx, r); err != nil {
			return err
		}
		return side.alterEvents(bounded, chosen, a.session.Dialect.Texts().DisableEvent, length)
	})
	if len(chosen) == 0 {
		return err
	}
	if ctx.Err() != nil {
		a.forbidAdminWrites(ctx, r)
		return err
	}
	_, forbid := r.AdminWrites()
	return errors.Join(err, a.do(ctx, forbid))
}

// noteClosed keeps the events for the promotion that follows. The probes learn them only later.
func (a *actor) noteClosed(events []session.ScheduledEvent) {
	if a.closed != nil {
		a.closed.Store(a.addr, closedEvents{session.SummarizeEvents(events, true), time.Now()})
	}
}

// eventsBefore returns the events of the old primary of a promotion; nil if they are unknown.
func (a *actor) eventsBefore(step model.Step) *topology.Events {
	if known, ok := a.closed.Load(step.EventsOf); ok && time.Since(known.(closedEvents).at) < closedEventsFor {
		return known.(closedEvents).events
	}
	return step.Events
}

// dueEvents returns the waiting events that ran on the old primary, and those for which that is
// unknown. An operator may have disabled the latter.
func (a *actor) dueEvents(all []session.ScheduledEvent, step model.Step) (due, unknown []session.ScheduledEvent) {
	waiting := xslices.Filter(all, func(e session.ScheduledEvent) bool { return e.IsWaiting })
	if step.EventsOf == a.addr {
		return xslices.Filter(waiting, func(e session.ScheduledEvent) bool { return e.IsOwn }), nil
	}
	if !step.Events.HasNames() {
		if a.cfg.EnableEvents {
			return waiting, nil
		}
		return nil, waiting
	}
	idle, readAt := slices.Sorted(slices.Values(step.Events.Idle)), step.Events.AlteredAt
	for _, e := range waiting {
		_, wasIdle := slices.BinarySearch(idle, e.String())
		isNewer := readAt > 0 && e.AlteredAt > readAt
		if wasIdle {
			continue
		}
		if isNewer && e.WasAltered && !e.IsOwn {
			unknown = append(unknown, e)
		} else {
			due = append(due, e)
		}
	}
	return due, unknown
}

// startEvents enables events on a read-only server that becomes writable next. It leaves the
// writes of administrators allowed.
func (a *actor) startEvents(ctx context.Context, r *dialect.Reading, step model.Step) {
	if !r.State.ReadOnly {
		return
	}
	limit := a.eventsTime(ctx)
	err := a.withEvents(ctx, limit, func(bounded context.Context, side *actor, all []session.ScheduledEvent) error {
		due, unknown := a.dueEvents(all, step)
		if len(due) > fewEvents {
			due = xslices.Filter(due, side.eventAuthors(bounded).mayReplace)
		}
		if err := a.allowEventChanges(ctx, r); err != nil {
			return err
		}
		return cmp.Or(side.alterEvents(bounded, due, "ENABLE", limit), a.leaveEvents(unknown, unknownEvents))
	})
	if err != nil {
		a.log.Warn("scheduled events left disabled", "error", cause(err))
	}
}

// enableEvents is the repair that enables a part of the remaining events on the primary.
func (a *actor) enableEvents(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if !r.State.Writable() {
		return a.failed("the server is read-only")
	}
	return a.withEvents(ctx, session.TimeLeft(ctx), func(ctx context.Context, side *actor, all []session.ScheduledEvent) error {
		due, unknown := a.dueEvents(all, step)
		safe := slices.DeleteFunc(slices.Clone(due), side.eventAuthors(ctx).mayReplace)
		if len(safe) > 0 {
			return side.alterEvents(ctx, safe, "ENABLE", eventsPart)
		}
		return cmp.Or(a.fail(sqltext.Statement{}, ctx.Err()), a.leaveEvents(due, replaceableEvents),
			a.leaveEvents(unknown, unknownEvents))
	})
}

// The reasons for which only a person can enable an event.
const (
	unknownEvents     = "it does not know which events were enabled on the old primary"
	replaceableEvents = "it cannot exclude that another account replaces an event meanwhile and gains the " +
		"privileges of its definer"
)

// leaveEvents returns the error for such events; nil if there are none.
func (a *actor) leaveEvents(events []session.ScheduledEvent, why string) error {
	if len(events) == 0 {
		return nil
	}
	return a.finalError("on the primary, run `ALTER DEFINER=… EVENT … ENABLE` or `DISABLE` for each of them",
		"Remora has left %s disabled (such as %q), because %s", phrase.Count(len(events), "scheduled event"), events[0], why)
}
