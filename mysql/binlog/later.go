package binlog

import (
	"context"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// laterChanges finds the kept transactions that build on reverted ones, as on a replica that has
// continued after an errant transaction. The applier would overwrite such a row without an error,
// and the proof cannot see that columns have changed their places.
type laterChanges struct {
	// tables are the changed tables by their quoted names.
	tables map[string]changedTable
	// rows are the hashes of the rows that the reverted transactions have left.
	rows   map[balance]bool
	hasher rowHasher
}

type changedTable struct {
	name string // in lower case, without the schema
	by   gtid.Set
}

// mostWatchedRows limits the memory. Only the proof notices a change of further rows.
const mostWatchedRows = 100_000

func (l *laterChanges) note(t *transaction, r *rows, removed, written balance) {
	if l.tables == nil {
		l.tables, l.rows = map[string]changedTable{}, map[balance]bool{}
	}
	if _, isKnown := l.tables[r.table.name]; !isKnown {
		l.tables[r.table.name] = changedTable{name: strings.ToLower(string(r.event.Table.Table)), by: t.id}
	}
	delete(l.rows, removed)
	if written != (balance{}) && len(l.rows) < mostWatchedRows {
		l.rows[written] = true
	}
}

// check returns an [*Obstacle] if a change of a kept transaction prevents the revert.
func (l *laterChanges) check(ctx context.Context, d *definitions, c *change) error {
	if c.rows != nil {
		return l.checkRows(ctx, d, c.rows)
	}
	if c.statement == nil || c.statement.kind != 0 {
		return nil
	}
	for quoted, t := range l.tables {
		if c.statement.mayName(t.name) {
			no := obstacle(CauseChangedRow, "a later statement may have changed %s: %s", quoted, c.statement.start())
			no.Transaction = t.by
			return no
		}
	}
	return nil
}

// mayName reports whether a statement may refer to a table, whose name is in lower case.
func (s *statement) mayName(table string) bool {
	for _, word := range s.words {
		_, name, isName := splitName(word)
		if word == unread || strings.EqualFold(name, table) || (!isName && strings.Contains(strings.ToLower(word), table)) {
			return true
		}
	}
	return !qualifiedName.MatchString(table) // the lexer may have split such a name
}

func (l *laterChanges) checkRows(ctx context.Context, d *definitions, r *rows) error {
	t, isChanged := l.tables[quoteTable(string(r.event.Table.Schema), string(r.event.Table.Table))]
	if !isChanged || r.kind == inserts {
		return nil
	}
	if err := d.define(ctx, r); err != nil || r.mismatch != nil {
		return err
	}
	return r.each(func(before, _ *rawImage) error {
		if !l.rows[l.hasher.hash(r, before)] {
			return nil
		}
		no := obstacle(CauseChangedRow, "a row in %s has changed since the transaction", r.table.name)
		no.Transaction = t.by
		return no
	})
}
