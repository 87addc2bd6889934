package world

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// checks verifies the invariants, with their numbers in docs/internals/architecture.md, after every
// event.
// The world's mutex guards its fields.
type checks struct {
	hasAgent bool // in the newest ledger

	actor   *process // who executed the last step on a server
	actedAt time.Time
	w       *World
	fleet   string
	index   uint64         // of the newest ledger that was seen anywhere
	now     ledger.Cluster // of that ledger
	opened  map[topology.Addr]time.Time
	began   time.Time               // when the open intent was seen first
	must    map[*proxyServer]uint64 // the epoch that must be known before a proxy is opened
}

func newChecks(w *World) *checks {
	return &checks{w: w, opened: map[topology.Addr]time.Time{}, must: map[*proxyServer]uint64{}}
}

// known is the time after which a sidecar is expected to know a fact.
const known = 3 * time.Second

// follow watches what a process's ledger says.
func (c *checks) follow(p *process) {
	for {
		state, changed := p.raft.Watch()
		c.w.mu.Lock()
		c.fleet = cmp.Or(c.fleet, state.Fleet)
		if state.Fleet != "" && state.Fleet != c.fleet {
			c.w.failLocked("invariant 14: %s belongs to a second fleet", p.node.name)
		} else if state.Index > c.index {
			c.agreed(state)
		}
		c.w.mu.Unlock()
		select {
		case <-changed:
		case <-p.ctx.Done():
			return
		}
	}
}

// agreed checks a newer ledger.
func (c *checks) agreed(state *ledger.State) {
	before, last, in := c.w.firstAddress(c.now.Route.Writer), c.now.Last(), c.now.Intent
	c.index, c.now = state.Index, state.Clusters[Cluster]
	c.hasAgent = hasAgent(state)
	if c.now.Intent != nil && (in == nil || in.ID != c.now.Intent.ID) {
		c.began = time.Now()
	}
	writer := c.w.firstAddress(c.now.Route.Writer)
	if r := c.now.Last(); r != nil && (last == nil || last.Intent.ID != r.Intent.ID) &&
		r.Outcome == model.RolledBack && c.mayWrite() {
		if from := c.w.server(r.Intent.From); from.up && from.readOnly && from.closed && !r.IsCancelledWithoutWrites() {
			c.w.failLocked("invariant 8: the %s to %s was rolled back, and %s was left read-only", r.Intent.Kind,
				r.Intent.To, from.addr)
		}
	}
	if before != "" && writer != before {
		c.writerChanged(writer)
	}
	c.checkDoubts()
}

// checkDoubts verifies that no step of Remora, no crash and no late report looks like a person's.
func (c *checks) checkDoubts() {
	for _, r := range c.now.Records {
		if s := c.w.server(r.Addr); len(r.Doubts) > 0 && s != nil && !s.isReloaded {
			c.w.failLocked("doubt: nobody has changed %s, but its record has the doubt %s", r.Addr, r.Doubts[0].Kind)
		}
	}
}

func (c *checks) writerChanged(writer topology.Addr) {
	// A route may open only a promoted server, even if that server has died since.
	if _, ok := c.opened[writer]; !ok {
		c.w.failLocked("invariant 8: the route to %s was committed at epoch %d and nobody had promoted it", writer,
			c.now.Route.Epoch)
	}
	s := c.w.server(writer)
	wasBlocked := s != nil && !s.blockedSince().IsZero() && s.blockedSince().Before(c.opened[writer])
	if wasBlocked && c.mayWrite() {
		c.w.failLocked("promotion: the route to %s was committed at epoch %d, and clients cannot write there", writer,
			c.now.Route.Epoch)
	}
	c.opened = map[topology.Addr]time.Time{}
}

// look checks invariant 1: two servers are never both writable and routed. A server that waits
// for acknowledgements with too few replicas does not count as writable.
func (c *checks) look(format string, args ...any) {
	c.oneActiveSite()
	var open []topology.Addr
	for _, s := range c.w.servers {
		if s.up && !s.readOnly && c.routed(s) && c.canCommit(s) {
			open = append(open, s.addr)
		}
	}
	if len(open) > 1 {
		c.w.eventLocked(format, args...)
		c.w.failLocked("invariant 1: %s are all writable and routed as writer", topology.JoinAddrs(open))
	}
}

