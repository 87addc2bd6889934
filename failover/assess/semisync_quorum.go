package assess

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Under semi-sync, each acknowledged commit is on wait_count of the servers whose records say that
// they may acknowledge. The functions in this file keep that true, and use it in a failover.
//
// A server can start and stop acknowledging between two readings without Remora's help. No record
// shows that.

// isListed reports whether the last reading of the primary names a server as a connected replica.
func (c *Cluster) isListed(s *Server) bool {
	ref := c.primaryReading()
	return ref != nil && ref.SemiSync.Clients > 0 &&
		slices.ContainsFunc(ref.Replicas, func(a topology.Addr) bool { return c.Resolve(a) == s.Addr })
}

// isAbsent reports whether a server was no semi-sync client at the last reading of the primary. The
// list of replicas proves that if Remora knows all names in it. Otherwise every client must be
// another replica that says so itself.
func (c *Cluster) isAbsent(s *Server) bool {
	ref := c.primaryReading()
	if ref == nil {
		return false
	}
	if c.isListed(s) {
		return c.areAllClientsOthers(s)
	}
	isUnknown := func(a topology.Addr) bool { return c.Server(c.Resolve(a)) == nil }
	if len(ref.Replicas) >= ref.SemiSync.Clients && !slices.ContainsFunc(ref.Replicas, isUnknown) {
		return true
	}
	return ref.SemiSync.Clients <= len(xslices.Filter(c.DirectReplicas, func(o *Server) bool {
		return o != s && o.Receives(c.PrimaryAddr) && o.state.SemiSync.ReplicaActive
	}))
}

// areAllClientsOthers reports whether the count of semi-sync clients leaves no room for a listed
// replica, and no reading of that replica contradicts this. Strangers are counted in the same way.
func (c *Cluster) areAllClientsOthers(s *Server) bool {
	if s.WasRead() && s.state.UsesSemiSync() {
		return false
	}
	clients := xslices.Filter(c.Servers, func(o *Server) bool {
		if o == s || !o.WasRead() || !c.isListed(o) {
			return false
		}
		if o.Receives(c.PrimaryAddr) {
			return o.state.SemiSync.ReplicaActive
		}
		acks := c.Records.Of(o.Addr).Acks // the primary may have died since
		return !c.Primary.Fresh() && acks.May && acks.Until == nil
	})
	return c.primaryReading().SemiSync.Clients <= len(clients)
}

// primaryBound returns what replicas can have acknowledged until the last reading of the primary.
// MySQL does not count a commit as executed while it still waits for a second acknowledgement.
func (c *Cluster) primaryBound() *model.Bound {
	ref := c.primaryReading()
	b := &model.Bound{Set: c.boundOf(ref, ref.Received())}
	if s := ref.SemiSync; s.WaitCount > 1 && s.Waiting > 0 {
		b.InFlight = max(ref.Connections, s.Waiting)
	}
	return b
}

// updateAcks applies the readings of a server and of the primary to the record of the server.
func (c *Cluster) updateAcks(s *Server, r *model.Record) {
	isNew, a := r.BootID == "", &r.Acks
	r.BootID, a.BootID = cmp.Or(a.BootID, r.BootID), "" // that boot ID was accepted when the server began to acknowledge
	if s.state != nil && s.state.BootID() != r.BootID && !c.acceptBootID(s, r) {
		a.May, a.Until = true, nil
		return
	}
	isPrimaryLater := c.primaryReading() != nil &&
		(c.Primary.ReadAt.After(s.ReadAt) || (r.Cloning != nil && c.Primary.ReadAt.After(r.Cloning.Since)))
	isAcknowledging := s.Fresh() && r.Cloning == nil && s.Acknowledges(c.PrimaryAddr).Answer != No
	switch until := c.stoppedAt(s, isPrimaryLater); {
	case isAcknowledging, until == nil && c.mayAcknowledgeUnread(s, isPrimaryLater, isNew):
		a.May, a.Until = true, nil
	case a.May && a.Until == nil:
		a.Until = until
	}
	a.Discarded = c.updatedBound(a.Discarded)
	if isPrimaryLater {
		a.Until = c.updatedBound(a.Until)
	}
}

