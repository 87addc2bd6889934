package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Incomplete says that an instance may lack rows of a primary, which its GTIDs do not show. Either
// the history of the primary became shorter, so that replicas skip new transactions with known
// numbers, or the primary stopped logging.
type Incomplete struct {
	Instance topology.Addr    `json:"instance"`
	Primary  topology.Addr    `json:"primary"`
	Since    time.Time        `json:"since"`
	Reason   IncompleteReason `json:"reason"`
	// Cloned says that the data have been replaced since. The entry stays as long as the cause is
	// visible.
	Cloned bool `json:"cloned,omitempty"`
}

// IncompleteInstances lists the instances that lack rows; changed is false if the ledger already
// has this list. It must be saved, because the next leader cannot find this out from the servers.
func IncompleteInstances(c *Case) (list []Incomplete, changed bool) {
	f := factsOf(c)
	if c.Intent != nil || !f.Primary.Fresh() {
		return c.Incomplete, false
	}
	for _, x := range c.Incomplete {
		if x.Cloned && (whyIncomplete(f)+whySkips(f, f.Snapshot.Instance(x.Instance)) == "" || x.Primary != f.PrimaryAddr) {
			changed = true
			continue
		}
		list = append(list, x)
	}
	for _, i := range f.members() {
		recorded := slices.ContainsFunc(list, func(x Incomplete) bool {
			return x.Instance == i.Addr && x.Primary == f.PrimaryAddr
		})
		if recorded || i == f.Primary || i.State == nil {
			continue
		}
		reason := whyIncomplete(f)
		if reason == "" || !f.Primary.State.LogClosed && !hasLostTransactions(f, i) {
			reason = whySkips(f, i)
		}
		if reason == "" || reason == ownTransactionsSkipped && rowsMayDiffer(f, i.Addr, f.PrimaryAddr) != nil {
			continue
		}
		list, changed = append(list, Incomplete{Instance: i.Addr, Primary: f.PrimaryAddr, Since: c.Snapshot.TakenAt,
			Reason: reason}), true
	}
	return list, changed
}

// IncompleteReason says why an instance may lack rows.
type IncompleteReason string

const (
	historyShortened       IncompleteReason = "history_shortened"
	ownTransactionsSkipped IncompleteReason = "own_transactions_skipped"
	logWasClosed           IncompleteReason = "log_closed"
	logWasFiltered         IncompleteReason = "log_filtered"
)

// String says what happened, as part of a sentence.
func (r IncompleteReason) String() string {
	return map[IncompleteReason]string{
		historyShortened:       "the history became shorter",
		ownTransactionsSkipped: "it had lost transactions with its own server_id, which a replica skips",
		logWasClosed:           "the binary log was closed",
		logWasFiltered:         "the binary log left out databases",
	}[r]
}

// whySkips returns the reason why an instance cannot get all transactions of the primary; empty if
// it can. A reading from the time when it was the primary shows nothing.
func whySkips(f *facts, i *topology.Instance) IncompleteReason {
	if i.Fresh() && i.ReadAt.After(localTime(f, f.Snapshot.Route.Began())) && skipsOwnTransactions(f.Primary.State, i.State) {
		return ownTransactionsSkipped
	}
	if i.Fresh() && hasReusedGTIDs(i.State) {
		return historyShortened
	}
	if last := f.Case.Last; last != nil && last.Intent.Forced && last.To == f.PrimaryAddr &&
		f.Primary.State.BinlogFilters != "" {
		// Only a forced recovery promotes a server that logs less than its predecessor.
		if old := f.Snapshot.State(last.Intent.From); old != nil && old.BinlogFilters != f.Primary.State.BinlogFilters {
			return logWasFiltered
		}
	}
	return ""
}

// whyIncomplete returns the reason why the replicas miss writes of the primary; empty if they do
// not.
func whyIncomplete(f *facts) IncompleteReason {
	switch st := f.Primary.State; {
	case !st.Writable():
		return ""
	case st.LogClosed:
		return logWasClosed
	case !st.Lost.Empty():
		return historyShortened
	}
	return ""
}

// hasLostTransactions says that an instance has transactions that the primary has lost. It would
// skip new transactions with the same numbers.
func hasLostTransactions(f *facts, i *topology.Instance) bool {
	return !i.State.Received().Intersect(f.Primary.State.Lost).Empty()
}

// rowsMayDiffer says that one of two instances may lack rows of the other, though their GTIDs do
// not show it; nil if nothing suggests that.
func rowsMayDiffer(f *facts, a, b topology.Addr) *Incomplete {
	lacks := func(i, primary topology.Addr) *Incomplete {
		for n := range f.Case.Incomplete {
			if x := &f.Case.Incomplete[n]; x.Instance == i && x.Primary == primary && !x.Cloned {
				return x
			}
		}
		return nil
	}
	for _, x := range f.Case.Incomplete {
		one, other := lacks(a, x.Primary), lacks(b, x.Primary)
		if (one == nil) != (other == nil) {
			if one != nil {
				return one
			}
			return other
		}
	}
	return nil
}

// describeRowDifference says why an instance may lack rows of the primary; empty if nothing
// suggests that.
func describeRowDifference(f *facts, a topology.Addr) string {
	x := rowsMayDiffer(f, a, f.PrimaryAddr)
	if x == nil || a == f.PrimaryAddr {
		return ""
	}
	if x.Reason == ownTransactionsSkipped && x.Instance == a {
		return fmt.Sprintf("%s lacks transactions of primary %s: %s", a, f.PrimaryAddr, x.Reason)
	}
	return fmt.Sprintf("%s may have other rows than primary %s, and GTIDs do not show which: %s on %s %s", a, f.PrimaryAddr,
		x.Reason, x.Primary, f.Ago(x.Since))
}
