package binlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// addRows writes the changes of a rows event. It decodes one row at a time, because few bytes can
// contain many columns.
func (s *script) addRows(ctx context.Context, d *definitions, c *change) error {
	r := c.rows
	s.beginRows()
	if c.text != "" {
		comment(&s.text, "from: "+c.text)
	}
	if unreadable(r.event.Table) != nil {
		s.lacks(r.mismatch.Reason, "")
		return nil
	}
	if r.header.EventSize > sqlRowLimit {
		s.incomplete[r.table.name] = true
		s.lacks(fmt.Sprintf("the SQL lacks a row of %s that is larger than %d MiB", r.table.name, sqlRowLimit>>20), "")
		return nil
	}
	isRepeated, err := s.noteTriggers(ctx, d, r)
	if err != nil {
		return err
	}
	s.noteTable(r)
	s.tables[r.table.name] = r.tableName().name
	s.setChecks(r, 0)
	var flushErr error
	err = r.each(func(before, after *rawImage) error {
		if s.now.isTooLarge {
			return nil
		}
		err := s.addRow(r, before, after, isRepeated)
		flushErr = cmp.Or(flushErr, s.flush())
		return err
	})
	if err != nil {
		s.lacks(fmt.Sprintf("Remora cannot decode a row of %s (%v)", r.table.name, err), "")
	}
	s.setChecks(r, 1)
	return flushErr
}

// noteTriggers says that triggers fire again. isRepeated is true if they will write these rows: the
// first table of a statement is the one that it names.
func (s *script) noteTriggers(ctx context.Context, d *definitions, r *rows) (isRepeated bool, err error) {
	first, err := d.tableOf(ctx, r.maps[0])
	switch {
	case err != nil:
		return false, err
	case first.hasTriggers && first.name != r.table.name:
		s.isInexact(fmt.Sprintf("the next rows of %s are only comments, because the triggers of %s probably write them again",
			r.table.name, first.name))
		return true, nil
	case r.table.hasTriggers:
		s.isInexact(fmt.Sprintf("the triggers of %s fire again, and may write other values than before", r.table.name))
	}
	return false, nil
}

func (s *script) noteTable(r *rows) {
	if r.table.rowEnd() >= 0 {
		s.isInexact("the history of the system-versioned table " + r.table.name + " gets new times")
	}
	if r.event.Flags&skipsForeignKeys != 0 && r.kind != inserts && r.table.cascades() {
		s.isInexact("foreign_key_checks was off for a row of " + r.table.name + ", and may have been on for the next ones")
	}
	if no := r.table.obstacle; no != nil && no.Cause == CauseGenerated {
		s.isInexact(no.Reason)
	}
}

// setChecks turns the checks off or on that the original session has skipped. A cascade must not
// run again if the log has its rows.
func (s *script) setChecks(r *rows, value int) {
	hasCascade := s.now.flavor == gtid.MySQL && r.event.Flags&logsCascades != 0 && r.kind != inserts && r.table.cascades()
	if r.event.Flags&skipsForeignKeys != 0 || hasCascade {
		fmt.Fprintf(&s.text, "SET foreign_key_checks=%d;\n", value)
	}
	if r.event.Flags&skipsChecksMariaDB != 0 && s.now.flavor == gtid.MariaDB {
		fmt.Fprintf(&s.text, "SET check_constraint_checks=%d;\n", value)
	}
}

func (s *script) addRow(r *rows, rawBefore, rawAfter *rawImage, isRepeated bool) error {
	before, after, err := decodeImages(r, rawBefore, rawAfter)
	if err != nil {
		return err
	}
	lacks, inexact := "", ""
	for _, i := range []*image{before, after} {
		if i != nil {
			lacks, inexact = cmp.Or(lacks, i.lacks), cmp.Or(inexact, i.inexact)
		}
	}
	if before != nil && before.isHistory {
		lacks = "the SQL lacks a change of the history of " + r.table.name
	}
	if before != nil && !r.table.hasKey && slices.ContainsFunc(before.values, func(v value) bool { return !v.isExact }) {
		inexact = "the SQL may change another row of " + r.table.name + ", which has no primary key"
	}
	if inexact != "" {
		s.isInexact(inexact)
	}
	if s.incomplete[r.table.name] {
		lacks = cmp.Or(lacks, "this may depend on an earlier change of "+r.table.name+" that the SQL lacks")
	}
	switch text := statementOf(before, after); {
	case lacks != "":
		s.incomplete[r.table.name] = true
		s.lacks(lacks, text)
	case isRepeated:
		comment(&s.text, text)
	case text != "":
		if why := run(&s.text, text, "", s.now.flavor); why != nil {
			s.lacks(why.String(), text)
		}
	}
	return nil
}

// statementOf writes one change as SQL. It is empty for a row of history, which the server writes
// again by itself.
func statementOf(before, after *image) string {
	switch {
	case before == nil && after.isHistory:
		return ""
	case before == nil:
		return after.insert()
	case after == nil, after.isHistory:
		return before.remove()
	}
	return before.update(after)
}

