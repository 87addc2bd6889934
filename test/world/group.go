package world

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// group simulates Galera or Group Replication. All members of its view get each transaction in one
// order. Nobody commits while one of them is missing, until a majority has expelled it. The world's
// mutex guards it.
type group struct {
	w       *World
	kind    string
	log     []*txn
	view    []*server
	viewID  uint64
	primary *server // the one that Group Replication has elected
	// brokenAt is since when some members of the view do not reach each other; zero if all do.
	brokenAt time.Time
	// hasMajority is false after a broken view has found none.
	hasMajority bool
}

// membership is what a server knows about its place in the group.
type membership struct {
	run        int       // the start of the server in which it has joined
	syncedAt   time.Time // the end of its state transfer
	aloneSince time.Time // when somebody has bootstrapped it; zero if nobody has
	ownCommits uint64
}

const (
	groupOrigin  = 99 // the server_id in the GTIDs of the group
	groupTick    = 100 * time.Millisecond
	suspectTime  = 3 * time.Second
	transferTime = time.Second
	// longestQueue is the limit for Galera's flow control.
	longestQueue = 16
)

var errOutside = errors.New("1047: the member is not ready for applications")

// newGroup makes all servers members. The caller holds the mutex.
func newGroup(w *World) *group {
	g := &group{w: w, kind: w.options.Group, view: slices.Clone(w.servers), primary: w.servers[0], hasMajority: true}
	for _, s := range w.servers {
		s.forget()
		s.sql, s.event, s.readOnly = true, false, g.elects() && s != g.primary
	}
	w.running.Go(func() {
		for sleep(w.ctx, groupTick) {
			w.mu.Lock()
			g.update()
			w.checks.oneWriter()
			w.mu.Unlock()
		}
	})
	return g
}

func (g *group) elects() bool { return g.kind == topology.GroupReplication }

func (g *group) contains(s *server) bool {
	return g.hasMajority && slices.Contains(g.view, s) && s.member.run == s.born
}

// componentOf returns the servers that reach one server, directly or through others.
func (g *group) componentOf(first *server) (list []*server) {
	reaches := func(a, b *server) bool {
		runs := b.up && b.member.aloneSince.IsZero()
		return runs && g.w.net.up(a.host, b.host, SQLPort) && g.w.net.up(b.host, a.host, SQLPort)
	}
	if reaches(first, first) {
		list = append(list, first)
	}
	for n := 0; n < len(list); n++ {
		for _, s := range g.w.servers {
			if !slices.Contains(list, s) && reaches(list[n], s) {
				list = append(list, s)
			}
		}
	}
	return list
}

// update installs the next view if one is due.
func (g *group) update() {
	var next []*server
	kept := 0
	for _, s := range g.view {
		component := g.componentOf(s)
		old := xslices.Filter(component, func(o *server) bool { return slices.Contains(g.view, o) })
		if 2*len(old) > len(g.view) {
			next, kept = component, len(xslices.Filter(old, g.contains))
			break
		}
	}
	switch {
	case kept == len(g.view):
		g.install(next)
	case g.brokenAt.IsZero():
		g.brokenAt = time.Now()
	case time.Since(g.brokenAt) < suspectTime:
	case next != nil:
		g.install(next)
	default:
		g.hasMajority = false
	}
	for _, s := range g.w.servers {
		s.readOnly = g.elects() && (s != g.primary || !g.contains(s))
		s.notify()
	}
}

func (g *group) install(view []*server) {
	joiners := xslices.Filter(view, func(s *server) bool { return !g.contains(s) })
	g.brokenAt = time.Time{}
	if len(joiners) == 0 && len(view) == len(g.view) {
		return
	}
	if !slices.Contains(view, g.primary) || slices.Contains(joiners, g.primary) {
		stayers := xslices.Filter(g.w.servers, func(s *server) bool { return slices.Contains(view, s) && g.contains(s) })
		g.primary = append(stayers, view...)[0]
	}
	for _, s := range joiners {
		s.member.run, s.member.syncedAt = s.born, time.Now().Add(transferTime)
		s.relay = slices.Clone(g.log[len(s.log):])
		s.apply()
	}
	g.view, g.viewID, g.hasMajority = view, g.viewID+1, true
	g.w.eventLocked("the view of the group is %s", xslices.Join(view, ",", func(s *server) string { return s.host }))
}

// leave removes a member that shuts down, without a stall.
func (g *group) leave(s *server) {
	if g.contains(s) && g.brokenAt.IsZero() && len(g.view) > 1 {
		g.install(xslices.Filter(g.view, func(o *server) bool { return o != s }))
	}
}

