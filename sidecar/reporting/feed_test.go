package reporting

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

const testAgent = "pod.abcdef"

// stateWithAgent has the clusters shop and blog, and an agent that serves only the first.
func stateWithAgent() *ledger.State {
	state, spec := ledger.NewState(), policy.Cluster{Hostgroups: topology.Hostgroups{Writer: 1, Reader: 2}}
	state.Index, state.Specs = 1, &ledger.Specs{Clusters: map[string]policy.Cluster{"shop": spec, "blog": spec}}
	state.Nodes[testAgent] = ledger.Node{Name: testAgent, Role: ledger.Agent, Proxy: true, Clusters: []string{"sh*"}}
	for name := range state.Specs.Clusters {
		state.Clusters[name] = ledger.Cluster{Name: name, Route: topology.Route{Epoch: 1, Mode: topology.Open}}
	}
	return state
}

func TestWhatAnAgentGetsAndWhen(t *testing.T) {
	var feed routeFeed
	state := stateWithAgent()
	current := func() *ledger.State { return state }
	first, _ := feed.view(current).routes(testAgent, peer.Position{})
	if len(first.Clusters) != 1 || !first.Specs.Has("shop") || first.Specs.Has("blog") {
		t.Fatalf("a new agent gets %+v", first)
	}
	begin := func(c *ledger.Cluster) { c.Intent = &model.Intent{Kind: model.KindFailover, Epoch: state.Index} }
	open := func(c *ledger.Cluster) { c.Route.Epoch = state.Index }
	for _, step := range []struct {
		name, cluster           string
		change                  func(*ledger.Cluster)
		isSent, atOnce, isQuiet bool
	}{
		{"a fence", "shop", begin, true, true, false},
		{"a new primary", "shop", open, true, true, true},
		{"the end of the recovery", "shop", func(c *ledger.Cluster) { c.Intent = nil }, true, false, false},
		{"a cluster that it does not serve", "blog", begin, false, false, false},
		{"a second fence", "shop", begin, true, true, false},
		{"a new primary during another recovery", "shop", open, true, true, false},
	} {
		state = state.Clone()
		state.Index++
		c := state.Clusters[step.cluster]
		step.change(&c)
		state.Clusters[step.cluster] = c
		view := feed.view(current)
		routes, atOnce := view.routes(testAgent, peer.Position{Index: state.Index - 1})
		quiet := view.quietTime(routes, config.Default().Lease)
		if len(routes.Clusters) > 0 != step.isSent || atOnce != step.atOnce || quiet > 0 != step.isQuiet {
			t.Errorf("%s: %d clusters, at once: %t, quiet for %s", step.name, len(routes.Clusters), atOnce, quiet)
		}
	}
}

// The leader postpones its next cycle only for a proxy that is about to report.
func TestWhichProxyIsStillApplyingARoute(t *testing.T) {
	for name, c := range map[string]struct {
		cluster string
		proxy   topology.Proxy
		silence time.Duration
		want    bool
	}{
		"behind":          {"shop", topology.Proxy{Epoch: 1}, 0, true},
		"up to date":      {"shop", topology.Proxy{Epoch: 2}, 0, false},
		"failing":         {"shop", topology.Proxy{Epoch: 1, Error: "no answer"}, 0, false},
		"silent":          {"shop", topology.Proxy{Epoch: 1}, time.Minute, false},
		"another cluster": {"blog", topology.Proxy{Epoch: 1}, 0, false},
	} {
		e := NewEvidence(config.Default().Lease, 0)
		e.Add(peer.Report{Node: testAgent, Seq: 1, Proxies: map[string]topology.Proxy{c.cluster: c.proxy}}, time.Now())
		if got := e.IsApplying(c.cluster, 2, stateWithAgent(), c.silence); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
