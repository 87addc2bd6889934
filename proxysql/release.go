package proxysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Before Remora removes a setting of the operator, it saves a statement that restores the setting.
// The statements are in a table on ProxySQL's disk, so they need neither the fleet nor data_dir.
const (
	undoTable  = "disk.remora_undo"
	createUndo = "CREATE TABLE IF NOT EXISTS " + undoTable + " (hostgroup INT NOT NULL, description TEXT NOT NULL, " +
		"statement TEXT NOT NULL, PRIMARY KEY (hostgroup, description))"
	saveUndo = "INSERT OR REPLACE INTO " + undoTable + " "
	// wholeProxy is the hostgroup of settings that all clusters share.
	wholeProxy = -1
	// ownRow is the comment of the rows that Remora adds to mysql_hostgroup_attributes.
	ownRow = "remora: at most one writer"
)

// saveUndo saves what the plans are about to remove. A failure does not prevent a route.
func (a *Admin) saveUndo(ctx context.Context, parts []part) {
	var list []string
	var failed error
	for _, p := range parts {
		if p.plan.limit && p.state.limit >= 0 {
			list = append(list, fmt.Sprintf("%sVALUES (%d, %s, %s)", saveUndo, p.hg.Writer,
				literal(fmt.Sprintf("restore max_num_online_servers of hostgroup %d", p.hg.Writer)),
				literal(fmt.Sprintf("UPDATE main.%s SET max_num_online_servers = %d WHERE hostgroup_id = %d", attributesTable,
					p.state.limit, p.hg.Writer))))
		}
		for _, c := range claimTables {
			if p.hg.RemoveConflicts && p.state.claimedBy(c.table) {
				text, err := a.undoRows(ctx, p.subject, c.table, names(c.hg, groupsOf([]subject{p.subject})))
				list, failed = append(list, text), errors.Join(failed, err)
			}
		}
	}
	a.runUndo(ctx, failed, list...)
}

// saveClusterUndo saves the setting of ProxySQL Cluster before Remora disables it.
func (a *Admin) saveClusterUndo(ctx context.Context) {
	a.runUndo(ctx, nil, fmt.Sprintf("%sVALUES (%d, %s, %s)", saveUndo, wholeProxy, literal("restore "+syncLimit),
		literal(fmt.Sprintf("UPDATE main.global_variables SET variable_value = '%d' WHERE variable_name = '%s'",
			a.cluster.diffs, syncLimit))))
}

func (a *Admin) runUndo(ctx context.Context, failed error, statements ...string) {
	if failed == nil && len(statements) > 0 {
		failed = a.execAll(ctx, "save settings for a release", append([]string{createUndo}, statements...)...)
	}
	if failed != nil {
		a.log.Warn("cannot save settings for `remora cluster release`", "error", failed)
	}
}

// undoRows returns a statement that saves some rows of a table in claimTables. It names the
// columns, because a later version of ProxySQL may have more.
func (a *Admin) undoRows(ctx context.Context, of subject, table, where string) (string, error) {
	rows, err := a.query(ctx, 1, statement{"read columns", "SELECT name FROM pragma_table_info(" + literal(table) + ")"})
	columns := xslices.Map(rows, func(r []string) string { return `"` + r[0] + `"` })
	values := xslices.Join(columns, " || ', ' || ", func(c string) string { return "quote(" + c + ")" })
	insert := fmt.Sprintf("INSERT OR IGNORE INTO main.%s (%s) VALUES (", table, strings.Join(columns, ", "))
	return fmt.Sprintf("%sSELECT %d, 'restore the row of %s with writer_hostgroup ' || writer_hostgroup, "+
		"%s || %s || ')' FROM main.%[3]s WHERE %[6]s", saveUndo, of.hg.Writer, table, literal(insert), values, where), err
}

// releasePlan contains the changes of a release in words, and their statements.
type releasePlan struct {
	changes []string
	memory  []string // change memory, and the disk if they name the database main
	loads   []string
}

func (p *releasePlan) add(change string, statements ...string) {
	p.changes, p.memory = append(p.changes, change), append(p.memory, statements...)
}

