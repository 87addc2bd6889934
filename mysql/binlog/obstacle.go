package binlog

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// Obstacle is the reason why Remora does not revert a transaction.
type Obstacle struct {
	Cause Cause
	// Reason is a part of a sentence.
	Reason      string
	Transaction gtid.Set
}

// Error implements error.
func (o *Obstacle) Error() string {
	return fmt.Sprintf("transaction %s cannot be reverted: %s", o.Transaction, o.Reason)
}

// Cause is a kind of obstacle.
type Cause string

// The causes.
const (
	CauseStatement  Cause = "statement"
	CauseEvent      Cause = "event"
	CauseEngine     Cause = "engine"
	CauseColumnType Cause = "column type"
	CauseGenerated  Cause = "generated column"
	CauseDefinition Cause = "definition"
	CauseRowImage   Cause = "row image"
	CauseCascade    Cause = "cascade"
	CauseSize       Cause = "size"
	CauseSetting    Cause = "setting"
	CauseChangedRow Cause = "changed row"
)

func obstacle(cause Cause, format string, args ...any) *Obstacle {
	return &Obstacle{Cause: cause, Reason: fmt.Sprintf(format, args...)}
}

// in returns the obstacle for one transaction.
func (o Obstacle) in(t *transaction) *Obstacle {
	o.Transaction = t.id
	return &o
}

// provedTypes are the column types whose revert the property test has proved, with their types in
// the binary log.
var provedTypes = typesByName(map[byte]string{
	gomysql.MYSQL_TYPE_TINY: "tinyint", gomysql.MYSQL_TYPE_SHORT: "smallint", gomysql.MYSQL_TYPE_INT24: "mediumint",
	gomysql.MYSQL_TYPE_LONG: "int", gomysql.MYSQL_TYPE_LONGLONG: "bigint", gomysql.MYSQL_TYPE_NEWDECIMAL: "decimal",
	gomysql.MYSQL_TYPE_FLOAT: "float", gomysql.MYSQL_TYPE_DOUBLE: "double", gomysql.MYSQL_TYPE_BIT: "bit",
	gomysql.MYSQL_TYPE_YEAR: "year", gomysql.MYSQL_TYPE_DATE: "date", gomysql.MYSQL_TYPE_TIME2: "time",
	gomysql.MYSQL_TYPE_DATETIME2: "datetime", gomysql.MYSQL_TYPE_TIMESTAMP2: "timestamp",
	gomysql.MYSQL_TYPE_STRING: "char binary enum set uuid inet4 inet6", gomysql.MYSQL_TYPE_VARCHAR: "varchar varbinary",
	gomysql.MYSQL_TYPE_BLOB: "tinytext text mediumtext longtext tinyblob blob mediumblob longblob",
	gomysql.MYSQL_TYPE_JSON: "json", gomysql.MYSQL_TYPE_VECTOR: "vector",
	gomysql.MYSQL_TYPE_GEOMETRY: "geometry point linestring polygon multipoint multilinestring multipolygon " +
		"geometrycollection geomcollection",
})

func typesByName(names map[byte]string) map[string]byte {
	types := map[string]byte{}
	for logged, list := range names {
		for name := range strings.FieldsSeq(list) {
			types[name] = logged
		}
	}
	return types
}

// stableFunctions have results that depend only on their arguments. The list also has the keywords
// and types that a parenthesis can follow.
var stableFunctions = strings.Fields(`
	ABS CEIL CEILING FLOOR GREATEST LEAST MOD ROUND SIGN TRUNCATE CRC32 MD5 SHA SHA1 SHA2 HEX UNHEX
	CHAR_LENGTH CHARACTER_LENGTH LENGTH OCTET_LENGTH CONCAT CONCAT_WS LCASE LOWER UCASE UPPER LEFT RIGHT LOCATE
	LPAD RPAD LTRIM RTRIM TRIM REPLACE REVERSE SUBSTR SUBSTRING SUBSTRING_INDEX BIN_TO_UUID UUID_TO_BIN
	COALESCE IF IFNULL ISNULL NULLIF CAST CONVERT DATE DAY DAYOFMONTH MONTH YEAR TO_DAYS
	JSON_EXTRACT JSON_LENGTH JSON_UNQUOTE JSON_VALID JSON_VALUE ST_X ST_Y POINT
	AND OR NOT XOR IN BETWEEN CASE WHEN THEN ELSE DIV BINARY CHAR DECIMAL DATETIME TIME`)

const versioned = "SYSTEM VERSIONED"

// documentID is the column that identifies a row in FULLTEXT indexes.
const documentID = "FTS_DOC_ID"

