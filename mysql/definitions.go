package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// mostParts is the number of columns above which Remora compares no definitions.
const mostParts = 100_000

// definitions has the columns and the unique keys of each table, by its name in lower case. It has
// the definition of each such part by its name: "column paid".
type definitions map[string]map[string]string

// The queries list the database, the table, the name of a part and its definition. They leave out
// comments and other indexes, which change no result.
const (
	columnsQuery = "SELECT TABLE_SCHEMA, TABLE_NAME, CONCAT('column ', COLUMN_NAME), CONCAT_WS(' ', COLUMN_TYPE, COLLATION_NAME, " +
		"IF(IS_NULLABLE = 'NO', 'NOT NULL', NULL), CONCAT('DEFAULT ', NULLIF(COLUMN_DEFAULT, 'NULL')), NULLIF(EXTRA, ''), " +
		"NULLIF(GENERATION_EXPRESSION, ''), CONCAT('at position ', ORDINAL_POSITION)) FROM information_schema.COLUMNS WHERE %s"
	uniqueKeysQuery = "SELECT TABLE_SCHEMA, TABLE_NAME, CONCAT('the key (', " +
		"COALESCE(GROUP_CONCAT(COLUMN_NAME ORDER BY SEQ_IN_INDEX), 'an expression'), ')'), 'unique' " +
		"FROM information_schema.STATISTICS WHERE NON_UNIQUE = 0 AND %s GROUP BY TABLE_SCHEMA, TABLE_NAME, INDEX_NAME"
)

func (a *actor) listDefinitions(ctx context.Context) (definitions, error) {
	ctx, cancel := context.WithTimeout(ctx, listingTime)
	defer cancel()
	found := definitions{}
	for _, query := range []string{columnsQuery, uniqueKeysQuery} {
		const columns = 4
		rows, err := a.session.List(ctx, columns, fmt.Sprintf(query+" LIMIT %d", doctor.OfApplications, mostParts+1))
		if err != nil {
			return nil, a.fail(sqltext.Plain("list of columns"), err)
		}
		if len(rows) > mostParts {
			return nil, a.failed("the server has more than %d columns", mostParts)
		}
		for _, row := range rows {
			table := listedTable{row[0], row[1]}.key()
			if found[table] == nil {
				found[table] = map[string]string{}
			}
			found[table][strings.ToLower(row[2])] = row[3]
		}
	}
	return found, nil
}

// differingParts returns the parts of a table that a replica lacks or defines in another way.
// Further parts are none, because a schema change adds them to the replicas first.
func (primary definitions) differingParts(replica definitions, t listedTable) []string {
	want, have := primary[t.key()], replica[t.key()]
	return xslices.Filter(slices.Sorted(maps.Keys(want)), func(part string) bool { return have != nil && have[part] != want[part] })
}

// compareDefinitions completes the result for one replica. The definitions of the primary were
// listed before `executed` was read. A difference counts only as a missing table does: if the table
// has not changed on the primary from before a position until the replica was listed beyond it.
func (x nameComparison) compareDefinitions(ctx context.Context, result *model.ServerTables, tables []listedTable,
	executed gtid.Set) error {
	var ofReplica definitions
	ofPrimary := x.definitions
	differs := func(t listedTable) bool { return len(ofPrimary.differingParts(ofReplica, t)) > 0 }
	list := func(ctx context.Context, a *actor) (err error) {
		ofReplica, err = a.listDefinitions(ctx)
		return err
	}
	if isListed, err := x.after(ctx, result.Server, executed, list); !isListed {
		return err
	}
	suspects := xslices.Filter(tables, differs)
	suspects, isProved, err := x.prove(ctx, suspects[:min(len(suspects), mostSuspects)], " AND TABLE_TYPE <> 'VIEW'",
		func(executed gtid.Set) (func(listedTable) bool, error) {
			if isListed, err := x.after(ctx, result.Server, executed, list); !isListed {
				return nil, err
			}
			return differs, x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
				ofPrimary, err = a.listDefinitions(ctx)
				return err
			})
		})
	result.AreDefinitionsCompared = isProved
	for _, t := range suspects {
		parts, have := ofPrimary.differingParts(ofReplica, t), ofReplica[t.key()]
		part, isMissing := xslices.Find(parts, func(part string) bool { return strings.HasPrefix(part, "column ") && have[part] == "" })
		if isMissing {
			result.LackColumns = append(result.LackColumns, t.String())
		} else {
			part = parts[0]
		}
		result.Differences = append(result.Differences, model.TableDifference{Table: t.String(), Part: part,
			OnPrimary: strings.Clone(ofPrimary[t.key()][part]), OnReplica: strings.Clone(have[part])})
	}
	return err
}

// readDefinitions lists the definitions of the primary, and notes their cost. An error leaves the
// comparison of names possible.
func (x *nameComparison) readDefinitions(ctx context.Context, found *model.TableNames) {
	began := time.Now()
	err := x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
		x.definitions, err = a.listDefinitions(ctx)
		return err
	})
	found.DefinitionsCost, found.DefinitionsError = time.Since(began), errorText(err)
}
