package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// writesOfMissingUsers is the answer if all proxies send writes to the primary.
func writesOfMissingUsers(proxies []topology.Proxy) model.Writes {
	refusing := xslices.Filter(proxies, func(p topology.Proxy) bool { return p.RefusesUsers && !p.Silent })
	if len(refusing) == 0 {
		return model.Writes{Possible: model.WritesPossible, Certainty: model.CertaintyPossible}
	}
	nodes := xslices.Map(refusing, func(p topology.Proxy) string { return p.Node })
	return model.Writes{
		Possible: model.WritesPartly,
		Affected: "Clients that log in as a missing user at the proxy on " + phrase.List(nodes),
		Cause:    phrase.Sentence(describeMissingUsers(refusing[0])),
		Actions: []advice.Action{readAt(proxyUsersPage, nodes[0]).
			Saying("add the users to mysql_users, and load them to runtime")},
	}
}

func describeMissingUsers(p topology.Proxy) string {
	return fmt.Sprintf("the proxy on %s lacks the user%s %s, which other proxies have", p.Node,
		phrase.When(len(p.MissingUsers) > 1, "s"), phrase.Clip(phrase.List(p.MissingUsers), 300))
}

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
			return reason.If(len(p.MissingUsers) > 0, "%s", describeMissingUsers(p))
		}),
	},
}
