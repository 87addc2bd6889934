package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The pages that list possible causes and remedies. They are the advice wherever no test on real
// servers proves a step.
const (
	symptomsPage    = "docs/on-call/symptoms.md"
	unreachablePage = symptomsPage + "#a-server-does-not-answer"
	stallPage       = symptomsPage + "#a-primary-that-cannot-commit"
	lockPage        = symptomsPage + "#who-holds-a-lock"
	overloadPage    = symptomsPage + "#the-primary-is-overloaded"
	limitsPage      = symptomsPage + "#another-limit-is-reached"
	connectionsPage = symptomsPage + "#too-many-connections"
	shunnedPage     = symptomsPage + "#a-proxy-cannot-use-the-primary"
	stoppedPage     = "docs/on-call/replication.md#replication-that-stopped"
	lagPage         = "docs/on-call/replication.md#a-replica-lags"
	relayLogPage    = "docs/on-call/replication.md#apply-a-relay-log"
	missingRowsPage = "docs/on-call/replication.md#missing-rows"
	emergencyPage   = "docs/on-call/emergency.md"
	takeoverPage    = "docs/optional/standby.md#take-over"
	unappliedPage   = "docs/optional/standby.md#an-unapplied-relay-log"
	repairPage      = "docs/reference/messages.md#repairfailing"
	proxyUsersPage  = "docs/operate/proxies.md#change-users-and-rules"
	serversPage     = "docs/operate/servers.md"
)

// read proposes a page about some servers.
func read(page string, servers ...topology.Addr) advice.Action {
	return advice.Read.On(servers...).Seeing(page)
}

// readAt proposes a page about a node.
func readAt(page, node string) advice.Action { return advice.Read.At(node).Seeing(page) }

// ExplainRefusal proposes the page that a refusal names, or else its entry of the catalogue.
func ExplainRefusal(no model.Refusal) advice.Action {
	a := advice.Read.Now().Saying("read how to remove this obstacle")
	if no.Subject != "" {
		a.Servers = []topology.Addr{no.Subject}
	}
	if no.Page != "" {
		return a.Saying("%s", no.Step).Seeing(no.Page)
	}
	if subject := catalogue.OfRule(no.Rule); subject.Rule != "" {
		return a.Explaining(no.Rule, subject.Anchor())
	}
	return a.Seeing(symptomsPage)
}

// actionOf returns the action that a refusal names, or else its entry of the catalogue.
func actionOf(no model.Refusal) advice.Action {
	if no.Action != nil {
		return *no.Action
	}
	return ExplainRefusal(no)
}

func findLock(a topology.Addr) advice.Action {
	return read(lockPage, a).Saying("find out what holds the lock on %s. A failover would not help", a)
}

func findStall(c *assess.Cluster) advice.Action {
	return read(stallPage, c.PrimaryAddr).Saying("check the disk and the process list of %s", c.PrimaryAddr)
}

func findUnreachable(a topology.Addr) advice.Action {
	return read(unreachablePage, a).Saying("find out why Remora cannot read %s", a)
}

func checkNetwork(from string, to topology.Addr) advice.Action {
	return read(unreachablePage, to).Saying("connect from %s to %s, and check which host answers", from, to)
}
