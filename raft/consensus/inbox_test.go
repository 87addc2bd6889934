package consensus

import (
	"io"
	"strings"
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

// heartbeatPort lets a test deliver heartbeats, and delay the next one just before Raft records its
// sender.
type heartbeatPort struct {
	*raft.InmemTransport
	inbox  *inbox
	handle func(raft.RPC)
	stall  atomic.Int64
}

func (p *heartbeatPort) Consumer() <-chan raft.RPC { return p.inbox.requests }

func (p *heartbeatPort) SetHeartbeatHandler(handle func(raft.RPC)) { p.handle = handle }

func (p *heartbeatPort) DecodePeer(addr []byte) raft.ServerAddress {
	if d := time.Duration(p.stall.Swap(0)); d > 0 {
		<-time.After(d)
	}
	return raft.ServerAddress(addr)
}

type restorableFSM struct{ raft.MockFSM }

func (*restorableFSM) Restore(io.ReadCloser) error { return nil }

// loneVoter is n2 of three voters. Only the test talks to it. It starts as a follower in term 1.
type loneVoter struct {
	*raft.Raft
	store   *stallingStore
	port    *heartbeatPort
	network chan raft.RPC
}

// untilCandidate is longer than the heartbeat timeout of a loneVoter.
const untilCandidate = 5 * time.Second

var threeVoters = raft.Configuration{Servers: []raft.Server{
	{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2"}, {ID: "n3", Address: "n3"}}}

func sentBy(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

func newLoneVoter(t *testing.T) *loneVoter {
	conf, snapshots := raft.DefaultConfig(), raft.NewInmemSnapshotStore()
	conf.LocalID, conf.Logger = "n2", hclog.NewNullLogger()
	v := &loneVoter{store: &stallingStore{InmemStore: raft.NewInmemStore()}, network: make(chan raft.RPC)}
	v.port = &heartbeatPort{inbox: newInbox(v.network)}
	t.Cleanup(v.port.inbox.close)
	_, v.port.InmemTransport = raft.NewInmemTransport("n2")
	err := raft.BootstrapCluster(conf, v.store, v.store, snapshots, v.port, threeVoters)
	if err == nil {
		v.Raft, err = raft.NewRaft(conf, &restorableFSM{}, v.store, v.store, snapshots, v.port)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = v.Shutdown().Error() })
	v.port.inbox.node.Store(v.Raft)
	return v
}

func (v *loneVoter) call(command any, body io.Reader) any {
	answer := make(chan raft.RPCResponse, 1)
	v.network <- raft.RPC{Command: command, Reader: body, RespChan: answer}
	return (<-answer).Response
}

func (v *loneVoter) heartbeat(term uint64) {
	answer := make(chan raft.RPCResponse, 1)
	v.port.inbox.deliverHeartbeat(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: sentBy("n1"), Term: term},
		RespChan: answer}, v.port.handle)
	<-answer
}

func (v *loneVoter) install(snapshot io.Reader) {
	v.call(&raft.InstallSnapshotRequest{RPCHeader: sentBy("n1"), SnapshotVersion: 1, Term: 1, LastLogIndex: 10,
		LastLogTerm: 1, Configuration: raft.EncodeConfiguration(threeVoters), ConfigurationIndex: 1, Size: 1}, snapshot)
}

func TestADeadLeaderDoesNotPreventTheNextElection(t *testing.T) {
	for name, lastMessages := range map[string]func(*testing.T, *loneVoter){
		"a heartbeat waits for the disk": func(_ *testing.T, v *loneVoter) {
			v.store.stall.Store(int64(untilCandidate))
			v.heartbeat(2)
		},
		"a heartbeat is overtaken by the timeout": func(_ *testing.T, v *loneVoter) {
			v.port.stall.Store(int64(untilCandidate))
			v.heartbeat(1)
		},
		"a candidate gets a snapshot": func(t *testing.T, v *loneVoter) {
			async.Sleep(t.Context(), untilCandidate)
			v.install(strings.NewReader("x"))
		},
		"a candidate is offered the leadership": func(t *testing.T, v *loneVoter) {
			async.Sleep(t.Context(), untilCandidate)
			v.call(&raft.TimeoutNowRequest{RPCHeader: sentBy("n1")}, nil)
			v.heartbeat(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newLoneVoter(t)
				lastMessages(t, v)
				async.Sleep(t.Context(), time.Minute) // in virtual time
				request := &raft.RequestPreVoteRequest{RPCHeader: sentBy("n3"), Term: 99, LastLogIndex: 99, LastLogTerm: 1}
				if answer, ok := v.call(request, nil).(*raft.RequestPreVoteResponse); !ok || !answer.Granted {
					t.Errorf("the %s refuses a pre-vote", v.State())
				}
			})
		})
	}
}

func TestHeartbeatsDoNotWaitForASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newLoneVoter(t)
		async.Sleep(t.Context(), untilCandidate)
		snapshot, sender := io.Pipe()
		go v.install(snapshot)
		time.AfterFunc(time.Second, func() { _ = sender.Close() })
		synctest.Wait()
		began := time.Now()
		v.heartbeat(1)
		if took := time.Since(began); took > 0 {
			t.Errorf("the heartbeat took %v", took)
		}
		async.Sleep(t.Context(), 2*time.Second)
	})
}
