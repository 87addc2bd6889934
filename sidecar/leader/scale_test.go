package leader

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// fleetOf returns a term of leader n1 in a fleet of five nodes. Each cluster has a primary and two
// or three replicas, and the sidecars have reported their shares.
func fleetOf(tb testing.TB, clusters int) *Term {
	tb.Helper()
	f := newFixture()
	f.raft.LeaderName = "n1"
	f.cfg.Nodes = nil
	for i := range 5 {
		f.cfg.Nodes = append(f.cfg.Nodes, config.Node{Name: fmt.Sprintf("n%d", i+1), API: fmt.Sprintf("n%d:1", i+1),
			Witness: true})
	}
	one := f.cfg.Clusters["main"]
	delete(f.cfg.Clusters, "main")
	one.Policy.Detection.MaxAge = topology.Duration(time.Hour) // there are no further heartbeats
	state := ledger.NewState()
	for i := range clusters {
		name := fmt.Sprintf("c%04d", i)
		var addrs []topology.Addr
		for n := range 3 + i%3/2 {
			addrs = append(addrs, topology.Addr(fmt.Sprintf("10.%d.%d.%d:3306", i/250, i%250, n+1)))
		}
		one.Seeds, one.Hostgroups = addrs[:1], proxysql.Hostgroups{Writer: 2 * i, Reader: 2*i + 1}
		f.cfg.Clusters[name] = one
		route := topology.Route{Cluster: name, Epoch: uint64(i + 1), Writer: addrs[0], Mode: topology.Open,
			At: time.Now().Add(-time.Hour)}
		for _, a := range addrs[1:] {
			route.Readers = append(route.Readers, topology.Reader{Addr: a, Weight: 1})
		}
		state.Clusters[name] = ledger.Cluster{Name: name, Servers: addrs, Route: route}
	}
	f.raft.Copy = state
	t := f.newTerm(1)
	f.setTerm(t)
	t.beats(tb, time.Now())
	return t
}

// beats sends a heartbeat of every other node with its views. Three nodes watch each primary, and
// one watches each replica.
func (t *Term) beats(tb testing.TB, now time.Time) {
	tb.Helper()
	for _, node := range t.Config.Nodes[1:] {
		h := peer.Report{Node: node.Name, Seq: 1, Started: time.Unix(1, 0), ProbeGroup: "x"}
		own := monitor.Share{Node: node.Name}
		own.SetNodes([]string{"n2", "n3", "n4", "n5"})
		for _, cl := range t.Ports.Consensus.State().Clusters {
			for _, a := range cl.Servers {
				n := 1
				if a == cl.Route.Writer {
					n = 3
				}
				if _, ok := own.Position(a, n); ok {
					h.Views = append(h.Views, peer.Age(fake.HealthyView(node.Name, a, cl.Route.Writer, now), now))
				}
			}
		}
		if !t.Evidence.Add(h, now) {
			tb.Fatal("a heartbeat was not taken")
		}
	}
}

// BenchmarkCycle measures one cycle of a healthy cluster in a fleet of 3,000 clusters.
func BenchmarkCycle(b *testing.B) {
	t := fleetOf(b, 3000)
	var all []*Controller
	for _, d := range t.controllers() {
		all = append(all, d)
	}
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		all[i%len(all)].cycle(context.Background(), true)
		i++
	}
	if v := all[0].LastExamination(); v.Decision.Intent != nil || len(v.Repairs) > 0 {
		b.Error(v.Decision.Message, v.Findings)
	}
}
