package binlog

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// table is the current definition of a table. It has no columns if the table is gone, or if the
// account may not read it.
type table struct {
	name         string // `db`.`table`
	engine, kind string // kind is TABLE_TYPE
	columns      []column
	// hidden is the number of further virtual columns that the server keeps for indexes.
	hidden int
	// expressions are those of functional indexes.
	expressions         []string
	hasKey, hasTriggers bool
	// distinct is the number of values in the least selective index. Both numbers are statistics.
	estimatedRows, distinct int
	// cascadesDelete is true if a foreign key changes other rows when a row is deleted. The binary log
	// does not contain these changes.
	cascadesDelete bool
	// obstacle prevents the revert of any row; nil if there is none.
	obstacle *Obstacle
}

// column is the current definition of a column.
type column struct {
	name       string
	kind       string // DATA_TYPE, in lower case
	charset    string // empty unless it contains text
	unsigned   bool
	octets     int    // of a BINARY
	expression string // of a generated column, or rowStart or rowEnd

	isVirtual, isIndexed, isCompressed bool
	// cascades is true if a foreign key changes other rows when the value changes.
	cascades bool
}

// The expressions of the columns of a system-versioned table.
const rowStart, rowEnd = "ROW START", "ROW END"

func (c column) isGenerated() bool { return c.expression != "" || c.isVirtual }

// column returns the column with a name, or nil.
func (t *table) column(name string) *column {
	return xslices.FindPointer(t.columns, func(c *column) bool { return strings.EqualFold(c.name, name) })
}

// cascades reports whether a foreign key can change other rows when a row of the table changes.
func (t *table) cascades() bool {
	return t.cascadesDelete || slices.ContainsFunc(t.columns, func(c column) bool { return c.cascades })
}

// rowEnd returns the position of the column that ends the version of a row; -1 without one.
func (t *table) rowEnd() int {
	return slices.IndexFunc(t.columns, func(c column) bool { return c.expression == rowEnd })
}

// definitions reads the definition of each table once.
type definitions struct {
	server querier
	flavor gtid.Flavor
	tables map[string]*table
}

// keptDefinitions limits the definitions in memory.
const keptDefinitions = 1000

type tableName struct{ db, name string }

// String returns the quoted name.
func (n tableName) String() string { return sqltext.QuoteName(n.db) + "." + sqltext.QuoteName(n.name) }

func (d *definitions) table(ctx context.Context, db, name string) (*table, error) {
	key := tableName{db, name}.String()
	if t := d.tables[key]; t != nil {
		return t, nil
	}
	t, err := d.read(ctx, sqltext.Quote(db), sqltext.Quote(name))
	if err != nil {
		return nil, &Error{"the definition of " + key, err}
	}
	t.name = key
	t.obstacle = t.findObstacle()
	if d.tables == nil || len(d.tables) == keptDefinitions {
		d.tables = map[string]*table{}
	}
	d.tables[key] = t
	return t, nil
}

// read takes the quoted parts of a name.
func (d *definitions) read(ctx context.Context, db, name string) (*table, error) {
	where := " WHERE TABLE_SCHEMA=" + db + " AND TABLE_NAME=" + name
	rulesQuery, columnsQuery := d.referenceQueries(db, name)
	results, err := d.query(ctx,
		"SELECT ENGINE AS engine, TABLE_TYPE AS kind, TABLE_ROWS AS n FROM information_schema.TABLES"+where,
		"SELECT COLUMN_NAME AS name, DATA_TYPE AS kind, COLUMN_TYPE AS full, CHARACTER_SET_NAME AS charset, EXTRA AS extra,"+
			" COLUMN_KEY AS column_key, CHARACTER_OCTET_LENGTH AS octets, GENERATION_EXPRESSION AS expression"+
			" FROM information_schema.COLUMNS"+where+" ORDER BY ORDINAL_POSITION",
		"SELECT INDEX_NAME AS index_name, COLUMN_NAME AS name, INDEX_TYPE='HASH' AND NON_UNIQUE=0 AS is_hash"+
			" /*!80013 , EXPRESSION AS expression */ FROM information_schema.STATISTICS"+where,
		"SELECT COUNT(*) AS n FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA="+db+" AND EVENT_OBJECT_TABLE="+name,
		rulesQuery,
		"SELECT MAX(CARDINALITY) AS n FROM information_schema.STATISTICS"+where+" AND INDEX_TYPE='BTREE'"+
			" /*!80000 AND IS_VISIBLE='YES' */ /*M!100600 AND IGNORED='NO' */ GROUP BY INDEX_NAME ORDER BY n LIMIT 1")
	if err != nil {
		return nil, err
	}
	about, rules := results[0].First(), results[4].First()
	t := &table{engine: about["engine"], kind: about["kind"], hasTriggers: results[3].First()["n"] != "0",
		cascadesDelete: rules.Integer("deletes") > 0, estimatedRows: about.Integer("n"), distinct: results[5].First().Integer("n")}
	t.addColumns(results[1])
	t.addIndexes(results[2])
	if end := t.rowEnd(); end >= 0 { // a DELETE changes this column
		t.columns[end].cascades = t.cascadesDelete
	}
	if rules.Integer("updates") == 0 {
		return t, nil
	}
	results, err = d.query(ctx, columnsQuery)
	if err == nil {
		t.addReferenced(results[0])
	}
	return t, err
}

func (d *definitions) query(ctx context.Context, queries ...string) ([]sqltext.Result, error) {
	results, err := d.server.Query(ctx, strings.Join(queries, ";"))
	if err == nil && len(results) != len(queries) {
		err = fmt.Errorf("%w: expected %d result sets but received %d", sqltext.ErrMalformed, len(queries), len(results))
	}
	return results, err
}

func (t *table) addColumns(list sqltext.Result) {
	for _, line := range list {
		t.hasKey = t.hasKey || line["column_key"] == "PRI"
		t.columns = append(t.columns, column{
			name: line["name"], kind: strings.ToLower(line["kind"]), charset: line["charset"], octets: line.Integer("octets"),
			unsigned: strings.Contains(line["full"], " unsigned"), isCompressed: strings.HasSuffix(line["full"], "COMPRESSED*/"),
			expression: line["expression"], isVirtual: strings.Contains(line["extra"], "VIRTUAL GENERATED"),
		})
	}
	if t.kind == versioned && t.rowEnd() < 0 { // the list omits implicit columns
		t.columns = append(t.columns, column{name: "row_start", kind: "timestamp", expression: rowStart},
			column{name: "row_end", kind: "timestamp", expression: rowEnd})
	}
}

func (t *table) addIndexes(parts sqltext.Result) {
	hashes := map[string]bool{}
	for _, line := range parts {
		if c := t.column(line["name"]); c != nil {
			c.isIndexed = true
		}
		if line["expression"] != "" {
			t.expressions = append(t.expressions, line["expression"])
		}
		if line.On("is_hash") {
			hashes[line["index_name"]] = true
		}
	}
	t.hidden = len(hashes) + len(t.expressions)
}

// addReferenced marks the columns of a parent. If the server names none, all of them count.
func (t *table) addReferenced(names sqltext.Result) {
	for n := range t.columns {
		c := &t.columns[n]
		isNamed := slices.ContainsFunc(names, func(line sqltext.Row) bool { return strings.EqualFold(line["name"], c.name) })
		c.cascades = c.cascades || isNamed || len(names) == 0
	}
}
