package assess

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// History is a set of transactions of the cluster. It is a GTID set, or in a cluster without GTID a
// position in the binary log of the primary. The zero value is an unknown history.
type History struct {
	isKnown  bool
	set      gtid.Set
	decides  gtid.Set              // the part of set that proves that another server has all of it
	isLinear bool                  // see [gtid.Set.SubtractLinear]
	log      *topology.Coordinates // only without GTID; the zero value means that it is unknown
	from     *topology.Coordinates // for a part of the log: where it starts
	owner    topology.Addr         // whose log it is

	// isGrowing is true if its server receives from a primary that commits, so that the reading
	// is already outdated.
	isGrowing bool
	// recent is the part of set that may have arrived after another server was read.
	recent gtid.Set
}

// Contains is the only comparison of histories. It is unknown if one of them is, or if they are
// positions in different logs.
func (h History) Contains(o History) Answer {
	switch {
	case !h.isKnown || !o.isKnown || (h.log == nil) != (o.log == nil):
		return Unknown
	case h.log == nil:
		return answer(h.set.Contains(o.decides))
	}
	order := h.log.Compare(*o.log)
	if order == gtid.Divergent {
		return Unknown
	}
	return answer(order != gtid.Behind)
}

// Compare orders two histories. They are [gtid.Divergent] if neither is known to contain the other.
func (h History) Compare(o History) gtid.Order {
	return gtid.OrderOf(h.Contains(o) == Yes, o.Contains(h) == Yes)
}

// Missing returns the part of another history that h certainly lacks. Servers are read at different
// moments, so a growing history is not known to lack what another one has only just received.
func (h History) Missing(o History) History {
	if h.isGrowing {
		o.set = o.set.Subtract(o.recent)
	}
	switch {
	case h.log != nil && h.Compare(o) == gtid.Behind:
		return History{isKnown: true, log: o.log, from: h.log, owner: o.owner}
	case h.log != nil || o.log != nil:
		return History{}
	case o.isLinear:
		return whole(o.set.SubtractLinear(h.set))
	}
	return whole(o.set.SubtractCertain(h.set))
}

// With adds the transactions of another history.
func (h History) With(o History) History {
	h.set = h.set.Union(o.set)
	return h
}

// Empty reports whether the history contains no known transactions.
func (h History) Empty() bool { return h.log == nil && h.set.Empty() }

// Set returns the GTIDs, for a step or a count. It is empty for a position.
func (h History) Set() gtid.Set { return h.set }

// Amount is the number of transactions, as far as it is known.
func (h History) Amount() string {
	if h.log != nil {
		return "transactions"
	}
	return phrase.Count(h.set.Count(), "transaction")
}

// String returns a short text for a sentence.
func (h History) String() string {
	switch {
	case h.log == nil:
		return ClipSet(h.set)
	case h.from != nil:
		return fmt.Sprintf("positions %s to %s in the binary log of %s", h.from, h.log, h.owner)
	}
	return fmt.Sprintf("position %s in the binary log of %s", h.log, h.owner)
}

// whole is a history that another one contains only if it has every GTID.
func whole(set gtid.Set) History { return History{isKnown: true, set: set, decides: set} }

// exact is a history of a server, whatever the gtid mode is. In strict mode, the newest
// transactions include the earlier ones.
func exact(st *topology.State, set gtid.Set) History {
	h := whole(set)
	h.isLinear = st.GTIDStrict
	if h.isLinear {
		h.decides = set.Heads()
	}
	return h
}

// history is a history of a server under the gtid mode of the policy. With last_executed, only the
// newest transaction of each domain decides, on MySQL the last one that the primary wrote.
func (c *Cluster) history(st *topology.State, set gtid.Set) History {
	h := exact(st, set)
	if c.Policy.GTID == policy.GTIDLastExecuted {
		h.decides = c.lastOf(st, set)
	}
	return h
}

func (c *Cluster) lastOf(st *topology.State, set gtid.Set) gtid.Set {
	if st.Flavor == "mysql" && c.Primary.WasRead() && c.Primary.ServerUUID != "" {
		set = keepOrigin(set, c.Primary)
	}
	return set.Last()
}

// boundOf returns the part of a set that another server must have for a [model.Bound]. With
// gtid: declarative, servers may lack old transactions forever.
func (c *Cluster) boundOf(st *topology.State, set gtid.Set) gtid.Set {
	if !c.TrustsHistories() {
		return c.lastOf(st, set)
	}
	return c.history(st, set).decides
}

