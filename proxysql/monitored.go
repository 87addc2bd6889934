package proxysql

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// monitoredHostgroups returns a SELECT of the hostgroups that ProxySQL's own monitor fills, such as
// those of a group. tables are the tables of the proxy.
func monitoredHostgroups(tables map[string]bool) string {
	var parts []string
	for _, c := range claimTables {
		if !tables[c.table] {
			continue
		}
		for _, column := range c.hg {
			parts = append(parts, fmt.Sprintf("SELECT %s FROM %s", column, c.table))
		}
	}
	return strings.Join(parts, " UNION ")
}

// change executes statements that change the hostgroups of some clusters.
func (a *Admin) change(ctx context.Context, of []subject, list ...statement) error {
	for _, st := range list {
		var err error
		if st.text == loadServers {
			err = a.loadServers(ctx, of)
		} else {
			err = a.execOne(ctx, st)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// loadServers loads mysql_servers, and keeps the choices of ProxySQL's monitor in other hostgroups.
// The monitor changes only the runtime table. A plain LOAD would undo that until its next check, so
// all members of a group would get writes. Therefore memory has the runtime rows during the LOAD.
func (a *Admin) loadServers(ctx context.Context, of []subject) error {
	load := statement{"load servers", loadServers}
	monitored := fmt.Sprintf("hostgroup_id IN (%s) AND hostgroup_id NOT IN (%s)",
		monitoredHostgroups(a.tables), groupsOf(of))
	configured, err := a.serverRows(ctx, columns, "mysql_servers", monitored)
	var chosen [][]string
	if len(configured) > 0 {
		chosen, err = a.serverRows(ctx, a.chosenColumns(), "runtime_mysql_servers", monitored)
	}
	if len(chosen) > 0 {
		a.unrestored = replaceRows(monitored, configured)
		err = a.exec(ctx, replaceRows(monitored, chosen)...)
	}
	if err != nil && !errors.Is(err, ErrRefused) { // a refusal must not prevent a fence
		return err
	}
	err = a.exec(ctx, load)
	a.restoreMonitored(ctx)
	return err
}

// restoreMonitored restores the rows that loadServers has replaced. If the connection is lost, the
// next one does that.
func (a *Admin) restoreMonitored(ctx context.Context) {
	err := a.exec(ctx, a.unrestored...)
	if err != nil {
		a.log.Warn("mysql_servers has the runtime rows of the hostgroups that ProxySQL monitors", "error", err)
	}
	if err == nil || errors.Is(err, ErrRefused) {
		a.unrestored = nil
	}
}

// chosenColumns selects a runtime row as the monitor has chosen it. The monitor of a group shuns
// the members that must not write. Any other server is shunned for errors or lag, and would stay so
// if it were loaded with that status.
func (a *Admin) chosenColumns() string {
	writers := []string{"SELECT -1"}
	for _, c := range claimTables {
		if topology.IsGroupTable(c.table) && a.tables[c.table] {
			writers = append(writers, "SELECT writer_hostgroup FROM "+c.table)
		}
	}
	return strings.Replace(columns, "status", fmt.Sprintf(
		"CASE WHEN status = '%s' AND hostgroup_id NOT IN (%s) THEN '%s' ELSE status END",
		shunned, strings.Join(writers, " UNION "), online), 1)
}

func (a *Admin) serverRows(ctx context.Context, selected, table, where string) ([][]string, error) {
	return a.query(ctx, strings.Count(columns, ",")+1,
		statement{"read monitored hostgroups", fmt.Sprintf("SELECT %s FROM %s WHERE %s", selected, table, where)})
}

// replaceRows replaces the rows of mysql_servers that meet a condition. It inserts first, so that a
// LOAD by another session never finds the hostgroups empty.
func replaceRows(where string, rows [][]string) []statement {
	values := xslices.Join(rows, ", ", func(r []string) string { return "(" + literals(r) + ")" })
	keys := xslices.Join(rows, ", ", func(r []string) string { return literal(strings.Join(r[:3], " ")) })
	const name = "keep monitored hostgroups"
	return []statement{
		{name, fmt.Sprintf("INSERT OR REPLACE INTO mysql_servers (%s) VALUES %s", columns, values)},
		{name, fmt.Sprintf("DELETE FROM mysql_servers WHERE %s AND hostgroup_id || ' ' || hostname || ' ' || port NOT IN (%s)",
			where, keys)},
	}
}
