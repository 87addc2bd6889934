package sidecar

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// sharingFollower returns a follower in a fleet of three nodes that share three servers.
func sharingFollower() follower {
	f := newFollower()
	f.Settings.Sharding = config.Sharding{MinServers: 2, PrimaryObservers: 2, ReplicaObservers: 1}
	c := f.Settings.Clusters["main"]
	c.Seeds = []topology.Addr{fake.A, fake.B, "c:3306"}
	f.Settings.Clusters["main"] = c
	return f
}

func (f follower) watched() (list []topology.Addr) {
	for _, r := range f.Observer.All(nil) {
		list = append(list, r.Server)
	}
	return topology.SortAddrs(list)
}

// ownOf returns the share of n1 among these nodes while no primary is known.
func ownOf(nodes ...string) (list []topology.Addr) {
	for _, a := range []topology.Addr{fake.A, fake.B, "c:3306"} {
		if monitor.Rank("n1", nodes, a) == 0 {
			list = append(list, a)
		}
	}
	return list
}

func TestASmallFleetIsWatchedAsAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := sharingFollower()
		f.Settings.Sharding.MinServers = 4
		after := f.start(t)
		after(time.Second)
		if got := f.watched(); len(got) != 3 {
			t.Errorf("of 3 servers, which is below min_servers, it watches %v", got)
		}
	})
}

// If a node is lost, the others take over its share at once. If a node joins, the others continue
// to watch its share until it has read the servers.
func TestASidecarWatchesItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := sharingFollower()
		f.peer.ProbeGroupMembers = []string{"n1", "n2", "n3"}
		after := f.start(t)
		after(time.Second)
		all := ownOf("n1", "n2", "n3")
		if got := f.watched(); !slices.Equal(got, all) || len(all) == 3 {
			t.Fatalf("it watches %v, want %v", got, all)
		}
		f.peer.SetProbeGroupMembers("n1")
		after(time.Second)
		if got := f.watched(); len(got) != 3 {
			t.Errorf("alone it watches %v", got)
		}
		f.peer.SetProbeGroupMembers("n1", "n2", "n3")
		after(monitor.TemporaryProbeTime - time.Second)
		if got := f.watched(); len(got) != 3 {
			t.Errorf("just after the others came it watches %v", got)
		}
		after(3 * time.Second)
		if got := f.watched(); !slices.Equal(got, all) {
			t.Errorf("when the others have taken over it watches %v, want %v", got, all)
		}
	})
}

// If the leader asks for a server outside of its share, a sidecar reads the server at once and
// watches it for a while.
func TestASidecarWatchesARequestedServerForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := sharingFollower()
		f.peer.ProbeGroupMembers = []string{"n1", "n2", "n3"}
		after := f.start(t)
		after(time.Second)
		own := f.watched()
		reply, err := f.Probe(context.Background(), peer.ProbeRequest{Servers: []topology.Addr{fake.A, fake.B, "c:3306",
			"unknown:1"}})
		if err != nil || len(reply.Views) != 3 {
			t.Errorf("asked for all it says %v, %v", reply.Views, err)
		}
		after(monitor.TemporaryProbeTime / 2)
		if got := f.watched(); len(got) != 3 {
			t.Errorf("after a question it watches %v", got)
		}
		after(monitor.TemporaryProbeTime)
		if got := f.watched(); !slices.Equal(got, own) {
			t.Errorf("long after the question it watches %v, want its own share %v", got, own)
		}
	})
}

// If the leader cannot connect to a sidecar, the answers to reports say which servers the
// sidecar must read.
func TestTheAnswerToAHeartbeatRequestsReadings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := sharingFollower()
		f.peer.ProbeGroupMembers = []string{"n1", "n2", "n3"}
		after := f.start(t)
		after(time.Second)
		own := f.watched()
		f.peer.RequestProbes(fake.A, fake.B, "c:3306", "unknown:1")
		after(time.Second)
		if got := f.watched(); len(got) != 3 || len(own) == 3 {
			t.Errorf("asked for all it watches %v, and %v before", got, own)
		}
		f.Observer.Mu.Lock()
		if want := 3 - len(own); f.Observer.TemporaryTargets != want {
			t.Errorf("it counts %d guests, %d are", f.Observer.TemporaryTargets, want)
		}
		f.Observer.Mu.Unlock()
		f.peer.RequestProbes()
		after(2 * monitor.TemporaryProbeTime)
		f.Observer.Mu.Lock()
		defer f.Observer.Mu.Unlock()
		if f.Observer.TemporaryTargets != 0 {
			t.Errorf("when all guests are gone it counts %d", f.Observer.TemporaryTargets)
		}
	})
}
