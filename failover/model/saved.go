package model

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SavedFile describes the files in which a sidecar has saved errant transactions.
type SavedFile struct {
	Server topology.Addr `json:"server"`
	// Set contains the GTIDs of the transactions.
	Set gtid.Set `json:"set"`
	// Node is the sidecar that has the file.
	Node string `json:"node"`
	// File is the path of the SQL on that node. If it ends in ".binlog.sql", the same path without
	// ".sql" is a binary log with the exact copy.
	File string `json:"file"`
	// Transactions is the number of saved transactions.
	Transactions int `json:"transactions"`
	// Changes is the number of statements and rows.
	Changes int `json:"changes"`
	// Note describes what was not saved. It is empty if the copy is complete.
	Note string `json:"note,omitempty"`
	// SQLNote describes what the SQL lacks or would repeat, although the exact copy has it.
	SQLNote string `json:"sql_note,omitzero" feature:"saved_reasons"`
	// Obstacle is the reason for the first of the Irreversible transactions.
	Obstacle string `json:"obstacle,omitzero" feature:"saved_reasons"`
	// LacksOnlyUnlogged is true if the missing transactions are in no binary log, and were not
	// purged.
	LacksOnlyUnlogged bool `json:"lacks_only_unlogged,omitempty"`
	// At is when they were saved.
	At time.Time `json:"at"`
	// Heartbeats and Idle count further transactions of the set: Remora's heartbeats, and those that
	// change no data, such as FLUSH.
	Heartbeats int `json:"heartbeats,omitempty"`
	// Idle is the number of further transactions that change no data, such as FLUSH.
	Idle int `json:"idle,omitempty"`
	// Irreversible is the number of saved transactions that Remora could not revert, such as DDL.
	Irreversible int `json:"irreversible,omitempty"`
	// LacksKeys is true if a changed table has no primary key.
	LacksKeys bool `json:"lacks_keys,omitempty"`
	// Data contains the GTIDs of the transactions that change data. It is omitted if it is very large.
	Data gtid.Set `json:"data,omitzero"`
	// IsUnacknowledged is true if no client saw any of the transactions in Data succeed. Both the
	// guarantee of the failover and the server itself show that.
	IsUnacknowledged bool `json:"is_unacknowledged,omitempty"`
	// IsCopy is true if an earlier file has the same transactions.
	IsCopy bool `json:"is_copy,omitempty"`
	// Obsolete is true if the server no longer has these transactions. It may use their GTIDs again.
	Obsolete bool `json:"obsolete,omitempty"`
}

// IsHarmless reports whether none of the transactions changes data of users.
func (r SavedFile) IsHarmless() bool {
	return r.IsComplete() && r.Transactions == 0 && r.Heartbeats+r.Idle > 0
}

// MayBeReverted reports whether Remora can revert the transactions, and needs no operator to allow
// that.
func (r SavedFile) MayBeReverted() bool {
	isReversible := r.IsComplete() && r.Irreversible == 0
	return r.IsHarmless() || (isReversible && r.IsUnacknowledged)
}

// IsComplete reports whether the file contains all transactions of the set. So the server may lose
// them.
func (r SavedFile) IsComplete() bool { return r.Note == "" }

// EventsSuffix ends the name of an exact copy.
const EventsSuffix = ".binlog"

// EventsFile returns the path of the exact copy. It is empty if an earlier release has saved only
// SQL.
func (r SavedFile) EventsFile() string {
	if name := strings.TrimSuffix(r.File, ".sql"); strings.HasSuffix(name, EventsSuffix) {
		return name
	}
	return ""
}

// String returns a part of a sentence: "saved in FILE on NODE".
func (r SavedFile) String() string {
	words := fmt.Sprintf("saved in %s on %s (%s with %s%s)", r.File, r.Node,
		phrase.Count(uint64(r.Transactions), "transaction"), phrase.Count(r.Changes, "change"),
		phrase.When(r.Heartbeats+r.Idle > 0, "; %d more changed no data of users", r.Heartbeats+r.Idle))
	if r.IsUnacknowledged {
		words += "; no client saw that succeed"
	}
	if r.Irreversible > 0 {
		words += fmt.Sprintf("; Remora can neither revert %d of them, nor prove that the data are unchanged%s", r.Irreversible,
			phrase.Colon(r.Obstacle))
	}
	if r.SQLNote != "" {
		words += "; only " + r.EventsFile() + " is exact"
	}
	if !r.IsComplete() {
		words = "not all " + words
		words += "; " + r.Note
	}
	return words
}

// RunningRevert is the progress of a revert.
type RunningRevert struct {
	Server topology.Addr `json:"server"`
	// Since is when it began.
	Since time.Time `json:"since"`
	// Done is the number of reverted rows.
	Done int `json:"done"`
	// Rows is the number of all rows. It is 0 while Remora reads the binary logs.
	Rows int `json:"rows"`
}

// String returns the progress as a part of a sentence.
func (r RunningRevert) String() string {
	switch {
	case r.Rows == 0:
		return "reading the binary logs"
	case r.Done < r.Rows:
		return fmt.Sprintf("%d of %d rows are reverted (%d%%)", r.Done, r.Rows, 100*r.Done/r.Rows)
	}
	return "proving the result for " + phrase.Count(r.Rows, "row")
}

// SavedTransaction is the comparison of one saved transaction with the primary.
type SavedTransaction struct {
	// GTID identifies the transaction in the file.
	GTID string `json:"gtid"`
	// Result is "present", "applies", "conflicts" or "unknown".
	Result SavedResult `json:"result"`
	// Changes is the number of its rows and statements.
	Changes int `json:"changes"`
	// Table is the table of the first conflict, or else of the first change.
	Table string `json:"table,omitempty"`
	// Row is the key of the row on the primary with which it conflicts, such as "`id`=7". It contains
	// data of users.
	Row string `json:"row,omitempty"`
	// Reason explains a conflict, or why the result is unknown.
	Reason string `json:"reason,omitempty"`
	// IsReusedID is true if the primary has given the AUTO_INCREMENT value of the row to another row.
	IsReusedID bool `json:"is_reused_id,omitempty"`
}

// SavedResult describes what would happen if a saved transaction were applied after those before
// it.
type SavedResult string

// The results.
const (
	SavedPresent   SavedResult = "present" // the primary already has its effect
	SavedApplies   SavedResult = "applies"
	SavedConflicts SavedResult = "conflicts"
	SavedUnknown   SavedResult = "unknown"
)
