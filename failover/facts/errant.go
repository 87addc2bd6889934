package facts

import (
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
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
// that originate from the primary or its co-primary never count. Every other origin was a primary
// before. A reading of the primary in its role contains everything from its predecessors; what it
// lacks is errant.
//
// Without such a reading, only transactions that the replica itself wrote count, and only if no
// other instance has them. A single replica cannot be compared.
func (f *Facts) Errant(i *topology.Instance) gtid.Set {
	if i == nil || i.State == nil || i == f.Primary {
		return gtid.Set{}
	}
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
