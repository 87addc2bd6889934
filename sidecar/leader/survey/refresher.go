package survey

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/reporting"
)

const (
	// AskEvery is the minimum interval between two requests to all sidecars to read a cluster whose
	// primary is in doubt.
	AskEvery = 50 * time.Millisecond
	// AskAgain is the interval between two requests to all sidecars to read a suspect server. It
	// is shorter than TemporaryProbeTime, so the sidecars watch the server all the time.
	AskAgain = monitor.TemporaryProbeTime / 2
	// UnreadFor is how long a server may have no reading before all sidecars must read it, because
	// the sidecars that watch it may have just started. Under high load the time is longer, up to
	// MaxUnreadFor.
	UnreadFor = 2 * time.Second
	// MaxUnreadFor limits that time.
	MaxUnreadFor = 30 * time.Second
	// suspectsAtOnce is for how many clusters all sidecars are asked every AskEvery. If more primaries
	// are suspect, the interval is longer. The first request is sent at once, and makes the sidecars
	// watch the cluster.
	suspectsAtOnce = 10
	// inquiriesAtOnce is for how many servers per second all sidecars are asked when no failure is
	// known, for example if some sidecars cannot read a server, or nobody has read it since the
	// term began. More requests would keep the sidecars from reading their own share.
	inquiriesAtOnce = 10
)

// suspect is a server that not all of its observers can read.
type suspect struct {
	since time.Time
	first time.Time // when all sidecars were first asked to read it
	asked time.Time // when they were last asked
}

// Refresher requests new readings of a cluster as often as decisions need them, and schedules the
// next cycle.
type Refresher struct {
	Cluster    string
	Config     *config.Config
	Observer   *monitor.Monitor
	Evidence   *reporting.Evidence
	Survey     *Survey
	Activity   *Activity
	Wake       func()
	Background *sync.WaitGroup
	Memory     *Memory
	HasRoute   func() bool
	Clock      lease.Clock

	mu       sync.Mutex
	suspects map[topology.Addr]suspect // only if sidecars share the servers

	asked      time.Time // when other sidecars were last asked to read the cluster
	looked     time.Time // when this node last started to watch the whole cluster itself
	reread     bool      // new readings were requested and are not complete yet
	readInTurn bool      // ReadAgain was called since the last takeTurn
	Suspected  CountedFlag
	Active     CountedFlag
	Unsettled  CountedFlag
	Idle       IdleState // as of the last cycle
}

// InputOf returns all data on which a decision about the cluster depends.
func (f *Refresher) InputOf(request *model.Request) model.Input {
	state := f.Survey.Ledger.State()
	detection := state.Spec(f.Cluster).Policy.Detection
	return f.Survey.InputOf(f.Cluster, request, f.Memory.newIdentities(state.Clusters[f.Cluster].Operations),
		f.timedOutSuspects(time.Now(), &detection))
}

// CheckSuspects updates the state of the refresher after an examination. In a large fleet it also
// asks all sidecars to read suspect servers, and makes cycles of idle clusters rare. A cluster
// whose read replicas will change soon (otherReaders) is not idle.
func (f *Refresher) CheckSuspects(ctx context.Context, c *model.Input, v *model.Examination, otherReaders bool) {
	shared, inDoubt := f.Survey.Shared(), f.IsPrimarySuspect(c)
	if shared {
		f.AskAboutSuspects(ctx, c)
		f.refreshStale(ctx, c, v)
	}
	if now := c.Snapshot.TakenAt; shared && (c.Intent != nil || v.Decision.Intent != nil) &&
		now.Sub(f.looked) >= AskAgain {
		f.looked = now
		// This node will change these servers. If it cannot reach one, another node must become the
		// leader.
		f.Observer.Request(f.Observer.Servers(f.Cluster))
	}
	f.Suspected.Set(shared && inDoubt)
	f.Idle = f.idleStateOf(c, v, shared && !inDoubt && !otherReaders)
	f.Unsettled.Set(inDoubt || otherReaders || !isSettled(c, v))
	f.Active.Set(shared && !f.Idle.IsIdle)
}

// MaxReadingAge is the maximum age of the last reading of a server that answers. Normal delays
// between reading and reporting are shorter.
func (f *Refresher) MaxReadingAge() time.Duration {
	return monitor.MaxReadingStretch*f.Config.Sharding.ReadInterval.D() + reporting.FullViewInterval + 2*time.Second
}