// unavailable returns what a source cannot send to a replica that continues at a position. Only the
// default gtid mode considers that.
func (c *Cluster) unavailable(source *Server, position gtid.Set) gtid.Set {
	if c.Policy.GTID == policy.GTIDLastExecuted || !c.TrustsHistories() || !source.WasRead() {
		return gtid.Set{}
	}
	st, purged := source.state, c.purged(source)
	switch {
	case !c.UsesGTID:
		return st.Purged.Subtract(position)
	case purged.Union(st.LogGap).Flavor() != gtid.MariaDB:
		return purged.Subtract(position)
	}
	// Only the numbers count: a replica that is beyond a position may have no entry for the server
	// that wrote it.
	lacking := purged.Union(st.LogGap).Heads().AheadOf(position)
	if source.IsWritableOrTop() && !position.Empty() { // its logs are not read again, so a domain may have been deleted
		return lacking
	}
	return lacking.Union(purged.OutsideDomainsOf(position))
}

// purged returns the transactions that the binary logs of a server no longer contain, as far as
// that is known.
func (c *Cluster) purged(s *Server) gtid.Set {
	if t := c.LastTest(s.Addr); t != nil && !t.Purged.Empty() && s.state.Executed.Contains(t.Purged) {
		return t.Purged
	}
	return s.state.Purged
}

// addHistories sets the histories of all servers.
func (c *Cluster) addHistories() {
	for _, s := range xslices.Filter(c.Servers, (*Server).WasRead) {
		s.Executed, s.Received = c.history(s.state, s.state.Executed), c.history(s.state, s.state.Received())
		for _, x := range s.Channels {
			x.Received, x.LacksGTID = whole(x.raw.Received), c.UsesGTID && !x.GTID
		}
	}
}

// HasApplied reports whether a server has executed all transactions that it or another one has
// received.
func (s *Server) HasApplied(h History) bool { return s.Executed.Contains(whole(h.set.Heads())) == Yes }

// HasAppliedAll reports whether a replica has applied all that it received.
func (s *Server) HasAppliedAll() bool {
	if x := s.Channel(); x != nil && !s.cluster.UsesGTID {
		return x.raw.AppliedTo == x.raw.ReadTo
	}
	return s.HasApplied(s.Received)
}

// Backlog counts the transactions that have arrived and are not applied yet.
func (s *Server) Backlog() uint64 { return s.Executed.Missing(s.Received).set.Count() }

// ReceivedSince counts the transactions that have arrived after an earlier value of Received.
func (s *Server) ReceivedSince(earlier History) uint64 {
	return earlier.Missing(s.Received).set.Count()
}

// Progress is the history by which replicas are ranked: all that has arrived, executed or not.
func (s *Server) Progress() History {
	if c := s.cluster; !c.UsesGTID {
		return History{isKnown: true, log: new(c.heldLog(s)), owner: c.PrimaryAddr}
	}
	return s.withTime(s.Received)
}

// withTime adds to a history of the server what is needed to compare it with that of another one.
func (s *Server) withTime(h History) History {
	c := s.cluster
	isPrimaryWriting := c.Intent == nil && c.Primary.Fresh() && c.Primary.IsWritableOrTop()
	if !isPrimaryWriting || !s.WasRead() || c.CannotCommit() {
		return h
	}
	h.isGrowing, h.recent = s.Receives(c.PrimaryAddr), s.state.Recent.Subtract(s.Errant)
	return h
}

// ProgressWithoutErrant is [Server.Progress] for a request that tolerates errant transactions.
func (s *Server) ProgressWithoutErrant() History {
	if s.Errant.Empty() || !s.cluster.UsesGTID {
		return s.Progress()
	}
	return s.withTime(s.cluster.history(s.state, s.Received.set.Subtract(s.Errant)))
}

// Holds is the part of [Server.Progress] that a failover must keep. Of a server with errant
// transactions, that is what the primary wrote.
func (s *Server) Holds() History {
	if s.Errant.Empty() {
		return s.Progress()
	}
	set := s.state.Executed.Subtract(s.Record.Errant)
	for _, x := range s.Channels {
		set = set.Union(x.raw.Received)
	}
	return s.withTime(s.cluster.writtenByPrimary(set))
}

// Discarded is what a replica had received from the primary and has lost again. If the primary
// accepted writes after that loss, it had written all that the replica really received. The rest
// was only a wrong position.
func (s *Server) Discarded() History {
	if !s.WasRead() {
		return History{}
	}
	lost, primary := s.state.Lost, s.cluster.Primary
	if !lost.Empty() && primary.IsWritableOrTop() && !primary.Restarted &&
		primary.ReadAt.After(s.ReadAt.Add(s.cluster.Policy.Detection.Timeout.D()-s.state.LostFor.D())) { // it began later
		lost = lost.Intersect(primary.state.Received())
	}
	return s.cluster.writtenByPrimary(lost)
}

func (c *Cluster) writtenByPrimary(set gtid.Set) History {
	if !c.Primary.WasRead() {
		return History{}
	}
	return whole(keepOrigin(set, c.Primary))
}
