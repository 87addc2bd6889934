package probe

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/sample"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
)

const (
	listEventsWithin = 10 * time.Second
	// The shortest and the longest pauses between two listings.
	listEventsFirst, listEventsLast, listEventsAfterErrors = time.Second, time.Minute, 5 * time.Minute
	// listEventsShare is the least pause, as a multiple of the time that the last listing took.
	listEventsShare = 10
)

// eventWatch samples the events of a server, and adds the last result to each state. Its methods
// are not for concurrent use.
type eventWatch struct {
	list    func(context.Context) ([]session.ScheduledEvent, error)
	samples *sample.Sampler[struct{}, eventListing]
	ctx     context.Context // ends with close
	cancel  context.CancelFunc

	boot       string
	isReadOnly bool
	isReplica  bool
}

type eventListing struct {
	events     *topology.Events
	isReadOnly bool
	sameSince  time.Time
}

func newEventWatch(list func(context.Context) ([]session.ScheduledEvent, error)) *eventWatch {
	w := &eventWatch{list: list}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.samples = sample.New(sample.Source[struct{}, eventListing]{
		Every: w.every, Limit: listEventsWithin,
		Merge: func(last, next eventListing) eventListing {
			if last.events != nil && last.isReadOnly == next.isReadOnly && next.events.Equal(last.events) {
				next.sameSince = last.sameSince
			}
			return next
		},
	})
	return w
}

// every returns the interval after a listing. It doubles while the result stays the same.
func (w *eventWatch) every(last sample.Sample[eventListing]) time.Duration {
	var pause time.Duration
	switch events := last.Value.events; {
	case last.Err != nil:
		pause = min(last.FailingFor, listEventsAfterErrors)
	case w.isReplica && w.isReadOnly && !events.Enabled: // replication enables none
		return math.MaxInt64
	case !events.Enabled && events.WaitingCount == 0: // Remora has nothing to change
		pause = listEventsLast
	default:
		pause = min(last.At.Sub(last.Value.sameSince), listEventsLast)
	}
	return last.Took + max(pause, listEventsFirst, listEventsShare*last.Took)
}

// note adds the events to a new state, and starts the next listing if it is due. It never waits.
func (w *eventWatch) note(st *topology.State) {
	isReadOnly := !st.Writable()
	if st.Boot != w.boot || isReadOnly != w.isReadOnly {
		w.samples.Outdate(struct{}{})
	}
	if w.isReadOnly && !isReadOnly { // the last ones do not say what runs on the new primary
		w.samples.Update(struct{}{}, func(last *eventListing) { last.events = nil })
	}
	w.boot, w.isReadOnly, w.isReplica = st.Boot, isReadOnly, st.IsReplica()
	showEvents(st, w.samples.Last(struct{}{}))
	w.samples.Refresh(w.ctx, struct{}{}, st.Boot, func(ctx context.Context) (eventListing, error) {
		events, err := w.list(ctx)
		return eventListing{events: session.SummarizeEvents(events, isReadOnly), isReadOnly: isReadOnly, sameSince: time.Now()}, err
	})
}

func showEvents(st *topology.State, last sample.Sample[eventListing]) {
	st.Events = last.Value.events
	err := last.Err
	if err == nil || last.BootID != st.Boot {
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
	case last.Took >= listEventsWithin:
		st.EventsError = "no response within " + listEventsWithin.String()
	case client.Reach(err) == topology.InvalidAnswer:
		st.EventsError = topology.ErrorText(err)
	}
}

// close ends a running listing; w may be nil.
func (w *eventWatch) close() {
	if w != nil {
		w.cancel()
		w.samples.Wait()
	}
}

// WatchEvents makes the prober list the scheduled events in another session, for which no probe
// waits. Call it before the first probe. It returns p.
func (p *Prober) WatchEvents() *Prober {
	p.events = newEventWatch(func(ctx context.Context) ([]session.ScheduledEvent, error) {
		return session.ListEventsAt(ctx, p.addr, p.cfg.Current())
	})
	return p
}

// ReadOnce probes a server, and then uses a part of the remaining time to list its events.
func ReadOnce(ctx context.Context, addr topology.Addr, cfg *session.Config, observer string) topology.View {
	p := New(addr, cfg, observer, nil)
	defer p.Close()
	v := p.Probe(ctx)
	if v.State == nil || v.State.IsReplica() {
		return v
	}
	ctx, cancel := context.WithTimeout(ctx, session.TimeLeft(ctx)/4)
	defer cancel()
	if events, err := session.ListEventsAt(ctx, addr, cfg.Current()); err == nil {
		v.State.Events = session.SummarizeEvents(events, !v.State.Writable())
	}
	return v
}

// ReadState reads a server once. replicaHosts are the hosts from which replicas are connected, also
// those without report_host. The error is a *login.Refusal if the server asks for the password
// and is not verified.
func ReadState(ctx context.Context, addr topology.Addr, cfg *session.Config) (_ *topology.State, replicaHosts []string,
	err error) {
	s, err := session.Dial(ctx, addr, cfg)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	r, err := s.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	threads, err := s.QueryOne(ctx, "SELECT HOST AS host FROM information_schema.PROCESSLIST "+
		"WHERE COMMAND LIKE 'Binlog Dump%'")
	for _, t := range threads {
		replicaHosts = append(replicaHosts, t["host"][:max(0, strings.LastIndex(t["host"], ":"))])
	}
	return r.State, replicaHosts, err
}