// refreshStale requests a reading of servers that answer but that nobody reads. This happens if
// the sidecars disagree about who must read a server. A cluster that seems not ready needs current
// readings, because an old one can lack what a newer reading of the primary shows.
func (f *Refresher) refreshStale(ctx context.Context, c *model.Input, v *model.Examination) {
	maxAge := f.MaxReadingAge()
	if v.Readiness.Level == model.NotReady {
		maxAge = min(maxAge, c.Policy.Detection.MaxAge.D())
	}
	for n := range c.Snapshot.Servers {
		if s := &c.Snapshot.Servers[n]; s.Fresh() && c.Snapshot.TakenAt.Sub(s.ReadAt) > maxAge {
			f.askReaders(ctx, c)
			return
		}
	}
}

// isSuspect reports whether a sidecar recently failed to read a server, or nobody reports it.
func isSuspect(s *topology.Server, taken time.Time, fresh time.Duration) bool {
	return s.Reach == topology.Unclear || slices.ContainsFunc(s.Views, func(v topology.View) bool {
		return v.Reach != topology.Unknown && v.Reach != topology.Answered && taken.Sub(v.At) <= fresh
	})
}

// refused reports whether the connection of a sidecar to a server was refused or broken.
func refused(s *topology.Server) bool {
	return slices.ContainsFunc(s.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
}

// AskAboutSuspects asks all sidecars to read the servers that their observers cannot read. If
// another sidecar can read such a server, the problem is the observer's.
func (f *Refresher) AskAboutSuspects(ctx context.Context, c *model.Input) {
	now, fresh, load := c.Snapshot.TakenAt, c.Policy.Detection.MaxAge.D(), f.Activity.LoadFactor()
	delay := min(MaxUnreadFor, UnreadFor*time.Duration(load))
	var ask []topology.Addr
	f.mu.Lock()
	suspects := map[topology.Addr]suspect{}
	for n := range c.Snapshot.Servers {
		s := &c.Snapshot.Servers[n]
		if !isSuspect(s, now, fresh) {
			continue
		}
		x, ok := f.suspects[s.Addr]
		if !ok {
			x.since = now
		}
		unread := s.Reach == topology.Unclear
		late := load >= Overload && !refused(s) // probably the observer gets too little CPU
		waits := unread || late || (s.Reach == topology.Up && load > 1)
		due := now.Sub(x.asked) >= AskAgain && (!waits || now.Sub(x.since) >= delay)
		mayBeDead := !unread && !late && s.Reach != topology.Up // then the rate limit does not apply
		if due && (mayBeDead || f.Activity.inquiries.more(now)) {
			x.asked = now
			if x.first.IsZero() {
				x.first = now
			}
			ask = append(ask, s.Addr)
		}
		suspects[s.Addr] = x
	}
	f.suspects = suspects
	f.mu.Unlock()
	if len(ask) > 0 {
		f.Background.Go(func() { f.Survey.Ask(ctx, f.Cluster, ask, c.Policy.Detection.Timeout.D()) })
	}
}

// timedOutSuspects returns the suspect servers for which the other sidecars had enough time to
// answer. Decisions no longer wait for their views.
func (f *Refresher) timedOutSuspects(now time.Time, p *policy.Detection) map[topology.Addr]bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := map[topology.Addr]bool{}
	for a, x := range f.suspects {
		if !x.first.IsZero() && now.Sub(x.first) > p.Timeout.D() && now.Sub(x.since) > p.MaxAge.D()+p.Timeout.D() {
			list[a] = true
		}
	}
	return list
}

// CheckOrRequestReadings reports whether all servers that can be read have just been read. If not,
// it requests new readings, except for a cluster without a route, see [Refresher.ReadAgain]. The
// usual readers of a server are enough if somebody can read it.
func (f *Refresher) CheckOrRequestReadings(ctx context.Context, c *model.Input) bool {
	switch a := f.Unread(c); {
	case a == "":
		f.reread = false
		return true
	case c.Snapshot.Route.Epoch == 0:
		return false
	case a == f.unseen(c):
		f.AskAll(ctx, c)
	default:
		f.askReaders(ctx, c)
	}
	return false
}

