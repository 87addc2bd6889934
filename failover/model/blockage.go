package model

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Blockage is what the leader has found in the process list of a server whose writes hang, or whose
// applier is behind. It contains names of tables and accounts, but no values.
type Blockage struct {
	Server topology.Addr `json:"server"`
	// At is the time of the reading.
	At time.Time `json:"at"`
	// Statement is the first word of the statement that waits or takes long, such as DELETE.
	Statement string `json:"statement,omitempty"`
	// Table is the table of that statement. It is omitted if the server does not show it.
	Table string `json:"table,omitempty"`
	// For is how long the statement, or the transaction of the applier, has been running.
	For topology.Duration `json:"for,omitempty"`
	// LacksPrimaryKey is true if the applier changes rows of Table, which has no unique key.
	LacksPrimaryKey bool `json:"lacks_primary_key,omitempty"`
	// WaitsForCommits is true if the applier did nothing but commit in most of several samples.
	WaitsForCommits bool `json:"waits_for_commits,omitempty"`
	// IsLocked is true if it waits for a lock. Appliers that wait for each other do not count.
	IsLocked bool `json:"is_locked,omitempty"`
	// Holder is the session that holds the lock. It is omitted unless the server names it.
	Holder *ServerSession `json:"holder,omitempty"`
	// SchemaChange is a statement such as ALTER that waits for the lock, and behind which others wait.
	SchemaChange *ServerSession `json:"schema_change,omitempty"`
	// Busiest describes the account with the most sessions.
	Busiest string `json:"busiest,omitempty"`
}

// ServerSession is a row of the process list.
type ServerSession struct {
	// ID is the connection ID.
	ID uint64 `json:"id"`
	// Description names its account and what it does: "session 7 from app@host (idle for 1m3s)".
	Description string `json:"description"`
	// ChangesSchema is true if it runs a statement such as ALTER, which waits for no lock.
	ChangesSchema bool `json:"changes_schema,omitempty"`
}

// Cause returns the statement about the cause of a wait for a lock.
func (b *Blockage) Cause() Cause {
	if b.Holder != nil && b.Holder.ChangesSchema {
		return CauseOn(b.Server, topology.CauseSchemaChange, b.At)
	}
	return CauseOn(b.Server, topology.CauseLock, b.At)
}

// DescribeLock returns sentences about the lock for which `waiter` waits.
func (b *Blockage) DescribeLock(waiter string) string {
	text := fmt.Sprintf("%s for a lock%s.", waiter, phrase.When(b.Table != "", " on table %s", b.Table))
	if b.Holder == nil {
		text += " The server does not say which session holds it."
	} else {
		text += fmt.Sprintf(" It is held by %s.", b.Holder.Description)
	}
	if b.SchemaChange != nil {
		text += fmt.Sprintf(" The writes are queued behind %s.", b.SchemaChange.Description)
	}
	return text
}

// DescribeApplier returns sentences about what delays an applier; nil if nothing was found.
func (b *Blockage) DescribeApplier() *reason.Reason {
	const slow = 3 * time.Second
	switch {
	case b == nil:
		return nil
	case b.IsLocked:
		return reason.New(b.DescribeLock("Its applier is waiting"))
	}
	var sentences []string
	if b.For.D() >= slow {
		sentences = append(sentences, fmt.Sprintf("It has worked for %s on one %s%s.", phrase.Duration(b.For.D()),
			cmp.Or(b.Statement, "transaction"), phrase.When(b.Table != "", " in %s", b.Table)))
	}
	if b.LacksPrimaryKey {
		sentences = append(sentences, fmt.Sprintf("Table %s has no primary key, so the applier must search for the rows.", b.Table))
	}
	if b.WaitsForCommits {
		sentences = append(sentences, "Its applier spends most of its time in commits.")
	}
	return reason.If(len(sentences) > 0, "%s", strings.Join(sentences, " "))
}
