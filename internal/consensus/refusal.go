package consensus

import (
	"errors"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// refusedRetry is the pause before entries that a peer refused are sent to it again.
	refusedRetry = time.Second
	// pipelineWait limits how long a message waits for room in the pipeline. After a refused message
	// Raft reads no more answers, but it may send another message. Without the limit this message
	// would block forever, and the peer would get no entries until another node leads.
	pipelineWait = 2 * time.Second
	// maxAnswer limits the size of an answer.
	maxAnswer = 1 << 20
)

var errSilent = errors.New("this node gave up the leadership, so that another node can lead")

// isRefusal reports whether a peer cannot accept the entries of this leader.
func isRefusal(err error) bool {
	return err != nil && strings.Contains(err.Error(), errUnreadable.Error())
}

// refusedBy records that a peer refuses this leader's entries, and waits before the next attempt.
// It returns false if this node no longer leads.
func (t *transport) refusedBy(id raft.ServerID) (leads bool) {
	t.mu.Lock()
	t.refusing[id] = true
	refusing, deposed := maps.Clone(t.refusing), t.deposed
	t.mu.Unlock()
	t.stuck(refusing)
	select {
	case <-time.After(refusedRetry):
		return !t.isSilent()
	case <-deposed:
		return false
	}
}

func (t *transport) accepted(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.refusing, id)
}

// silence lets another node become the leader. For the given time this node sends neither
// heartbeats nor requests for votes. Zero ends the silence.
func (t *transport) silence(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.silent = time.Now().Add(d)
}

func (t *transport) isSilent() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.silent)
}

// RequestVote implements raft.Transport.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) error {
	if t.isSilent() {
		return errSilent
	}
	err := t.NetworkTransport.RequestVote(id, target, args, resp)
	return errors.Join(err, knowledge{term: args.Term}.checkTerm(resp.Term))
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	if t.isSilent() {
		return errSilent
	}
	err := t.NetworkTransport.RequestPreVote(id, target, args, resp)
	return errors.Join(err, knowledge{term: args.Term}.checkTerm(resp.Term))
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	return pipeline{p, t}, err
}

type pipeline struct {
	raft.AppendPipeline
	t *transport
}

// AppendEntries implements raft.AppendPipeline.
func (p pipeline) AppendEntries(args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.t.isSilent() {
		return nil, errSilent
	}
	late := time.AfterFunc(pipelineWait, func() { _ = p.Close() })
	defer late.Stop()
	return p.AppendPipeline.AppendEntries(args, resp)
}

// outbound is the stream for the transport of the library. It accepts no connections, because the
// server does.
type outbound struct {
	*stream
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (o *outbound) Accept() (net.Conn, error) {
	<-o.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (o *outbound) Close() error {
	o.once.Do(func() { close(o.closed) })
	return o.stream.Close()
}

// Dial implements raft.StreamLayer.
func (o *outbound) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	c, err := o.stream.Dial(to, timeout)
	if err != nil {
		return nil, err
	}
	return &answers{Conn: c}, nil
}

// answers is a connection that limits how much is received since the last message was sent.
type answers struct {
	net.Conn
	received atomic.Int64
}

// Write implements net.Conn.
func (a *answers) Write(b []byte) (int, error) {
	a.received.Store(0)
	return a.Conn.Write(b)
}

// Read implements net.Conn.
func (a *answers) Read(b []byte) (int, error) {
	n, err := a.Conn.Read(b)
	if a.received.Add(int64(n)) > maxAnswer {
		return 0, errTooLarge
	}
	return n, err
}
