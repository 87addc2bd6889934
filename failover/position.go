package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// position says which transactions of the cluster a server has. It is a GTID set, or in a cluster
// without GTID a position in the binary log of the primary.
type position struct {
	set     gtid.Set
	decides gtid.Set // the part of set that proves that another server has all of it
	linear  bool     // the history is certainly linear, see [gtid.Set.SubtractLinear]

	log   *topology.Coordinates // only without GTID; the zero value means that the position is unknown
	from  *topology.Coordinates // for a part of the log: where it starts
	owner topology.Addr         // whose log it is
}

// position returns the position of a server with a GTID set.
func (f *facts) position(st *topology.State, set gtid.Set) position {
	switch {
	case !f.usesGTID: // the set does not show the position in the log of the primary
		return position{log: &topology.Coordinates{}, owner: f.PrimaryAddr}
	case st == nil:
		return position{}
	}
	return position{set: set, decides: decidingPart(f, st, set), linear: st.GTIDStrict}
}

// covers says that p contains all of another position.
func (p position) covers(o position) bool {
	if p.log != nil {
		order := p.log.Compare(*o.log)
		return order == gtid.Ahead || order == gtid.Equal
	}
	return p.set.Contains(o.decides)
}

// Compare orders two positions. They are [gtid.Divergent] if each has transactions that the other
// lacks, or if they are in different logs.
func (p position) Compare(o position) gtid.Order { return gtid.OrderOf(p.covers(o), o.covers(p)) }

// Missing returns the part of another position that p certainly lacks.
func (p position) Missing(o position) position {
	switch {
	case p.log != nil && p.Compare(o) == gtid.Behind:
		return position{log: o.log, from: p.log, owner: o.owner}
	case p.log != nil:
		return position{}
	case o.linear:
		return position{set: o.set.SubtractLinear(p.set)}
	default:
		return position{set: o.set.SubtractCertain(p.set)}
	}
}

// with adds the transactions of another server.
func (p position) with(o position) position {
	p.set = p.set.Union(o.set)
	return p
}

func (p position) empty() bool { return p.log == nil && p.set.Empty() }

// amount is the number of transactions, as far as it is known.
func (p position) amount() string {
	if p.log != nil {
		return "transactions"
	}
	return phrase.Count(p.set.Count(), "transaction")
}

// String returns a short text for a sentence.
func (p position) String() string {
	switch {
	case p.log == nil:
		return clipSet(p.set)
	case p.from != nil:
		return fmt.Sprintf("%s to %s of the binary log of %s", p.from, p.log, p.owner)
	default:
		return fmt.Sprintf("%s of the binary log of %s", p.log, p.owner)
	}
}
