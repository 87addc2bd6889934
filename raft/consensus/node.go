package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// snapshotRetry is the pause before a snapshot that could not be made is tried again.
const snapshotRetry = time.Second

// Node is a running Raft node with its ledger.
type Node struct {
	cfg     Config
	raft    *raft.Raft
	machine *machine
	stream  *stream
	trans   *transport
	stores  *openedStores
	stored  func() *machine // see [Node.LastKnown]
	terms   chan Term
	// storedCommands are the indexes of the commands that `stored` applies, in order.
	storedCommands []uint64
	// asking limits the number of requests that wait for Raft, see [Node.ask].
	asking        chan struct{}
	applying      atomic.Int32 // open calls of Apply
	announcements atomic.Int64 // requested announcements that are not sent yet, see [Node.announceCommits]

	stop     func()        // ends the node's own goroutines
	own      chan struct{} // closed when these goroutines have ended
	closing  sync.Once
	closed   chan struct{} // closed when everything has ended, after closeErr is set
	closeErr error
}

// Start runs a node. An empty one waits until [Node.Found] is called or a leader adds it. Others
// continue where they stopped. After an error nothing keeps running or locked.
func Start(cfg Config) (n *Node, err error) {
	cfg = cfg.Defaults()
	if cfg.Dir != "" {
		if err := checkFinished(cfg.Dir, cfg.Name); err != nil {
			return nil, err
		}
	}
	stores, err := openStores(&cfg)
	if err != nil {
		return nil, err
	}
	n = &Node{
		cfg: cfg, machine: newMachine(cfg.decode), terms: make(chan Term), asking: make(chan struct{}, maxAsking),
		own: make(chan struct{}), closed: make(chan struct{}), stores: stores,
	}
	n.machine.log = cfg.Log
	n.stream, err = listen(cfg)
	if err != nil {
		return nil, errors.Join(err, n.stores.close())
	}
	n.trans = newTransport(cfg, n.stream)
	notify := make(chan bool, 8)
	if err := n.startRaft(notify); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.stores.close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.stop = cancel
	go n.followLeadership(ctx, notify)
	n.stores.run(func() { n.closing.Do(func() { go n.shutdown() }) }, n.replaceSnapshot)
	return n, nil
}

func (n *Node) startRaft(notify chan<- bool) error {
	conf, s := n.cfg.raft(notify), n.stores
	logs, _ := s.logsAfterSnapshot() // Raft reads them too, and reports the error
	err := guard(func() (err error) {
		n.raft, err = raft.NewRaft(conf, n.machine, s.Logs, s.Stable, s.Snapshots, n.trans)
		return err
	})
	switch trouble := s.trouble(); {
	case err == nil:
		n.trans.inbox.node.Store(n.raft)
		if next := n.raft.AppliedIndex() + 1; len(logs) == 0 || next < logs[0].Index {
			logs, _ = s.logsFrom(next) // Raft loads an older snapshot if the newest one is damaged
		}
		n.stored, n.storedCommands = n.replayLater(logs), commandIndexes(logs)
		return nil
	case trouble != nil:
		return fmt.Errorf("cannot start Raft: %w", trouble)
	case errors.Is(err, ErrDamagedDir): // Raft panics if an entry between snapshot and log is missing
		return fmt.Errorf("cannot start Raft: %w", &FileError{Path: n.cfg.Dir, Err: err})
	default:
		// Raft reports only that it could read no snapshot. The machine knows the reason.
		return fmt.Errorf("cannot start Raft: %w", errors.Join(err, n.machine.halted()))
	}
}

// replaceSnapshot creates a new snapshot because the old one cannot be read.
func (n *Node) replaceSnapshot() {
	n.send(func() {
		for n.raft.Snapshot().Error() != nil {
			select {
			case <-time.After(snapshotRetry):
			case <-n.own:
				return
			}
		}
	})
}

// State is the newest state of this node, which may be behind the leader's. It never changes; call
// State again for a newer one.
func (n *Node) State() *ledger.State { return n.machine.current.Load().state }

// Watch returns the newest state and a channel that is closed when there is a newer one. Any number
// of callers may watch; intermediate states are not queued.
func (n *Node) Watch() (*ledger.State, <-chan struct{}) {
	v := n.machine.current.Load()
	return v.state, v.superseded
}

// Halted returns an [ErrHalted] if the node has received something that it cannot read, otherwise
// nil.
func (n *Node) Halted() error { return n.machine.halted() }

// Leader returns the name of the leader that this node knows.
func (n *Node) Leader() (name string, ok bool) {
	_, id := n.raft.LeaderWithID()
	return NameOf(string(id)), id != ""
}

// IsLeader reports whether this node considers itself the leader. That may be wrong, see
// [Node.Verify].
func (n *Node) IsLeader() bool { return n.raft.State() == raft.Leader }

// Close stops the node and waits for its end or for ctx. In either case the node is disconnected
// from the others and no longer leads. To continue waiting, call Close again.
func (n *Node) Close(ctx context.Context) error {
	n.closing.Do(func() { go n.shutdown() })
	select {
	case <-n.closed:
		return n.closeErr
	case <-ctx.Done():
		return fmt.Errorf("gave up waiting for Raft to stop on node %s: %w", n.cfg.Name, ctx.Err())
	}
}

func (n *Node) shutdown() {
	defer close(n.closed)
	n.stop()
	n.stores.release()
	future := n.raft.Shutdown()
	// This also ends messages that Raft waits for.
	cut := n.trans.Close()
	err := future.Error()
	<-n.own
	n.closeErr = errors.Join(cut, err, n.stores.close())
}
