package binlog

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/reason"
)

// Transaction is a transaction in the binary logs.
type Transaction struct {
	ID      gtid.Set // one GTID
	Changes []Change

	at     time.Time
	server uint32
}

// Change is one statement, or the change of one row.
type Change struct {
	Revert string // SQL that reverts the change of a row; empty if the row did not change
	Fixed  string // why the change cannot be reverted; empty if Revert is sufficient
	Table  string // of a row, quoted: `db`.`table`

	// LacksKey is true if the table of a row has no primary key. Then Revert can succeed twice.
	LacksKey bool

	do      string // SQL; empty if there is only a note
	note    string // written as a comment before the statement
	schema  string // the default database of a statement
	modes   string // the parts of sql_mode that change how a statement is parsed
	isIdle  bool   // a statement that changes no data
	inexact string // what the statement does not reproduce exactly
}

// size estimates the memory that a change needs, in bytes.
func (c *Change) size() int {
	const least = 128
	return max(least, len(c.do)+len(c.Revert)+len(c.note)+len(c.schema))
}

// ChangesOnly reports whether the transaction changes rows of a table, which is quoted as in
// [Change], and nothing else.
func (t *Transaction) ChangesOnly(table string) bool {
	return len(t.Changes) > 0 && !slices.ContainsFunc(t.Changes, func(c Change) bool { return c.Table != table })
}

// IsIdle reports whether the transaction consists of statements that change no data, such as FLUSH.
func (t *Transaction) IsIdle() bool {
	return len(t.Changes) > 0 && !slices.ContainsFunc(t.Changes, func(c Change) bool { return !c.isIdle })
}

// notReplayable begins the comment that stands for a change without a statement.
const notReplayable = "not replayable: "

// SQL writes the transaction as statements for the mysql client. The notes say why some changes are
// only comments, or are not exact.
func (t *Transaction) SQL() (text []byte, notes []string) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "\n-- %s, %s, server id %d\n", t.ID, t.at.Format("2006-01-02 15:04:05 UTC"), t.server)
	rows := slices.ContainsFunc(t.Changes, func(c Change) bool { return c.Table != "" })
	if rows {
		b.WriteString("BEGIN;\n")
	}
	schema := ""
	for _, c := range t.Changes {
		comment(&b, c.note)
		if c.inexact != "" {
			comment(&b, "INEXACT: "+oneLine(c.inexact))
			notes = append(notes, oneLine(c.inexact))
		}
		if c.do == "" {
			if c.Fixed != "" {
				notes = append(notes, oneLine(c.Fixed))
				comment(&b, notReplayable+"a change is missing here")
			}
			continue
		}
		var why *reason.Reason
		if c.schema != "" && c.schema != schema {
			why = use(&b, c.schema)
			if why == nil {
				schema = c.schema
			}
		}
		if why == nil {
			why = run(&b, c.do, c.modes, t.ID.Flavor())
		}
		if why != nil {
			notes = append(notes, why.String())
			comment(&b, notReplayable+why.String()+":\n"+c.do)
		}
	}
	if rows {
		b.WriteString("COMMIT;\n")
	}
	return b.Bytes(), notes
}
