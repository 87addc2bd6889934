package leader

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/reporting"
	"github.com/remora-ha/remora/test/fake"
)

// The leader skips the cycles of a healthy cluster until a view is too old, other sidecars report,
// or UnchangedFor has passed.
func TestCyclesOfAHealthyClusterAreSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
		d := f.newTerm(1).Controller("main")
		e, fresh := d.Evidence, d.Config.Clusters["main"].Policy.Detection.MaxAge.D()
		beat := func(seq uint64, views ...topology.View) {
			h := peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: seq, Started: time.Unix(1, 0), ProbeGroup: "x"}
			for _, v := range views {
				h.Views = append(h.Views, peer.Age(v, time.Now()))
			}
			e.Add(h, time.Now())
		}
		beat(1, fake.HealthyView("n2", fake.A, fake.A, time.Now()))
		looked := func() {
			d.refresher.Idle = survey.IdleState{IsIdle: true, IsHealthy: true, At: time.Now(), FreshViews: 1,
				LivenessKey: e.LivenessKey(time.Now(), d.Ports.Clock().Boot)}
			if !d.refresher.IsUnchanged(time.Now()) {
				t.Fatal("a cycle is not skipped although nothing has changed")
			}
		}
		looked()
		d.refresher.Idle.IsHealthy = false
		if d.refresher.IsUnchanged(time.Now()) {
			t.Error("a cycle is skipped although there is a finding")
		}
		looked()
		e.Add(peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: 1, Started: time.Unix(1, 0), ProbeGroup: "x"},
			time.Now())
		<-time.After(reporting.LivenessInterval)
		if d.refresher.IsUnchanged(time.Now()) {
			t.Error("a cycle is skipped although another sidecar reports")
		}
		looked()
		<-time.After(fresh + time.Millisecond)
		d.refresher.Idle.LivenessKey = e.LivenessKey(time.Now(), d.Ports.Clock().Boot)
		d.refresher.Idle.At = time.Now()
		if d.refresher.IsUnchanged(time.Now()) {
			t.Error("a cycle is skipped although the views are old")
		}
		beat(2, fake.HealthyView("n2", fake.A, fake.A, time.Now()))
		looked()
		<-time.After(survey.UnchangedFor + time.Millisecond)
		beat(3, fake.HealthyView("n2", fake.A, fake.A, time.Now()))
		d.refresher.Idle.LivenessKey = e.LivenessKey(time.Now(), d.Ports.Clock().Boot)
		if d.refresher.IsUnchanged(time.Now()) {
			t.Errorf("cycles were skipped for %s", survey.UnchangedFor)
		}
	})
}

// If the leader waits for a reading before it can adopt a cluster, the cluster is not idle, because
// the answer may be lost.
func TestAClusterThatWaitsForAReadingIsNotIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture()
		f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
		d := f.newTerm(1).Controller("main")
		read := fake.HealthyView("n2", fake.A, fake.A, time.Now())
		read.State.Sources, read.State.ReadOnly = nil, false
		aged := peer.Age(read, time.Now())
		aged.StateAge = topology.Duration(5 * time.Second)
		d.Evidence.Add(peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 1, Started: time.Unix(1, 0), ProbeGroup: "x",
			Views: []peer.AgedView{aged}}, time.Now())
		d.cycle(context.Background(), true)
		if d.refresher.Idle.IsIdle || !d.refresher.Active.IsSet {
			t.Errorf("the cluster is idle for %s: %s", d.refresher.NextCycle(), d.LastExamination().Decision.Message)
		}
		d.background.Wait()
	})
}
