package proxysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Examine reads the settings of the proxy. It changes nothing. Unknown values are missing in the
// result, and an unreadable proxy is reported there.
func (a *Admin) Examine(ctx context.Context) doctor.Proxy {
	end, err := a.begin(ctx)
	if err != nil {
		return doctor.Proxy{Error: topology.ErrorText(err), LoginError: denied(err)}
	}
	defer end()
	p := doctor.Proxy{Version: a.version, LoginError: a.LoginRefused(ctx)}
	for _, look := range []func(context.Context, *doctor.Proxy) error{a.examineVariables, a.examineTables, a.examineUsers,
		a.examineSessions} {
		if err := look(ctx, &p); err != nil {
			return doctor.Proxy{Error: topology.ErrorText(err)}
		}
	}
	return p
}

// denied is the text of an error of [Admin.begin] if ProxySQL refused the login.
func denied(err error) string {
	if errors.Is(err, ErrRefused) {
		return err.Error()
	}
	return ""
}

// LoginRefused says why ProxySQL refuses a new session; empty: it does not, or does not answer.
func (a *Admin) LoginRefused(ctx context.Context) string { return denied(a.logIn(ctx)) }

// logIn tries the password on a connection of its own.
func (a *Admin) logIn(ctx context.Context) error {
	fresh := New(a.cfg, nil, nil)
	defer fresh.Close()
	end, err := fresh.begin(ctx)
	if err == nil {
		end()
	}
	return err
}

func (a *Admin) examineVariables(ctx context.Context, p *doctor.Proxy) (err error) {
	names := "WHERE variable_name IN (" + literals(doctor.Variables()) + ")"
	read := func(table string) map[string]string {
		var rows [][]string
		if err == nil {
			rows, err = a.query(ctx, 2, statement{"read variables of " + table, "SELECT variable_name, variable_value FROM " +
				table + " " + names})
		}
		values := map[string]string{}
		for _, r := range rows {
			values[r[0]] = r[1]
		}
		return values
	}
	p.Runtime, p.Memory, p.Disk = read("runtime_global_variables"), read("main.global_variables"),
		read("disk.global_variables")
	return err
}

// examineTables reads the tables that move servers, and the number of servers.
func (a *Admin) examineTables(ctx context.Context, p *doctor.Proxy) error {
	if err := a.readClustering(ctx); err != nil {
		return err
	}
	p.Peers = a.cluster.peers
	if err := a.examineServers(ctx, p); err != nil {
		return err
	}
	for _, c := range claimTables {
		if !a.tables["runtime_"+c.table] {
			continue
		}
		rows, err := a.query(ctx, len(c.hg), statement{"read " + c.table, "SELECT " + strings.Join(c.hg, ", ") +
			" FROM runtime_" + c.table})
		if err != nil {
			return err
		}
		for _, r := range rows {
			p.HostgroupRules = append(p.HostgroupRules, doctor.HostgroupRule{Table: c.table, Groups: ints(r)})
		}
	}
	var err error
	p.Groups, err = a.byGroup(ctx,
		"SELECT hostgroup_id, COUNT(*) FROM runtime_mysql_servers GROUP BY hostgroup_id")
	if err != nil {
		return err
	}
	if a.tables["runtime_mysql_hostgroup_attributes"] {
		p.Online, err = a.byGroup(ctx, "SELECT hostgroup_id, max_num_online_servers FROM runtime_mysql_hostgroup_attributes")
	}
	return err
}

// examineServers reads the hostgroups in which each server is in use.
func (a *Admin) examineServers(ctx context.Context, p *doctor.Proxy) error {
	rows, err := a.query(ctx, 3, statement{"read servers",
		"SELECT hostgroup_id, port, hostname FROM runtime_mysql_servers WHERE status IN ('ONLINE', 'SHUNNED')"})
	for _, r := range rows {
		if p.Servers == nil {
			p.Servers = map[topology.Addr][]int{}
		}
		n := ints(r[:2])
		addr := row{Host: r[2], Port: n[1]}.addr()
		p.Servers[addr] = append(p.Servers[addr], n[0])
	}
	return err
}

func (a *Admin) byGroup(ctx context.Context, query string) (map[int]int, error) {
	rows, err := a.query(ctx, 2, statement{"read hostgroups", query})
	if err != nil {
		return nil, err
	}
	values := map[int]int{}
	for _, r := range rows {
		n := ints(r)
		values[n[0]] = n[1]
	}
	return values, nil
}

