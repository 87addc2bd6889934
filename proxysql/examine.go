package proxysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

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
	p := doctor.Proxy{Version: a.version, LoginError: a.loginRefused(ctx)}
	for _, look := range []func(context.Context, *doctor.Proxy) error{a.examineVariables, a.examineTables, a.examineUsers,
		a.examineRules, a.examinePasswords} {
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
	p.Peers, p.WhyNoLoad = a.cluster.peers, a.whyNoLoad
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
	p.Pools, err = a.byGroup(ctx, "SELECT hostgroup_id, MAX(max_connections) FROM runtime_mysql_servers GROUP BY hostgroup_id")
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

func (a *Admin) examineRules(ctx context.Context, p *doctor.Proxy) (err error) {
	if err := a.examineStateless(ctx, p); err != nil {
		return err
	}
	limits, err := a.readLimits(ctx)
	if err != nil {
		return err
	}
	p.TimeLimits = a.withVariables(limits)
	p.RetryingRules, err = a.byGroup(ctx, readRetryingRules)
	return err
}

// examinePasswords compares within ProxySQL, so that no password is read. The accounts of the
// monitors can log in to the admin interface, even if the monitors are off.
func (a *Admin) examinePasswords(ctx context.Context, p *doctor.Proxy) error {
	const has = "INSTR(';' || variable_value || ';', '%s') > 0"
	rows, err := a.query(ctx, 1, statement{"look for default passwords", fmt.Sprintf(
		"SELECT variable_name FROM runtime_global_variables WHERE "+
			"(variable_name IN ('mysql-monitor_password', 'pgsql-monitor_password') AND variable_value = 'monitor') OR "+
			"(variable_name = 'admin-stats_credentials' AND "+has+") OR "+
			"(variable_name = 'admin-admin_credentials' AND ("+has+" OR "+has+")) ORDER BY 1",
		";stats:stats;", ";admin:admin;", ";radmin:radmin;")})
	p.DefaultPasswords = xslices.Map(rows, func(r []string) string { return r[0] })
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
	p.RuleUsers, err = a.readRuleUsers(ctx, xslices.Map(rows, func(r []string) string { return r[0] }))
	if err != nil {
		return err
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
