package consensus

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/async"
)

// Term is a period in which this node leads.
type Term struct {
	// Ctx ends when this node has noticed that it no longer leads.
	Ctx    context.Context
	Number uint64 // Raft's number of the term
}

// Terms delivers a term each time this node has become leader and has applied everything that was
// committed before. Only one receiver may use it. Terms that end before they are received are not
// delivered. The channel is closed with the node.
func (n *Node) Terms() <-chan Term { return n.terms }

// barrierRetry is the pause before a failed barrier is repeated.
const barrierRetry = 20 * time.Millisecond

// followLeadership always reads Raft's notifications, because Raft stops while one is unread.
func (n *Node) followLeadership(ctx context.Context, notify <-chan bool) {
	defer close(n.own)
	defer close(n.terms)
	defer n.trans.setLeading(false)
	end := func() {}
	defer func() { end() }()
	for {
		select {
		case leads := <-notify:
			n.trans.setLeading(leads)
			end()
			end = func() {}
			if leads {
				end = n.beginTerm(ctx)
			}
		case <-ctx.Done():
			return
		}
	}
}

// beginTerm delivers a term. The returned function ends it and waits until its goroutine has ended.
func (n *Node) beginTerm(parent context.Context) (end func()) {
	ctx, cancel := context.WithCancel(parent)
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.deliverTerm(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

func (n *Node) deliverTerm(ctx context.Context) {
	for {
		err := n.Barrier(ctx)
		if err == nil && n.Halted() != nil {
			n.handOver(ctx)
			<-ctx.Done()
			return
		}
		if err == nil {
			break
		}
		n.cfg.Log.Warn("elected leader is not ready yet", "error", err)
		if !async.Sleep(ctx, barrierRetry) {
			return
		}
	}
	select {
	case n.terms <- Term{Ctx: ctx, Number: n.raft.CurrentTerm()}:
	case <-ctx.Done():
	}
}

// silentFor is how long a node that cannot lead leaves the leadership to others, in election times.
const silentFor = 20

// handOver transfers the leadership from a node that cannot apply its log to one that can. Raft
// first sends the missing entries.
func (n *Node) handOver(ctx context.Context) {
	n.cfg.Log.Error("leadership resigned", "error", n.Halted())
	var others []raft.ServerID
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && string(s.ID) != n.cfg.ID {
			others = append(others, s.ID)
		}
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for _, id := range others {
		if n.TransferLeadership(ctx, string(id)) == nil || ctx.Err() != nil {
			return
		}
	}
	n.trans.silence(silentFor * n.cfg.Election)
}