// askReaders asks the last reader of each server to read it again. If that was already tried
// without success, it asks all sidecars that can reach the server. Afterwards it starts a cycle
// itself, because a reading without changes does not start one.
func (f *Refresher) askReaders(ctx context.Context, c *model.Input) {
	if time.Since(f.asked) < f.Activity.AskInterval() {
		return
	}
	f.asked = time.Now()
	of := serversByObserver(c, f.reread)
	f.reread = true
	f.Background.Go(func() {
		f.Survey.askEach(ctx, f.Cluster, of, true, c.Policy.Detection.Timeout.D())()
		f.Wake()
	})
}

// AcquireAdoptionSlot waits until a cluster of a large fleet that has no route may be adopted. Only
// MaxAdopting clusters are read and examined at the same time. A reading is valid only for a
// moment. If thousands of clusters were read at once, the readings would be too old before the
// leader could examine them. The caller calls end.
func (f *Refresher) AcquireAdoptionSlot(ctx context.Context) (end func()) {
	f.readInTurn = false
	if f.Survey.Shared() && !f.HasRoute() && f.Activity.adopting.Take(ctx) {
		return f.Activity.adopting.End
	}
	return func() {}
}

// ReadAgain makes the sidecars read a cluster without a route, and waits for the answers. It
// returns false if it did not: the cluster has a route, some sidecars have not tried yet to read a
// server, or everything was read a moment ago or in this turn. Otherwise a server that nobody
// can read again would keep other clusters waiting.
func (f *Refresher) ReadAgain(ctx context.Context, c *model.Input) bool {
	if c.Snapshot.Route.Epoch != 0 || f.readInTurn || f.unseen(c) != "" || time.Since(f.asked) < f.Activity.AskInterval() {
		return false
	}
	f.readInTurn = true
	of := serversByObserver(c, f.reread)
	f.reread = true
	f.Survey.askEach(ctx, f.Cluster, of, true, c.Policy.Detection.Timeout.D())()
	f.asked = time.Now()
	return true
}

// ObserversToAsk returns which servers each sidecar must read when the primary is suspect.
//
// All sidecars must read a suspect server, except those that did so within the probe interval
// or were just asked. Other servers are read only by the sidecars that already reach them.
// Logging in to each replica from everywhere would cost more than the rest of a failover.
func (f *Refresher) ObserversToAsk(c *model.Input) map[string][]topology.Addr {
	of, now, p := serversByObserver(c, true), c.Snapshot.TakenAt, &c.Policy.Detection
	for n := range c.Snapshot.Servers {
		s := &c.Snapshot.Servers[n]
		if !isSuspect(s, now, p.MaxAge.D()) {
			continue
		}
		for _, node := range c.Snapshot.Observers {
			looked := slices.ContainsFunc(s.Views, func(v topology.View) bool {
				return v.Observer == node && (v.Reach == topology.Answered || now.Sub(v.At) < p.Interval.D())
			})
			if !looked && !f.Evidence.AwaitsReply(node, s.Addr, now.Add(-p.Timeout.D())) {
				of[node] = append(of[node], s.Addr)
			}
		}
	}
	return of
}

// serversByObserver returns which servers each sidecar read last. If everybody is true, it returns
// the servers that each sidecar can reach.
func serversByObserver(c *model.Input, everybody bool) map[string][]topology.Addr {
	of := map[string][]topology.Addr{}
	for n := range c.Snapshot.Servers {
		s := &c.Snapshot.Servers[n]
		last := -1
		for k, v := range s.Views {
			if v.Reach != topology.Answered {
				continue
			}
			switch {
			case everybody:
				of[v.Observer] = append(of[v.Observer], s.Addr)
			case last < 0 || v.StateAt.After(s.Views[last].StateAt):
				last = k
			}
		}
		if last >= 0 {
			of[s.Views[last].Observer] = append(of[s.Views[last].Observer], s.Addr)
		}
	}
	return of
}

// Unread returns a server about which the leader may know more in a moment; "" if there is none.
//
// In a large fleet, reports only confirm most readings, so a server that answers may not have
// been read completely for a while. If the observers of a server are lost or cannot reach it,
// the other sidecars may be able to read it. The leader must wait for them before it ignores the
// server.
func (f *Refresher) Unread(c *model.Input) topology.Addr {
	if a := f.unseen(c); a != "" {
		return a
	}
	for n := range c.Snapshot.Servers {
		if s := &c.Snapshot.Servers[n]; s.Fresh() && c.Snapshot.TakenAt.Sub(s.ReadAt) > c.Policy.Detection.MaxAge.D() {
			return s.Addr
		}
	}
	return ""
}

