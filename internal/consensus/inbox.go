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

// deliverHeartbeat handles a heartbeat at once, unless Raft would write its term to the disk. Such
// a heartbeat goes to the main loop. Otherwise the node could become a candidate during a slow
// write. hashicorp/raft 1.8 then remembers the sender as the leader, and a candidate never forgets
// it. If that leader is dead, the node would refuse all pre-votes from then on.
func (in *inbox) deliverHeartbeat(heartbeat raft.RPC, handle func(raft.RPC)) {
	request, ok := heartbeat.Command.(*raft.AppendEntriesRequest)
	if r := in.node.Load(); ok && r != nil && r.State() == raft.Follower && request.Term <= r.CurrentTerm() {
		handle(heartbeat)
		return
	}
	in.deliver(heartbeat)
}
