package binlog

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// harmlessRules are the rules of a foreign key that change no rows.
const harmlessRules = "('RESTRICT','NO ACTION')"

// cascading is the condition for a row of REFERENTIAL_CONSTRAINTS.
const cascading = "(DELETE_RULE NOT IN " + harmlessRules + " OR UPDATE_RULE NOT IN " + harmlessRules + ")"

// referenceQueries returns the queries for the foreign keys that refer to a table: one counts those
// that cascade, and one lists the columns. It takes the quoted parts of a name.
func (d *definitions) referenceQueries(db, name string) (rules, columns string) {
	if d.flavor != gtid.MariaDB {
		return "SELECT SUM(DELETE_RULE NOT IN " + harmlessRules + ") AS deletes, SUM(UPDATE_RULE NOT IN " + harmlessRules +
				") AS updates FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_SCHEMA=" + db +
				" AND REFERENCED_TABLE_NAME=" + name,
			"SELECT DISTINCT REFERENCED_COLUMN_NAME AS name FROM information_schema.KEY_COLUMN_USAGE" +
				" WHERE REFERENCED_TABLE_SCHEMA=" + db + " AND REFERENCED_TABLE_NAME=" + name
	}
	// For those queries, MariaDB would open every table. InnoDB's own list has the names of files. It
	// cuts long ones, and adds @@@ to those that Windows reserves.
	const file = "CONVERT(BINARY CONVERT(%s USING filename) USING utf8mb4)"
	const onDelete, onUpdate, noAction = 1 | 2, 4 | 8, 16 | 32 // the bits of TYPE
	keys := fmt.Sprintf("information_schema.INNODB_SYS_FOREIGN WHERE BINARY LOWER(LEFT(REPLACE(REF_NAME,'@@@',''),150))"+
		"=BINARY LOWER(LEFT(CONCAT("+file+",'/',"+file+"),150))", db, name)
	return fmt.Sprintf("SELECT SUM(TYPE & ~%d > 0) AS deletes, SUM(TYPE & ~%d > 0) AS updates FROM %s",
			onUpdate|noAction, onDelete|noAction, keys),
		"SELECT DISTINCT BINARY REF_COL_NAME AS name FROM information_schema.INNODB_SYS_FOREIGN_COLS" +
			" WHERE ID IN (SELECT ID FROM " + keys + ")"
}

// cascadingParents returns the tables whose changes can cascade directly into a table.
func (d *definitions) cascadingParents(ctx context.Context, child tableName) ([]tableName, error) {
	results, err := d.query(ctx, "SELECT UNIQUE_CONSTRAINT_SCHEMA AS db, REFERENCED_TABLE_NAME AS name"+
		" FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA="+sqltext.Quote(child.db)+
		" AND TABLE_NAME="+sqltext.Quote(child.name)+" AND "+cascading)
	if err != nil {
		return nil, &Error{"the foreign keys of " + child.String(), err}
	}
	return xslices.Map(results[0], func(line sqltext.Row) tableName { return tableName{line["db"], line["name"]} }), nil
}