// stoppedAt returns the bound of a server that does not acknowledge, from its own reading or from a
// later one of the primary; nil if neither shows it.
func (c *Cluster) stoppedAt(s *Server, isPrimaryLater bool) *model.Bound {
	switch {
	case c.ackPositionIsFinal(s) && s.Record.Cloning == nil && !c.HasPendingStatement(s) && !c.hasUnnamedRelayLog(s):
		return &model.Bound{Set: c.boundOf(s.state, s.Received.set.Union(s.state.Lost))}
	case isPrimaryLater && c.isAbsent(s) && c.canBound(s):
		return c.primaryBound()
	}
	return nil
}

// mayAcknowledgeUnread judges a server without a current reading, by its last one or by the list of
// the primary. isNew says that the ledger has not known the server yet.
func (c *Cluster) mayAcknowledgeUnread(s *Server, isPrimaryLater, isNew bool) bool {
	isListed := isPrimaryLater && c.isListed(s)
	if s.state == nil {
		return isListed || isNew || c.primaryReading() == nil
	}
	if isListed && s.state.UsesSemiSync() {
		return true
	}
	ownReadingDecides := !isPrimaryLater || isNew
	return ownReadingDecides && s.Acknowledges(c.PrimaryAddr).Answer != No
}

// acceptBootID records a new boot ID of a server, together with what its restart may have
// discarded. It is false while nothing limits that: the primary has not been read since the
// restart.
func (c *Cluster) acceptBootID(s *Server, r *model.Record) bool {
	st, a, ref := s.state, &r.Acks, c.primaryReading()
	isIndirect := s.IsReplica() && s.ChannelTo(c.PrimaryAddr) == nil && c.Server(s.Channel().Source) != nil
	switch {
	case c.Policy.Server(c.PrimaryAddr).Ignore:
	case !a.May && (c.isAbsent(s) || isIndirect || c.Policy.Durability != policy.SemiSync):
	case ref != nil && st.RestartGap > 0 && st.FormerBootID == r.BootID &&
		s.ReadAt.Add(-st.RestartGap.D()).After(c.Primary.ReadAt): // it was read while idle, so Lost is complete
	case ref != nil && c.Primary.ReadAt.After(s.ReadAt.Add(-s.provenUptime(r))):
		a.May, a.Discarded = true, c.primaryBound()
	case a.Until != nil && c.isAbsent(s) && c.canBound(s): // without Until, it may have connected later
		a.Discarded = c.primaryBound()
	default:
		return false
	}
	r.BootID = st.BootID()
	return true
}

// provenUptime returns for how long a server has run at least. Only at its first reading does the
// server's own count decide, which depends on its clock.
func (s *Server) provenUptime(r *model.Record) time.Duration {
	const rounding = 2 * time.Second
	if r.BootID == "" {
		return max(s.state.ObservedUptime.D(), s.state.Uptime.D()-rounding)
	}
	return s.state.ObservedUptime.D()
}

// updatedBound replaces a bound that could never be reached: the commits in flight have ended, or
// the primary accepts writes without a part of it.
func (c *Cluster) updatedBound(b *model.Bound) *model.Bound {
	switch ref := c.primaryReading(); {
	case b == nil || !c.wasTakingChanges():
		return b
	case !ref.Received().Contains(b.Set):
		return c.primaryBound()
	case b.InFlight > 0 && (ref.SemiSync.Waiting == 0 || ref.Executed.Subtract(b.Set).Count() >= uint64(b.InFlight)):
		return &model.Bound{Set: c.primaryBound().Set}
	}
	return b
}

// clearAcks removes the bounds that enough servers hold which still acknowledge.
func (c *Cluster) clearAcks() {
	for _, s := range c.Servers {
		a := &s.Record.Acks
		if c.isHeld(a.Discarded) {
			a.Discarded = nil
		}
		if a.Discarded == nil && c.isHeld(a.Until) {
			*a = model.Acks{}
		}
	}
}

