package doctor

import (
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/internal/xslices"
)

// statelessChecks are the checks of the key proxysql.stateless_users.
var statelessChecks = []Check{
	{
		Name:    "proxy_pinned_sessions",
		Meaning: "A switchover disconnects the sessions of a user, because they keep their connection to a server.",
		Why: "ProxySQL reserves a connection for a session that has read a system variable or inserted a row. Remora " +
			"ends it while it is idle. A client that does not test its connection then gets one error, which is safe to retry.",
		Remedy: "Use a pool that tests connections. Add a user to proxysql.stateless_users only if, outside of a " +
			"transaction, its statements read nothing that an earlier one has left, such as LAST_INSERT_ID() or ROW_COUNT().",
		look: adviseStateless,
	},
	{
		Name:    "proxy_stateless_users",
		Meaning: "An entry of proxysql.stateless_users may be wrong, or does not have its full effect.",
		Why: "The statements of a declared user can run on different connections. If one reads what an earlier one has " +
			"left, it can get the value of another client.",
		Remedy: "See docs/reference/proxysql.md#stateless-users.",
		look:   proxies(checkDeclaration),
	},
}

// adviseStateless judges a user by what all proxies have seen.
func adviseStateless(f *Facts, found *hits) {
	for _, c := range f.Clusters {
		var pinned []diagnostics.PinnedSessions
		var nodes []string
		for _, n := range xslices.Filter(f.Nodes, func(n Node) bool { return n.hasProxy() }) {
			for _, u := range xslices.Filter(n.Proxy.Users, func(u User) bool { return c.owns(u.Group) }) {
				use := n.Proxy.StateUse[u.Name]
				mayGain := use.CanPin && !slices.Contains(n.Proxy.StatelessUsers, u.Name)
				pinned = append(pinned, diagnostics.PinnedSessions{User: u.Name, State: use, MayGain: mayGain})
				if mayGain && !slices.Contains(nodes, n.Name) {
					nodes = append(nodes, n.Name)
				}
			}
		}
		var programs diagnostics.StoredPrograms
		if w := c.writer(); w != nil {
			programs = w.Programs
		}
		for _, sentence := range diagnostics.StatelessAdvice(pinned, programs, f.TakenAt) {
			found.at(c.Name, proxiesOf(nodes))(diagnostics.Hint, "Use a pool that tests connections. "+
				diagnostics.StatelessMeaning+".", "%s", sentence)
		}
	}
}

func checkDeclaration(f *Facts, _ *Node, p *Proxy, add proxyAdder) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(p.StatelessUsers))) {
		if !slices.ContainsFunc(p.Users, func(u User) bool { return u.Name == name }) {
			add(diagnostics.Warning, "", "Correct the name, or remove it.",
				"proxysql.stateless_users names %s, which is not an active user of this proxy", name)
		}
		if p.StateUse[name].IsSeen {
			add(diagnostics.Warning, "", "Remove the user from the key, unless it does that only within a transaction, or "+
				"within the statement that sets the value.", "user %s is declared stateless, but has used LAST_INSERT_ID(), "+
				"ROW_COUNT() or a similar word", name)
		}
	}
	const stays = "a switchover disconnects the sessions of stateless users that insert rows, because "
	const testConnections = "Use a pool that tests connections, or see docs/reference/proxysql.md#stateless-users."
	if p.WhyInsertsStay != "" {
		add(diagnostics.Hint, "", testConnections, stays+"%s", p.WhyInsertsStay)
	}
	for _, c := range f.Clusters {
		if w := c.writer(); w != nil && w.Programs.WereRead && w.Programs.ForbidRelease() && len(p.StatelessUsers) > 0 {
			add(diagnostics.Hint, c.Name, testConnections, stays+"a stored program or view on %s contains LAST_INSERT_ID(), "+
				"ROW_COUNT() or a similar word, or Remora cannot read it", w.Addr)
		}
	}
}
