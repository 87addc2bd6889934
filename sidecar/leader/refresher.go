package leader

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
	// askAgain is the interval between two requests to all sidecars to read a suspect server. It
	// is shorter than TemporaryProbeTime, so the sidecars watch the server all the time.
	askAgain = monitor.TemporaryProbeTime / 2
	// unreadFor is how long a server may have no reading before all sidecars must read it, because
	// the sidecars that watch it may have just started. Under high load the time is longer, up to
	// maxUnreadFor.
	unreadFor    = 2 * time.Second
	maxUnreadFor = 30 * time.Second
	// suspectsAtOnce is for how many clusters all sidecars are asked every askEvery. If more primaries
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

// refresher requests new readings of a cluster as often as decisions need them, and schedules the
// next cycle.
type refresher struct {
	cluster    string
	cfg        *config.Config
	observer   *monitor.Monitor
	evidence   *reporting.Evidence
	survey     *survey
	activity   *activity
	wake       func()
	background *sync.WaitGroup
	memory     *memory
	hasRoute   func() bool
	clock      lease.Clock

	mu       sync.Mutex
	suspects map[topology.Addr]suspect // only if sidecars share the servers

	asked      time.Time // when other sidecars were last asked to read the cluster
	looked     time.Time // when this node last started to watch the whole cluster itself
	reread     bool      // new readings were requested and are not complete yet
	readInTurn bool      // readAgain was called since the last takeTurn
	suspected  countedFlag
	active     countedFlag
	unsettled  countedFlag
	idle       idleState // as of the last cycle
}

// inputOf returns all data on which a decision about the cluster depends.
func (f *refresher) inputOf(request *model.Request) model.Input {
	state := f.survey.ledger.State()
	detection := state.Spec(f.cluster).Policy.Detection
	return f.survey.inputOf(f.cluster, request, f.memory.newIdentities(state.Clusters[f.cluster].Operations),
		f.timedOutSuspects(time.Now(), &detection))
}

// checkSuspects updates the state of the refresher after an examination. In a large fleet it also
// asks all sidecars to read suspect servers, and makes cycles of idle clusters rare. A cluster
// whose read replicas will change soon (otherReaders) is not idle.
func (f *refresher) checkSuspects(ctx context.Context, c *model.Input, v *model.Examination, otherReaders bool) {
	shared, inDoubt := f.survey.shared(), f.isPrimarySuspect(c)
	if shared {
		f.askAboutSuspects(ctx, c)
		f.refreshStale(ctx, c)
	}
	if now := c.Snapshot.TakenAt; shared && (c.Intent != nil || v.Decision.Intent != nil) &&
		now.Sub(f.looked) >= askAgain {
		f.looked = now
		// This node will change these servers. If it cannot reach one, another node must become the
		// leader.
		f.observer.Request(f.observer.Servers(f.cluster))
	}
	f.suspected.set(shared && inDoubt)
	f.idle = f.idleStateOf(c, v, shared && !inDoubt && !otherReaders)
	f.unsettled.set(inDoubt || otherReaders || !isSettled(c, v))
	f.active.set(shared && !f.idle.isIdle)
}

// maxReadingAge is the maximum age of the last reading of a server that answers. Normal delays
// between reading and reporting are shorter.
func (f *refresher) maxReadingAge() time.Duration {
	return monitor.MaxReadingStretch*f.cfg.Sharding.ReadInterval.D() + reporting.FullViewInterval + 2*time.Second
}

