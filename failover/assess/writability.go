package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// unwatched is how long a restarted primary may have run without a leader, for the leader to assume
// that nobody has changed read_only. It covers a power failure of the whole fleet.
const unwatched = 10 * time.Minute

// WhyReadOnlyOnPurpose returns the reason why somebody may have set the writer read-only; nil if
// Remora did so, or its configuration at a restart.
func (c *Cluster) WhyReadOnlyOnPurpose() *reason.Reason {
	r, term := c.Record(c.PrimaryAddr), c.ObservedWriter.Since
	switch uptime := c.Primary.state.Uptime.D(); {
	case r.Undo.Has(model.LateReadOnly) && term.Sub(c.endOf(r.PrimaryChange)) < lateFor:
		return nil
	case !c.Primary.Restarted:
		return reason.New("this server has not restarted since it was last writable, so someone must have set it read-only")
	case !term.IsZero() && uptime-c.Primary.ReadAt.Sub(term) > unwatched:
		return reason.Newf("this server restarted %s ago, long before the current leader began monitoring it, "+
			"so someone may have set it read-only on purpose in the meantime", phrase.Duration(uptime))
	}
	return nil
}

// restartedOrLostData reports whether the old primary of the open recovery has restarted since it
// was last known to accept writes, or its lost transactions caused the recovery.
func (c *Cluster) restartedOrLostData(from *Server) bool {
	return from.Restarted || c.Intent.Code == CodePrimaryLostTransactions
}

// WhyOthersKeepItReadOnly names a server that may accept writes or has more than the read-only
// primary; nil if there is none.
func (c *Cluster) WhyOthersKeepItReadOnly() *reason.Reason {
	for _, s := range c.Servers {
		switch {
		case s.Addr == c.PrimaryAddr:
		case s.Reach == topology.Down && s.state != nil:
			// It cannot be read now. Its last reading may still show more transactions than the primary
			// has.
		case s.Reach == topology.Down && c.Intent == nil && !c.Primary.state.MayLoseCommits:
			// Nobody has read it, as after a power failure. But Remora has promoted no other server: the
			// ledger would have a recovery or another route, and a restored ledger has no routes. And a
			// primary that syncs each commit has all that it has sent.
		case !s.Fresh():
			return reason.Newf("%s is unavailable (%s) and might be writable", s.Addr, s.Reach.Describe())
		case s.IsWritableOrTop():
			return reason.Newf("%s accepts writes", s.Addr)
		}
		if s.Addr == c.PrimaryAddr || s.state == nil {
			continue
		}
		if why := c.HasMore(s); why != nil {
			return why
		}
		if st := c.Primary.state; !st.Lost.Intersect(st.Executed).Intersect(s.state.Received()).Empty() {
			return reason.Newf("the primary lost transactions that %s still has, and has reused their GTIDs", s.Addr)
		}
	}
	return nil
}

// HasMore returns the reason why another server has, or may have, transactions that the primary has
// lost; nil if it has none. Transactions that the primary never had do not count if they are saved:
// errant transactions must not block all writes. Without GTID, a replica that receives has no more
// than the primary, which sends nothing to a replica that asks for a position after the end of its
// binary log.
func (c *Cluster) HasMore(s *Server) *reason.Reason {
	if src := c.channelByPosition(s, c.PrimaryAddr); src != nil && s.Fresh() && src.IO != topology.ThreadYes {
		return reason.Newf("%s is not replicating from the primary. Without GTIDs, Remora cannot tell whether %s has transactions "+
			"that the primary does not have", s.Addr, s.Addr)
	}
	extra := beyond(s.state, c.Primary.state.Executed).Subtract(c.savedBetween(s.Addr, time.Time{}, c.lastServed()))
	extra = extra.Subtract(c.wroteOn(s, extra))
	if !extra.Empty() {
		return reason.Newf("%s has %s that the primary does not have: %s", s.Addr, phrase.Count(extra.Count(), "transaction"),
			ClipSet(extra))
	}
	if lost := c.Primary.StillLost(); !lost.Empty() && c.mayHaveAcknowledged(s) {
		return reason.Newf("%s is unavailable and may have acknowledged transactions that the primary has lost: %s",
			s.Addr, ClipSet(lost))
	}
	return nil
}

// mayHaveAcknowledged reports whether an unreadable replica may have acknowledged commits that the
// primary had not flushed before its restart. A primary that flushes each commit loses only those
// that no client knows of.
func (c *Cluster) mayHaveAcknowledged(s *Server) bool {
	if s.Fresh() || c.Policy.Durability != policy.SemiSync {
		return false
	}
	primaryMayHaveLostCommits := c.Primary.state.MayLoseCommits && c.Primary.Restarted
	return primaryMayHaveLostCommits && s.Record.Acks.May
}

// wroteOn is the part of a server's extra transactions that it wrote after others that the
// primary was known to lack, as an event does. The primary never had them, because it does not
// receive from there.
func (c *Cluster) wroteOn(s *Server, extra gtid.Set) gtid.Set {
	known := c.savedBetween(s.Addr, c.LocalTime(c.Snapshot.Route.Began()), c.lastServed())
	return keepOrigin(extra, s).NewerThan(keepOrigin(known, s))
}