// findObstacle returns what prevents the revert of any row of a table.
func (t *table) findObstacle() *Obstacle {
	switch {
	case len(t.columns) == 0:
		return obstacle(CauseDefinition, "the columns of %s cannot be read: either the table was dropped, or Remora's "+
			"account lacks SELECT on it (see `remora doctor`)", t.name)
	case t.kind != "BASE TABLE" && t.kind != versioned:
		return obstacle(CauseEngine, "%s is a %s", t.name, strings.ToLower(t.kind))
	case !strings.EqualFold(t.engine, "InnoDB"):
		return obstacle(CauseEngine, "%s uses %s instead of InnoDB", t.name, t.engine)
	case slices.ContainsFunc(t.expressions, func(expression string) bool { return !t.isStable(expression, 0) }):
		return obstacle(CauseGenerated, "a functional index of %s may depend on the time zone or another setting", t.name)
	}
	for _, c := range t.columns {
		_, isProved := provedTypes[c.kind]
		isKept := c.isGenerated() && (c.isIndexed || !c.isVirtual)
		switch isPeriod := c.expression == rowStart || c.expression == rowEnd; {
		case c.isCompressed:
			return obstacle(CauseColumnType, "column %s of %s is COMPRESSED", c.name, t.name)
		case strings.EqualFold(c.name, documentID): // InnoDB accepts no value a second time
			return obstacle(CauseColumnType, "%s has its own column %s", t.name, documentID)
		case !isProved:
			return obstacle(CauseColumnType, "column %s of %s has the type %s", c.name, t.name, c.kind)
		case isPeriod && c.kind != "timestamp":
			return obstacle(CauseColumnType, "%s is versioned by transaction IDs", t.name)
		case isKept && !isPeriod && !t.isStableColumn(&c, 0):
			return obstacle(CauseGenerated, "the generated column %s of %s may depend on the time zone or another setting",
				c.name, t.name)
		}
	}
	return nil
}

// isStable reports whether an expression has the same result in every session. The applier computes
// generated columns again.
func (t *table) isStable(expression string, depth int) bool {
	list := wordsOf(strings.ReplaceAll(expression, `\'`, `'`)) // MySQL shows its quotes with backslashes
	for n, word := range list {
		c, isQuoted := t.column(unquoted(word)), unquoted(word) != word
		switch isCall := list[n+1:].beginsWith("(") && qualifiedName.MatchString(word); {
		case isCall && !list[n:n+1].has(stableFunctions...), word == unread:
			return false
		case !isCall && c != nil && !t.isStableColumn(c, depth+1), isQuoted && c == nil:
			return false
		}
	}
	return true
}

func (t *table) isStableColumn(c *column, depth int) bool {
	return c.kind != "timestamp" && depth <= len(t.columns) && t.isStable(c.expression, depth)
}

// examine completes a change with the definitions of its tables. It returns what prevents its
// revert; nil if all of it is known to be reversible.
func (d *definitions) examine(ctx context.Context, c *change) (_ *Obstacle, err error) {
	switch s := c.statement; {
	case c.rows != nil:
		if err := d.define(ctx, c.rows); err != nil {
			return nil, err
		}
		return c.rows.findObstacle(), nil
	case s == nil:
		return obstacle(CauseEvent, "it contains %s", c.unknown), nil
	default:
		s.kind, err = d.kindOfStatement(ctx, s)
		if s.kind != 0 {
			return nil, err
		}
		return obstacle(CauseStatement, "it was logged as a statement instead of rows: %s", s.start()), err
	}
}

func (r *rows) findObstacle() *Obstacle {
	t := r.table
	switch {
	case t.obstacle != nil:
		return t.obstacle
	case r.mismatch != nil:
		return r.mismatch
	case !r.isComplete():
		return obstacle(CauseRowImage, "the binary log has only partial rows of %s, because binlog_row_image was not FULL", t.name)
	case r.kind == deletes && t.cascadesDelete:
		return r.cascade("deletes a row")
	}
	var found *Obstacle
	err := r.each(func(before, after *rawImage) error {
		if r.kind == updates && r.changesReferencedValue(before, after) {
			found = r.cascade("changes or deletes a key")
		}
		return nil
	})
	if err != nil {
		return obstacle(CauseEvent, "Remora cannot decode a row of %s (%v)", t.name, err)
	}
	return found
}

// cascade does not ask whether foreign_key_checks was off. An event has one flag for all of its
// rows, and a routine can change the variable between them.
func (r *rows) cascade(what string) *Obstacle {
	return obstacle(CauseCascade, "it %s of %s, and the binary log lacks what a cascading foreign key has changed because "+
		"of that", what, r.table.name)
}

func (r *rows) changesReferencedValue(before, after *rawImage) bool {
	for n := range r.table.columns {
		isUnchanged := bitOf(r.event.ColumnBitmap2, n) == 1 && bytes.Equal(before.values[n], after.values[n])
		if r.table.columns[n].cascades && !isUnchanged {
			return true
		}
	}
	return false
}

// uncommitted is the obstacle of a transaction that is still open at its end.
var uncommitted = obstacle(CauseEvent, "its rows were not committed, as in a prepared XA transaction")
