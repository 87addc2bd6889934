package assess

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// beyond is what a server has received or executed outside of a known history. The two sets are
// compared separately: on MariaDB the newest received transaction would hide an own one among the
// executed.
func beyond(st *topology.State, known gtid.Set) gtid.Set {
	executed := st.MissingFrom(st.Executed, known)
	return executed.Union(st.MissingFrom(st.Received(), known))
}

// keepOrigin returns the transactions of a set that have entered the cluster at a server.
func keepOrigin(set gtid.Set, s *Server) gtid.Set { return filterSet(set, s.isOriginOf) }

// dropOrigin returns the other transactions of the set.
func dropOrigin(set gtid.Set, s *Server) gtid.Set {
	return filterSet(set, func(entry string) bool { return !s.isOriginOf(entry) })
}

// isOriginOf reports whether the server has written an entry of a set, or has relayed it from the
// upstream.
func (s *Server) isOriginOf(entry string) bool {
	return s.hasWritten(entry) || (s.siblings != nil && !slices.Contains(s.siblings, originOf(entry)))
}

func (s *Server) hasWritten(entry string) bool {
	origin := originOf(entry)
	return origin == strings.ToLower(s.ServerUUID) || origin == strconv.FormatUint(uint64(s.ServerID), 10)
}

func filterSet(set gtid.Set, keep func(entry string) bool) gtid.Set {
	var kept []string
	for entry := range strings.SplitSeq(set.String(), ",") {
		entry = strings.TrimSpace(entry)
		if entry != "" && keep(entry) {
			kept = append(kept, entry)
		}
	}
	out, err := gtid.Parse(strings.Join(kept, ","))
	if err != nil {
		return set // impossible: the entries are from a valid set
	}
	return out
}

// errant names the transactions that exist only on a replica: written on it or on its replicas, and
// not on the primary.
//
// A transaction is not errant only because the last reading of the primary lacks it. The replica
// may have been read later, or may have received the last writes of a dead primary. So transactions
// that claim the origin of the primary count only if the record has them, see
// [Cluster.updateErrant]. Every other origin was a primary before. A reading of the primary in its
// role contains everything from its predecessors; what it lacks is errant.
//
// Without such a reading, only transactions that the replica itself wrote count, and only if no
// other server has them. A single replica cannot be compared.
func (c *Cluster) errant(s *Server) gtid.Set {
	if s == nil || s.state == nil || s == c.Primary {
		return gtid.Set{}
	}
	return s.Record.Errant.Subtract(c.primaryReading().Received()).Union(c.ownTransactions(s).Subtract(c.reservedOn(s)))
}

// ownTransactions are the errant transactions that do not claim the origin of the primary.
func (c *Cluster) ownTransactions(s *Server) gtid.Set {
	st := s.state
	if ref := c.primaryReading(); ref != nil {
		return dropOrigin(beyond(st, ref.Executed), c.Primary)
	}
	others, compared := gtid.Set{}, false
	for _, o := range c.Servers {
		if o != s && o.state != nil {
			others, compared = others.Union(o.state.Received()), true
		}
	}
	if !compared {
		return gtid.Set{}
	}
	return keepOrigin(beyond(st, others), s)
}

// claimSettles is by how much a reading of the primary must be later than that of a replica to
// prove anything. The clocks of the leader and of the primary must both show it, because a delayed
// report makes a reading seem newer than it is.
const claimSettles = 3 * time.Second

// claimOf returns the oldest transactions of a replica that claim to be from the primary, and that
// no reading of the primary has had since. A primary that has restarted or lost history proves
// nothing.
func (c *Cluster) claimOf(s *Server) model.Claim {
	ref := c.primaryReading()
	isPrimaryInService := c.Intent == nil && c.Primary.Fresh() && c.wasTakingChanges()
	if !isPrimaryInService || !s.Fresh() || c.hasIDOfPrimary(s) {
		return model.Claim{}
	}
	set := keepOrigin(s.state.MissingFrom(s.state.Executed, ref.Executed), c.Primary).Subtract(ref.Lost).
		Subtract(c.Records.Of(s.Addr).Errant)
	for _, x := range c.Claims {
		x.Set = x.Set.Intersect(set)
		if x.Server == s.Addr && !ref.RestartedSince(x.BootID) && !x.Set.Empty() {
			return x
		}
	}
	return model.Claim{Server: s.Addr, Set: set, Since: s.ReadAt, BootID: ref.BootID(), Uptime: ref.Uptime}
}

// updateErrant records the transactions of a replica that later readings of the primary lack. They
// must be recorded, because the primary may use their GTIDs later.
func (c *Cluster) updateErrant(s *Server, r *model.Record) {
	if s.Fresh() && !r.Errant.Empty() && !s.state.Executed.Contains(r.Errant) {
		r.Errant = r.Errant.Intersect(s.state.Executed)
	}
	if !slices.ContainsFunc(c.Claims, func(x model.Claim) bool { return x.Server == s.Addr }) {
		return
	}
	x, ref := c.claimOf(s), c.primaryReading()
	if x.Set.Empty() || c.Primary.ReadAt.Sub(x.Since) < claimSettles || (ref.Uptime-x.Uptime).D() < claimSettles {
		return
	}
	if ref.Flavor == "mysql" && (ref.SemiSync.Stalled > 0 || c.Primary.HasWaitingCommits()) {
		return // MySQL sends a commit before it counts it
	}
	r.Errant = r.Errant.Union(c.neverSent(s, x))
}

// neverSent returns the part of a claim that cannot have come from the primary. What an independent
// replica has too, the primary has sent and lost.
func (c *Cluster) neverSent(s *Server, x model.Claim) gtid.Set {
	ref := c.primaryReading()
	others := xslices.Filter(c.Under(c.PrimaryAddr), func(o *Server) bool {
		return o != s && o.Fresh() && !o.IsDelayed() && !c.ReplicatesFrom(o.Addr, s.Addr)
	})
	own := x.Set
	for _, o := range others {
		own = own.Subtract(o.state.Received())
	}
	if s.IsReplica() && (len(others) == 0 || (ref.Flavor == "mysql" && x.Set.Count() <= uint64(ref.Connections))) {
		own = own.Subtract(s.Channel().Received.set)
	}
	return own
}