// refreshStale requests a reading of servers that answer but that nobody reads. This happens if
// the sidecars disagree about who must read a server.
func (f *refresher) refreshStale(ctx context.Context, c *model.Input) {
	for n := range c.Snapshot.Servers {
		if s := &c.Snapshot.Servers[n]; s.Fresh() && c.Snapshot.TakenAt.Sub(s.ReadAt) > f.maxReadingAge() {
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

// askAboutSuspects asks all sidecars to read the servers that their observers cannot read. If
// another sidecar can read such a server, the problem is the observer's.
func (f *refresher) askAboutSuspects(ctx context.Context, c *model.Input) {
	now, fresh, load := c.Snapshot.TakenAt, c.Policy.Detection.MaxAge.D(), f.activity.loadFactor()
	delay := min(maxUnreadFor, unreadFor*time.Duration(load))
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
		late := load >= overload && !refused(s) // probably the observer gets too little CPU
		waits := unread || late || (s.Reach == topology.Up && load > 1)
		due := now.Sub(x.asked) >= askAgain && (!waits || now.Sub(x.since) >= delay)
		mayBeDead := !unread && !late && s.Reach != topology.Up // then the rate limit does not apply
		if due && (mayBeDead || f.activity.inquiries.more(now)) {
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
		f.background.Go(func() { f.survey.ask(ctx, f.cluster, ask, c.Policy.Detection.Timeout.D()) })
	}
}

// timedOutSuspects returns the suspect servers for which the other sidecars had enough time to
// answer. Decisions no longer wait for their views.
func (f *refresher) timedOutSuspects(now time.Time, p *policy.Detection) map[topology.Addr]bool {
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

// checkOrRequestReadings reports whether all servers that can be read have just been read. If not,
// it requests new readings, except for a cluster without a route, see [refresher.readAgain]. The
// usual readers of a server are enough if somebody can read it.
func (f *refresher) checkOrRequestReadings(ctx context.Context, c *model.Input) bool {
	switch a := f.unread(c); {
	case a == "":
		f.reread = false
		return true
	case c.Snapshot.Route.Epoch == 0:
		return false
	case a == f.unseen(c):
		f.askAll(ctx, c)
	default:
		f.askReaders(ctx, c)
	}
	return false
}

// askReaders asks the last reader of each server to read it again. If that was already tried
// without success, it asks all sidecars that can reach the server. Afterwards it starts a cycle
// itself, because a reading without changes does not start one.
func (f *refresher) askReaders(ctx context.Context, c *model.Input) {
	if time.Since(f.asked) < f.activity.askInterval() {
		return
	}
	f.asked = time.Now()
	of := serversByObserver(c, f.reread)
	f.reread = true
	f.background.Go(func() {
		f.survey.askEach(ctx, f.cluster, of, true, c.Policy.Detection.Timeout.D())()
		f.wake()
	})
}

// acquireAdoptionSlot waits until a cluster of a large fleet that has no route may be adopted. Only
// maxAdopting clusters are read and examined at the same time. A reading is valid only for a
// moment. If thousands of clusters were read at once, the readings would be too old before the
// leader could examine them. The caller calls end.
func (f *refresher) acquireAdoptionSlot(ctx context.Context) (end func()) {
	f.readInTurn = false
	if f.survey.shared() && !f.hasRoute() && f.activity.adopting.take(ctx) {
		return f.activity.adopting.end
	}
	return func() {}
}

// readAgain makes the sidecars read a cluster without a route, and waits for the answers. It
// returns false if it did not: the cluster has a route, some sidecars have not tried yet to read a
// server, or everything was read a moment ago or in this turn. Otherwise a server that nobody
// can read again would keep other clusters waiting.
func (f *refresher) readAgain(ctx context.Context, c *model.Input) bool {
	if c.Snapshot.Route.Epoch != 0 || f.readInTurn || f.unseen(c) != "" || time.Since(f.asked) < f.activity.askInterval() {
		return false
	}
	f.readInTurn = true
	of := serversByObserver(c, f.reread)
	f.reread = true
	f.survey.askEach(ctx, f.cluster, of, true, c.Policy.Detection.Timeout.D())()
	f.asked = time.Now()
	return true
}

// observersToAsk returns which servers each sidecar must read when the primary is suspect.
//
// All sidecars must read a suspect server, except those that did so within the probe interval
// or were just asked. Other servers are read only by the sidecars that already reach them.
// Logging in to each replica from everywhere would cost more than the rest of a failover.
func (f *refresher) observersToAsk(c *model.Input) map[string][]topology.Addr {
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
			if !looked && !f.evidence.AwaitsReply(node, s.Addr, now.Add(-p.Timeout.D())) {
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

// unread returns a server about which the leader may know more in a moment; "" if there is none.
//
// In a large fleet, reports only confirm most readings, so a server that answers may not have
// been read completely for a while. If the observers of a server are lost or cannot reach it,
// the other sidecars may be able to read it. The leader must wait for them before it ignores the
// server.
func (f *refresher) unread(c *model.Input) topology.Addr {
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
func (f *refresher) unseen(c *model.Input) topology.Addr {
	now := c.Snapshot.TakenAt
	await, waited := f.evidence.SharingNodes(now, c.Policy.Detection.MaxAge.D()), f.timedOutSuspects(now, &c.Policy.Detection)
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

// isPrimarySuspect reports whether somebody has a problem with the primary. Then all sidecars must
// read the cluster now and not at their next probe interval.
func (f *refresher) isPrimarySuspect(c *model.Input) bool {
	primary := c.Snapshot.Server(c.Snapshot.Route.Writer)
	if primary == nil {
		return false
	}
	switch {
	case primary.Reach == topology.Unclear && f.survey.shared():
		return false // normal for all clusters when a term begins; askAboutSuspects handles it
	case primary.Reach != topology.Up, refused(primary):
		return true
	case f.activity.loadFactor() >= overload:
		// A sidecar reads the primary. The timeouts of others are probably caused by the load, and
		// requests to all sidecars would cause more of them. askAboutSuspects limits its requests.
		return false
	}
	return slices.ContainsFunc(primary.Views, func(v topology.View) bool { return v.Reach == topology.TimedOut })
}

// askAll asks all sidecars to read the cluster now. If they share the servers, it asks only those
// that can report something new.
func (f *refresher) askAll(ctx context.Context, c *model.Input) {
	if time.Since(f.asked) < f.activity.askInterval() {
		return
	}
	isFirst, primary := time.Since(f.asked) > time.Second, c.Snapshot.Server(c.Snapshot.Route.Writer)
	f.asked = time.Now()
	of, addrs := map[string][]topology.Addr{}, f.observer.Servers(f.cluster)
	if f.survey.shared() {
		of = f.observersToAsk(c)
	} else {
		if isFirst && primary != nil && refused(primary) { // probably a crash, which all sidecars notice
			all := addrs
			f.background.Go(func() { f.awaitDisconnects(ctx, &c.Snapshot, all) })
			addrs = []topology.Addr{primary.Addr}
		}
		for _, name := range c.Snapshot.Observers {
			of[name] = addrs
		}
	}
	f.background.Go(func() { f.survey.askEach(ctx, f.cluster, of, false, c.Policy.Detection.Timeout.D()) })
}

// awaitDisconnects reads replicas until they have lost their connection to the primary, at most
// until the next call of askAll. They notice a crash a few milliseconds later than a sidecar.
func (f *refresher) awaitDisconnects(ctx context.Context, s *topology.Snapshot, addrs []topology.Addr) {
	ctx, cancel := context.WithTimeout(ctx, askEvery)
	defer cancel()
	receives := func(src topology.Source) bool {
		return src.IO == topology.ThreadYes && s.Resolve(src.Addr) == s.Route.Writer
	}
	for delay := 2 * time.Millisecond; len(addrs) > 0 && async.Sleep(ctx, delay); delay *= 2 {
		views := f.observer.ProbeNow(ctx, addrs, false)
		addrs = nil
		for _, v := range views {
			if v.Reach == topology.Answered && v.State != nil && slices.ContainsFunc(v.State.Sources, receives) {
				addrs = append(addrs, v.Server)
			}
		}
	}
}
