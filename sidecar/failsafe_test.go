package sidecar

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/test/fake"
)

// connectedPeer forwards requests to another sidecar of the test, unless it is cut off.
type connectedPeer struct {
	*fake.Peer
	to  *Sidecar
	off *bool
}

func (p connectedPeer) Confirm(ctx context.Context, r peer.ConfirmRequest) (peer.ConfirmReply, error) {
	if *p.off {
		return peer.ConfirmReply{}, errors.New("cut off")
	}
	return p.to.Confirm(ctx, r)
}

// withFailsafe runs n1 in virtual time with an open proxy, and connects it to the other sidecars.
// All share one ledger.
func withFailsafe(t *testing.T, test func(t *testing.T, f follower, others map[string]*Sidecar, off *bool,
	after func(time.Duration))) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.cfg.Lease.Failsafe = true
		off := false
		others := map[string]*Sidecar{}
		for _, name := range []string{"n2", "n3"} {
			o := newFollower()
			o.cfg.Node, o.cfg.Lease.Failsafe, o.ports.Consensus = name, true, f.raft
			others[name] = o.Sidecar
		}
		f.ports.Peer = func(name string) leader.Peer { return connectedPeer{f.peer, others[name], &off} }
		after := f.start(t)
		f.opened(t, after)
		test(t, f, others, &off, after)
	})
}

func TestFailsafeRenewsALeaseWhileEveryNodeConfirms(t *testing.T) {
	withFailsafe(t, func(t *testing.T, f follower, _ map[string]*Sidecar, off *bool, after func(time.Duration)) {
		f.peer.Set(false) // Raft has no quorum
		f.raft.LeaderIs("")
		f.forget()
		after(time.Minute)
		if f.proxy.Routes() != topology.Open || f.proxy.Called("fence soft") {
			t.Fatalf("everybody confirmed, and the proxy is %s: %s", f.proxy.Routes(), f.made())
		}
		*off = true // the other nodes no longer answer
		after(f.cfg.Lease.TTL.D() + f.cfg.Lease.FenceTime.D())
		if f.proxy.Routes() != topology.Fenced || !f.proxy.Called("fence hard") {
			t.Errorf("nobody confirms, and the proxy is %s: %s", f.proxy.Routes(), f.made())
		}
		*off = false
		after(time.Minute)
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("an ended lease was renewed: the proxy is %s", f.proxy.Routes())
		}
	})
}

func TestFailsafeNeedsTheConfirmationOfEveryNode(t *testing.T) {
	for want, deny := range map[string]func(t *testing.T, f follower, others map[string]*Sidecar){
		"n3 does not confirm: it leads": func(_ *testing.T, _ follower, others map[string]*Sidecar) {
			others["n3"].setTerm(others["n3"].newTerm(7))
		},
		"n3 does not confirm: lease.failsafe is off": func(_ *testing.T, _ follower, others map[string]*Sidecar) {
			others["n3"].cfg.Lease.Failsafe = false
		},
		"n3 does not confirm: it has a newer epoch (3) for cluster main": func(t *testing.T, f follower, others map[string]*Sidecar) {
			ahead := fake.NewRaft("")
			ahead.Copy = f.raft.State().Clone()
			others["n3"].ports.Consensus = ahead
			follower{raft: ahead}.begin(t, failover.KindFailover)
		},
		`"n2" responded instead of n3`: func(_ *testing.T, _ follower, others map[string]*Sidecar) {
			others["n3"] = others["n2"]
		},
		"node n4 is registered but missing from this node's configuration": func(t *testing.T, f follower, _ map[string]*Sidecar) {
			f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n4", Proxy: true}}})
		},
	} {
		t.Run(want, func(t *testing.T) {
			withFailsafe(t, func(t *testing.T, f follower, others map[string]*Sidecar, _ *bool, after func(time.Duration)) {
				deny(t, f, others)
				f.peer.Set(false)
				f.raft.LeaderIs("")
				if err := f.failsafe.confirmAll(context.Background()); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%v", err)
				}
				after(f.cfg.Lease.TTL.D() + f.cfg.Lease.FenceTime.D())
				if f.proxy.Routes() != topology.Fenced {
					t.Errorf("the proxy is %s", f.proxy.Routes())
				}
			})
		})
	}
}

