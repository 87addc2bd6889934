package binlog

import (
	"context"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// The flags of a rows event.
const (
	endsStatement      = 1
	skipsForeignKeys   = 2
	logsCascades       = 16 // MySQL 9.6 and later
	skipsChecksMariaDB = 128
)

// rowsKind is what a rows event does.
type rowsKind int

const (
	inserts rowsKind = iota
	updates
	deletes
)

// rowsEvents are the types of rows events by their kind, in the two versions.
var rowsEvents = [][]replication.EventType{
	{replication.WRITE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv1},
	{replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2},
}

// rows is an event with changes of rows in one table.
type rows struct {
	kind    rowsKind
	version int // an index of rowsEvents
	header  *replication.EventHeader
	event   *replication.RowsEvent
	data    []byte
	// maps are the table map events of the statement. own is that of this table.
	maps []*replication.BinlogEvent
	own  *replication.BinlogEvent

	// table and mismatch are set by [definitions.define]. mismatch is nil if the event has the columns
	// of the table.
	table    *table
	mismatch *Obstacle
}

// newRows returns nil for an event of an unknown type.
func newRows(event *replication.BinlogEvent, e *replication.RowsEvent, maps []*replication.BinlogEvent) *rows {
	own := slices.IndexFunc(maps, func(m *replication.BinlogEvent) bool { return m.Event == e.Table })
	for version, types := range rowsEvents {
		if kind := slices.Index(types, event.Header.EventType); kind >= 0 && own >= 0 {
			return &rows{kind: rowsKind(kind), version: version, header: event.Header, event: e, data: event.RawData,
				maps: maps, own: maps[own]}
		}
	}
	return nil
}

func (r *rows) tableName() tableName {
	return tableName{string(r.event.Table.Schema), string(r.event.Table.Table)}
}

func (d *definitions) tableOf(ctx context.Context, m *replication.BinlogEvent) (*table, error) {
	logged, _ := m.Event.(*replication.TableMapEvent)
	return d.table(ctx, string(logged.Schema), string(logged.Table))
}

// define compares an event with the definition of its table. The applier does not, and would write
// values into other columns.
func (d *definitions) define(ctx context.Context, r *rows) (err error) {
	r.table, err = d.tableOf(ctx, r.own)
	if err != nil {
		return err
	}
	logged, t := r.event.Table.ColumnType, r.table
	more := len(logged) - len(t.columns)
	if why := unreadable(r.event.Table); why != nil {
		r.mismatch = obstacle(CauseColumnType, "Remora cannot decode the rows of %s: %s", t.name, why)
		return nil
	}
	if more != 0 && more != t.hidden {
		r.mismatch = obstacle(CauseDefinition, "the columns of %s have changed since the transaction", t.name)
		return nil
	}
	for n, c := range t.columns {
		kind, isProved := provedTypes[c.kind]
		if kind == gomysql.MYSQL_TYPE_VECTOR && d.flavor == gtid.MariaDB {
			kind = gomysql.MYSQL_TYPE_VARCHAR
		}
		if isProved && kind != logged[n] {
			r.mismatch = obstacle(CauseColumnType, "the binary log has the type %d for the column %s of %s, which is %s now",
				logged[n], c.name, t.name, c.kind)
		}
	}
	return nil
}

// isStored reports whether a column of the event has a value that does not follow from the others.
// The applier computes generated columns again, and only stable expressions can be reverted.
func (r *rows) isStored(n int) bool {
	if n >= len(r.table.columns) {
		return false
	}
	c := r.table.columns[n]
	return !c.isGenerated() || c.expression == rowStart || c.expression == rowEnd
}

// isComplete reports whether the images have all stored columns. MariaDB 11.8 can omit generated
// ones also with binlog_row_image=FULL.
func (r *rows) isComplete() bool {
	for n := range r.table.columns {
		isPresent := bitOf(r.event.ColumnBitmap1, n) == 1 && (r.kind != updates || bitOf(r.event.ColumnBitmap2, n) == 1)
		if r.isStored(n) && !isPresent {
			return false
		}
	}
	return true
}

// each visits the changes. An image is nil where no row exists, and is valid only during the call.
func (r *rows) each(visit func(before, after *rawImage) error) (err error) {
	var first, second rawImage
	images := [...][2]*rawImage{inserts: {nil, &first}, updates: {&first, &second}, deletes: {&first, nil}}[r.kind]
	for data := r.data; len(data) > 0 && err == nil; {
		data, err = first.read(r.event.Table, r.event.ColumnBitmap1, data)
		if err == nil && r.kind == updates {
			data, err = second.read(r.event.Table, r.event.ColumnBitmap2, data)
		}
		if err == nil {
			err = visit(images[0], images[1])
		}
	}
	return err
}

// count returns the number of changes that can be decoded.
func (r *rows) count() (n int) {
	if unreadable(r.event.Table) == nil {
		_ = r.each(func(_, _ *rawImage) error { n++; return nil }) // the obstacle names the error
	}
	return n
}
