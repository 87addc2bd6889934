package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// transport is Raft's transport over a stream. If a peer is unreachable, its entries wait until a
// heartbeat reaches it.
//
// Raft itself would send them again after a pause that increases up to ten seconds. So a returning
// follower could receive heartbeats, but no entries, for that long. If another node failed in this
// time, nothing could be committed although a majority is alive.
type transport struct {
	*raft.NetworkTransport
	rounds *rounds
	clock  func() time.Duration
	book   *addressBook
	inbox  *inbox

	mu      sync.Mutex
	leading bool                            // this node leads
	beats   map[raft.ServerID]chan struct{} // closed at the next heartbeat that the peer answers
	silent  time.Time                       // until then this node neither leads nor is a candidate
}

func newTransport(cfg Config, s *stream) *transport {
	t := &transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:  s,
			MaxPool: 3,
			Timeout: cfg.IOTimeout,
			Logger:  hclogger(cfg.Log),
		}),
		rounds: newRounds(),
		clock:  cfg.Clock,
		book:   &s.book,
		beats:  map[raft.ServerID]chan struct{}{},
	}
	t.inbox = newInbox(t.NetworkTransport.Consumer())
	t.TimeoutScale = 64 << 10 // a snapshot gets IOTimeout for each part of this size
	return t
}

// AppendEntries implements raft.Transport. Raft sends heartbeats separately and without long
// pauses. A successful one ends the wait of the entries.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if t.isSilent() {
		return errSilent
	}
	beat, round, sent := t.nextBeat(id), t.rounds.now(), t.clock()
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	if err == nil && resp.Success && resp.Term == args.Term {
		t.rounds.answered(id, answer{term: args.Term, round: round, sent: sent, at: time.Now()})
	}
	switch heartbeat := isHeartbeat(args); {
	case heartbeat && err == nil:
		t.reached(id)
	case !heartbeat && err != nil:
		<-beat
	}
	return err
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.inbox.requests }

// SetHeartbeatHandler implements raft.Transport.
func (t *transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(heartbeat raft.RPC) { t.inbox.deliverHeartbeat(heartbeat, handle) })
}

// Close implements raft.WithClose.
func (t *transport) Close() error {
	t.inbox.close()
	return t.NetworkTransport.Close()
}

// isHeartbeat recognises heartbeats in the same way as Raft.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	hasNoPosition := a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && a.LeaderCommitIndex == 0
	return a.Term != 0 && len(a.Entries) == 0 && hasNoPosition
}

// closedChannel is a closed channel, for callers that must not wait.
var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (t *transport) nextBeat(id raft.ServerID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leading {
		return closedChannel
	}
	if t.beats[id] == nil {
		t.beats[id] = make(chan struct{})
	}
	return t.beats[id]
}

func (t *transport) reached(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if beat := t.beats[id]; beat != nil {
		close(beat)
		delete(t.beats, id)
	}
}

// setLeading sets whether this node leads. Only a leader sends heartbeats, so on other nodes
// entries must not wait for one.
func (t *transport) setLeading(leading bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leading = leading
	t.rounds.wake()
	for id, beat := range t.beats {
		close(beat)
		delete(t.beats, id)
	}
}

var errSilent = errors.New("this node stepped down so that another node can become the leader")

// silence lets another node become the leader. For the given time this node sends neither
// heartbeats nor requests for votes.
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
	return t.NetworkTransport.RequestVote(id, target, args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	if t.isSilent() {
		return errSilent
	}
	return t.NetworkTransport.RequestPreVote(id, target, args, resp)
}

// AppendEntriesPipeline implements raft.Transport.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	return pipeline{p, t}, err
}

// pipelineWait limits how long a message waits for room in the pipeline. After a refused message
// Raft reads no more answers, but it may send another message. Without the limit this message would
// block forever, and the peer would get no entries until another node leads.
const pipelineWait = 2 * time.Second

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

// addressBook returns the newest known address of a member. That in the log may be outdated.
type addressBook struct {
	moved sync.Map // host:port by ID
}

// locate returns the address at which to reach a member.
func (b *addressBook) locate(id, hostPort string) string {
	if moved, ok := b.moved.Load(id); ok {
		return moved.(string)
	}
	return hostPort
}
