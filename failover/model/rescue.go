package model

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Rescued describes the files in which a sidecar has saved errant transactions.
type Rescued struct {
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
func (r Rescued) IsHarmless() bool {
	return r.IsComplete() && r.Transactions == 0 && r.Heartbeats+r.Idle > 0
}

// MayBeReverted reports whether Remora can revert the transactions, and needs no operator to allow
// that.
func (r Rescued) MayBeReverted() bool {
	isReversible := r.IsComplete() && r.Irreversible == 0
	return r.IsHarmless() || (isReversible && r.IsUnacknowledged)
}

// IsComplete reports whether the file contains all transactions of the set. So the server may lose
// them.
func (r Rescued) IsComplete() bool { return r.Note == "" }

// EventsSuffix ends the name of an exact copy.
const EventsSuffix = ".binlog"

// EventsFile returns the path of the exact copy. It is empty if an earlier release has saved only
// SQL.
func (r Rescued) EventsFile() string {
	if name := strings.TrimSuffix(r.File, ".sql"); strings.HasSuffix(name, EventsSuffix) {
		return name
	}
	return ""
}

// String returns a part of a sentence: "saved in FILE on NODE".
func (r Rescued) String() string {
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

// Cloning records that Remora is replacing the data of a server. The old data are deleted first. So
// the server counts as empty until the clone has finished, even if it reports GTIDs.
type Cloning struct {
	// Donor is the server from which the data is copied.
	Donor topology.Addr `json:"donor"`
	// Since is when the clone started.
	Since time.Time `json:"since"`
	// AwaitsOperator is true if the policy must not repeat the clone. It has failed, or an operator
	// has cancelled it.
	AwaitsOperator bool `json:"awaits_operator,omitempty"`
	// IsOutdated is true if no copy has begun. A rebuild of the site has given up the data.
	IsOutdated bool `json:"is_outdated,omitempty"`
	// IsUnchecked is true if the server was unavailable when its site was rebuilt. It still has its
	// old data, which may be the only copy of some rows.
	IsUnchecked bool `json:"is_unchecked,omitempty"`
}

// HasUncheckedData returns [Cloning.IsUnchecked]; x may be nil.
func (x *Cloning) HasUncheckedData() bool { return x != nil && x.IsUnchecked }

// RejoinRequest asks to make a server a replica of the primary again.
type RejoinRequest struct {
	Server topology.Addr `json:"server"`
	// Discard reverts the transactions that the primary lacks. Clone replaces all data.
	Discard bool `json:"discard,omitempty"`
	// Clone replaces all data of the server with a copy of another server.
	Clone bool `json:"clone,omitempty"`
	// AllowDataLoss continues if the discarded transactions could not be saved completely.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Restored confirms that the data are complete, because the operator has restored or checked
	// them. It ends all taints about the server, and accepts its present identity.
	Restored bool `json:"restored,omitempty"`
	// Donor is the server to copy. If it is empty, Remora chooses one.
	Donor topology.Addr `json:"donor,omitempty"`
	By    string        `json:"by,omitempty"`
}

// Ways counts the requested methods, of which only one is allowed.
func (r RejoinRequest) Ways() (n int) {
	for _, asked := range []bool{r.Discard, r.Clone, r.Restored} {
		if asked {
			n++
		}
	}
	return n
}

// ErrDataGone is the error of a failed clone that has deleted the data of the server, or may
// have.
var ErrDataGone = errors.New("the server's data may have been deleted")
