package mysql

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// comparedChanges limits the changes that one comparison keeps in memory and looks up.
const comparedChanges = 50_000

// CheckSaved compares a file of [Servers.SaveTransactions] with a server. It only reads, and
// takes no row locks. Each query is a transaction, so that a schema change never waits for long.
// Each result assumes that the earlier transactions of the file
// are applied too. It does not check foreign keys, triggers and CHECK constraints.
func (s *Servers) CheckSaved(ctx context.Context, addr topology.Addr, file io.Reader) ([]model.SavedTransaction,
	error) {
	c := comparison{tables: map[string]*comparedTable{}, rows: map[string]*comparedRow{}}
	err := s.withOwnSession(ctx, "compare saved transactions", addr, func(a *actor) error {
		c.actor = a
		const begin = "SET NAMES utf8mb4; SET SESSION time_zone='+00:00', sql_mode='', lock_wait_timeout=5;" +
			" SET SESSION TRANSACTION READ ONLY"
		if _, err := a.session.Query(ctx, begin); err != nil {
			return a.fail(sqltext.Plain(begin), err)
		}
		if err := binlog.ReadSaved(file, func(id string, changes []binlog.SavedChange) {
			c.add(ctx, id, changes)
		}); err != nil {
			return a.failed("the file cannot be read: %w", err)
		}
		for _, row := range c.order {
			c.compare(ctx, row)
		}
		return c.failure
	})
	return c.results, err
}

// comparison follows each row through the changes in the file. The server may have any of these
// versions: the changes up to it are present, and the later ones apply.
type comparison struct {
	*actor
	tables  map[string]*comparedTable
	rows    map[string]*comparedRow // by table and key
	order   []*comparedRow
	results []model.SavedTransaction
	changes int
	failure error // of the connection
}

type comparedTable struct {
	name, title   string            // quoted, and for people
	kinds         map[string]string // by quoted column: "text", "json", "auto_increment" or ""
	keys          [][]string        // the columns of the unique keys; the primary key first
	hasPrimaryKey bool
}

type comparedRow struct {
	table    *comparedTable
	key      string          // the condition that finds it
	versions []binlog.Values // nil: the row does not exist
	by       []int           // the transaction that leads to each version but the first
}

// read returns no rows and false if the server refuses the query. Its error may quote values, so it
// is not kept.
func (c *comparison) read(ctx context.Context, query string) (sqltext.Result, bool) {
	if c.failure != nil {
		return nil, false
	}
	rows, err := c.session.QueryOne(ctx, query)
	if err != nil && client.ErrorNumber(err) == 0 {
		c.failure = c.fail(sqltext.Plain("a query for a saved row"), err)
	}
	return rows, err == nil
}

func (c *comparison) table(ctx context.Context, schema, name string) *comparedTable {
	quoted := sqltext.QuoteName(schema) + "." + sqltext.QuoteName(name)
	if t := c.tables[quoted]; t != nil {
		return t
	}
	t := &comparedTable{name: quoted, title: schema + "." + name, kinds: map[string]string{}}
	where := " WHERE TABLE_SCHEMA=" + sqltext.Quote(schema) + " AND TABLE_NAME=" + sqltext.Quote(name)
	columns, _ := c.read(ctx, "SELECT COLUMN_NAME AS name, CASE WHEN DATA_TYPE='json' THEN 'json'"+
		" WHEN DATA_TYPE LIKE '%char' OR DATA_TYPE LIKE '%text' THEN 'text'"+
		" WHEN EXTRA LIKE '%auto_increment%' THEN 'auto_increment' ELSE '' END AS kind FROM information_schema.COLUMNS"+where)
	for _, line := range columns {
		t.kinds[sqltext.QuoteName(line["name"])] = line["kind"]
	}
	parts, _ := c.read(ctx, "SELECT INDEX_NAME AS name, COLUMN_NAME AS part FROM information_schema.STATISTICS"+where+
		" AND NON_UNIQUE=0 ORDER BY INDEX_NAME<>'PRIMARY', INDEX_NAME, SEQ_IN_INDEX")
	for n, line := range parts {
		if n == 0 || line["name"] != parts[n-1]["name"] {
			t.keys = append(t.keys, nil)
		}
		t.keys[len(t.keys)-1] = append(t.keys[len(t.keys)-1], sqltext.QuoteName(line["part"]))
	}
	t.hasPrimaryKey, c.tables[quoted] = parts.First()["name"] == "PRIMARY", t
	return t
}

// condition finds a row by a unique key; empty if the row lacks one of its values.
func condition(key []string, row binlog.Values) string {
	if slices.ContainsFunc(key, func(name string) bool { return cmp.Or(row[name], "NULL") == "NULL" }) {
		return ""
	}
	return xslices.Join(key, " AND ", func(name string) string { return name + "=" + row[name] })
}

// equals compares all values of a row exactly.
func (t *comparedTable) equals(row binlog.Values) string {
	return xslices.Join(slices.Sorted(maps.Keys(row)), " AND ", func(name string) string {
		return fmt.Sprintf(cmp.Or(map[string]string{"text": "CAST(%s AS BINARY)<=>CAST(%s AS BINARY)",
			"json": "%s<=>CAST(%s AS JSON)"}[t.kinds[name]], "%s<=>%s"), name, row[name])
	})
}

