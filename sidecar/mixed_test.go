package sidecar

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

// reports sends the reports of n3.
type heartbeats struct {
	f follower
	h peer.Report
}

func beatsOf(f follower) *heartbeats {
	return &heartbeats{f, peer.Report{
		Node: "n3", ID: "n3", SpecsVersion: f.Specs().Version, Started: time.Now(), Index: f.raft.State().Index, Proxy: true,
		TTL: f.Settings.Lease.TTL, FenceTime: f.Settings.Lease.FenceTime,
	}}
}

func (b *heartbeats) send() error {
	b.h.Seq++
	_, err := b.f.SubmitReport(context.Background(), b.h)
	return err
}

// granted sends reports for some time and returns whether the last one got a lease.
func (b *heartbeats) granted(d time.Duration) bool {
	var err error
	for range d / (200 * time.Millisecond) {
		err = b.send()
		<-time.After(200 * time.Millisecond)
	}
	return err == nil
}

func (f follower) proxyOf(node string) *topology.Proxy {
	list := f.Leading().Controller("main").InputOf(nil).Snapshot.Proxies
	if i := slices.IndexFunc(list, func(p topology.Proxy) bool { return p.Node == node }); i >= 0 {
		return &list[i]
	}
	return nil
}

// Operators change the configuration of one node after the other, and that of the leader last.
func TestAProxyInObserveModeIsNeverTakenForFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.routed(t)
		f.lead()
		b := beatsOf(f)
		b.h.Holds = []string{"main"}
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		if f.proxyOf("n3").LeaseExpired {
			t.Error("the leader expects a fence although the sidecar only observes the cluster")
		}
		b.h.Started, b.h.Holds = time.Now(), nil // restarted with the old configuration
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		if !f.proxyOf("n3").LeaseExpired {
			t.Error("a proxy that needs a lease is waited for")
		}
	})
}

func TestALeaderWaitsOutTheLongestLeaseOfAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.routed(t)
		long := ledger.Node{Name: "n2", ID: "n2", Proxy: true, TTL: topology.Duration(10 * time.Second),
			FenceTime: topology.Duration(time.Second)}
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: long}})
		term := f.lead()
		left := func() time.Duration { return term.Evidence.Leases.TimeUntilFenced("n3", f.Ports.Clock().Boot) }
		if left() != 11*time.Second {
			t.Errorf("a lease that n2 granted may hold for %s", left())
		}
		b := beatsOf(f)
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		if left() != 11*time.Second {
			t.Errorf("a shorter lease of this leader makes it %s", left())
		}
		b.h.Node, b.h.ID, b.h.Seq, b.h.TTL = "n2", "n2", 0, f.Settings.Lease.TTL // restarted: its earlier leases are still valid
		ttl := func() time.Duration { return f.raft.State().Nodes["n2"].TTL.D() }
		if b.granted(10 * time.Second); ttl() != 10*time.Second {
			t.Errorf("while a lease of before may hold, n2 is registered with %s", ttl())
		}
		if b.granted(2 * time.Second); ttl() != f.Settings.Lease.TTL.D() {
			t.Errorf("when none may, n2 is registered with %s", ttl())
		}
		b.h.FenceTime = topology.Duration(4 * time.Second)
		if err := b.send(); err != nil {
			t.Fatal(err)
		}
		if got := term.Evidence.Leases.TimeUntilFenced("n2", f.Ports.Clock().Boot); got != 6*time.Second {
			t.Errorf("a node that fences for 4s is waited for %s", got)
		}
	})
}

func TestAProxyThatRunsCountsWhateverTheLeadersFileSays(t *testing.T) {
	f := newFollower()
	f.Settings.Nodes[2].Witness = true
	f.lead()
	b := beatsOf(f)
	if err := b.send(); err != nil || !f.raft.State().Nodes["n3"].Proxy {
		t.Errorf("a node with a proxy is registered as %+v, %v", f.raft.State().Nodes["n3"], err)
	}
	b.h.Started, b.h.Proxy = time.Now(), false
	if err := b.send(); err != nil || f.raft.State().Nodes["n3"].Proxy {
		t.Errorf("a witness is registered as %+v, %v", f.raft.State().Nodes["n3"], err)
	}
}

