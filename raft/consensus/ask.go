package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// maxAsking limits the number of requests that wait for Raft. If thousands of clusters start at
	// once, at most this many commands are committed at a time.
	maxAsking = 512
	// enqueueWait is how long a request without a deadline tries to reach Raft.
	enqueueWait = 10 * time.Second
	// While more than manyCommands are open, further ones start together at each groupInterval. Every
	// node writes to its disk and copies the state once for a group.
	manyCommands, groupInterval = 3, 30 * time.Millisecond
	// announceWait limits one announcement. After this time CommitTimeout has sent it anyway.
	announceWait = 100 * time.Millisecond
)

// Apply sends a command through the log and returns the result of the ledger, which can be a
// refusal. Only the leader can do this. On other nodes Apply returns [ErrNotLeader] and does
// nothing. After [ErrAmbiguous], send the same command to the new leader.
func (n *Node) Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	what := "apply " + cmd.ID
	data, err := cmd.Encode()
	if err != nil {
		return ledger.Result{}, fmt.Errorf("%s: %w", what, err)
	}
	if n.applying.Add(1) > manyCommands {
		async.Sleep(ctx, groupInterval-time.Duration(time.Now().UnixNano())%groupInterval)
	}
	future, err := ask(ctx, n, func() raft.ApplyFuture { return n.raft.Apply(data, wait(ctx)) })
	others := n.applying.Add(-1)
	switch {
	case notStarted(err):
		return ledger.Result{}, fmt.Errorf("%s: %w", what, n.notLeader())
	case err != nil:
		return ledger.Result{}, fmt.Errorf("%s: %w: %w", what, ErrAmbiguous, err)
	}
	switch answer := future.Response().(type) {
	case ledger.Result:
		if others < manyCommands { // otherwise a later command does that
			n.announceCommits()
		}
		return answer, nil
	case error:
		return ledger.Result{}, fmt.Errorf("%s: %w", what, answer)
	default:
		return ledger.Result{}, fmt.Errorf("%s: raft answered %T", what, answer)
	}
}

// announceCommits tells the followers immediately what is committed. Raft would send this with the
// next entry, or after CommitTimeout. So announceCommits adds an entry. One entry announces all
// commits before it.
func (n *Node) announceCommits() {
	if n.announcements.Add(1) > 1 {
		return // the running announcement also handles this request
	}
	sent := n.send(func() {
		for more := true; more; {
			asked := n.announcements.Load()
			n.raft.Barrier(announceWait)
			more = !n.announcements.CompareAndSwap(asked, 0)
		}
	})
	if !sent {
		n.announcements.Store(0)
	}
}

// send adds an entry whose result nobody needs. It does nothing while Raft is busy.
func (n *Node) send(request func()) bool {
	select {
	case n.asking <- struct{}{}:
	default:
		return false
	}
	go func() {
		defer func() { <-n.asking }()
		request()
	}()
	return true
}

// Barrier waits until everything committed so far has been applied here. Only the leader can do
// that.
func (n *Node) Barrier(ctx context.Context) error {
	_, err := ask(ctx, n, func() raft.Future { return n.raft.Barrier(wait(ctx)) })
	return n.leaderError("barrier", err)
}

// TransferLeadership transfers the leadership to the voter with an ID, or with an empty `to` to the
// most up-to-date one.
//
// It refuses a voter that does not answer. Raft commits nothing during a transfer, and its second
// attempt with such a voter does not end before that voter returns.
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	what := "transfer leadership"
	transfer := n.raft.LeadershipTransfer
	if to != "" {
		what += " to " + NameOf(to)
		peers := n.Peers()
		i := slices.IndexFunc(peers, func(p Peer) bool { return p.ID == to && !p.NonVoter })
		if i < 0 {
			return fmt.Errorf("cannot %s: that node is not a voter", what)
		}
		if n.raft.State() == raft.Leader && !n.trans.rounds.isAnswering(ctx, raft.ServerID(to), n.cfg.Election) {
			return fmt.Errorf("cannot %s: that node does not respond", what)
		}
		transfer = func() raft.Future {
			return n.raft.LeadershipTransferToServer(raft.ServerID(to), address(to, peers[i].Addr))
		}
	}
	_, err := ask(ctx, n, transfer)
	return n.leaderError(what, err)
}

// ask waits for the answer of Raft, for ctx, or for the end of the node. Raft may hang with its
// disk, and does not support contexts. So each answer is awaited in its own goroutine, which may
// continue after ctx; there are at most maxAsking.
func ask[F raft.Future](ctx context.Context, n *Node, request func() F) (F, error) {
	var none F
	if err := ctx.Err(); err != nil {
		return none, err
	}
	select {
	case n.asking <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("%d requests are already waiting for Raft: %w", maxAsking, ctx.Err())
	case <-n.own:
		return none, ErrClosed
	}
	type answer struct {
		future F
		err    error
	}
	answers := make(chan answer, 1)
	go func() {
		defer func() { <-n.asking }()
		f := request()
		answers <- answer{f, f.Error()}
	}()
	select {
	case a := <-answers:
		if errors.Is(a.err, raft.ErrEnqueueTimeout) { // Raft's error for an expired deadline
			return none, fmt.Errorf("%w: %w", a.err, context.DeadlineExceeded)
		}
		if errors.Is(a.err, raft.ErrRaftShutdown) { // this answer can come before the end of the node
			return none, ErrClosed
		}
		return a.future, a.err
	case <-ctx.Done():
		return none, ctx.Err()
	case <-n.own:
		return none, ErrClosed
	}
}

// wait returns how long Raft may take to accept a request.
func wait(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), time.Nanosecond) // 0 would mean no limit
	}
	return enqueueWait
}

// leaderError adds the leader to errors that say that this node does not lead.
func (n *Node) leaderError(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case notStarted(err), errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("%s: %w", what, n.notLeader())
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

func (n *Node) notLeader() error {
	name, _ := n.Leader()
	if name == n.cfg.Name { // this node is transferring the leadership, or has just lost it
		name = ""
	}
	return &NotLeaderError{Leader: name}
}
