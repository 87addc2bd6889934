package binlog

import (
	"context"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// laterChanges checks the kept transactions that follow reverted ones, as on a replica that has
// continued after an errant transaction. The proof cannot see what they have done. So each change
// must be on this list:
//   - a statement that leaves all rows and existing tables as they are;
//   - rows that no reverted transaction has touched, from which neither a foreign key nor a trigger
//     leads to a reverted table.
type laterChanges struct {
	definitions   *definitions
	firesTriggers bool
	// first is the first transaction with a reverted row.
	first gtid.Set
	// tables are the quoted names of the reverted tables.
	tables map[string]bool
	// hasSystemTable is true if one of them belongs to the server, so that a GRANT can change it.
	hasSystemTable bool
	// rows are the hashes of the rows before and after each reverted change.
	rows   map[balance]bool
	hasher rowHasher
	// ancestors are the tables from which a chain of cascades leads to a reverted one, in lower case.
	// The foreign keys of unvisited have not been followed yet.
	ancestors map[string]bool
	visited   map[tableName]bool
	unvisited []tableName
}

// mostWatchedRows limits the memory. With more, any later change of a reverted table is refused.
const mostWatchedRows = 200_000

func (l *laterChanges) note(t *transaction, r *rows, removed, written balance) {
	if l.tables == nil {
		l.first, l.tables, l.rows = t.id, map[string]bool{}, map[balance]bool{}
		l.ancestors, l.visited = map[string]bool{}, map[tableName]bool{}
	}
	if !l.tables[r.table.name] {
		name := r.tableName()
		l.tables[r.table.name], l.unvisited = true, append(l.unvisited, name)
		l.hasSystemTable = l.hasSystemTable || strings.EqualFold(name.db, "mysql")
	}
	for _, row := range []balance{removed, written} {
		if row != (balance{}) && len(l.rows) < mostWatchedRows {
			l.rows[row] = true
		}
	}
}

func (l *laterChanges) refuse(format string, args ...any) error {
	no := obstacle(CauseChangedRow, format, args...)
	no.Transaction = l.first
	return no
}

// add returns an [*Obstacle] unless a change of a kept transaction is known to be harmless.
func (l *laterChanges) add(ctx context.Context, t *transaction, c *change) error {
	if c.rows != nil {
		return l.checkRows(ctx, t, c.rows)
	}
	if c.statement == nil {
		return l.refuse("the later transaction %s contains %s", t.id, c.unknown)
	}
	kind, err := l.definitions.kindOfStatement(ctx, c.statement)
	isHarmless := kind != 0 || c.statement.leavesTables()
	if err != nil || (isHarmless && !l.hasSystemTable) {
		return err
	}
	return l.refuse("the later transaction %s has a statement that may have changed its tables: %s", t.id, c.statement.start())
}

func (l *laterChanges) checkRows(ctx context.Context, t *transaction, r *rows) error {
	if err := l.followForeignKeys(ctx); err != nil {
		return err
	}
	name := r.tableName().String()
	isReverted, mayCascade := l.tables[name], l.ancestors[strings.ToLower(name)] && r.kind != inserts
	if !isReverted && !mayCascade && !l.firesTriggers {
		return nil
	}
	if err := l.definitions.define(ctx, r); err != nil {
		return err
	}
	switch {
	case l.firesTriggers && r.table.hasTriggers:
		return l.refuse("the later transaction %s may have run the triggers of %s (slave_run_triggers_for_rbr)", t.id, name)
	case !isReverted && !mayCascade:
		return nil
	}
	if no := r.findObstacle(); no != nil && (no.Cause != CauseCascade || mayCascade) {
		return l.refuse("the later transaction %s may have changed its rows: %s", t.id, no.Reason)
	}
	if isReverted && len(l.rows) == mostWatchedRows {
		return l.refuse("the later transaction %s has changed %s, and there are too many rows to compare", t.id, name)
	}
	return r.each(func(before, after *rawImage) error {
		if l.rows[l.hasher.hash(r, before)] || l.rows[l.hasher.hash(r, after)] {
			return l.refuse("a row in %s has changed since the transaction, in %s", name, t.id)
		}
		return nil
	})
}

func (l *laterChanges) followForeignKeys(ctx context.Context) error {
	for ; len(l.unvisited) > 0; l.unvisited = l.unvisited[1:] {
		parents, err := l.definitions.cascadingParents(ctx, l.unvisited[0])
		if err != nil {
			return err
		}
		for _, parent := range parents {
			if !l.visited[parent] { // two tables can differ only in case
				l.unvisited = append(l.unvisited, parent)
			}
			l.visited[parent], l.ancestors[strings.ToLower(parent.String())] = true, true
		}
	}
	return nil
}

// originals reads later transactions as the primary has logged them.
type originals struct {
	*laterChanges
	// missing has the last wanted transaction of each server, until it is read.
	missing  gtid.Set
	hasBegun bool
}

// begin also reads what lies between wanted transactions: MariaDB reports only the last of each
// server.
func (o *originals) begin(t *transaction, _ *stream) (reads bool, err error) {
	o.hasBegun = o.hasBegun || t.isWanted
	reads = o.hasBegun && !o.missing.Empty()
	o.missing = o.missing.Subtract(t.id)
	return reads, nil
}

func (o *originals) end(*transaction) error { return nil }

// Replicated returns the transactions of other servers that follow a reverted row. executed is what
// a replica has executed, and empty for any other server. MariaDB does not log a transaction that
// has changed nothing.
func (r *Revert) Replicated(executed gtid.Set) gtid.Set {
	if executed.Flavor() != gtid.MariaDB {
		return r.replicated
	}
	newer := executed.AheadOf(r.earlier).Union(executed.OutsideDomainsOf(r.earlier))
	return newer.Subtract(r.options.Set).Subtract(r.local).Union(r.replicated)
}

// CheckOriginals checks later transactions in the logs of the primary. A replica logs no row for
// an update that finds the new values already there, so its own logs are no proof.
func (r *Revert) CheckOriginals(ctx context.Context, primary *Logs, later gtid.Set) error {
	o := &originals{laterChanges: &r.later, missing: later.Ends()}
	found, err := primary.read(ctx, &transactionReader{consumer: o, want: later}, func(gtid.Set) {})
	if lacking := found.Purged.Union(o.missing); err == nil && !lacking.Empty() {
		return r.later.refuse("the binary logs of %s lack the later transactions %s", primary.Login.Server, lacking)
	}
	return err
}
