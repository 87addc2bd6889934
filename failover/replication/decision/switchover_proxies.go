package decision

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// ProxyChecks requires that every proxy can pause: it has the current route, and its lease is
// valid.
func ProxyChecks(c *assess.Cluster) []assess.Precondition {
	var behind, hung, lost, off []string
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.IsSilentAgent():
			off = append(off, fmt.Sprintf("agent %s is not reporting, so clients of its proxy may get errors", p.Node))
		case p.Conflict != "":
			behind = append(behind, fmt.Sprintf("Remora cannot update the proxy on %s: %s", p.Node, p.Conflict))
		case p.RoutesNothing(): // its writer is fenced after a restart
			cause, _ := WhyProxyIsDown(p)
			off = append(off, phrase.Clause(cause.String()))
		case p.SidecarProblem != "": // clients would wait until its lease has expired
			behind = append(behind, p.DescribeProblem())
		case p.LeaseExpired:
			behind, lost = append(behind, fmt.Sprintf("the sidecar on %s is not reporting (last report %s)", p.Node, c.Ago(p.Seen))),
				append(lost, p.Node)
		case p.Hung:
			cause, actions := WhyProxyIsDown(p)
			first := advice.DescribeIn(c.Pods, c.Snapshot.Cluster, c.Traits.Client, actions...)[0]
			behind, hung = append(behind, phrase.Clause(cause.String())), append(hung, phrase.Clause(first.Text))
		case p.Agent && p.Epoch == 0 && p.Error == "": // among hundreds, one is always starting
			off = append(off, fmt.Sprintf("agent %s is starting", p.Node))
		case p.Epoch < c.Snapshot.Route.Epoch:
			behind = append(behind, fmt.Sprintf("the proxy on %s has not applied the newest route yet (it has number %d, "+
				"and the newest is %d)%s", p.Node, p.Epoch, c.Snapshot.Route.Epoch, phrase.Colon(p.Error)))
		}
	}
	if len(behind) == 0 {
		sentence := phrase.Plural(len(c.Snapshot.Proxies), "proxy is", "proxies are")
		if len(off) > 0 {
			sentence = fmt.Sprintf("%d of %s", len(c.Snapshot.Proxies)-len(off), sentence)
		}
		off = append([]string{fmt.Sprintf("%s at epoch %d", sentence, c.Snapshot.Route.Epoch)}, off...)
		return []assess.Precondition{assess.MetCheck("proxies", strings.Join(off, "; "))}
	}
	change := fmt.Sprintf("fix the proxy problem that `remora status` shows, or run `remora switchover %s --force`",
		c.Snapshot.Cluster)
	if len(hung) > 0 { // --force does not help then
		change = strings.Join(hung, "; ")
	} else if len(lost) > 0 {
		change = fmt.Sprintf("start the sidecar on %s, or run `remora switchover %s --force`. If a host is permanently lost, "+
			"make sure that its ProxySQL is stopped. Then remove that node, for example with `remora node remove %s --force`",
			phrase.List(lost), c.Snapshot.Cluster, lost[0])
	}
	// A hung proxy never confirms that it has paused. So a forced switchover would be rolled back.
	return []assess.Precondition{assess.FailedCheck("proxies",
		model.Refusal{Rule: "proxies", Message: strings.Join(behind, "; "), Remedy: change, Overridable: len(hung) == 0})}
}

// WhyProxyIsDown returns the reason why ProxySQL on a node does not answer, and proposes what to
// do. The reason is nil if nothing shows that.
func WhyProxyIsDown(p topology.Proxy) (*reason.Reason, []advice.Action) {
	because := func(format string, actions ...advice.Action) (*reason.Reason, []advice.Action) {
		return reason.New(strings.Replace(format, "NODE", p.Node, 1)), actions
	}
	page := func(anchor string) advice.Action {
		return advice.Read.At(p.Node).Seeing("docs/on-call/emergency.md" + anchor)
	}
	switch {
	case p.Absent: // with their old data, two such nodes would form a second fleet
		return because("NODE has not joined since the fleet was recovered.", page("#recover-a-fleet").
			Saying("do not start the sidecar on %s with its old data", p.Node))
	case p.ProcessEnded:
		return because("ProxySQL on NODE is not running.", advice.StartProxy.At(p.Node))
	case p.CutoffMethod != "":
		return because("ProxySQL on NODE stopped responding, so Remora fenced it.", advice.RestartProxy.At(p.Node))
	case p.NeverReached:
		return because("ProxySQL on NODE is not responding: "+strings.TrimSuffix(p.Error, ".")+".",
			advice.StartProxy.At(p.Node).Saying("if it is running, correct proxysql.admin in the sidecar configuration on that host"))
	case p.Hung:
		return because("The admin interface of ProxySQL on NODE is not responding, so Remora cannot tell whether that proxy "+
			"serves clients.", page("#a-proxysql-that-does-not-answer").Saying("send a query through ProxySQL on %s. If it "+
			"succeeds, only the admin interface is slow", p.Node),
			advice.RestartProxy.At(p.Node).Saying("do this only if the query fails"))
	}
	return nil, nil
}
