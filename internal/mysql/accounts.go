package mysql

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// accountLimit is the number of users above which Remora does not compare them.
const accountLimit = 1000

// usableAccounts returns the sorted names of the users that can log in; nil if that is unknown.
func (a *actor) usableAccounts(ctx context.Context) (names []string) {
	rows, err := a.session.QueryOne(ctx, a.session.dialect.Texts().UsableAccounts)
	if err != nil || len(rows) > accountLimit {
		return nil
	}
	for _, row := range rows {
		names = append(names, strings.Clone(row["name"]))
	}
	slices.Sort(names)
	return names
}

// activeFor is how long after its last statement a session counts as active.
const activeFor = 5 * time.Second

// privilegedSessions returns the sessions of applications that could write to a server after Remora
// has set it read-only. It is nil for a server that is read-only already.
func (a *actor) privilegedSessions(ctx context.Context) (list []failover.PrivilegedSession) {
	query := a.session.dialect.Texts().PrivilegedUsers
	if query == "" {
		return nil
	}
	users, err := a.session.QueryOne(ctx, query)
	if err != nil || len(users) == 0 {
		return nil
	}
	processes, err := a.processes(ctx, a.session)
	if err != nil {
		return nil
	}
	for _, p := range applicationSessions(processes, a.keep()) {
		isPrivileged := func(row sqltext.Row) bool { return strings.HasPrefix(row["grantee"], "'"+p.user+"'@") }
		if p.user == a.cfg.User || !slices.ContainsFunc(users, isPrivileged) {
			continue
		}
		host, _, _ := net.SplitHostPort(p.host)
		s := failover.PrivilegedSession{User: strings.Clone(p.user), Host: strings.Clone(cmp.Or(host, p.host))}
		n := slices.IndexFunc(list, func(o failover.PrivilegedSession) bool { return o.User == s.User && o.Host == s.Host })
		if n < 0 {
			n, list = len(list), append(list, s)
		}
		list[n].Active = list[n].Active || p.command != "Sleep" || p.age < activeFor
	}
	return list
}