// unseen returns a server that nobody could read so far while some sidecars have not tried yet;
// "" if there is none.
func (f *Refresher) unseen(c *model.Input) topology.Addr {
	now := c.Snapshot.TakenAt
	await, waited := f.Evidence.SharingNodes(now, c.Policy.Detection.MaxAge.D()), f.timedOutSuspects(now, &c.Policy.Detection)
	for n := range c.Snapshot.Servers {
		s := &c.Snapshot.Servers[n]
		if (s.Reach == topology.Unclear || s.Reach == topology.Partial) && !waited[s.Addr] && !seenByAll(s, await) {
			return s.Addr
		}
	}
	return ""
}

// seenByAll reports whether each of the sidecars has a current view of a server.
func seenByAll(s *topology.Server, sidecars []string) bool {
	return !slices.ContainsFunc(sidecars, func(name string) bool {
		return !slices.ContainsFunc(s.Views, func(v topology.View) bool {
			return v.Observer == name && v.Reach != topology.Unknown
		})
	})
}

// IsPrimarySuspect reports whether somebody has a problem with the primary. Then all sidecars must
// read the cluster now and not at their next probe interval.
func (f *Refresher) IsPrimarySuspect(c *model.Input) bool {
	primary := c.Snapshot.Server(c.Snapshot.Route.Writer)
	if primary == nil {
		return false
	}
	switch {
	case primary.Reach == topology.Unclear && f.Survey.Shared():
		return false // normal for all clusters when a term begins; AskAboutSuspects handles it
	case primary.Reach != topology.Up, refused(primary):
		return true
	case f.Activity.LoadFactor() >= Overload:
		// A sidecar reads the primary. The timeouts of others are probably caused by the load, and
		// requests to all sidecars would cause more of them. AskAboutSuspects limits its requests.
		return false
	}
	return slices.ContainsFunc(primary.Views, func(v topology.View) bool { return v.Reach == topology.TimedOut })
}

// AskAll asks all sidecars to read the cluster now. If they share the servers, it asks only those
// that can report something new.
func (f *Refresher) AskAll(ctx context.Context, c *model.Input) {
	if time.Since(f.asked) < f.Activity.AskInterval() {
		return
	}
	isFirst, primary := time.Since(f.asked) > time.Second, c.Snapshot.Server(c.Snapshot.Route.Writer)
	f.asked = time.Now()
	of, addrs := map[string][]topology.Addr{}, f.Observer.Servers(f.Cluster)
	if f.Survey.Shared() {
		of = f.ObserversToAsk(c)
	} else {
		if isFirst && primary != nil && refused(primary) { // probably a crash, which all sidecars notice
			all := addrs
			f.Background.Go(func() { f.awaitDisconnects(ctx, &c.Snapshot, all) })
			addrs = []topology.Addr{primary.Addr}
		}
		for _, name := range c.Snapshot.Observers {
			of[name] = addrs
		}
	}
	f.Background.Go(func() { f.Survey.askEach(ctx, f.Cluster, of, false, c.Policy.Detection.Timeout.D()) })
}

// awaitDisconnects reads replicas until they have lost their connection to the primary, at most
// until the next call of AskAll. They notice a crash a few milliseconds later than a sidecar.
func (f *Refresher) awaitDisconnects(ctx context.Context, s *topology.Snapshot, addrs []topology.Addr) {
	ctx, cancel := context.WithTimeout(ctx, AskEvery)
	defer cancel()
	receives := func(src topology.Source) bool {
		return src.IO == topology.ThreadYes && s.Resolve(src.Addr) == s.Route.Writer
	}
	for delay := 2 * time.Millisecond; len(addrs) > 0 && async.Sleep(ctx, delay); delay *= 2 {
		views := f.Observer.ProbeNow(ctx, addrs, false)
		addrs = nil
		for _, v := range views {
			if v.Reach == topology.Answered && v.State != nil && slices.ContainsFunc(v.State.Sources, receives) {
				addrs = append(addrs, v.Server)
			}
		}
	}
}
