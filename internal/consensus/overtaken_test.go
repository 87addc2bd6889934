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
	handle func(raft.RPC)
}

func (p *heartbeatPort) SetHeartbeatHandler(handle func(raft.RPC)) { p.handle = handle }

func TestACandidateForgetsALeaderWhoseLastHeartbeatWaitedForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf := raft.DefaultConfig()
		conf.LocalID, conf.Logger = "n2", hclog.NewNullLogger()
		store, snapshots := &stallingStore{InmemStore: raft.NewInmemStore()}, raft.NewInmemSnapshotStore()
		port := &heartbeatPort{}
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

		store.stall.Store(int64(5 * conf.HeartbeatTimeout))
		repeatOvertaken(port.handle, func() *raft.Raft { return node })(raft.RPC{
			Command: &raft.AppendEntriesRequest{Term: 2,
				RPCHeader: raft.RPCHeader{ProtocolVersion: conf.ProtocolVersion, ID: []byte("n1"), Addr: []byte("n1")}},
			RespChan: make(chan raft.RPCResponse, 1),
		})
		async.Sleep(t.Context(), 10*conf.HeartbeatTimeout) // in virtual time
		if knowsLeader(node) {
			t.Errorf("the %s still has a leader", node.State())
		}
	})
}