// isHeld reports whether the transactions of a bound are on as many servers as a commit needs. Only
// servers count for which [Server.holdsAllItAcked] is true.
func (c *Cluster) isHeld(b *model.Bound) bool {
	return b != nil && c.requiredAcknowledgements() <= c.countHolders(b)
}

func (c *Cluster) countHolders(b *model.Bound) int {
	return len(xslices.Filter(c.Servers, func(o *Server) bool { return o.holdsAllItAcked() && c.hasReached(o, b) }))
}

// holdsAllItAcked reports whether the server is recorded as acknowledging, and still has everything
// that it has acknowledged. A failover would wait for such a server.
func (s *Server) holdsAllItAcked() bool {
	r := s.Record
	isRecorded := r.Acks.May && r.Acks.Until == nil
	if !isRecorded || !s.Fresh() {
		return false
	}
	hasRestarted := r.BootID != s.state.BootID()
	return !hasRestarted && r.Cloning == nil && !s.IsRelaxed()
}

// hasReached reports whether a replica has everything within a bound. Without GTID, a bound names
// no transactions, so the replica must have caught up with a living primary.
func (c *Cluster) hasReached(s *Server, b *model.Bound) bool {
	if !b.IsIn(s.state.Received()) {
		return false
	}
	if c.UsesGTID {
		return true
	}
	lag, isKnown := s.Lag()
	hasCaughtUp := isKnown && lag == 0
	return hasCaughtUp && c.Primary.Fresh() && s.Receives(c.PrimaryAddr)
}

// hasUnnamedRelayLog reports whether a replica has received transactions that no GTID set names.
// MariaDB reports the content of a relay log only with GTID positioning.
func (c *Cluster) hasUnnamedRelayLog(s *Server) bool {
	return s.Traits.DropsRelayLog &&
		slices.ContainsFunc(s.Channels, func(x *Channel) bool { return x.LacksGTID && x.raw.ReadTo != x.raw.AppliedTo })
}

// requiredAcknowledgements is how many replicas have acknowledged each commit that any of them has
// acknowledged.
func (c *Cluster) requiredAcknowledgements() int {
	k := max(1, c.Lowered().Limit(c.WaitCount(c.Primary)))
	if ref := c.primaryReading(); ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.WaitCount > 0 {
		k = min(k, ref.SemiSync.WaitCount) // it may have been degraded
	}
	return k
}

// AckQuorum sorts the servers that may have acknowledged commits of the primary.
type AckQuorum struct {
	Known     []topology.Addr // Remora knows all that they have acknowledged
	Unread    []topology.Addr // cannot be read
	Restarted []topology.Addr // may have lost what they had acknowledged
	Unapplied []topology.Addr // can be read, and do not say what is in their relay log
	// Unseen are those that are not Known, and may have acknowledged more since their last reading.
	Unseen []topology.Addr
	// Strangers describes semi-sync clients of the primary that are no known server, if they can
	// change the result.
	Strangers *reason.Reason
	// All is the number of the servers. Needed of them must be known: all but wait_count - 1.
	All, Needed int
}

// QuorumFor returns who may have acknowledged commits, and whether a promoted server and its donor,
// which may be nil, have all these commits. No other function answers that.
func (c *Cluster) QuorumFor(promoted, donor *Server) (q AckQuorum) {
	var has gtid.Set
	for _, s := range []*Server{promoted, donor} {
		if s != nil {
			has = has.Union(s.state.Received())
		}
	}
	isIn := func(b *model.Bound) bool { return c.UsesGTID && b.IsIn(has) }
	for _, s := range c.Servers {
		r, list := s.Record, &q.Unread
		switch {
		case !r.Acks.May:
			continue
		case s.state != nil && s.state.BootID() != r.BootID, r.Acks.Discarded != nil && !isIn(r.Acks.Discarded):
			list = &q.Restarted
		case isIn(r.Acks.Until):
			list = &q.Known
		case r.Cloning != nil: // what it acknowledged is gone with its data
		case s != promoted && c.hasUnnamedRelayLog(s):
			list = &q.Unapplied
		case c.ackPositionIsFinal(s):
			list = &q.Known
		}
		*list = append(*list, s.Addr)
		q.All++
		if list != &q.Known && s != promoted && !c.ackPositionIsFinal(s) {
			q.Unseen = append(q.Unseen, s.Addr)
		}
	}
	q.Needed = q.All - c.requiredAcknowledgements() + 1
	q.Strangers = c.describeStrangers(has, len(q.Known)-q.Needed)
	return q
}