func (c *comparison) add(ctx context.Context, id string, changes []binlog.SavedChange) {
	n := len(c.results)
	c.results = append(c.results, model.SavedTransaction{GTID: id, Changes: len(changes)})
	c.changes += max(1, len(changes))
	if c.changes > comparedChanges {
		c.note(n, nil, model.SavedUnknown, fmt.Sprintf("only the first %d changes of a file are compared",
			comparedChanges))
		return
	}
	for _, change := range changes {
		if change.Table == "" {
			c.note(n, nil, model.SavedUnknown, "it contains a statement, not only changes of rows")
			continue
		}
		t := c.table(ctx, change.Schema, change.Table)
		switch {
		case len(t.kinds) == 0:
			c.note(n, &comparedRow{table: t}, model.SavedUnknown, "the table does not exist, or Remora may not read it")
		case !t.hasPrimaryKey:
			c.note(n, &comparedRow{table: t}, model.SavedUnknown, "the table has no primary key")
		case change.Before != nil && change.After != nil && condition(t.keys[0], change.Before) != condition(t.keys[0],
			change.After):
			c.addVersion(n, t, change.Before, nil)
			c.addVersion(n, t, nil, change.After)
		default:
			c.addVersion(n, t, change.Before, change.After)
		}
	}
	if len(changes) == 0 {
		c.note(n, nil, model.SavedPresent, "")
	}
}

func (c *comparison) addVersion(transaction int, t *comparedTable, before, after binlog.Values) {
	key := cmp.Or(condition(t.keys[0], before), condition(t.keys[0], after))
	row := c.rows[t.name+key]
	if row == nil {
		row = &comparedRow{table: t, key: key, versions: []binlog.Values{before}}
		c.rows[t.name+key], c.order = row, append(c.order, row)
	}
	row.versions, row.by = append(row.versions, after), append(row.by, transaction)
}

// version returns the newest version of a row that the server has; -1 if it has none of them. If
// the file returns to an earlier version, that one counts: nothing shows that the changes have run.
func (c *comparison) version(ctx context.Context, row *comparedRow) (version int, exists, ok bool) {
	for version = len(row.versions) - 1; version >= 0; version-- {
		found, ok := c.read(ctx, fmt.Sprintf("SELECT %s AS same FROM %s WHERE %s",
			cmp.Or(row.table.equals(row.versions[version]), "0"), row.table.name, row.key))
		exists = len(found) > 0
		if !ok || (!exists && row.versions[version] == nil) || found.First()["same"] == "1" {
			isSame := func(values binlog.Values) bool { return maps.Equal(values, row.versions[version]) }
			return slices.IndexFunc(row.versions, isSame), exists, ok
		}
	}
	return version, exists, true
}

func (c *comparison) compare(ctx context.Context, row *comparedRow) {
	version, exists, ok := c.version(ctx, row)
	for n, transaction := range row.by {
		switch {
		case !ok:
			c.note(transaction, row, model.SavedUnknown, "the table has other columns now, or Remora may not read it")
		case n < version:
			c.note(transaction, row, model.SavedPresent, "")
		case version >= 0:
			c.checkUniqueKeys(ctx, transaction, row, row.versions[n+1])
		case !exists:
			c.note(transaction, row, model.SavedConflicts, "the primary does not have the row")
		case row.versions[0] != nil:
			c.note(transaction, row, model.SavedConflicts, "the row has other values on the primary")
		case slices.ContainsFunc(row.table.keys[0],
			func(name string) bool { return row.table.kinds[name] == "auto_increment" }):
			c.note(transaction, row, model.SavedConflicts, "the primary has reused the AUTO_INCREMENT value")
			c.results[transaction].IsReusedID = true
		default:
			c.note(transaction, row, model.SavedConflicts, "another row has the same primary key")
		}
	}
}

// checkUniqueKeys notes that a change applies, unless another row has one of its unique values now.
func (c *comparison) checkUniqueKeys(ctx context.Context, transaction int, row *comparedRow, after binlog.Values) {
	t := row.table
	for _, key := range t.keys[1:] {
		same := condition(key, after)
		if same == "" {
			continue
		}
		columns := make([]string, len(t.keys[0]))
		for n, name := range t.keys[0] {
			columns[n] = "QUOTE(" + name + ") AS c" + strconv.Itoa(n)
		}
		others, ok := c.read(ctx, fmt.Sprintf("SELECT %s FROM %s WHERE %s AND NOT (%s) LIMIT 1", strings.Join(columns, ", "),
			t.name, same, row.key))
		if !ok {
			c.note(transaction, row, model.SavedUnknown, "a unique key of the table cannot be compared")
			return
		}
		if len(others) > 0 {
			other := binlog.Values{}
			for n, name := range t.keys[0] {
				other[name] = others.First()["c"+strconv.Itoa(n)]
			}
			c.note(transaction, &comparedRow{table: t, key: condition(t.keys[0], other)}, model.SavedConflicts,
				"this row has the same "+phrase.List(key))
			return
		}
	}
	c.note(transaction, row, model.SavedApplies, "")
}

// note adds the result of one change to that of its transaction. The worst one counts.
func (c *comparison) note(transaction int, row *comparedRow, result model.SavedResult, reason string) {
	order := []model.SavedResult{"", model.SavedPresent, model.SavedApplies, model.SavedUnknown,
		model.SavedConflicts}
	x := &c.results[transaction]
	if x.Result != result && x.Result != "" && x.Reason+reason == "" {
		result, reason = model.SavedConflicts, "the primary already has a part of the transaction"
	}
	if slices.Index(order, result) <= slices.Index(order, x.Result) {
		return
	}
	x.Result, x.Reason = result, reason
	if row != nil {
		x.Table, x.Row = row.table.title, phrase.When(result == model.SavedConflicts, "%s", phrase.Clip(row.key, 200))
	}
}
