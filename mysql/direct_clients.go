package mysql

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/remora-ha/remora/mysql/dialect"
)

// systemDatabases are the ones that monitoring tools use.
var systemDatabases = []string{"", "mysql", "sys", "performance_schema", "information_schema"}

// hasDirectClients returns [model.ServerTest.HasDirectClients]. Each proxy of a voter is on a host
// from which Remora has a session. proxyUsers has a key for each user of the proxy.
func (a *actor) hasDirectClients(ctx context.Context, r *dialect.Reading, proxyUsers map[string]string) *bool {
	if r == nil || r.IsMariaDB() || !r.State.Writable() {
		return nil
	}
	processes, err := a.processes(ctx, a.session)
	if err != nil {
		return nil
	}
	hasSidecar := map[string]bool{}
	for _, line := range processes {
		if line["User"] == a.cfg.User {
			hasSidecar[withoutPort(line["Host"])] = true
		}
	}
	return new(slices.ContainsFunc(applicationSessions(processes, []string{a.cfg.User}), func(p process) bool {
		_, isOfApplication := proxyUsers[p.user]
		return !hasSidecar[withoutPort(p.host)] && (isOfApplication || !slices.Contains(systemDatabases, p.database))
	}))
}

// withoutPort returns the host of a session.
func withoutPort(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return cmp.Or(host, address)
}
