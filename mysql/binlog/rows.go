package binlog

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// addRows adds the changes of a rows event. It decodes one row at a time, because few bytes can
// contain many columns.
func (r *transactionReader) addRows(ctx context.Context, e *replication.RowsEvent, data []byte) error {
	t, err := r.table(ctx, string(e.Table.Schema), string(e.Table.Table))
	if err != nil {
		return err
	}
	if why := unreadable(e.Table); why != nil {
		why = reason.Newf("cannot decode rows from %s: %s", t.name, why)
		return r.append(Change{note: why.String(), Fixed: why.String(), Table: t.name})
	}
	for len(data) > 0 {
		images, size, err := decodeChange(e, t, data)
		if err != nil {
			return err
		}
		data = data[size:]
		c := changeOf(e.Type(), t, images)
		c.note = cmp.Or(c.note, r.note)
		if r.Revert {
			c.do = ""
		} else {
			c.Revert = ""
		}
		c.Table, c.LacksKey, r.note = t.name, !t.hasKey, ""
		if err := r.append(c); err != nil {
			return err
		}
	}
	return nil
}

// decodeChange decodes the next change of a rows event and returns its size in bytes.
func decodeChange(e *replication.RowsEvent, t *table, data []byte) (images []image, size int, err error) {
	isTyped := false
	size, err = changeSize(e, data, &isTyped)
	if err != nil {
		return nil, 0, err
	}
	if err := e.DecodeData(0, data[:size:size]); err != nil { // its text contains the data of the row
		return nil, 0, fmt.Errorf("%w: cannot decode a row from %s", sqltext.ErrMalformed, t.name)
	}
	for n, values := range e.Rows {
		i := newImage(t, values)
		if !isTyped {
			i.inexact = ""
		}
		if len(e.SkippedColumns[n]) > 0 {
			i.skip(e.SkippedColumns[n])
		}
		images = append(images, i)
	}
	return images, size, nil
}

// changeOf writes one change as SQL. An update has two images: before and after it.
func changeOf(kind replication.EnumRowsEventType, t *table, rows []image) Change {
	var c Change
	before, after := rows[0], rows[len(rows)-1]
	switch kind {
	case replication.EnumRowsEventTypeInsert:
		c = Change{do: before.insert(), Revert: before.remove(), Fixed: before.fixed}
	case replication.EnumRowsEventTypeDelete:
		c = Change{do: before.remove(), Revert: before.insert(), Fixed: before.fixed}
	case replication.EnumRowsEventTypeUpdate:
		c = Change{do: before.update(after), Revert: after.update(before), Fixed: cmp.Or(before.fixed, after.fixed)}
		if c.do == "" {
			c.note = "a row of " + t.name + " was updated, but no value changed"
		}
	default:
		c = Change{note: "a row event of an unknown type changed " + t.name,
			Fixed: "the transaction contains a row event of an unknown type"}
	}
	if !before.replayable || !after.replayable {
		c.note, c.do = c.Fixed+": "+c.do, ""
	}
	c.inexact = cmp.Or(before.inexact, after.inexact)
	return c
}

// image is one row in the binary log.
type image struct {
	table      *table
	names      []string // quoted
	literals   []string
	usable     []bool // a comparison with the literal is exact
	text       []bool // comparisons use a collation
	skipped    []bool
	generated  []bool
	fixed      string // why a change with it cannot be reverted
	inexact    string // what its statements do not reproduce exactly
	replayable bool
}

func newImage(t *table, values []any) image {
	n := len(values)
	i := image{
		table: t, names: make([]string, n), literals: make([]string, n), usable: make([]bool, n), text: make([]bool, n),
		skipped: make([]bool, n), generated: make([]bool, n),
		fixed: t.fixed, replayable: true,
	}
	known := len(t.columns) == n
	if !known {
		i.replayable = false
		i.fixed = "the columns of " + t.name + " have changed since the transaction, or some of them cannot be " +
			"read"
		if len(t.columns) == 0 {
			i.fixed = "the columns of " + t.name + " cannot be read: either the table was dropped, or " +
				"Remora's account lacks SELECT on it (see `remora doctor`)"
		}
	}
	for k, v := range values {
		col := column{name: fmt.Sprintf("@%d", k+1)}
		if known {
			col = t.columns[k]
		}
		i.names[k], i.generated[k] = sqltext.QuoteName(col.name), col.generated
		i.text[k] = col.charset != "" && col.kind != "enum" && col.kind != "set"
		lit, exact, ok := literal(v, col)
		i.literals[k], i.usable[k] = lit, exact
		if col.kind == "json" && v != nil { // MySQL's
			i.inexact = fmt.Sprintf("column %s in %s is JSON; decimal and time values in this column become strings when "+
				"written as SQL", col.name,
				t.name)
			i.fixed = fmt.Sprintf("column %s in %s is JSON, which Remora cannot compare exactly", col.name, t.name)
		}
		if !ok && known {
			i.replayable = false
			i.fixed = fmt.Sprintf("column %s in %s has type %s, which cannot be written as SQL", col.name, t.name, col.kind)
		}
	}
	return i
}

// skip omits columns that are missing in the event. No statement needs the value of a generated
// column, which MariaDB 11.8 can omit also with binlog_row_image=FULL.
func (i *image) skip(columns []int) {
	for _, k := range columns {
		i.skipped[k] = true
		if !i.generated[k] {
			i.fixed = cmp.Or(i.fixed, "the binary log has only partial row images for "+i.table.name+", because "+
				"binlog_row_image was not FULL")
		}
	}
}

func (i image) insert() string {
	var names, values []string
	for k := range i.names {
		if !i.skipped[k] && !i.generated[k] {
			names, values = append(names, i.names[k]), append(values, i.literals[k])
		}
	}
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", i.table.name, strings.Join(names, ", "),
		strings.Join(values, ", "))
}

func (i image) remove() string {
	return fmt.Sprintf("DELETE FROM %s WHERE %s LIMIT 1", i.table.name, i.where())
}

func (i image) update(to image) string {
	var set []string
	changes := false
	for k := range to.names {
		if to.skipped[k] || to.generated[k] {
			continue
		}
		// Also unchanged columns: ON UPDATE CURRENT_TIMESTAMP changes those that are not set.
		set = append(set, to.names[k]+"="+to.literals[k])
		changes = changes || i.skipped[k] || to.literals[k] != i.literals[k]
	}
	if !changes { // the same row again
		return ""
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s LIMIT 1", i.table.name, strings.Join(set, ", "), i.where())
}

// where compares all columns that can be compared exactly, so that it does not match a row that was
// changed since.
func (i image) where() string {
	var terms []string
	for k := range i.names {
		if i.skipped[k] || !i.usable[k] || i.generated[k] {
			continue
		}
		switch {
		case i.literals[k] == "NULL":
			terms = append(terms, i.names[k]+" IS NULL")
		case i.text[k]: // a collation can equate different values; the first term uses the index
			terms = append(terms, fmt.Sprintf("%s=%s AND CAST(%s AS BINARY)=CAST(%s AS BINARY)", i.names[k], i.literals[k],
				i.names[k], i.literals[k]))
		default:
			terms = append(terms, i.names[k]+"="+i.literals[k])
		}
	}
	if len(terms) == 0 {
		return "FALSE"
	}
	return strings.Join(terms, " AND ")
}
