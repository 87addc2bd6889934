package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// Position says which transactions of the cluster a server has. It is a GTID set, or in a cluster
// without GTID a position in the binary log of the primary.
type Position struct {
	Set     gtid.Set
	Decides gtid.Set // the part of set that proves that another server has all of it
	Linear  bool     // the history is certainly linear, see [gtid.Set.SubtractLinear]

	Log   *topology.Coordinates // only without GTID; the zero value means that the position is unknown
	from  *topology.Coordinates // for a part of the log: where it starts
	owner topology.Addr         // whose log it is
}

// Covers says that p contains all of another position.
func (p Position) Covers(o Position) bool {
	if p.Log != nil {
		order := p.Log.Compare(*o.Log)
		return order == gtid.Ahead || order == gtid.Equal
	}
	return p.Set.Contains(o.Decides)
}

// Compare orders two positions. They are [gtid.Divergent] if each has transactions that the other
// lacks, or if they are in different logs.
func (p Position) Compare(o Position) gtid.Order { return gtid.OrderOf(p.Covers(o), o.Covers(p)) }

// Missing returns the part of another position that p certainly lacks.
func (p Position) Missing(o Position) Position {
	switch {
	case p.Log != nil && p.Compare(o) == gtid.Behind:
		return Position{Log: o.Log, from: p.Log, owner: o.owner}
	case p.Log != nil:
		return Position{}
	case o.Linear:
		return Position{Set: o.Set.SubtractLinear(p.Set)}
	default:
		return Position{Set: o.Set.SubtractCertain(p.Set)}
	}
}

// With adds the transactions of another server.
func (p Position) With(o Position) Position {
	p.Set = p.Set.Union(o.Set)
	return p
}

// Empty says that the position contains no transactions.
func (p Position) Empty() bool { return p.Log == nil && p.Set.Empty() }

// Amount is the number of transactions, as far as it is known.
func (p Position) Amount() string {
	if p.Log != nil {
		return "transactions"
	}
	return phrase.Count(p.Set.Count(), "transaction")
}

// String returns a short text for a sentence.
func (p Position) String() string {
	switch {
	case p.Log == nil:
		return ClipSet(p.Set)
	case p.from != nil:
		return fmt.Sprintf("positions %s to %s in the binary log of %s", p.from, p.Log, p.owner)
	default:
		return fmt.Sprintf("position %s in the binary log of %s", p.Log, p.owner)
	}
}

// Position returns the position of a server with a GTID set.
func (f *Facts) Position(st *topology.State, set gtid.Set) Position {
	switch {
	case !f.UsesGTID: // the set does not show the position in the log of the primary
		return Position{Log: &topology.Coordinates{}, owner: f.PrimaryAddr}
	case st == nil:
		return Position{}
	}
	return Position{Set: set, Decides: decidingPart(f, st, set), Linear: st.GTIDStrict}
}
