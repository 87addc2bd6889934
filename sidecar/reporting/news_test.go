package reporting

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// In a large fleet, a report notifies only the clusters in which something changed.
func TestAHeartbeatNotifiesOnlyChangedClusters(t *testing.T) {
	e := NewEvidence(config.Default().Lease, 0)
	e.ClusterOf = func(a topology.Addr) string { return strings.TrimSuffix(string(a), ":3306") }
	notified := map[string]<-chan struct{}{}
	for _, cluster := range []string{"a", "b", "x"} {
		ch, stop := e.Changed.Watch(cluster)
		defer stop()
		notified[cluster] = ch
	}
	now := time.Now()
	beat := peer.Report{
		Node: "n2", Started: now, ProbeGroup: "all", Proxies: map[string]topology.Proxy{"a": {Epoch: 1}, "x": {Epoch: 1}},
		Views: []peer.AgedView{peer.Age(fake.HealthyView("n2", fake.A, fake.A, now), now),
			peer.Age(fake.HealthyView("n2", fake.B, fake.A, now), now)},
	}
	check := func(what string, want ...string) {
		t.Helper()
		beat.Seq++
		e.Add(beat, now)
		var got []string
		for _, cluster := range []string{"a", "b", "x"} {
			select {
			case <-notified[cluster]:
				got = append(got, cluster)
			default:
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: notified are %v, want %v", what, got, want)
		}
	}
	check("the first one", "a", "b", "x")
	check("no change")
	beat.Views[1].Reach = topology.Refused
	check("a changed view", "b")
	beat.Proxies = map[string]topology.Proxy{"a": {Epoch: 2}, "x": {Epoch: 1}}
	check("a changed proxy", "a")
	beat.Proxies = map[string]topology.Proxy{"a": {Epoch: 2}}
	check("a removed proxy", "x")
	beat.ProbeGroup = ""
	check("of a small fleet", "a", "b", "x")
}
