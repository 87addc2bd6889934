package consensus

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Verify checks with a majority whether this node still leads. It returns nil only after a majority
// has answered, in this node's term, a message that was sent after the call. So no other node led
// at the time of the call.
//
// Raft's own VerifyLeader also counts answers to older messages. A process that was stopped for a
// while finds such answers in its sockets, long after another node has become the leader. So Verify
// uses it only to send heartbeats immediately.
func (n *Node) Verify(ctx context.Context) error {
	const what = "verify leadership"
	term, round := n.raft.CurrentTerm(), n.trans.rounds.begin()
	_ = n.send(func() { n.raft.VerifyLeader() })
	for {
		answers, news := n.trans.rounds.answers()
		switch {
		case n.raft.State() != raft.Leader || n.raft.CurrentTerm() != term:
			return n.leaderError(what, raft.ErrLeadershipLost)
		case n.majority(answers, answer{term: term, round: round}):
			return nil
		}
		select {
		case <-news:
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, ctx.Err())
		case <-n.own:
			return fmt.Errorf("%s: %w", what, ErrClosed)
		}
	}
}

// Confirm is [Node.Verify] with a shared quorum round. It returns at once if a majority has
// answered messages that were sent within two thirds of Config.HeartbeatPeriod, which Raft's
// heartbeats usually ensure. These followers vote for no other node during Config.HeartbeatPeriod,
// unless they restart or the leadership is transferred. So Confirm limits what a former leader
// does, but proves nothing.
func (n *Node) Confirm(ctx context.Context) error {
	answers, _ := n.trans.rounds.answers()
	recent := answer{term: n.raft.CurrentTerm(), sent: n.cfg.Clock() - n.cfg.Heartbeat*2/3}
	if n.IsLeader() && n.majority(answers, recent) {
		return nil
	}
	return n.Verify(ctx)
}

// majority reports whether most voters, including this node, have given the wanted answer.
func (n *Node) majority(answers map[raft.ServerID]answer, want answer) bool {
	voters, agree := 0, 0
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		got := answers[s.ID]
		if string(s.ID) == n.cfg.ID || (got.term == want.term && got.round >= want.round && got.sent >= want.sent) {
			agree++
		}
	}
	return agree > voters/2
}

// rounds numbers the calls of [Node.Verify] and stores the answers of the peers.
type rounds struct {
	mu     sync.Mutex
	round  uint64
	newest map[raft.ServerID]answer
	news   chan struct{} // closed at the next answer
}

// answer means that a peer has accepted a message of this term, which was sent in this round.
type answer struct {
	term, round uint64
	sent        time.Duration // by Config.Clock
	at          time.Time
}

func newRounds() *rounds {
	return &rounds{newest: map[raft.ServerID]answer{}, news: make(chan struct{})}
}

// begin starts a round. Only messages that are sent afterwards count for it.
func (r *rounds) begin() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.round++
	return r.round
}

// now returns the present round, to which a new message belongs.
func (r *rounds) now() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.round
}

func (r *rounds) answered(id raft.ServerID, a answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.newest[id]; a.term < old.term || (a.term == old.term && a.round < old.round) {
		return
	}
	r.newest[id] = a
	r.wakeLocked()
}

// wake notifies all waiting callers.
func (r *rounds) wake() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wakeLocked()
}

func (r *rounds) wakeLocked() {
	close(r.news)
	r.news = make(chan struct{})
}

// answers returns the newest answer of each peer, and a channel that is closed when there are newer
// ones.
func (r *rounds) answers() (map[raft.ServerID]answer, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.newest), r.news
}

// isAnswering reports whether a peer has answered within a time. If not, it waits that long for an
// answer, because the term may have just begun.
func (r *rounds) isAnswering(ctx context.Context, id raft.ServerID, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		answers, news := r.answers()
		if time.Since(answers[id].at) < within {
			return true
		}
		select {
		case <-news:
		case <-ctx.Done():
			return false
		}
	}
}