// canCommit reports whether a server could acknowledge a write to a client.
func (c *checks) canCommit(s *server) bool {
	acking := 0
	for _, r := range c.w.servers {
		if r != s && r.up && r.usesSemiSync() && c.w.server(r.source) == s {
			acking++
		}
	}
	if s.hasStranger {
		acking++
	}
	return !s.semiSource || acking >= s.semiWait || s.w.options.AckTimeout > 0
}

// routed reports whether a proxy sends writes to a server because Remora routed it.
func (c *checks) routed(s *server) bool {
	return slices.ContainsFunc(c.w.nodes, func(n *node) bool {
		return n.proxy.up && !n.proxy.foreign && n.proxy.rows[s.addr] == online
	})
}

// applied is called when a proxy takes a route; its new rows are in place. An outdated route may be
// opened only if the servers have confirmed it.
func (c *checks) applied(x *proxyServer, route topology.Route, isConfirmed bool) {
	if route.Epoch < x.newest {
		c.w.failLocked("invariant 2: the proxy of %s went from epoch %d back to %d", x.name, x.newest, route.Epoch)
	}
	if route.Mode == topology.Open && route.Epoch < c.must[x] && !isConfirmed {
		c.w.failLocked(
			"invariant 10: the proxy of %s was opened at epoch %d, and when it or its sidecar started epoch %d was committed",
			x.name, route.Epoch, c.must[x])
	}
	c.w.eventLocked("%s: proxy at epoch %d, %s %s", x.name, route.Epoch, route.Writer, route.Mode)
	c.look("%s routes %s", x.name, route.Writer)
}

// started records what is committed when a sidecar starts. Without a lease, the sidecar must know
// all of that before it routes. A proxy that restarts during a lease needs only what the lease
// requires.
//
// The sidecar cannot remember a route that its disk has refused. It has not acknowledged that one.
func (c *checks) started(x *proxyServer) {
	c.must[x] = c.now.Desired().Epoch
	stored := c.w.node(x.name).disk.routes()[Cluster].Epoch
	x.newest = max(x.durable, min(x.newest, stored))
}

func (c *checks) restarted(x *proxyServer) {
	if p := c.w.node(x.name).running; p != nil && p.raft != nil {
		c.must[x] = max(c.must[x], p.raft.State().Clusters[Cluster].Desired().Epoch)
	}
}

// leads reports whether a server is the primary or is about to become it.
func (c *checks) leads(s *server) bool {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	in := c.now.Intent
	return c.now.Route.Writer == s.addr || !s.readOnly || (in != nil && in.To == s.addr)
}

// actBegins checks invariant 3: every act follows a quorum round.
func (c *checks) actBegins(ctx context.Context, p *process, step model.Step) {
	p.mu.Lock()
	ok, dead := p.verified[ctx], p.dead
	p.mu.Unlock()
	if !ok && !dead {
		c.w.fail("invariant 3: %s began %q without a quorum round for it", p.node.name, step)
	}
}

// batchArrives checks invariant 3: no batch runs after another leader has changed a server.
func (c *checks) batchArrives(p *process, step model.Step, sent time.Time) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if c.actor != p && c.actedAt.After(sent) {
		c.w.failLocked("invariant 3: the batch %q of %s runs after a step of %s", step, p.node.name, c.actor.node.name)
	}
}

// actOn checks invariants 11 and 12: no act changes the routed primary under another address, makes
// a server its own replica, or changes a server of another application.
func (c *checks) actOn(p *process, s *server, step model.Step) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.actor, c.actedAt = p, time.Now()
	writer := c.now.Route.Writer
	switch {
	case s.foreign || s.w != c.w:
		c.w.failLocked("invariant 12: %s does %q on a server of another application", p.node.name, step)
	case step.Source != "" && c.w.server(step.Source) == s:
		c.w.failLocked("invariant 11: %s does %q, and both are one server", p.node.name, step)
	case c.now.Intent == nil && step.Target != writer && writer != "" && c.w.server(writer) == s:
		c.w.failLocked("invariant 11: %s does %q, and that is primary %s by another name", p.node.name, step, writer)
	}
}

// verified checks a quorum round: there was no leader in a newer term when it began.
func (c *checks) verified(p *process, before map[string]uint64) {
	term := p.raft.Stats().Term
	for name, other := range before {
		if name != p.node.name && other > term {
			c.w.fail("invariant 3: %s verified its leadership of term %d, and %s led term %d before", p.node.name,
				term, name, other)
		}
	}
}

