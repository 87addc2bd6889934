package leader

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestNotAllProxiesAreCutOffTogether(t *testing.T) {
	type missed = map[string][]topology.Addr
	state, nodes := ledger.NewState(), []string{"n1", "n2", "witness"}
	for _, name := range nodes {
		state.Nodes[name] = ledger.Node{Name: name, Role: ledger.Voter, Proxy: name != "witness"}
	}
	state.Specs.Clusters = map[string]policy.Cluster{}
	for name, writer := range map[string]topology.Addr{"one": "a:3306", "two": "x:3306"} {
		state.Clusters[name] = ledger.Cluster{Route: topology.Route{Writer: writer}}
		state.Specs.Clusters[name] = policy.Cluster{Hostgroups: topology.Hostgroups{Writer: 10, Reader: 11}}
	}
	for name, tt := range map[string]struct {
		unreachable missed
		silent      string
		want        []string
	}{
		"one node misses a primary":       {missed{"n1": {"a:3306"}}, "", []string{"n1"}},
		"one node misses a replica":       {missed{"n1": {"b:3306"}}, "", nil},
		"only the witness reaches it":     {missed{"n1": {"a:3306"}, "n2": {"a:3306"}}, "", nil},
		"each misses another primary":     {missed{"n1": {"a:3306"}, "n2": {"x:3306"}}, "", nil},
		"the other proxy does not report": {missed{"n1": {"a:3306"}}, "n2", nil},
	} {
		got := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
			return !isCutOff(state, node, tt.unreachable, func(other string) bool { return other != tt.silent })
		})
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: cut off are %v, want %v", name, got, tt.want)
		}
	}
}
