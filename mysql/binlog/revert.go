package binlog

import (
	"context"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// RevertOptions describe a revert.
type RevertOptions struct {
	// Set is what must be reverted. Own contains the GTID of the revert itself.
	Set, Own gtid.Set
	// IsLocal reports whether the server itself has given out a GTID.
	IsLocal func(id gtid.Set) bool
	// TempDir gets a file with the inverted events. If it is empty, the plan has no statements.
	TempDir string
	// MaxPacket is the max_allowed_packet of the server.
	MaxPacket int
	// FiresTriggers is true if the applier of the server runs triggers.
	FiresTriggers bool
	// History learns where the transactions are in the log.
	History History
}

// History receives the GTIDs of the binary logs in their order, except that of the revert.
type History interface {
	// Before receives the transactions before the first binary log that is read.
	Before(gtid.Set)
	Reverted(id gtid.Set)
	Kept(id gtid.Set)
}

// Revert is the plan to revert transactions. Close it after use.
type Revert struct {
	Search
	Transactions, Rows int
	// HasRun is true if the binary log contains the revert already.
	HasRun bool

	options     RevertOptions
	definitions definitions
	inverter    *inverter // nil without statements
	packets     int
	format      []byte
	balance     balance
	hasher      rowHasher
	start       savepoint // of the current transaction
	savepoints  map[string]savepoint
	later       laterChanges
	// earlier are the kept transactions before the first reverted row. The server has written the
	// later ones itself (local), or has replicated them.
	earlier, local, replicated gtid.Set
	scans                      map[string]*scans // by table
	searches                   int               // in all of them
}

// savepoint is the state of a plan at a SAVEPOINT.
type savepoint struct {
	balance balance
	rows    int
	size    int64
}

// PlanRevert reads transactions, and inverts their row events. It returns an [*Obstacle] unless all
// of them are known to be reversible.
func (l *Logs) PlanRevert(ctx context.Context, o RevertOptions) (*Revert, error) {
	r := &Revert{options: o, packets: packets(l.Flavor), definitions: l.definitions(), scans: map[string]*scans{}}
	r.later = laterChanges{definitions: &r.definitions, firesTriggers: o.FiresTriggers}
	if o.TempDir != "" {
		s, err := newSpool(o.TempDir)
		if err != nil {
			return nil, err
		}
		r.inverter = &inverter{spool: s, rowsFlags: skipsForeignKeys}
		if l.Flavor == gtid.MariaDB {
			r.inverter.rowsFlags |= skipsChecksMariaDB
		}
	}
	found, err := l.read(ctx, &transactionReader{consumer: r, want: o.Set}, func(before gtid.Set) {
		r.earlier = before
		o.History.Before(before)
	})
	if err != nil {
		r.Close()
		return nil, err
	}
	r.Search = found
	return r, nil
}

// Close deletes the statements.
func (r *Revert) Close() {
	if r.inverter != nil {
		r.inverter.spool.close()
	}
}

// IsProved reports whether the log shows that the revert has restored exactly the earlier rows.
func (r *Revert) IsProved() bool { return r.HasRun && r.balance == balance{} }

func (r *Revert) isOwn(t *transaction) bool { return !t.id.Empty() && r.options.Own.Contains(t.id) }

func (r *Revert) begin(t *transaction, from *stream) (reads bool, err error) {
	r.start, r.savepoints = r.savepoint(), nil
	switch {
	case r.isOwn(t):
		r.HasRun = true
		return true, nil
	case !t.isWanted:
		r.noteKept(t)
		return r.Rows > 0 && !r.HasRun, nil
	}
	r.Transactions++
	r.options.History.Reverted(t.id)
	if r.format == nil {
		r.format = from.format
		if r.inverter != nil {
			r.inverter.checksums = from.checksums
		}
	}
	return true, nil
}

func (r *Revert) noteKept(t *transaction) {
	r.options.History.Kept(t.id)
	switch {
	case r.Rows == 0:
		r.earlier = r.earlier.Union(t.id)
	case r.options.IsLocal(t.id):
		r.local = r.local.Union(t.id)
	default:
		r.replicated = r.replicated.Union(t.id)
	}
}

func (r *Revert) add(ctx context.Context, t *transaction, c *change) error {
	if !t.isWanted && !r.isOwn(t) {
		return r.later.add(ctx, t, c)
	}
	no, err := r.definitions.examine(ctx, c)
	if no != nil && no.Cause == CauseCascade && !t.isWanted && c.rows.event.Flags&skipsForeignKeys != 0 {
		no = nil // the revert itself runs no routine, so its flag is true of each row
	}
	switch {
	case err != nil:
		return err
	case no == nil && c.rows != nil:
		no, err = r.addRows(t, c.rows)
	case no == nil:
		no, err = r.addStatement(c.statement)
	}
	if no != nil {
		return no.in(t)
	}
	return err
}

func (r *Revert) end(t *transaction) error {
	if t.isOpen && (t.isWanted || r.isOwn(t)) {
		return uncommitted.in(t)
	}
	return nil
}

func (r *Revert) addRows(t *transaction, changed *rows) (*Obstacle, error) {
	if changed.table.hasTriggers && r.options.FiresTriggers {
		return obstacle(CauseSetting, "%s has triggers, and slave_run_triggers_for_rbr would run them", changed.table.name), nil
	}
	largest := 0
	err := changed.each(func(before, after *rawImage) error {
		removed, written := r.hasher.hash(changed, before), r.hasher.hash(changed, after)
		r.balance = r.balance.minus(removed).plus(written)
		if t.isWanted {
			r.Rows++
			r.later.note(t, changed, removed, written)
			r.countScan(t, changed)
			largest = max(largest, sizeOf(before)+sizeOf(after))
		}
		return nil
	})
	const base64Growth = 1.34
	const otherRows = statementSize + 4*groupSize // in the same statement
	if base64Growth*float64(largest+len(changed.own.RawData)+otherRows) > float64(r.packets*r.options.MaxPacket) && t.isWanted {
		return obstacle(CauseSize, "a row of %s is too large for max_allowed_packet", changed.table.name), nil
	}
	if err != nil || r.inverter == nil || !t.isWanted {
		return nil, err
	}
	return nil, r.inverter.add(changed)
}

func sizeOf(image *rawImage) int {
	if image == nil {
		return 0
	}
	return len(image.bytes)
}

// addStatement follows savepoints. A server logs ROLLBACK TO if it could not remove the events
// since that savepoint from its log.
func (r *Revert) addStatement(s *statement) (*Obstacle, error) {
	switch s.kind {
	case setsSavepoint:
		if r.savepoints == nil || len(r.savepoints) == mostSavepoints {
			r.savepoints = map[string]savepoint{}
		}
		r.savepoints[s.savepoint()] = r.savepoint()
		if !isASCII(s.savepoint()) { // the server may take it for another name
			r.savepoints = nil
		}
	case rollsBackToSavepoint:
		point, isKnown := r.savepoints[s.savepoint()]
		if !isKnown {
			return obstacle(CauseStatement, "Remora cannot find the savepoint of %s", s.start()), nil
		}
		return nil, r.rollBackTo(point)
	case rollsBack:
		return nil, r.rollBackTo(r.start)
	default:
	}
	return nil, nil
}

func (r *Revert) savepoint() savepoint {
	point := savepoint{balance: r.balance, rows: r.Rows}
	if r.inverter != nil {
		point.size = r.inverter.spool.size
	}
	return point
}

func (r *Revert) rollBackTo(point savepoint) error {
	r.balance, r.Rows = point.balance, point.rows
	if r.inverter == nil {
		return nil
	}
	return r.inverter.spool.cut(point.size)
}

// mostSavepoints limits the savepoints of a transaction in memory.
const mostSavepoints = 10_000