// Release removes Remora's rows and its fence from the hostgroups of a cluster, in memory,
// at runtime
// and on disk. It restores what Apply has removed, and leaves the writer of the route ONLINE.
// Settings that all clusters share are restored with the last one. Release can be repeated after a
// failure. It returns the changes in words. With dryRun it changes nothing.
func (a *Admin) Release(ctx context.Context, route topology.Route, hg Hostgroups, dryRun bool) ([]string, error) {
	if route.Writer == "" {
		return nil, fmt.Errorf("proxysql %s: cannot release cluster %s: its primary is unknown", a.cfg.Addr,
			route.Cluster)
	}
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	if err := a.readClustering(ctx); err != nil {
		return nil, err
	}
	of := subject{route.Cluster, hg}
	states, err := a.read(ctx, reading{of: []subject{of}})
	if err != nil {
		return nil, err
	}
	var p releasePlan
	p.addRows(states[0], withNames(route, states[0]), hg)
	isLast, err := a.addSettings(ctx, &p, of, states[0].hasTable)
	if err != nil || dryRun {
		return p.changes, err
	}
	if isLast { // the table with the old values is dropped
		a.temporary = temporaryChanges{switching: map[string]bool{}}
		if err := a.restoreVariables(ctx); err != nil {
			return p.changes, err
		}
	}
	list := xslices.Map(p.statements(of, states[0].hasTable, isLast),
		func(text string) statement { return statement{"release " + route.Cluster, text} })
	if err := a.change(ctx, []subject{of}, list...); err != nil {
		return p.changes, err
	}
	a.tables["remora_epoch"], a.checked, a.ruleChecked = states[0].hasTable && !isLast, time.Time{}, time.Time{}
	delete(a.setUpWriters, hg.Writer)
	maps.DeleteFunc(a.ownWeights, func(at place, _ int) bool { return at.Hostgroup == hg.Reader })
	if states, err = a.read(ctx, reading{of: []subject{of}}); err != nil {
		return p.changes, err
	}
	wanted := withNames(route, states[0]).Destinations()
	if !states[0].sendsWritesOnlyTo(wanted, hg) {
		return p.changes, fmt.Errorf("proxysql %s: cannot release cluster %s: %w (writes are not routed to %s)", a.cfg.Addr,
			route.Cluster, ErrNotReadBack, topology.JoinAddrs(wanted))
	}
	return p.changes, nil
}

func (s *state) sendsWritesOnlyTo(wanted []topology.Addr, hg Hostgroups) bool {
	open := xslices.Filter(s.runtime, func(r row) bool { return r.Hostgroup == hg.Writer && r.Status.routed() })
	return slices.Equal(topology.SortAddrs(xslices.Map(open, row.addr)), topology.SortAddrs(slices.Clone(wanted)))
}

// addRows plans the changes of mysql_servers. Servers that get no reads keep their status, because
// they may be dead or have wrong data.
func (p *releasePlan) addRows(s *state, route topology.Route, hg Hostgroups) {
	writers := map[topology.Addr]row{}
	for _, r := range s.memory {
		switch isPrimary := r.addr() == route.Writer; {
		case r.Hostgroup == hg.Writer && slices.Contains(route.Destinations(), r.addr()):
			writers[r.addr()] = r
		case isPrimary && r.Hostgroup != hg.Writer && r.Status != online:
			p.add(fmt.Sprintf("remove %s from hostgroup %d, because the primary gets no reads; its weight there was %d",
				r.addr(), r.Hostgroup, r.Weight), "DELETE FROM main.mysql_servers "+r.where())
		case r.Hostgroup == hg.Writer:
			p.add(fmt.Sprintf("remove %s from hostgroup %d", r.addr(), r.Hostgroup), "DELETE FROM main.mysql_servers "+r.where())
		case r.Status != online:
			p.add(fmt.Sprintf("leave %s as %s in hostgroup %d, because Remora does not route reads to this server; if "+
				"you still use it, set it ONLINE manually when it is healthy",
				r.addr(), r.Status, r.Hostgroup))
		}
	}
	for _, a := range route.Destinations() {
		writer, exists := writers[a]
		if !exists {
			writer = newRow(place{hg.Writer, a}, s.memory, s.runtime, hg)
			p.memory = append(p.memory, fmt.Sprintf("INSERT OR IGNORE INTO main.mysql_servers (%s) VALUES %s", columns,
				writer.values()))
		}
		p.add(fmt.Sprintf("set %s ONLINE in hostgroup %d, at runtime and on disk", a, hg.Writer),
			fmt.Sprintf("UPDATE main.mysql_servers SET status = '%s' %s", online, writer.where()))
	}
	p.loads = append(p.loads, loadServers)
}

