package failover

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Incomplete says that an instance may lack rows of a primary, which its GTIDs do not show. For
// example, the history of the primary became shorter, so that replicas skip new transactions with
// known numbers, or the primary stopped logging.
type Incomplete struct {
	Instance topology.Addr `json:"instance"`
	// Primary is the server whose rows may be missing. It is empty once that server has been cloned
	// or forgotten.
	Primary topology.Addr `json:"primary,omitempty"`
	// FoundOn is the server that Reason describes, if Instance and Primary no longer name it.
	FoundOn topology.Addr `json:"found_on,omitempty"`
	// Since is when Remora recorded this.
	Since time.Time `json:"since"`
	// Reason says how Remora found it.
	Reason IncompleteReason `json:"reason"`
	// Cloned says that the data have been replaced since. The entry stays as long as the cause is
	// visible.
	Cloned bool `json:"cloned,omitempty"`
}

// Origin returns the server that the reason describes.
func (x *Incomplete) Origin() topology.Addr {
	switch x.Reason {
	case OwnTransactionsSkipped, LogWasTruncated, SourceWasFiltered, HeartbeatsMissing:
		return cmp.Or(x.FoundOn, x.Instance)
	default:
		return cmp.Or(x.FoundOn, x.Primary)
	}
}

// Affects says that, by the list, an instance lacks the same rows as the instance of this record.
func (x *Incomplete) Affects(list []Incomplete, a topology.Addr) bool {
	return slices.ContainsFunc(list, func(o Incomplete) bool {
		return o.Instance == a && !o.Cloned && o.Primary == x.Primary && o.Reason == x.Reason && o.Origin() == x.Origin()
	})
}

// RowsLacking returns the records by which instance `a` may lack rows that `b` has.
func RowsLacking(list []Incomplete, a, b topology.Addr) (lacking []Incomplete) {
	for _, x := range list {
		if x.Instance == a && !x.Cloned && !x.Affects(list, b) {
			lacking = append(lacking, x)
		}
	}
	return lacking
}

// AfterCopy returns a new list in which instance `a` has exactly the rows of `source`.
func AfterCopy(list []Incomplete, a, source topology.Addr) []Incomplete {
	after := slices.Clone(list)
	for n, x := range list {
		after[n].Cloned = x.Cloned || x.Instance == a && !x.Affects(list, source)
	}
	for _, x := range RowsLacking(list, source, a) {
		x.Instance, x.FoundOn = a, x.Origin()
		after = append(after, x)
	}
	return after
}

// IncompleteReason says why an instance may lack rows.
type IncompleteReason string

// The reasons.
const (
	HistoryShortened       IncompleteReason = "history_shortened"
	OwnTransactionsSkipped IncompleteReason = "own_transactions_skipped"
	LogWasTruncated        IncompleteReason = "log_truncated"
	PrimaryLogWasTruncated IncompleteReason = "primary_log_truncated"
	SourceWasFiltered      IncompleteReason = "source_filtered"
	LogWasClosed           IncompleteReason = "log_closed"
	LogWasFiltered         IncompleteReason = "log_filtered"
	ErrantWasPromoted      IncompleteReason = "errant_promoted"
	HeartbeatsMissing      IncompleteReason = "heartbeats_missing"
)

// String says what happened, as part of a sentence.
func (r IncompleteReason) String() string {
	const truncated = "a crash removed transactions from the binary log that the tables may still contain"
	return map[IncompleteReason]string{
		HistoryShortened: "the GTID history was reset",
		OwnTransactionsSkipped: "locally written transactions were lost, and replication cannot restore them because a " +
			"replica skips events that have its own server_id",
		LogWasTruncated:        truncated,
		PrimaryLogWasTruncated: truncated,
		SourceWasFiltered:      "transactions arrived through an intermediate primary with filters",
		LogWasClosed:           "an error stopped binary logging",
		LogWasFiltered:         "the binary log excluded some databases",
		ErrantWasPromoted:      "errant transactions were written before the promotion, and other servers can skip them",
		HeartbeatsMissing:      "transactions were skipped, as missing heartbeats showed",
	}[r]
}
