package sidecar

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// newObserver is a follower whose configuration says that new clusters are only observed.
func newObserver() follower { return newFollowerIn(config.Observe) }

func (f follower) observed(t *testing.T) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Observe: true,
		Addrs: []topology.Addr{fake.A, fake.B}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}})
}

func (f follower) takenOver(t *testing.T) {
	t.Helper()
	f.raft.MustApply(t, ledger.Command{Manage: &ledger.Manage{Cluster: "main",
		Expect: f.raft.State().Clusters["main"].Route.Epoch}})
}

// wrote lists the calls that change the proxy.
func (f follower) wrote() []string {
	f.proxy.Mu.Lock()
	defer f.proxy.Mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.proxy.Calls), func(c string) bool { return c == "observe" })
}

func TestAnObservedProxyIsNotChanged(t *testing.T) {
	for name, leased := range map[string]bool{"with a lease": true, "without a lease": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newObserver()
				f.peer.Set(leased)
				after := f.start(t)
				after(5 * time.Second) // the ledger does not contain the cluster yet
				f.observed(t)
				after(5 * time.Second)
				f.peer.Set(!leased)
				after(20 * time.Second)
				if got := f.wrote(); len(got) > 0 || !f.proxy.Called("observe") {
					t.Errorf("the proxy was changed: %v", got)
				}
			})
		})
	}
}

func TestATakeoverAppliesTheRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newObserver()
		after := f.start(t)
		f.observed(t)
		after(time.Second)
		if got := f.Describe().Holds; !slices.Equal(got, []string{"main"}) {
			t.Errorf("without a lease, the proxy routes the writes of %q", got)
		}
		f.takenOver(t)
		after(time.Second)
		if f.proxy.Routes() != topology.Open || f.proxy.Called("fence soft") || f.proxy.Called("fence hard") {
			t.Fatalf("after the takeover: %v", f.wrote())
		}
		if got := f.Describe().Holds; len(got) > 0 {
			t.Errorf("a failover would wait for the proxy because of %q", got)
		}
		f.peer.Set(false)
		after(time.Minute)
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the proxy is open without a lease: %v", f.wrote())
		}
	})
}

// Each sidecar confirms the takeover in the ledger, so the ledger of a slower one is often behind.
func TestATakeoverStopsNoWritesWhileTheLedgerCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newObserver()
		after := f.start(t)
		f.observed(t)
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n1", ID: "n1",
			Proxy: true, Holds: f.Describe().Holds}}})
		after(time.Second)
		f.behind(2)
		after(f.Settings.Lease.ReportInterval.D())
		f.takenOver(t)
		after(f.Settings.Lease.TTL.D() / 2)
		if got := f.wrote(); len(got) > 0 {
			t.Errorf("the proxy was changed with a ledger that is behind: %v", got)
		}
		after(2 * f.Settings.Lease.TTL.D())
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the ledger stays behind, and the proxy is %s", f.proxy.Routes())
		}
		f.catchesUp(t, after)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("the ledger has caught up, and the proxy is %s", f.proxy.Routes())
		}
	})
}

// The local ledger of a sidecar that restarts may not contain the takeover yet.
func TestAProxyThatWasTakenOverStartsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newObserver()
		f.peer.Set(false)
		f.observed(t)
		f.Local.Acknowledged.Note(topology.Route{Cluster: "main", Epoch: 9})
		after := f.start(t)
		after(time.Second)
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the proxy is not fenced: %v", f.proxy.Calls)
		}
	})
}

// A sidecar that is cut off leaves an observed proxy alone, because it cannot know whether a
// takeover succeeded. So after a takeover, a failover must not rely on the end of its lease.
func TestAFailoverWaitsForAProxyThatHasNotConfirmedTheTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newObserver()
		f.observed(t)
		f.lead()
		b := beatsOf(f)
		b.h.Holds = []string{"main"}
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		if !f.proxyOf("n3").LeaseExpired {
			t.Error("a takeover would not notice that the sidecar is silent")
		}
		f.takenOver(t)
		if f.proxyOf("n3").LeaseExpired {
			t.Error("the leader expects a fence, but the sidecar still observes the cluster")
		}
		b.h.Holds = nil
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		if !f.proxyOf("n3").LeaseExpired {
			t.Error("the leader still waits after the sidecar has confirmed the takeover")
		}
	})
}

// After a restart, the ledger of this node may be older than the takeover.
func TestATakeoverIsConfirmedWhenItIsOnDisk(t *testing.T) {
	f := newObserver()
	f.observed(t)
	f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n1", ID: "n1",
		Proxy: true,
		Holds: f.Describe().Holds}}})
	f.takenOver(t)
	if got := f.Describe().Holds; len(got) != 1 {
		t.Errorf("the takeover is confirmed before it is on disk: %q", got)
	}
	f.Local.Acknowledged.Note(topology.Route{Cluster: "main", Epoch: f.raft.State().Clusters["main"].Route.Epoch})
	if got := f.Describe().Holds; len(got) > 0 {
		t.Errorf("the takeover is not confirmed: %q", got)
	}
}
