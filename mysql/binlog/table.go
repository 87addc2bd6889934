package binlog

import (
	"context"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/mysql/sqltext"
)

// table is the current definition of a table in the binary logs.
type table struct {
	hasKey  bool
	name    string // `db`.`table`
	columns []column
	engine  string
	fixed   string // why changes of the table cannot be reverted; empty if they can
}

// column is the current definition of a column.
type column struct {
	name      string
	kind      string // DATA_TYPE, in lower case
	charset   string // empty unless it contains text
	unsigned  bool
	generated bool
	octets    int // of a BINARY
}

// keptDefinitions limits the definitions in memory.
const keptDefinitions = 1000

// table reads the definition of a table, once. It has no columns if the table is gone or the
// account may not read it.
func (r *transactionReader) table(ctx context.Context, db, name string) (*table, error) {
	key := sqltext.QuoteName(db) + "." + sqltext.QuoteName(name)
	if t := r.tables[key]; t != nil {
		return t, nil
	}
	where := " WHERE TABLE_SCHEMA=" + sqltext.Quote(db) + " AND TABLE_NAME=" + sqltext.Quote(name)
	query := "SELECT COLUMN_NAME AS name, DATA_TYPE AS kind, COLUMN_TYPE AS full, CHARACTER_SET_NAME AS charset," +
		" EXTRA AS extra, COLUMN_KEY AS column_key," +
		" CHARACTER_OCTET_LENGTH AS octets FROM information_schema.COLUMNS" + where + " ORDER BY ORDINAL_POSITION;" +
		"SELECT COUNT(*) AS n FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA=" + sqltext.Quote(db) +
		" AND EVENT_OBJECT_TABLE=" + sqltext.Quote(name) + ";" +
		"SELECT COUNT(*) AS n FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_SCHEMA=" +
		sqltext.Quote(db) + " AND REFERENCED_TABLE_NAME=" + sqltext.Quote(name) +
		" AND (DELETE_RULE IN ('CASCADE','SET NULL') OR UPDATE_RULE IN ('CASCADE','SET NULL'));" +
		"SELECT ENGINE AS engine FROM information_schema.TABLES" + where
	results, err := r.server.Query(ctx, query)
	if err == nil && len(results) != 4 {
		err = fmt.Errorf("%w: expected 4 result sets but received %d", sqltext.ErrMalformed, len(results))
	}
	if err != nil {
		return nil, &Error{"the columns of " + key, err}
	}
	t := &table{name: key, engine: results[3].First()["engine"]}
	for _, line := range results[0] {
		t.hasKey = t.hasKey || line["column_key"] == "PRI"
		t.columns = append(t.columns, column{
			name: line["name"], kind: strings.ToLower(line["kind"]), charset: line["charset"],
			unsigned: strings.Contains(strings.ToLower(line["full"]), "unsigned"),
			generated: strings.Contains(strings.ToUpper(line["extra"]), "GENERATED") &&
				!strings.Contains(strings.ToUpper(line["extra"]), "DEFAULT_GENERATED"),
			octets: line.Integer("octets"),
		})
	}
	switch {
	case len(t.columns) == 0:
		t.fixed = fmt.Sprintf("Remora cannot read the columns of table %s", key)
	case results[1].First()["n"] != "0":
		t.fixed = fmt.Sprintf("table %s has triggers that would fire if Remora reverted the rows", key)
	case results[2].First()["n"] != "0":
		t.fixed = fmt.Sprintf("a cascading foreign key references table %s, and cascaded changes are not in the binary "+
			"log", key)
	case !strings.EqualFold(t.engine, "InnoDB"):
		t.fixed = fmt.Sprintf("table %s does not use InnoDB, so Remora cannot revert its rows atomically", key)
	}
	if len(r.tables) == keptDefinitions {
		clear(r.tables)
	}
	r.tables[key] = t
	return t, nil
}
