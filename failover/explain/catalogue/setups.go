package catalogue

import (
	"github.com/remora-ha/remora/failover/model"
)

// setups are the problems of what operators have put into the proxies.
var setups = []model.Problem{
	{
		Finding: "ProxyLacksUser", Check: "proxy_users_differ",
		Meaning: "A user is missing on one ProxySQL. The doctor also reports users whose passwords or settings differ " +
			"between the proxies.",
		Why: "An application must work in the same way through each proxy.",
		Remedy: "Make mysql_users equal on all proxies. If the difference is intended, declare it in proxysql.compare. " +
			"See docs/operate/proxies.md.",
	},
	{
		Check:   "proxy_rules_differ",
		Meaning: "A query rule is missing on one ProxySQL, or differs there.",
		Why:     "An application must work in the same way through each proxy.",
		Remedy: "Make mysql_query_rules equal on all proxies. If the difference is intended, declare it in " +
			"proxysql.compare. See docs/operate/proxies.md.",
	},
	{
		Check:   "proxy_not_compared",
		Meaning: "Remora could not compare the users, the passwords or the rules of a ProxySQL with those of the others.",
		Why:     "A difference on this proxy stays unnoticed.",
		Remedy:  "Compare them by hand, or correct the cause. See docs/operate/proxies.md.",
	},
	{
		Check:   "proxy_writes",
		Meaning: "A ProxySQL sends writes to the readers, or statements to another cluster or to a hostgroup without servers.",
		Why:     "An application's statements must reach its own cluster, and its writes must reach the primary.",
		Remedy:  "Correct the query rule. If the user never writes, list it in proxysql.compare.read_only_users.",
	},
	{
		Check:   "reader_weights",
		Meaning: "A server has at most a fifth of the weight of another reader in ProxySQL, and the policy gives it none.",
		Why:     "A weight stays with its server. So a former primary can get almost no reads, and the others get them all.",
		Remedy:  "Set `weight` in policy.servers.",
	},
}
