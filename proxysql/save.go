package proxysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Save writes the rows of the two hostgroups to ProxySQL's disk, with every server of the writer
// hostgroup OFFLINE_HARD: after a restart ProxySQL uses its disk, and must not route writes to an
// old writer. Readers are saved as they are. Rows of other hostgroups stay unchanged. With
// RemoveConflicts, conflicts are removed on disk too.
//
// Without differences nothing is written. Call Save after a route was applied, and periodically,
// because SAVE MYSQL SERVERS TO DISK overwrites the result.
func (a *Admin) Save(ctx context.Context, hg Hostgroups) error {
	if err := hg.Validate(); err != nil {
		return fmt.Errorf("proxysql %s: %w", a.cfg.Addr, err)
	}
	t := newTask(saving, "save", subject{hg: hg})
	if !a.ask(ctx, t) {
		return a.abandoned(ctx, t)
	}
	return t.err
}

// save writes the rows of the tasks' hostgroups.
func (a *Admin) save(ctx context.Context, tasks []*task) {
	subjects := xslices.Map(tasks, func(t *task) subject { return t.subject })
	if err := a.saveAll(ctx, subjects); err != nil {
		rows, unread := a.query(ctx, 1, statement{"read the writers on disk", "SELECT 1 " + writersOnDisk(subjects)})
		if unread == nil && len(rows) == 0 {
			err = fmt.Errorf("%w; %w", err, ErrOnlyOutdated)
		}
		a.fail(tasks, err)
		return
	}
	for _, t := range tasks {
		t.finish(nil)
	}
}

func (a *Admin) saveAll(ctx context.Context, of []subject) error {
	stale, err := a.unsaved(ctx, of)
	if err != nil || stale == 0 {
		return err
	}
	if err := a.exec(ctx, a.disk(of)...); err != nil {
		return err
	}
	if stale, err = a.unsaved(ctx, of); err == nil && stale > 0 {
		err = fmt.Errorf("proxysql %s: cannot save the configuration to disk: %w (mismatched rows: %d)", a.cfg.Addr,
			ErrNotReadBack, stale)
	}
	return err
}

// fencedRows selects the rows of memory in the form for the disk.
func fencedRows(of []subject) string {
	status := fmt.Sprintf("CASE WHEN hostgroup_id IN (%s) THEN '%s' ELSE status END", writersOf(of), offlineHard)
	return fmt.Sprintf("SELECT %s FROM main.mysql_servers WHERE hostgroup_id IN (%s)",
		strings.Replace(columns, "status", status, 1), groupsOf(of))
}

// writersOnDisk selects the rows that would get writes after a restart.
func writersOnDisk(of []subject) string {
	return fmt.Sprintf("FROM disk.mysql_servers WHERE hostgroup_id IN (%s) AND upper(status) <> '%s'", writersOf(of), offlineHard)
}

const attributesTable = "mysql_hostgroup_attributes"

// takingOver returns the subjects that allow Remora to remove conflicts.
func takingOver(of []subject) []subject {
	return xslices.Filter(of, func(s subject) bool { return s.hg.RemoveConflicts })
}

// unsaved counts the differences between memory and disk.
func (a *Admin) unsaved(ctx context.Context, of []subject) (int, error) {
	parts := []string{
		fmt.Sprintf("SELECT COUNT(*) AS n FROM (%s EXCEPT SELECT %s FROM disk.mysql_servers)", fencedRows(of), columns),
		"SELECT COUNT(*) " + writersOnDisk(of),
	}
	if a.tables[attributesTable] {
		parts = append(parts,
			fmt.Sprintf("SELECT COUNT(*) FROM (SELECT * FROM main.%[1]s WHERE hostgroup_id IN (%[2]s) EXCEPT "+
				"SELECT * FROM disk.%[1]s)", attributesTable, writersOf(of)))
	}
	if over := takingOver(of); len(over) > 0 {
		for _, c := range claimTables {
			if a.tables[c.table] && !topology.IsGroupTable(c.table) {
				parts = append(parts, fmt.Sprintf("SELECT COUNT(*) FROM disk.%s WHERE %s", c.table, names(c.hg, groupsOf(over))))
			}
		}
		if a.cluster.peers > 0 {
			parts = append(parts,
				fmt.Sprintf("SELECT COUNT(*) FROM (SELECT '0' EXCEPT SELECT variable_value FROM disk.global_variables "+
					"WHERE variable_name = '%s')", syncLimit))
		}
	}
	rows, err := a.query(ctx, 1, statement{"compare the disk",
		fmt.Sprintf("SELECT SUM(n) FROM (%s)", strings.Join(parts, " UNION ALL "))})
	if err != nil {
		return 0, err
	}
	if len(rows) != 1 || len(rows[0]) != 1 {
		return 0, fmt.Errorf("proxysql %s: cannot check the configuration on disk: the query returned %d rows "+
			"instead of 1", a.cfg.Addr, len(rows))
	}
	n, err := strconv.ParseFloat(rows[0][0], 64)
	if err != nil {
		return 0, fmt.Errorf("proxysql %s: cannot check the configuration on disk: %w", a.cfg.Addr, err)
	}
	return int(n), nil
}

// disk lists the statements that update the disk. Each is safe by itself, and the fence comes
// first.
func (a *Admin) disk(of []subject) []statement {
	list := []statement{
		{"fence the disk", fmt.Sprintf("UPDATE disk.mysql_servers SET status = '%s' WHERE hostgroup_id IN (%s) AND upper(status) <> '%[1]s'",
			offlineHard, writersOf(of))},
		{"save servers", fmt.Sprintf("INSERT OR REPLACE INTO disk.mysql_servers (%s) %s", columns, fencedRows(of))},
	}
	if a.tables[attributesTable] {
		list = append(list, statement{"save attributes", fmt.Sprintf(
			"INSERT OR REPLACE INTO disk.%[1]s SELECT * FROM main.%[1]s WHERE hostgroup_id IN (%[2]s)", attributesTable,
			writersOf(of))})
	}
	if over := takingOver(of); len(over) > 0 {
		for _, c := range claimTables {
			if a.tables[c.table] && !topology.IsGroupTable(c.table) {
				list = append(list, statement{"delete conflicting rows on disk",
					fmt.Sprintf("DELETE FROM disk.%s WHERE %s", c.table, names(c.hg, groupsOf(over)))})
			}
		}
		if a.cluster.peers > 0 {
			list = append(list, statement{"save the ProxySQL Cluster sync setting", fmt.Sprintf(
				"INSERT OR REPLACE INTO disk.global_variables (variable_name, variable_value) VALUES ('%s', '0')", syncLimit)})
		}
	}
	return list
}
