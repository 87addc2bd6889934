package facts

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Beyond is what a server has received or executed outside of a known history. The two sets are
// compared separately: on MariaDB the newest received transaction would hide an own one among the
// executed.
func Beyond(st *topology.State, known gtid.Set) gtid.Set {
	executed := st.MissingFrom(st.Executed, known)
	return executed.Union(st.MissingFrom(st.Received(), known))
}

// KeepOrigin returns the transactions of a set that a server wrote itself.
func KeepOrigin(set gtid.Set, st *topology.State) gtid.Set {
	return filterSet(set, func(entry string) bool { return isWrittenBy(entry, st) })
}

// DropOrigin returns the transactions of a set that other servers wrote.
func DropOrigin(set gtid.Set, st *topology.State) gtid.Set {
	return filterSet(set, func(entry string) bool { return !isWrittenBy(entry, st) })
}

// isWrittenBy says whether an entry of a set, in its text form, was written on a server.
func isWrittenBy(entry string, st *topology.State) bool {
	if st.ServerUUID != "" && strings.HasPrefix(entry, strings.ToLower(st.ServerUUID)+":") {
		return true
	}
	parts := strings.SplitN(entry, "-", 3)
	return len(parts) == 3 && !strings.Contains(entry, ":") && parts[1] == strconv.FormatUint(uint64(st.ServerID), 10)
}

func filterSet(set gtid.Set, keep func(entry string) bool) gtid.Set {
	var kept []string
	for entry := range strings.SplitSeq(set.String(), ",") {
		if entry = strings.TrimSpace(entry); entry != "" && keep(entry) {
			kept = append(kept, entry)
		}
	}
	out, err := gtid.Parse(strings.Join(kept, ","))
	if err != nil {
		return set // impossible: the entries are from a valid set
	}
	return out
}

// Errant names the transactions that exist only on a replica: written on it or on its replicas, and
// not on the primary.
//
// A transaction is not errant only because the last reading of the primary lacks it. The replica
// may have been read later, or may have received the last writes of a dead primary. So transactions
// that claim the origin of the primary count only if the record has them, see [Facts.updateErrant].
// Every other origin was a primary before. A reading of the primary in its role contains everything
// from its predecessors; what it lacks is errant.
//
// Without such a reading, only transactions that the replica itself wrote count, and only if no
// other instance has them. A single replica cannot be compared.
func (f *Facts) Errant(i *topology.Instance) gtid.Set {
	if i == nil || i.State == nil || i == f.Primary {
		return gtid.Set{}
	}
	return f.Record(i.Addr).Errant.Subtract(f.Reference().Received()).Union(f.ownTransactions(i))
}

// ownTransactions are the errant transactions that do not claim the origin of the primary.
func (f *Facts) ownTransactions(i *topology.Instance) gtid.Set {
	st := i.State
	if ref := f.Reference(); ref != nil {
		extra := Beyond(st, ref.Executed)
		extra = DropOrigin(extra, ref)
		if f.CoPrimary != nil && f.CoPrimary.State != nil {
			extra = DropOrigin(extra, f.CoPrimary.State)
		}
		return extra
	}
	others, compared := gtid.Set{}, false
	for _, o := range f.Members() {
		if o != i && o.State != nil {
			others, compared = others.Union(o.State.Received()), true
		}
	}
	if !compared {
		return gtid.Set{}
	}
	return KeepOrigin(Beyond(st, others), st)
}

// claimSettles is by how much a reading of the primary must be later than that of a replica to
// prove anything. The clocks of the leader and of the primary must both show it, because a delayed
// report makes a reading seem newer than it is.
const claimSettles = 3 * time.Second

// Claims returns what the leader has to remember until the next cycle to find errant transactions.
func Claims(f *Facts) (list []failover.Claim) {
	for _, i := range f.Under(f.PrimaryAddr) {
		if x := f.claimOf(i); !x.Set.Empty() {
			list = append(list, x)
		}
	}
	return list
}

// claimOf returns the oldest transactions of a replica that claim to be from the primary, and that
// no reading of the primary has had since. A primary that has restarted or lost history proves
// nothing.
func (f *Facts) claimOf(i *topology.Instance) failover.Claim {
	ref := f.Reference()
	if f.Case.Intent != nil || !i.Fresh() || !f.Primary.Fresh() || !ref.Writable() || HasIDOfPrimary(f, i) {
		return failover.Claim{}
	}
	set := KeepOrigin(i.State.MissingFrom(i.State.Executed, ref.Executed), ref).Subtract(ref.Lost).
		Subtract(f.Case.Records.Of(i.Addr).Errant)
	for _, x := range f.Case.Claims {
		if x.Set = x.Set.Intersect(set); x.Instance == i.Addr && !ref.RestartedSince(x.Run) && !x.Set.Empty() {
			return x
		}
	}
	return failover.Claim{Instance: i.Addr, Set: set, Since: i.ReadAt, Run: ref.Run(), Uptime: ref.Uptime}
}

// updateErrant records the transactions of a replica that later readings of the primary lack. They
// must be recorded, because the primary may use their GTIDs later.
func (f *Facts) updateErrant(i *topology.Instance, r *failover.Record) {
	if i.Fresh() && !r.Errant.Empty() && !i.State.Executed.Contains(r.Errant) {
		r.Errant = r.Errant.Intersect(i.State.Executed)
	}
	if !slices.ContainsFunc(f.Case.Claims, func(x failover.Claim) bool { return x.Instance == i.Addr }) {
		return
	}
	x, ref := f.claimOf(i), f.Reference()
	if x.Set.Empty() || f.Primary.ReadAt.Sub(x.Since) < claimSettles || (ref.Uptime-x.Uptime).D() < claimSettles {
		return
	}
	// What all replicas have, the primary has lost. MySQL also sends a commit before it counts it.
	var received gtid.Set
	if src := i.State.Source(); src != nil {
		received = src.Received
	}
	shared := x.Set
	others := xslices.Filter(f.Under(f.PrimaryAddr), func(o *topology.Instance) bool {
		return o != i && o.Fresh() && !Delayed(o.State) && !f.Snapshot.ReplicatesFrom(o.Addr, i.Addr)
	})
	for _, o := range others {
		shared = shared.Intersect(o.State.Received())
	}
	if len(others) == 0 {
		shared = received
	} else if ref.Flavor == "mysql" && x.Set.Count() <= uint64(ref.Connections) {
		shared = shared.Union(received)
	}
	r.Errant = r.Errant.Union(x.Set.Subtract(shared))
}

// ReceivedFromPrimary returns what a server with errant transactions has received of those that the
// primary wrote.
func (f *Facts) ReceivedFromPrimary(i *topology.Instance) gtid.Set {
	set := i.State.Executed.Subtract(f.Record(i.Addr).Errant)
	for _, src := range i.State.Sources {
		set = set.Union(src.Received)
	}
	return set
}
