package gtid

import "strconv"

// Order is the relation of two sets by inclusion.
type Order int

// The four possible relations of two sets.
const (
	Equal     Order = iota // the same transactions
	Ahead                  // all of the other's, and more
	Behind                 // some of the other's, and nothing else
	Divergent              // each has transactions that the other lacks
)

// String returns the name in lower case: equal, ahead, behind, divergent.
func (o Order) String() string {
	switch o {
	case Equal:
		return "equal"
	case Ahead:
		return "ahead"
	case Behind:
		return "behind"
	case Divergent:
		return "divergent"
	}
	return "order(" + strconv.Itoa(int(o)) + ")"
}

// Compare returns how a relates to b: Ahead if a strictly contains b. The order is partial;
// Divergent sets must not be ranked.
func (a Set) Compare(b Set) Order { return OrderOf(a.Contains(b), b.Contains(a)) }

// OrderOf returns the relation of two sets: `more` says that the first has everything of the
// second, `less` the opposite.
func OrderOf(more, less bool) Order {
	switch {
	case more && less:
		return Equal
	case more:
		return Ahead
	case less:
		return Behind
	}
	return Divergent
}