// addSettings plans the changes of the other tables. isLast says that the proxy has no
// other managed
// cluster.
func (a *Admin) addSettings(ctx context.Context, p *releasePlan, of subject, hasEpochs bool) (isLast bool, err error) {
	none := func(from string) string { return "SELECT 0, '', '' FROM " + from }
	found := map[string][][]string{}
	for name, text := range map[string]string{
		"undo":   "SELECT hostgroup, description, statement FROM " + undoTable + " WHERE statement <> '' ORDER BY 1, 2",
		"limits": fmt.Sprintf("SELECT hostgroup_id, '', '' FROM main.%s WHERE comment = '%s'", attributesTable, ownRow),
		"epochs": none("remora_epoch WHERE cluster <> " + literal(of.cluster)),
		"rules":  none("main.mysql_query_rules WHERE " + isOwnRule),
	} {
		// ProxySQL refuses the statement if the table does not exist.
		found[name], err = a.query(ctx, 3, statement{"read " + name, text})
		if err != nil && !errors.Is(err, ErrRefused) {
			return false, err
		}
	}
	isOwn := func(r []string) bool { return r[0] == fmt.Sprint(of.hg.Writer) }
	isLast = (!hasEpochs || len(found["epochs"]) == 0) && len(xslices.Filter(found["limits"],
		isOwn)) == len(found["limits"])
	if slices.ContainsFunc(found["limits"], isOwn) {
		p.add(fmt.Sprintf("delete the row for hostgroup %d from %s", of.hg.Writer, attributesTable),
			fmt.Sprintf("DELETE FROM main.%s WHERE hostgroup_id = %d", attributesTable, of.hg.Writer))
	}
	for _, r := range found["undo"] {
		if isOwn(r) {
			p.add(r[1], r[2])
		} else if isLast && r[0] == fmt.Sprint(wholeProxy) {
			if err := a.addVariable(ctx, p, r[1], r[2]); err != nil {
				return false, err
			}
		}
	}
	if !isLast || len(found["rules"]) == 0 {
		return isLast, nil
	}
	return true, a.addRule(ctx, p)
}

// addVariable plans the statement that restores a variable. It never loads the changes of others.
func (a *Admin) addVariable(ctx context.Context, p *releasePlan, description, restore string) error {
	class := "MYSQL"
	if strings.Contains(restore, "'admin-") {
		class = "ADMIN"
	}
	load := "LOAD " + class + " VARIABLES TO RUNTIME"
	why, err := a.whyNotLoad(ctx, class, queryRetries, killOnDisconnect, syncLimit)
	if why != "" {
		p.add(description+"; this takes effect the next time you run `"+load+"`", restore)
		return nil
	}
	p.add(description, restore)
	if !slices.Contains(p.loads, load) {
		p.loads = append(p.loads, loadOnly(class, queryRetries, killOnDisconnect, syncLimit)...)
	}
	return err
}

// addRule plans the removal of Remora's query rules. It never loads the rules of others.
func (a *Admin) addRule(ctx context.Context, p *releasePlan) error {
	remove := "DELETE FROM main.mysql_query_rules WHERE " + isOwnRule
	pending, err := a.pendingRules(ctx)
	if pending || a.cluster.copies(queryRules) {
		p.add("delete Remora's query rules from memory; this takes effect the next time you run `LOAD MYSQL QUERY RULES "+
			"TO RUNTIME`", remove)
		return err
	}
	p.add("remove Remora's query rules", remove)
	p.loads = append(p.loads, "LOAD MYSQL QUERY RULES TO RUNTIME")
	return err
}

// statements returns all statements of a release. The first one voids the ticket, so that no
// delayed statement of a route changes the result. The saved statements are deleted last.
func (p *releasePlan) statements(of subject, hasEpochs, isLast bool) (list []string) {
	if hasEpochs {
		list = append(list, "DELETE FROM remora_epoch WHERE cluster = "+literal(of.cluster))
	}
	list = slices.Concat(list, p.memory, p.loads)
	groups := groupsOf([]subject{of})
	list = append(list, fmt.Sprintf("INSERT OR REPLACE INTO disk.mysql_servers (%s) SELECT %[1]s FROM main.mysql_servers "+
		"WHERE hostgroup_id IN (%s)", columns, groups),
		fmt.Sprintf("DELETE FROM disk.mysql_servers WHERE hostgroup_id IN (%s) AND (hostgroup_id, hostname, port) NOT IN "+
			"(SELECT hostgroup_id, hostname, port FROM main.mysql_servers)", groups))
	for _, text := range p.memory {
		if !strings.Contains(text, " main.mysql_servers ") {
			list = append(list, strings.Replace(text, " main.", " disk.", 1))
		}
	}
	if isLast {
		return append(list, "DROP TABLE IF EXISTS "+undoTable, "DROP TABLE IF EXISTS remora_epoch", "DROP TABLE IF EXISTS "+runTable)
	}
	return append(list, createUndo, fmt.Sprintf("DELETE FROM %s WHERE hostgroup = %d", undoTable, of.hg.Writer),
		createRun, fmt.Sprintf("DELETE FROM %s WHERE hostgroup = %d", runTable, of.hg.Writer))
}