// granted checks the rule for leases: a quorum round before each, which began after the request had
// arrived.
func (c *checks) granted(p *process, to string, asked bool) {
	if !asked {
		c.w.fail("leases: %s granted one to %s without a quorum round since it was asked", p.node.name, to)
	}
}

// promoted is called before a server is opened; the caller holds the mutex.
func (c *checks) promoted(s *server) {
	c.opened[s.addr] = time.Now()
	in := c.now.Intent
	if in == nil || in.From == s.addr || risksData(in.Waived) {
		return
	}
	from := c.w.server(in.From)
	for i := range min(len(from.log), len(s.log)) {
		if from.log[i] != s.log[i] && time.Since(s.got[s.log[i]]) > known {
			c.w.failLocked("invariant 5: %s is promoted, and it has %s where %s has %s", s.addr, s.log[i].gtid(), from.addr,
				from.log[i].gtid())
			break
		}
	}
	for _, t := range s.log {
		if _, ok := from.at[t]; t.errant && !ok && time.Since(s.got[t]) > known {
			c.w.failLocked("invariant 5: %s is promoted with the errant transaction %s", s.addr, t.gtid())
		}
	}
	c.durabilityFence(s, from)
	c.promptness(s, from)
}

// slow is how long a failover may wait for a relay log while another replica waits for nothing.
const slow = 3 * time.Second

// promptness detects a promotion that waited for a relay log though another replica without faults
// had received and applied everything before the failover began.
func (c *checks) promptness(s, from *server) {
	waited := s.appliedAt.Sub(c.began)
	if c.now.Intent.Kind != model.KindFailover || waited < slow {
		return
	}
	for host := range c.w.struck {
		if host != s.host && host != from.host {
			return // what the leader knew of the others is not known here
		}
	}
	for _, o := range c.w.servers {
		if o != s && o != from && o.up && len(o.relay) == 0 && o.appliedAt.Before(c.began) && o.has(s) {
			c.w.failLocked("promptness: %s was promoted when it had applied its relay log for %s, and %s had everything before",
				s.addr, waited, o.addr)
		}
	}
}

// durabilityFence checks invariant 7: the new primary opens only when no proxy sends writes to the
// old one, or when the old one can commit nothing more.
func (c *checks) durabilityFence(s, from *server) {
	if from.up && !from.readOnly && c.routed(from) && c.canCommit(from) {
		c.w.failLocked("invariant 7: %s opens while %s is routed and can commit", s.addr, from.addr)
	}
}

// reopened is called before a primary becomes writable again; the caller holds the mutex. It would
// reuse the GTIDs of transactions that it has lost.
func (c *checks) reopened(s *server) {
	for _, o := range c.w.servers {
		for _, t := range s.lacks(o) {
			if s.readOnly && o.up && slices.Contains(s.lost, t) {
				c.w.failLocked("invariant 4: %s is opened without its %s, which %s has", s.addr, t.gtid(), o.addr)
				return
			}
		}
	}
}

// repointed is called before a server becomes a replica; the caller holds the mutex. Transactions
// that the source lacks would be lost or stop replication.
func (c *checks) repointed(s *server, to topology.Addr) {
	source := c.w.server(to)
	if source == nil || !source.up {
		return
	}
	for _, t := range source.lacks(s) {
		if time.Since(s.got[t]) > known && !c.comesFromUpstream(t) {
			c.w.failLocked("invariant 5: %s is made a replica of %s, which lacks its %s", s.addr, to, t.gtid())
			return
		}
	}
}

// acknowledged is called when a client gets the confirmation of its write. With semi-sync the
// confirmation may be late. Finish checks that the write is not lost.
func (c *checks) acknowledged(id int, writer topology.Addr) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	by := c.w.server(writer)
	if by.semiSource {
		return
	}
	c = by.w.checks
	for _, s := range c.w.servers {
		if s != by && s.up && !s.readOnly && c.routed(s) && c.canCommit(s) {
			c.w.failLocked("invariant 1: write %d was acknowledged by %s while %s is open", id, by.addr, s.addr)
		}
	}
}

func hasAgent(state *ledger.State) bool {
	for _, n := range state.Nodes {
		if n.Role == ledger.Agent {
			return true
		}
	}
	return false
}