// lastServed is when the writer was last known to be in service. What it lacked then it has not
// lost since. A restart proves nothing: the writer may have been read-only before, and may have
// lost something since. Zero: unknown.
func (c *Cluster) lastServed() time.Time {
	last := c.LocalTime(c.Snapshot.Route.Began())
	if w := c.ObservedWriter; w.Writer == c.PrimaryAddr && w.Open.After(last) {
		last = w.Open
	}
	return last
}

// HasOnlyErrantAhead reports whether some replicas have more than the primary, but only what was
// written on themselves, and no other server may accept writes.
func (c *Cluster) HasOnlyErrantAhead() (found bool) {
	if !c.Primary.state.Lost.Empty() {
		return false
	}
	for _, s := range c.Others() {
		if s.state == nil || (s.IsWritableOrTop() && s.Fresh()) {
			return false
		}
		extra := beyond(s.state, c.Primary.state.Executed)
		if !extra.Empty() && (!c.ReplicatesFrom(s.Addr, c.PrimaryAddr) ||
			!dropOrigin(extra, s).Empty()) {
			return false
		}
		found = found || !extra.Empty()
	}
	return found
}

// HasReturned reports whether the old primary of the open recovery is readable and has restarted.
func (c *Cluster) HasReturned() bool {
	return c.Primary.Fresh() && c.restartedOrLostData(c.Primary)
}

// Shortened returns the transactions that a server had at an earlier reading and does not have now.
func (s *Server) Shortened() gtid.Set { return s.state.Lost }

// StillLost is the part of [Server.Shortened] whose GTIDs the server has not used again.
func (s *Server) StillLost() gtid.Set { return s.state.Lost.Subtract(s.state.Executed) }

// BlockageOf returns what the leader has recently found in the process list of a server; nil if
// there is nothing.
func (c *Cluster) BlockageOf(a topology.Addr) *model.Blockage {
	const validFor = 6 * time.Second
	return xslices.FindPointer(c.Heartbeats.Blockages, func(b *model.Blockage) bool {
		return b.Server == a && c.Snapshot.TakenAt.Sub(b.At) < validFor
	})
}

// RefusesWrites returns the reason why applications cannot write to a server that is not read-only,
// or could not if it were the primary.
func (c *Cluster) RefusesWrites(s *Server) *reason.Reason {
	if !s.Fresh() {
		return nil
	}
	if why := s.state.Obstacle(); why != nil {
		return why
	}
	t := c.RecentTest(s.Addr)
	if t == nil {
		return nil
	}
	// Its promotion removed earlier causes, and a switchover that was rolled back was one itself.
	isBeforeRecovery := t.At.Before(c.Snapshot.Route.Began()) || (c.Last != nil && t.At.Before(c.Last.EndedAt))
	if s.Addr == c.PrimaryAddr && isBeforeRecovery {
		return nil
	}
	if t.IsLocked && s.Addr == c.PrimaryAddr && c.SeenCommits().Last.After(t.At) {
		return nil // the lock has ended since the test
	}
	return reason.Reported(t.Write)
}

// OnlyWritable returns the one server that accepts writes as a primary. It is empty if there are
// none or several, or if the primary of the route is neither readable nor down.
func (c *Cluster) OnlyWritable() (primary topology.Addr) {
	if c.Primary == nil || (!c.Primary.Fresh() && c.Primary.Reach != topology.Down) {
		return ""
	}
	for _, s := range c.Servers {
		if !s.Fresh() || !s.IsWritableOrTop() || (s.IsReplica() && !c.ReplicatesFromOutside(s.Addr)) {
			continue
		}
		if primary != "" {
			return ""
		}
		primary = s.Addr
	}
	return primary
}

// OperatorsChoice returns the override with which an operator has opened a proxy for the only
// writable server; nil if there is none. Clients may have written there for hours, so that
// server stays or becomes the primary.
func (c *Cluster) OperatorsChoice() *topology.Override {
	if c.Observed {
		return nil
	}
	for _, p := range c.Snapshot.Proxies {
		o := p.Override
		wasOpened := o != nil && o.Mode == topology.Open && o.Primary != ""
		if wasOpened && !p.Agent && c.Resolve(o.Primary) == c.OnlyWritable() {
			choice := *o
			choice.Primary = c.Resolve(o.Primary)
			return &choice
		}
	}
	return nil
}

// HasSourceAgain reports whether a restart has undone the promotion of the primary: it has a source
// in the cluster, which no person has set, and no other server has taken over.
func (c *Cluster) HasSourceAgain() bool {
	p := c.Primary
	if !p.Fresh() || !p.Record.WasDetached || !p.Record.RestartedAsPrimary {
		return false
	}
	if p.MultiSource() || c.Server(c.SourceOf(p.Addr)) == nil || c.Downtime(p.Addr) != nil {
		return false
	}
	return !slices.ContainsFunc(c.Others(), func(s *Server) bool { return s.Fresh() && s.IsWritableOrTop() })
}

// WritableServers returns the servers with read_only=OFF.
func (c *Cluster) WritableServers() []topology.Addr {
	return Addrs(xslices.Filter(c.Servers, (*Server).IsOpen))
}
