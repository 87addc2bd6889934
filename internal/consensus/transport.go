package consensus

import (
	"fmt"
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
	*raft.NetworkTransport // sends messages; server receives them
	*server

	rounds *rounds
	// stuck is called when a peer refuses entries.
	stuck func(refusing map[raft.ServerID]bool)

	mu       sync.Mutex
	leading  bool                            // this node leads
	beats    map[raft.ServerID]chan struct{} // closed at the next heartbeat that the peer answers
	refusing map[raft.ServerID]bool          // peers that cannot accept this leader's entries
	deposed  chan struct{}                   // closed when this node no longer leads
	silent   time.Time                       // until then this node neither leads nor is a candidate
}

func newTransport(cfg Config, s *stream) *transport {
	t := &transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:                &outbound{stream: s, closed: make(chan struct{})},
			MaxPool:               3,
			Timeout:               cfg.IOTimeout,
			Logger:                hclogger(cfg.Log),
			ServerAddressProvider: addressBook(cfg.Peers),
		}),
		server:   newServer(cfg, s),
		rounds:   newRounds(),
		stuck:    func(map[raft.ServerID]bool) {},
		beats:    map[raft.ServerID]chan struct{}{},
		refusing: map[raft.ServerID]bool{},
		deposed:  closedChannel,
	}
	t.TimeoutScale = step // the receiver requires this rate
	return t
}

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.requests }

// SetHeartbeatHandler implements raft.Transport.
func (t *transport) SetHeartbeatHandler(handle func(raft.RPC)) { t.heartbeat = handle }

// Close implements raft.WithClose.
func (t *transport) Close() error {
	t.close()
	return t.NetworkTransport.Close()
}

// AppendEntries implements raft.Transport. Raft sends heartbeats separately and without long
// pauses. A successful one ends the wait of the entries.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if t.isSilent() {
		return errSilent
	}
	beat, round := t.nextBeat(id), t.rounds.now()
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	for ; isRefusal(err) && t.refusedBy(id); err = t.NetworkTransport.AppendEntries(id, target, args, resp) {
	}
	if err == nil && resp.Success && resp.Term == args.Term {
		t.rounds.answered(id, answer{term: args.Term, round: round})
	}
	switch heartbeat := isHeartbeat(args); {
	case heartbeat && err == nil:
		t.reached(id)
	case !heartbeat && err != nil:
		<-beat
	case !heartbeat:
		t.accepted(id)
	}
	return err
}

// isHeartbeat recognises heartbeats in the same way as Raft.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term != 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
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
	if t.deposed != nil && t.deposed != closedChannel {
		close(t.deposed)
	}
	if t.deposed = closedChannel; leading {
		t.deposed = make(chan struct{})
	}
	clear(t.refusing)
	t.rounds.wake()
	for id, beat := range t.beats {
		close(beat)
		delete(t.beats, id)
	}
}

// addressBook returns the configured address of a node. The address in the log may be outdated.
type addressBook []Peer

// ServerAddr implements raft.ServerAddressProvider.
func (b addressBook) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	for _, p := range b {
		if p.Name == string(id) {
			return raft.ServerAddress(p.Addr), nil
		}
	}
	return "", fmt.Errorf("node %q is not configured", id)
}
