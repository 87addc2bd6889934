package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/async"
)

// stallingStore delays the next write of a number.
type stallingStore struct {
	*raft.InmemStore
	stall atomic.Int64
}

func (s *stallingStore) SetUint64(key []byte, value uint64) error {
	<-time.After(time.Duration(s.stall.Swap(0)))
	return s.InmemStore.SetUint64(key, value)
}

// heartbeatPort lets a test deliver heartbeats.
type heartbeatPort struct {
	*raft.InmemTransport
	inbox  *inbox
	handle func(raft.RPC)
}

func (p *heartbeatPort) Consumer() <-chan raft.RPC { return p.inbox.requests }

func (p *heartbeatPort) SetHeartbeatHandler(handle func(raft.RPC)) { p.handle = handle }

func TestACandidateForgetsALeaderWhoseLastHeartbeatWaitedForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf := raft.DefaultConfig()
		conf.LocalID, conf.Logger = "n2", hclog.NewNullLogger()
		store, snapshots := &stallingStore{InmemStore: raft.NewInmemStore()}, raft.NewInmemSnapshotStore()
		port := &heartbeatPort{inbox: newInbox(nil)}
		defer port.inbox.close()
		_, port.InmemTransport = raft.NewInmemTransport("n2")
		members := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2"}}}
		if err := raft.BootstrapCluster(conf, store, store, snapshots, port, members); err != nil {
			t.Fatal(err)
		}
		node, err := raft.NewRaft(conf, &raft.MockFSM{}, store, store, snapshots, port)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Shutdown()
		port.inbox.node.Store(node)

		store.stall.Store(int64(5 * conf.HeartbeatTimeout))
		port.inbox.deliverHeartbeat(raft.RPC{
			Command: &raft.AppendEntriesRequest{Term: 2,
				RPCHeader: raft.RPCHeader{ProtocolVersion: conf.ProtocolVersion, ID: []byte("n1"), Addr: []byte("n1")}},
			RespChan: make(chan raft.RPCResponse, 1),
		}, port.handle)
		async.Sleep(t.Context(), 10*conf.HeartbeatTimeout) // in virtual time
		if _, leader := node.LeaderWithID(); leader != "" || node.CurrentTerm() != 2 {
			t.Errorf("the %s in term %d has the leader %q", node.State(), node.CurrentTerm(), leader)
		}
	})
}
