package reporting

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestOnlyAnAgentWhoseProxyClosesByItselfIsRemoved(t *testing.T) {
	const hour = topology.Duration(time.Hour)
	for name, tt := range map[string]struct {
		node  ledger.Node
		proxy topology.Proxy
		want  topology.Duration
	}{
		"not supervised":            {},
		"supervised":                {node: ledger.Node{RemoveAfter: hour}, want: hour},
		"observing servers":         {node: ledger.Node{RemoveAfter: hour, Holds: []string{"a"}}},
		"observing without servers": {ledger.Node{RemoveAfter: hour, Holds: []string{"a"}}, topology.Proxy{IsEmpty: true}, hour},
		"an unknown cluster":        {ledger.Node{RemoveAfter: hour, Holds: []string{"a", "b"}}, topology.Proxy{IsEmpty: true}, 0},
		"opened by hand":            {ledger.Node{RemoveAfter: hour}, topology.Proxy{Override: &topology.Override{Mode: topology.Open}}, 0},
	} {
		n, r := tt.node, &report{}
		n.Name, r.Proxies = "p.0a1b2c", map[string]topology.Proxy{"a": tt.proxy}
		e := &Evidence{agents: map[string]*report{n.Name: r}}
		n.Empty = e.emptyClusters(n.Name, n.Holds)
		if got := e.RemoveAfter(&n); got != tt.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