// A new leader must wait until every lease has ended that it confirmed before its term.
func TestANewLeaderWaitsForTheLeasesThatItConfirmed(t *testing.T) {
	withFailsafe(t, func(t *testing.T, f follower, others map[string]*Sidecar, off *bool, after func(time.Duration)) {
		f.peer.Set(false)
		f.raft.LeaderIs("")
		after(30 * time.Second)
		next := others["n2"].newTerm(8) // elected, but the term has not begun
		after(100 * time.Millisecond)
		if err := f.failsafe.confirmAll(context.Background()); err != nil {
			t.Fatal(err)
		}
		others["n2"].setTerm(next)
		*off = true
		for {
			held := f.lease.Left()
			left := next.Evidence.Leases.Left("n1", others["n2"].ports.Clock().Boot)
			if left < held+f.cfg.Lease.FenceTime.D() {
				t.Fatalf("the holder has %s, and the leader believes %s with the fence time", held, left)
			}
			if held <= 0 {
				return
			}
			after(10 * time.Millisecond)
		}
	})
}

func TestFailsafeRefusesAnUnknownNode(t *testing.T) {
	f := newFollower()
	f.cfg.Lease.Failsafe = true
	if reply, err := f.Confirm(t.Context(), peer.ConfirmRequest{Node: "n9"}); !errors.Is(err, api.ErrBadInput) ||
		reply.Confirmed {
		t.Errorf("%+v, %v", reply, err)
	}
}

// keepWithoutLease configures the cluster so that its proxies keep their route without a lease.
func keepWithoutLease(f follower) {
	c := f.cfg.Clusters["main"]
	c.Policy.OnLeaseLoss = policy.LeaseLossHold
	f.cfg.Clusters["main"] = c
}

func TestHoldKeepsRoutingWithoutALease(t *testing.T) {
	withoutLeader(t, func(t *testing.T, f follower, after func(time.Duration)) {
		keepWithoutLease(f)
		f.routed(t)
		after(5 * time.Second)
		if f.proxy.Routes() == topology.Open {
			t.Fatal("a sidecar that never had a lease routes")
		}
		f.peer.Set(true)
		after(time.Second)
		f.forget()
		f.peer.Set(false)
		after(time.Minute)
		if f.proxy.Routes() != topology.Open || f.made() != "" {
			t.Errorf("the proxy is %s: %s", f.proxy.Routes(), f.made())
		}
		f.begin(t, failover.KindFailover) // this node receives the ledger, but no answers to heartbeats
		after(time.Second)
		if told := f.local.States.All()["main"]; f.proxy.Routes() != topology.Fenced ||
			told.Epoch != f.raft.State().Clusters["main"].Intent.Epoch {
			t.Errorf("an agreed fence is not carried out: %+v", told)
		}
	})
}

func TestProxiesThatKeepTheirRouteWithoutALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, holds := range []bool{false, true} {
			f := newFollower()
			if holds {
				keepWithoutLease(f)
			}
			f.cfg.Nodes = f.cfg.Nodes[2:]
			f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n3", Proxy: true}}})
			f.routed(t)
			term := f.lead()
			<-time.After(time.Hour)
			if p := term.Controllers["main"].CaseOf(nil).Snapshot.Proxies; len(p) != 1 || p[0].LeaseExpired == holds {
				t.Errorf("holds %t: %+v", holds, p)
			}
			if err := f.ConfirmFenced(context.Background(), "n3"); err != nil {
				t.Fatal(err)
			}
			if p := term.Controllers["main"].CaseOf(nil).Snapshot.Proxies; !p[0].LeaseExpired {
				t.Errorf("holds %t: the node does not count as fenced", holds)
			}
			if file := lease.NewFile(&f.cfg, f.lease, f.observer.Instances,
				"b1"); (len(file.Record.WriterHostgroups) == 0) != holds {
				t.Errorf("holds %t: the watchdog is to close %v", holds, file.Record.WriterHostgroups)
			}
		}
	})
}