func (g *group) stateOf(s *server) topology.MemberState {
	switch {
	case !s.member.aloneSince.IsZero():
		return topology.Synced
	case !g.contains(s):
		return topology.Outside
	case time.Now().Before(s.member.syncedAt):
		return topology.Joining
	case g.elects():
	case s.suffers(RejectQueries):
		return topology.Rejecting
	case s.suffers(Desync):
		return topology.Desynced
	case s.lock != nil:
		return topology.Donor
	}
	return topology.Synced
}

func (g *group) isThrottled() bool {
	return !g.elects() && slices.ContainsFunc(g.view, func(s *server) bool {
		return len(s.relay) > longestQueue && g.stateOf(s) == topology.Synced
	})
}

// describe adds the group to a reading of a server.
func (g *group) describe(s *server, st *topology.State) {
	m := &topology.Member{Group: "the group", State: g.stateOf(s), View: g.viewID, Size: 1, Peers: []topology.Addr{s.addr},
		SharesGTIDs: true, Applied: uint64(len(s.log)), Queue: uint64(len(s.relay))}
	if g.contains(s) {
		m.Size, m.IsThrottled = len(g.view), g.isThrottled()
		m.Peers = topology.SortAddrs(xslices.Map(g.view, func(o *server) topology.Addr { return o.addr }))
	}
	if !g.elects() {
		m.OwnCommits = s.member.ownCommits
	} else if g.contains(s) {
		m.Primary = g.primary.identity()
	}
	st.ManagedBy, st.Member = g.kind, m
}

// isReady says that a member has applied its queue, and could commit now.
func (g *group) isReady(s *server) (bool, error) {
	switch {
	case !g.stateOf(s).Answers():
		return false, errOutside
	case !g.contains(s):
		return true, nil // it is alone
	}
	return g.brokenAt.IsZero() && !g.isThrottled() && len(s.relay) == 0, nil
}

// commit orders a transaction, and gives it to all members.
func (g *group) commit(s *server, born int, t *txn) (before int, err error) {
	earlier := -1
	err = s.await(g.w.ctx, func() (bool, error) {
		if earlier < 0 {
			earlier = len(g.log)
		}
		if delay := s.delay; len(s.log) >= earlier && len(s.relay) > 0 { // it does not wait for later transactions
			s.delay = 0
			s.apply()
			s.delay = delay
		}
		isReady, err := g.isReady(s)
		switch {
		case s.born != born:
			return false, errLost
		case !isReady:
			return false, err
		case s.readOnly:
			return false, errReadOnly
		case !g.contains(s):
			g.w.checks.committedAlone(s)
			return false, errOutside
		}
		before, t.origin, t.seq = s.register(), groupOrigin, uint64(len(g.log)+1)
		g.w.history.logged(t.write)
		g.log = append(g.log, t)
		s.member.ownCommits++
		s.append(t)
		for _, o := range xslices.Filter(g.view, func(o *server) bool { return o != s && g.contains(o) }) {
			o.relay = append(o.relay, t)
			o.note(t)
			o.apply()
		}
		return true, nil
	})
	return before, err
}

// awaitMember is the causal read on the next writer.
func (s *server) awaitMember(ctx context.Context, step model.Step) error {
	g, goal := s.w.group, -1
	s.w.mu.Lock()
	g.update() // a member may have failed since the last tick
	s.w.mu.Unlock()
	return s.await(ctx, func() (bool, error) {
		switch _, err := g.isReady(s); {
		case err != nil:
			return false, err
		case g.elects() && g.primary != s && g.primary.identity() != step.SourceID:
			return false, errors.New("the group has elected another member")
		case !g.brokenAt.IsZero() || s.readOnly:
			return false, nil
		case goal < 0:
			goal = len(g.log)
		}
		if len(s.log) < goal && g.contains(s) {
			return false, nil
		}
		s.w.checks.opened[s.addr] = time.Now()
		return true, nil
	})
}

func (s *server) electPrimary(ctx context.Context, _ model.Step) error {
	g := s.w.group
	return s.await(ctx, func() (bool, error) {
		if _, err := g.isReady(s); err != nil || !g.brokenAt.IsZero() {
			return false, err
		}
		g.primary = s
		g.update()
		return true, nil
	})
}

// bootstrap restarts a Galera node as a group of its own.
func (s *server) bootstrap() (end func()) {
	restart := func(aloneSince time.Time) {
		s.crash(false)
		s.w.mu.Lock()
		s.member.aloneSince = aloneSince
		s.w.mu.Unlock()
		s.restart(false)
	}
	if s == s.w.serverNamed("primary") {
		return func() {}
	}
	restart(time.Now())
	return func() { restart(time.Time{}) }
}
