package leader

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/ledger"
	"github.com/remora-ha/remora/sidecar/fake"
	"github.com/remora-ha/remora/topology"
)

// Under high load the leader collects changes before it runs a cycle, but not for an urgent
// cluster.
func TestChangesAreCollectedUnderHighLoad(t *testing.T) {
	f := newFixture()
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}})
	d := f.newTerm(1).Controllers["main"]
	d.activity.active.Store(1000 * activeAtOnce)
	if got := d.refresher.collectTime(); got != 0 {
		t.Errorf("the first look of a term waits for %s", got)
	}
	for _, tc := range []struct {
		active  int32
		hurries bool
		want    time.Duration
	}{
		{0, false, 0}, {3 * activeAtOnce, false, 0}, {10 * activeAtOnce, false, 10 * collectPerLoad},
		{1000 * activeAtOnce, false, maxCollect}, {1000 * activeAtOnce, true, 0},
	} {
		d.refresher.isUrgent = tc.hurries
		d.activity.active.Store(tc.active)
		if got := d.refresher.collectTime(); got != tc.want {
			t.Errorf("%d active clusters, hurries %t: %s, want %s", tc.active, tc.hurries, got, tc.want)
		}
	}
	d.refresher.isUrgent = false
	if d.refresher.expectAnswer(); d.refresher.collectTime() != 0 {
		t.Error("changes are collected although the leader waits for a reading")
	}
}
