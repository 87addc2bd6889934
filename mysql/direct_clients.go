package mysql

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// systemDatabases are the ones that monitoring tools use.
var systemDatabases = []string{"", "mysql", "sys", "performance_schema", "information_schema"}

// hasDirectClients returns [model.ServerTest.HasDirectClients]. proxyUsers has a key for each user
// of the proxy; nil if they are unknown.
//
// A session is that of a voter's proxy if it comes from a host from which Remora has a session, and
// names ProxySQL as its program. If the server knows no program, a user of the proxy must suffice.
func (a *actor) hasDirectClients(ctx context.Context, r *dialect.Reading, proxyUsers map[string]string) *bool {
	if r == nil || r.IsMariaDB() || !r.State.Writable() {
		return nil
	}
	processes, err := a.processes(ctx, a.session)
	isForeign := func(line sqltext.Row) bool { return line["User"] != a.cfg.User }
	if err != nil || !slices.ContainsFunc(processes, isForeign) { // without PROCESS, the list has only Remora
		return nil
	}
	programs, err := a.session.QueryOne(ctx, a.session.Dialect.Limited(dialect.ProxySessions, session.TimeLeft(ctx)/3))
	if err != nil && !client.LacksPrivilege(err) {
		return nil
	}
	isProxySQL := map[uint64]bool{}
	for _, row := range programs {
		isProxySQL[uint64(row.Integer("id"))] = row.On("proxy")
	}
	hasSidecar := map[string]bool{}
	for _, line := range processes {
		if !isForeign(line) {
			hasSidecar[withoutPort(line["Host"])] = true
		}
	}
	for _, p := range applicationSessions(processes, []string{a.cfg.User}) {
		_, isOfProxyUser := proxyUsers[p.user]
		isProxy, hasProgram := isProxySQL[p.id]
		if !hasProgram {
			isProxy = isOfProxyUser
		}
		switch {
		case isProxy && hasSidecar[withoutPort(p.host)]:
		case proxyUsers == nil:
			return nil
		case isOfProxyUser || !slices.Contains(systemDatabases, p.database):
			return new(true)
		}
	}
	return new(false)
}

// withoutPort returns the host of a session.
func withoutPort(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return cmp.Or(host, address)
}
