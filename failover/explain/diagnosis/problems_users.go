package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// userProblems concern the users of the proxies.
var userProblems = []Problem{
	{
		Code: "ProxyLacksUser", Priority: weak, Title: "ProxySQL on SUBJECT lacks a user that other proxies have",
		Check: "proxy_users_differ",
		Meaning: "A user is missing on one ProxySQL. The doctor also reports users whose passwords or settings differ " +
			"between the proxies.",
		Why: "An application must work in the same way through each proxy.",
		Remedy: "Make mysql_users equal on all proxies. If the difference is intended, declare it in proxysql.compare. " +
			"See docs/operate/proxies.md.",
		match: proxies(func(_ *assess.Cluster, p topology.Proxy) *reason.Reason {
			return reason.If(len(p.MissingUsers) > 0, "the proxy on %s lacks the user%s %s, which other proxies have",
				p.Node, phrase.When(len(p.MissingUsers) > 1, "s"), phrase.Clip(phrase.List(p.MissingUsers), 300))
		}),
	},
}