// describeStrangers names the strangers that may have acknowledged commits which a history lacks,
// if there are more than `spare`; otherwise it is nil.
func (c *Cluster) describeStrangers(has gtid.Set, spare int) *reason.Reason {
	if c.countBeyond(c.Record(c.PrimaryAddr).Strangers, has) <= max(0, spare) {
		return nil
	}
	if connected, _ := c.acknowledgingOutsiders(); connected == 0 {
		return reason.Newf("a replica that is unknown to Remora was connected to primary %s. "+
			"It may have the only copy of some acknowledged transactions", c.PrimaryAddr)
	}
	return reason.Newf("at least one replica is unknown to Remora: %s. An unknown replica may have the only copy of some "+
		"acknowledged transactions from primary %s", cmp.Or(c.notIgnored().String(), "a semi-sync client"), c.PrimaryAddr)
}

// mayHaveDiscarded reports whether a replica may have lost acknowledged commits that no other one
// has.
func (c *Cluster) mayHaveDiscarded(s *Server) bool {
	r := s.Record
	return !s.state.Lost.Empty() || s.state.BootID() != r.BootID || r.Acks.Discarded != nil
}

// canBound reports whether the last reading of the primary contains all that a server has
// acknowledged, if it was absent then: Remora has not started it since, and the primary has lost
// nothing.
func (c *Cluster) canBound(s *Server) bool {
	return c.isSettledAt(s.Addr, c.Primary.ReadAt) && c.showsAllSent()
}

// showsAllSent reports whether the last reading of the primary has all transactions that it has
// sent.
func (c *Cluster) showsAllSent() bool {
	ref := c.primaryReading()
	return c.wasTakingChanges() || (!ref.MayLoseCommits && ref.Lost.Empty())
}

// ackPositionIsFinal reports whether a server cannot have acknowledged a client's commit since it
// was read.
func (c *Cluster) ackPositionIsFinal(s *Server) bool {
	return s.Fresh() || c.wasStoppedForGood(s) || c.wasMovedAway(s)
}

// wasStoppedForGood reports whether the open recovery has stopped a replica, and a restart of that
// replica would change nothing: it cannot acknowledge again, or no proxy sends writes any more.
func (c *Cluster) wasStoppedForGood(s *Server) bool {
	if !c.HasLeft(s) {
		return false
	}
	return !c.CanReturn(s) || c.Snapshot.WasFencedBefore(s.ReadAt, c.Intent.Epoch)
}

// wasMovedAway reports whether a replica has lost its channel to the old primary in the open
// recovery.
func (c *Cluster) wasMovedAway(s *Server) bool {
	in := c.Intent
	if in == nil || !slices.Contains(in.Replicas, s.Addr) {
		return false
	}
	wasReadSince := s.WasRead() && s.ReadAt.After(in.At)
	return wasReadSince && !c.HasPendingStatement(s) && s.ChannelTo(c.PrimaryAddr) == nil
}

// NeededAcknowledgers returns for how many replicas a commit on the primary waits, or must wait by
// the policy; -1 without semi-sync.
func (c *Cluster) NeededAcknowledgers() int {
	switch commits := c.Primary.Commits; {
	case c.Policy.Durability == policy.SemiSync:
		return max(c.WaitCount(c.Primary), commits.Required)
	case commits.IsEnabled:
		return max(1, commits.Required)
	}
	return -1
}
