package sidecar

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// All clusters share one counter for epochs. So a higher epoch of another cluster does not mean
// that the ledger lost data.
func TestIdleClustersCommitNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &leaderFixture{follower: newFollower(), disk: &hungDisk{}}
		l.seen.Store(&map[string]topology.Reach{})
		l.raft.LeaderName = "n1"
		l.Settings.Nodes = l.Settings.Nodes[:1]
		other := l.Settings.Clusters["main"]
		other.Seeds, other.Hostgroups = []topology.Addr{"x:3306"}, proxysql.Hostgroups{Writer: 30, Reader: 40}
		l.Settings.Clusters["other"] = other
		l.raft.Follow(&l.Settings)
		l.Ports.Proxy = nil
		l.Ports.Prober = func(_ string, addr topology.Addr, _ func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View { return l.view("n1", addr) })
		}
		l.build()
		for cluster, addr := range map[string]topology.Addr{"main": fake.A, "other": "x:3306"} {
			l.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: cluster, Addrs: []topology.Addr{addr}}})
			l.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: cluster, Writer: addr}})
		}
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() { ended <- l.Run(ctx) }()
		l.raft.Elected <- consensus.Term{Ctx: ctx, Number: 1}
		rest := func(seconds int) {
			for range seconds {
				for cluster, cl := range l.raft.State().Clusters { // like a reconciler
					l.Local.Acknowledged.Note(topology.Route{Cluster: cluster, Epoch: cl.Desired().Epoch})
				}
				<-time.After(time.Second)
			}
		}
		rest(10)
		before := l.raft.State().Index
		rest(60)
		if after := l.raft.State(); after.Index != before {
			t.Errorf("%d commits in a minute; main is at epoch %d, other at %d", after.Index-before,
				after.Clusters["main"].Route.Epoch, after.Clusters["other"].Route.Epoch)
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
