package binlog

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// TableObstacle is a table whose changes Remora would not revert.
type TableObstacle struct {
	Table string
	// Reason is a part of a sentence. It is empty if only the changes that cascade are concerned.
	Reason string
}

// mostSurveyed limits the definitions that a survey reads.
const mostSurveyed = 200

// SurveyQueries list the tables that may have an obstacle. where is a condition on TABLE_SCHEMA.
func SurveyQueries(where string) []string {
	const names = "SELECT DISTINCT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM "
	proved := "'" + strings.Join(slices.Sorted(maps.Keys(provedTypes)), "','") + "'"
	sources := []string{
		"information_schema.TABLES WHERE TABLE_TYPE <> 'VIEW' AND (ENGINE <> 'InnoDB' OR TABLE_TYPE <> 'BASE TABLE')",
		"information_schema.COLUMNS WHERE (DATA_TYPE NOT IN (" + proved + ") OR GENERATION_EXPRESSION <> ''" +
			" OR COLUMN_TYPE LIKE '%COMPRESSED*/' OR COLUMN_NAME='" + documentID + "')",
		"information_schema.STATISTICS WHERE COLUMN_NAME IS NULL",
		"(SELECT UNIQUE_CONSTRAINT_SCHEMA AS TABLE_SCHEMA, REFERENCED_TABLE_NAME AS TABLE_NAME" +
			" FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE " + cascading + ") AS parents WHERE TRUE",
	}
	for n, source := range sources {
		sources[n] = names + source + " AND " + where + " LIMIT 1000"
	}
	return sources
}

// Survey applies the rules of a revert to the tables that some [SurveyQueries] list. It stops at a
// time. The second result reports whether it has checked all tables.
func (l *Logs) Survey(ctx context.Context, queries []string, until time.Time) ([]TableObstacle, bool, error) {
	var found []TableObstacle
	d, seen := l.definitions(), map[string]bool{}
	for _, query := range queries {
		results, err := d.query(ctx, query)
		if err != nil {
			return found, false, err
		}
		for _, line := range results[0] {
			name := tableName{line["db"], line["name"]}.String()
			if seen[name] {
				continue
			}
			if len(seen) == mostSurveyed || time.Now().After(until) {
				return found, false, nil
			}
			seen[name] = true
			t, err := d.table(ctx, line["db"], line["name"])
			if err != nil {
				return found, false, err
			}
			found = append(found, t.surveyed()...)
		}
	}
	return found, true, nil
}

func (t *table) surveyed() []TableObstacle {
	switch {
	case t.kind == "VIEW":
		return nil
	case t.obstacle != nil:
		return []TableObstacle{{Table: t.name, Reason: t.obstacle.Reason}}
	case t.cascades():
		return []TableObstacle{{Table: t.name}}
	}
	return nil
}