func TestANodeInTroubleGetsNoLeaseWhileAnIntentIsOpen(t *testing.T) {
	for name, trouble := range map[string]func(b *heartbeats){
		"its disk has been hanging": func(b *heartbeats) { b.h.Problems = []string{"its disk has not responded for 3s"} },
		"its ledger does not go on": func(*heartbeats) {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.routed(t)
				f.lead()
				b := beatsOf(f)
				trouble(b)
				if !b.granted(time.Minute) {
					t.Fatal("no lease although there is no recovery")
				}
				b.h.Index = f.raft.State().Index
				f.begin(t, model.KindFailover)
				if len(b.h.Problems) > 0 { // a problem alone must be enough, without an old ledger
					b.h.Index = f.raft.State().Index
				}
				lease := f.Settings.Lease
				b.granted(2*lease.TTL.D() + lease.FenceTime.D() + 2*lease.ReportInterval.D())
				var refused *api.RefusedError
				if err := b.send(); !errors.As(err, &refused) || !strings.Contains(err.Error(),
					"failover i1 of cluster main is waiting for the proxy on ") {
					t.Errorf("%v", err)
				}
				if p := f.proxyOf("n3"); !p.LeaseExpired {
					t.Errorf("the failover waits for it: %+v", p)
				}
				b.h.Problems, b.h.Index = nil, f.raft.State().Index
				if !b.granted(time.Second) || f.proxyOf("n3").LeaseExpired {
					t.Error("it gets no lease when it is well")
				}
			})
		})
	}
}

// A failover with semi_sync succeeded without this node's proxy. The old primary becomes a replica
// only when this proxy is known to be fenced. The ledger of the node is behind, so the proxy fences
// itself when the lease ends. If the node got new leases, the leader would never know.
func TestANodeThatDoesNotHearOfAFailoverGetsNoLease(t *testing.T) {
	for _, durability := range []policy.Durability{policy.SemiSync, policy.Async} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			c := f.Settings.Clusters["main"]
			c.Policy.Durability = durability
			f.Settings.Clusters["main"] = c
			f.raft.Follow(&f.Settings)
			f.routed(t)
			f.lead()
			b := beatsOf(f)
			b.granted(time.Second)
			b.h.Index = f.raft.State().Index
			b.granted(time.Second)
			f.begin(t, model.KindFailover)
			f.raft.MustApply(t, ledger.Command{CommitRoute: &ledger.CommitRoute{Cluster: "main", IntentID: "i1",
				Writer: fake.B}})
			f.raft.MustApply(t, ledger.Command{Conclude: &ledger.Conclude{Cluster: "main", IntentID: "i1",
				Outcome: model.Succeeded, To: fake.B}})
			lease := f.Settings.Lease
			b.granted(2*lease.TTL.D() + lease.FenceTime.D() + 2*lease.ReportInterval.D())
			var refused *api.RefusedError
			err := b.send()
			withheld := errors.As(err, &refused) && strings.Contains(err.Error(),
				"before failover i1) is waiting for the proxy on n3, but that node's ledger has been behind")
			if withheld != (durability == policy.SemiSync) || withheld != f.proxyOf("n3").LeaseExpired {
				t.Errorf("%s: %v; %+v", durability, err, f.proxyOf("n3"))
			}
			b.h.Proxies = map[string]topology.Proxy{"main": {Node: "n3", Epoch: f.raft.State().Clusters["main"].Route.Epoch}}
			if !b.granted(time.Second) {
				t.Errorf("%s: no lease although its proxy has acknowledged the failover", durability)
			}
		})
	}
}

func TestAShortProblemDoesNotEndALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.routed(t)
		f.lead()
		b := beatsOf(f)
		b.granted(time.Minute)
		b.h.Index = f.raft.State().Index
		f.begin(t, model.KindFailover)
		for range 5 { // the node is behind several times, but always for less than the TTL
			if !b.granted(f.Settings.Lease.TTL.D() - f.Settings.Lease.ReportInterval.D()) {
				t.Fatal("a node that was behind for less than the TTL gets no lease")
			}
			b.h.Index = f.raft.State().Index
			b.granted(f.Settings.Lease.ReportInterval.D())
			f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
				Addrs: []topology.Addr{topology.Addr(time.Now().Format("150405.000") + ":1")}}})
		}
		b.h.Problems = []string{"its disk is not writable"}
		b.granted(time.Second) // the next test of the disk succeeds
		b.h.Problems, b.h.Index = nil, f.raft.State().Index
		if f.proxyOf("n3").LeaseExpired || !b.granted(f.Settings.Lease.ReportInterval.D()) {
			t.Error("a trouble of a second ended its lease")
		}
	})
}
