package diagnosis

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// dnsProblem exists although the sidecars may still reach all servers at their last addresses.
var dnsProblem = Problem{
	Code: "DNSUnavailable", Priority: weak, Title: "DNS is slow or does not answer",
	Meaning: "The leader's lookups of server names fail or take seconds. The sidecars use the last known addresses, " +
		"but ProxySQL and the replicas look the names up themselves. So a failover may wait for DNS.",
	Remedy:  "Restore DNS. To do without it, see docs/start/kubernetes.md#fail-over-without-dns.",
	propose: func(*assess.Cluster, hit) []advice.Action { return []advice.Action{restoreDNS()} },
	match: func(c *assess.Cluster) []hit {
		if len(c.WithoutDNS) == 0 {
			return nil
		}
		return []hit{{sentence: describeDNS(c)}}
	},
}

func describeDNS(c *assess.Cluster) string {
	return fmt.Sprintf("the leader's DNS lookups of %s fail or take seconds. ProxySQL and the replicas may be unable to "+
		"open connections for the same reason", topology.JoinAddrs(c.WithoutDNS))
}

func restoreDNS() advice.Action {
	return read(unreachablePage).Saying("check the name servers. Do not restart proxies or sidecars while DNS fails, " +
		"because they would forget the addresses of the servers")
}

// withDNS adds a failure of DNS to an answer that clients may be unable to write. Its action comes
// first, because the others usually need new connections.
func withDNS(c *assess.Cluster, w model.Writes) model.Writes {
	if len(c.WithoutDNS) == 0 {
		return w
	}
	if sentence := phrase.Sentence(describeDNS(c)); !strings.Contains(w.Cause, sentence) {
		w.Cause += " " + sentence
	}
	others := xslices.Filter(w.Actions, func(a advice.Action) bool { return a.Kind != advice.RestartProxy })
	w.Actions = append([]advice.Action{restoreDNS()}, others...)
	return w
}