// decodeImages returns nil for an image that is nil.
func decodeImages(r *rows, rawBefore, rawAfter *rawImage) (before, after *image, err error) {
	var data []byte
	isTyped := false
	for _, raw := range []*rawImage{rawBefore, rawAfter} {
		if raw == nil {
			continue
		}
		hasTyped, err := checkDocuments(r.event.Table, raw)
		if err != nil {
			return nil, nil, err
		}
		data, isTyped = append(data, raw.bytes...), isTyped || hasTyped
	}
	if r.event.DecodeData(0, slices.Clip(data)) != nil { // its text contains the data of the row
		return nil, nil, errValue
	}
	imageAt := func(n int) *image {
		i := newImage(r, r.event.Rows[n], r.event.SkippedColumns[n])
		if isTyped {
			i.inexact = "decimal and time values in JSON become strings in " + r.table.name
		}
		return i
	}
	if rawBefore != nil {
		before = imageAt(0)
	}
	if rawAfter != nil {
		after = imageAt(len(r.event.Rows) - 1)
	}
	return before, after, nil
}

// checkDocuments checks the JSON values of a row. isTyped is true if one of them cannot be written
// exactly as text.
func checkDocuments(t *replication.TableMapEvent, raw *rawImage) (isTyped bool, err error) {
	for n, value := range raw.values {
		if prefix := int(t.ColumnMeta[n]); t.ColumnType[n] == gomysql.MYSQL_TYPE_JSON && len(value) > prefix {
			if err := checkJSON(value[prefix:]); err != nil {
				return false, err
			}
			isTyped = isTyped || hasTypedValue(value[prefix:])
		}
	}
	return isTyped, nil
}

// image is a row as SQL. It has only the columns that a statement can set.
type image struct {
	table  string
	values []value
	// isHistory is true for an old version of a row in a system-versioned table.
	isHistory bool
	// lacks is why it gives no statement, and inexact what its statement does not reproduce.
	lacks, inexact string
}

type value struct {
	name, literal string
	isExact       bool // a comparison with the literal finds the value
	isText        bool // comparisons use a collation
}

// endsOfTime are the ends of a current row, before and from MariaDB 11.5 on.
var endsOfTime = []any{"2038-01-19 03:14:07.999999", "2106-02-07 06:28:15.999999"}

func newImage(r *rows, values []any, skipped []int) *image {
	t := r.table
	i := &image{table: t.name}
	if len(t.columns) == 0 {
		i.lacks = t.obstacle.Reason
	} else if r.mismatch != nil {
		i.lacks = r.mismatch.Reason
	}
	isKnown := i.lacks == ""
	for n, v := range values {
		col := column{name: fmt.Sprint("@", n+1), isVirtual: isKnown}
		if isKnown && n < len(t.columns) {
			col = t.columns[n]
		}
		if slices.Contains(skipped, n) {
			continue
		}
		if col.isGenerated() {
			i.isHistory = i.isHistory || (col.expression == rowEnd && !slices.Contains(endsOfTime, v))
			continue
		}
		text, isExact, ok := literal(v, col)
		if !ok && isKnown {
			i.lacks = fmt.Sprintf("column %s of %s has the type %s, which cannot be written as SQL", col.name, t.name, col.kind)
		}
		i.values = append(i.values, value{name: sqltext.QuoteName(col.name), literal: text, isExact: isExact || !isKnown,
			isText: col.charset != "" && col.kind != "enum" && col.kind != "set"})
	}
	return i
}

func (i *image) insert() string {
	var names, literals []string
	for _, v := range i.values {
		names, literals = append(names, v.name), append(literals, v.literal)
	}
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", i.table, strings.Join(names, ", "), strings.Join(literals, ", "))
}

func (i *image) remove() string {
	return fmt.Sprintf("DELETE FROM %s WHERE %s LIMIT 1", i.table, i.where())
}

// update also sets unchanged columns, because ON UPDATE CURRENT_TIMESTAMP changes those that are
// not set.
func (i *image) update(to *image) string {
	set := xslices.Join(to.values, ", ", func(v value) string { return v.name + "=" + v.literal })
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s LIMIT 1", i.table, set, i.where())
}

// where compares all columns that can be compared exactly, so that it does not match a row that was
// changed since.
func (i *image) where() string {
	var terms []string
	for _, v := range i.values {
		switch {
		case !v.isExact:
		case v.literal == "NULL":
			terms = append(terms, v.name+" IS NULL")
		case v.isText: // a collation can equate different values; the first term uses the index
			terms = append(terms, fmt.Sprintf("%s=%s AND CAST(%[1]s AS BINARY)=CAST(%[2]s AS BINARY)", v.name, v.literal))
		default:
			terms = append(terms, v.name+"="+v.literal)
		}
	}
	if len(terms) == 0 {
		return "FALSE"
	}
	return strings.Join(terms, " AND ")
}
