package mysql

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// accountLimit is the number of users above which Remora does not compare them.
const accountLimit = 1000

// usableAccounts returns the sorted names of the users that can log in; nil if that is unknown.
func (a *actor) usableAccounts(ctx context.Context) []string {
	return a.names(ctx, a.session.Dialect.Texts().UsableAccounts, accountLimit)
}

// tlsAccounts returns the sorted names of the users that can log in only with TLS.
func (a *actor) tlsAccounts(ctx context.Context) []string {
	return a.names(ctx, "SELECT User AS name FROM mysql.user GROUP BY User "+
		"HAVING @@global.require_secure_transport OR SUM(ssl_type = '') = 0", accountLimit)
}

// databases returns the names of the databases, sorted; nil if they cannot be read.
func (a *actor) databases(ctx context.Context) []string {
	return a.names(ctx, "SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA", model.MaxDatabases)
}

// hasTables returns [model.ServerTest.HasTables]. The cost of the query grows with the number of
// tables, so servers in service never get it.
func (a *actor) hasTables(ctx context.Context, r *dialect.Reading) *bool {
	if r == nil || r.State.Writable() {
		return nil
	}
	if c := r.DefaultChannel(); c != nil && max(c.IOErrno, c.SQLErrno) == 0 {
		return nil
	}
	const query = "SELECT TABLE_NAME FROM information_schema.TABLES WHERE " + doctor.OfApplications + " LIMIT 1"
	rows, err := a.session.QueryOne(ctx, a.session.Dialect.Limited(query, session.TimeLeft(ctx)/3))
	if err != nil {
		return nil
	}
	return new(len(rows) > 0)
}

// names returns the column `name` of a query, sorted; nil after an error, or above the limit.
func (a *actor) names(ctx context.Context, query string, limit int) (names []string) {
	query = a.session.Dialect.Limited(query+" LIMIT "+strconv.Itoa(limit+1), session.TimeLeft(ctx)/3)
	rows, err := a.session.QueryOne(ctx, query)
	if err != nil || len(rows) > limit {
		return nil
	}
	names = xslices.Map(rows, func(row sqltext.Row) string { return strings.Clone(row["name"]) })
	slices.Sort(names)
	return names
}

// activeFor is how long after its last statement a session counts as active.
const activeFor = 5 * time.Second

// privilegedSessions returns the sessions of applications that could write to a server after Remora
// has set it read-only. It is nil for a server that is read-only already. Without SELECT on
// mysql.* there is no answer, which the condition privileged_account reports.
func (a *actor) privilegedSessions(ctx context.Context) (list []model.PrivilegedSession, hasFailed bool) {
	query := a.session.Dialect.Texts().PrivilegedUsers
	if query == "" {
		return nil, false
	}
	users, err := a.session.QueryOne(ctx, query)
	if err != nil || len(users) == 0 {
		return nil, err != nil && !client.LacksPrivilege(err)
	}
	processes, err := a.processes(ctx, a.session)
	if err != nil {
		return nil, true
	}
	for _, p := range applicationSessions(processes, a.keep()) {
		isPrivileged := func(row sqltext.Row) bool { return strings.HasPrefix(row["grantee"], "'"+p.user+"'@") }
		if p.user == a.cfg.User || p.showsDefiner() || !slices.ContainsFunc(users, isPrivileged) {
			continue
		}
		s := model.PrivilegedSession{User: strings.Clone(p.user), Host: strings.Clone(withoutPort(p.host))}
		n := slices.IndexFunc(list, func(o model.PrivilegedSession) bool { return o.User == s.User && o.Host == s.Host })
		if n < 0 {
			n, list = len(list), append(list, s)
		}
		list[n].Active = list[n].Active || p.isActiveTool()
	}
	return list, false
}

// showsDefiner reports whether a session seems to run a trigger or a routine. MariaDB's process
// list then shows the definer's account with the client's port. The usual hosts of definers, a
// pattern and localhost, are not those of a remote client.
func (p process) showsDefiner() bool {
	host, _, err := net.SplitHostPort(p.host)
	if err != nil || p.command == "Sleep" {
		return false
	}
	return host == "localhost" || strings.Contains(host, "%")
}

// isActiveTool reports whether a tool seems to use a session. Root also sends statements when
// somebody looks at the server, but then it has usually not selected the database of an
// application.
func (p process) isActiveTool() bool {
	isLooking := p.user == "root" &&
		slices.Contains([]string{"", "mysql", "sys", "information_schema", "performance_schema"}, p.database)
	return !isLooking && (p.command != "Sleep" || p.age < activeFor)
}

// SessionUsers returns the users whose sessions a switchover would end on a primary, sorted.
func (s *Servers) SessionUsers(ctx context.Context, addr topology.Addr) (users []string, err error) {
	err = s.as(ctx, "read sessions", addr, func(ctx context.Context, a *actor) error {
		users, err = a.sessionUsers(ctx)
		return err
	})
	return users, err
}

func (a *actor) sessionUsers(ctx context.Context) (users []string, _ error) {
	processes, err := a.processes(ctx, a.session)
	for _, p := range applicationSessions(processes, a.keep()) {
		if p.user != a.cfg.User {
			users = append(users, p.user)
		}
	}
	slices.Sort(users)
	return slices.Compact(users), err
}
