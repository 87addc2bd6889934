package binlog

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// The applier may read mostScanned rows to find those of tables without a key, and scannedPerRow
// more for each reverted row. A server reads a few million rows in a second.
const mostScanned, scannedPerRow = 20_000_000, 100

// scans counts the reverted changes of a table without a key.
type scans struct {
	table *table
	first *transaction
	// searches are the rows that the applier must find, and restored those that it inserts again.
	searches, restored int
}

func (r *Revert) countScan(t *transaction, changed *rows) {
	if changed.table.hasKey {
		return
	}
	s := r.scans[changed.table.name]
	if s == nil {
		s = &scans{table: changed.table, first: t}
		r.scans[changed.table.name] = s
	}
	if changed.kind == deletes {
		s.restored++
	} else {
		s.searches++
		r.searches++
	}
}

// CheckCost returns an [*Obstacle] if the time of the revert would grow with the size of a table.
// Without a key, each search reads the table, or all rows with one value of an index.
func (r *Revert) CheckCost(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(r.scans)) {
		s := r.scans[name]
		if s.searches == 0 {
			continue
		}
		allowed := (mostScanned+scannedPerRow*r.Rows)/r.searches*max(1, s.table.distinct) - s.restored
		isLarger := allowed < 0 || s.table.estimatedRows > allowed
		if allowed >= 0 && allowed <= 2*mostScanned { // the estimate can be old, and this count is cheap
			results, err := r.definitions.query(ctx, fmt.Sprintf("SELECT 1 AS found FROM %s LIMIT 1 OFFSET %d", name, allowed))
			if err != nil {
				return &Error{"the size of " + name, err}
			}
			isLarger = len(results[0]) > 0
		}
		if isLarger {
			return obstacle(CauseSize, "%s has no primary key, and is too large to be searched for each of %d rows", name,
				s.searches).in(s.first)
		}
	}
	return nil
}
