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

func KeepOrigin(set gtid.Set, st *topology.State) gtid.Set {
	return filterSet(set, func(entry string) bool { return isWrittenBy(entry, st) })
}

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