func (a *Admin) examineSessions(ctx context.Context, p *doctor.Proxy) (err error) {
	p.PinnedSessions, err = a.keptSessions(ctx)
	if err != nil {
		return err
	}
	rows, err := a.query(ctx, 1, statement{"read statements", "SELECT DISTINCT SUBSTR(digest_text, 1, 100) " +
		insertIDDigests + " LIMIT 3"})
	for _, r := range rows {
		p.InsertIDs = append(p.InsertIDs, r[0])
	}
	return err
}

func (a *Admin) examineUsers(ctx context.Context, p *doctor.Proxy) error {
	rows, err := a.query(ctx, 3, statement{"read users",
		"SELECT username, default_hostgroup, transaction_persistent FROM runtime_mysql_users WHERE active = 1 AND frontend = 1 ORDER BY username"})
	if err != nil {
		return err
	}
	for _, r := range rows {
		n := ints(r[1:])
		p.Users = append(p.Users, doctor.User{Name: r[0], Group: n[0], Persistent: n[1] == 1})
	}
	// Read the newest ping of each server. A ProxySQL without a monitor does not have this table.
	rows, err = a.query(ctx, 4, statement{"read the monitor's log",
		"SELECT hostname, port, MAX(time_start_us), ping_error FROM monitor.mysql_server_ping_log GROUP BY hostname, port ORDER BY 1, 2"})
	if err != nil && !errors.Is(err, ErrRefused) {
		return err
	}
	for _, r := range rows {
		if strings.Contains(r[3], "Access denied") {
			p.MonitorLoginErrors = append(p.MonitorLoginErrors, fmt.Sprintf("%s:%s (%s)", r[0], r[1], r[3]))
		}
	}
	return nil
}

// ApplyFix sets variables for a fix of the doctor in memory, runtime and on disk, and verifies
// them. A LOAD also publishes what others have changed in memory, so in that case ApplyFix changes
// nothing.
func (a *Admin) ApplyFix(ctx context.Context, fix diagnostics.Fix) error {
	if why := fix.Refused(); why != nil || fix.Proxy == "" {
		return fmt.Errorf("proxysql %s: nothing was changed: %s", a.cfg.Addr,
			cmp.Or(why.String(), "the fix does not specify a "+
				"proxy"))
	}
	end, err := a.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	if err := a.readClustering(ctx); err != nil {
		return err
	}
	if a.cluster.copies(strings.ToLower(fix.Class()) + "_variables") {
		return fmt.Errorf("proxysql %s: nothing was changed, because ProxySQL Cluster would copy all of this proxy's "+
			"variables to the other proxies, not just the changed ones. "+
			"Run the statements manually on a proxy whose variables are correct", a.cfg.Addr)
	}
	names := xslices.Map(fix.Settings, func(s diagnostics.Setting) string { return s.Name })
	rows, err := a.query(ctx, 1, statement{"compare memory and runtime", fmt.Sprintf(
		"SELECT m.variable_name FROM main.global_variables m JOIN runtime_global_variables r ON r.variable_name = m.variable_name "+
			"WHERE m.variable_value <> r.variable_value AND m.variable_name LIKE '%s-%%' AND m.variable_name NOT IN (%s)",
		strings.ToLower(fix.Class()), literals(names))})
	if err != nil {
		return err
	}
	if len(rows) > 0 {
		return fmt.Errorf(
			"proxysql %s: nothing was changed, because %s has a pending change in memory that LOAD would activate. Load or "+
				"revert that change first",
			a.cfg.Addr, rows[0][0])
	}
	for _, text := range fix.Statements() {
		if err := a.exec(ctx, statement{"apply the fix", text}); err != nil {
			return err
		}
		a.log.Info("doctor fix statement executed", "statement", text)
	}
	a.checked = time.Time{} // the fix may have changed the cached settings
	rows, err = a.query(ctx, 2, statement{"read back",
		"SELECT variable_name, variable_value FROM runtime_global_variables WHERE variable_name IN (" +
			literals(names) + ")"})
	if err != nil {
		return err
	}
	for _, s := range fix.Settings {
		if !slices.ContainsFunc(rows, func(r []string) bool { return r[0] == s.Name && r[1] == s.Value }) {
			return fmt.Errorf("proxysql %s: cannot set %s to %s: %w (runtime values: %v)", a.cfg.Addr, s.Name, s.Value,
				ErrNotReadBack, rows)
		}
	}
	return nil
}

func ints(cells []string) []int {
	list := make([]int, len(cells))
	for i, c := range cells {
		list[i], _ = strconv.Atoi(c)
	}
	return list
}

func literals(words []string) string {
	return xslices.Join(words, ", ", literal)
}
