package consensus

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// inbox passes the requests of other nodes to Raft's main loop.
type inbox struct {
	requests chan raft.RPC
	node     atomic.Pointer[raft.Raft] // nil until Raft has started
	closed   <-chan struct{}
	close    func()
}

// newInbox forwards the requests from the network until close is called.
func newInbox(network <-chan raft.RPC) *inbox {
	ctx, cancel := context.WithCancel(context.Background())
	in := &inbox{requests: make(chan raft.RPC), closed: ctx.Done(), close: cancel}
	go func() {
		for {
			select {
			case request := <-network:
				in.prepare(request)
				in.deliver(request)
			case <-in.closed:
				return
			}
		}
	}()
	return in
}

func (in *inbox) deliver(request raft.RPC) {
	select {
	case in.requests <- request:
	case <-in.closed:
	}
}

// prepare turns a candidate into a follower before the requests that need one.
//
// In hashicorp/raft 1.8, a candidate can record a leader and remain a candidate. It never forgets
// that leader, and refuses all pre-votes even if the leader is dead. A heartbeat without a sender
// clears the leader. A candidate also installs a snapshot without stepping down, and its heartbeats
// would wait for that.
func (in *inbox) prepare(request raft.RPC) {
	heartbeat := func(sender raft.RPCHeader, term uint64) {
		in.deliver(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: sender, Term: term},
			RespChan: make(chan raft.RPCResponse, 1)})
	}
	r := in.node.Load()
	if r == nil {
		return
	}
	switch c := request.Command.(type) {
	case *raft.InstallSnapshotRequest:
		heartbeat(c.RPCHeader, c.Term)
	case *raft.RequestPreVoteRequest:
		term := r.CurrentTerm() // if the node wins this term meanwhile, it steps down, which costs one election
		if leader, _ := r.LeaderWithID(); leader != "" && r.State() == raft.Candidate {
			heartbeat(raft.RPCHeader{ProtocolVersion: c.ProtocolVersion}, term)
		}
	}
}

// deliverHeartbeat handles a heartbeat at once, unless Raft would write its term to the disk. Such
// a heartbeat goes to the main loop. Otherwise the node could become a candidate during a slow
// write, and then record the sender as the leader.
func (in *inbox) deliverHeartbeat(heartbeat raft.RPC, handle func(raft.RPC)) {
	request, ok := heartbeat.Command.(*raft.AppendEntriesRequest)
	if r := in.node.Load(); ok && r != nil && r.State() == raft.Follower && request.Term <= r.CurrentTerm() {
		handle(heartbeat)
		return
	}
	in.deliver(heartbeat)
}
