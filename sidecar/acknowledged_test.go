package sidecar

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/proxy"
)

func TestAnEpochIsAcknowledgedOnlyWhenItIsOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		var hangs atomic.Bool
		answers := make(chan struct{})
		f.Local.Acknowledged = proxy.NewAcknowledged(func(map[string]topology.Route) error {
			if hangs.Load() {
				<-answers
			}
			return nil
		})
		after := f.start(t)
		f.routed(t)
		after(time.Second)
		first := f.raft.State().Clusters["main"].Desired().Epoch
		hangs.Store(true)
		f.begin(t, model.KindFailover)
		after(2 * time.Second)
		told := f.Local.States.All()["main"]
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the proxy is %s: a disk that hangs held up the fence", f.proxy.Routes())
		}
		if told.Epoch != first || !strings.Contains(told.Error, "cannot acknowledge") {
			t.Errorf("the leader is told epoch %d, want %d: %q", told.Epoch, first, told.Error)
		}
		hangs.Store(false)
		close(answers)
		after(time.Second)
		if told = f.Local.States.All()["main"]; told.Epoch != f.raft.State().Clusters["main"].Intent.Epoch {
			t.Errorf("when the disk answers the leader is told epoch %d: %q", told.Epoch, told.Error)
		}
	})
}

func TestNothingOlderThanWhatWasAcknowledgedIsRouted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		// from the previous process and a ledger that was lost
		f.Local.Acknowledged.Note(topology.Route{Cluster: "main", Epoch: 50})
		f.start(t)
		f.routed(t)
		<-time.After(time.Second)
		synctest.Wait()
		if f.proxy.Called("apply") || f.proxy.Routes() != topology.Fenced {
			t.Errorf("an older epoch is routed: %v", f.proxy.Calls)
		}
		f.peer.Mu.Lock()
		if told := f.peer.Heartbeats[len(f.peer.Heartbeats)-1].Acknowledged; told["main"] != 50 {
			t.Errorf("the leader is told %v", told)
		}
		f.peer.Mu.Unlock()
	})
}
