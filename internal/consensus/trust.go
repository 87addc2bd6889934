package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// silentFor is how long a node that cannot lead leaves the leadership to others, in election times.
const silentFor = 20

// position returns the answer to a node that asks for the present term.
func (n *Node) position() *raft.AppendEntriesResponse {
	return &raft.AppendEntriesResponse{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.cfg.Name),
			Addr: []byte(n.cfg.Advertise)},
		Term: n.raft.CurrentTerm(), LastLog: n.raft.LastIndex(),
	}
}

func (n *Node) knowledge() knowledge {
	k := knowledge{
		self: raft.ServerID(n.cfg.Name), term: n.raft.CurrentTerm(), last: n.raft.LastIndex(), commit: n.raft.CommitIndex(),
		members: membersOf(n.raft.GetConfiguration().Configuration()), peers: membersOf(n.cfg.servers()),
		decode: n.cfg.decode,
	}
	if _, leader := n.raft.LeaderWithID(); n.raft.CurrentTerm() == k.term {
		k.leader = leader
	}
	k.stored = func(index uint64) (uint64, bool) {
		var l raft.Log
		ok := index <= k.last && n.stores.Logs.GetLog(index, &l) == nil
		return l.Term, ok
	}
	return k
}

// check returns why a message of another node is refused. It removes entries that this node cannot
// accept.
func (n *Node) check(cmd any, state []byte) error {
	k := n.knowledge()
	if h, ok := cmd.(raft.WithRPCHeader); ok {
		if err := k.checkSender(h.GetRPCHeader()); err != nil {
			return err
		}
	}
	switch req := cmd.(type) {
	case *raft.AppendEntriesRequest:
		return n.checkAppend(k, req)
	case *raft.RequestVoteRequest:
		// Raft itself refuses to vote while there is a leader, except after a transfer of the leadership.
		// So such a request needs no confirmation, which would delay elections.
		if time.Now().UnixNano() < n.takeoverUntil.Load() || !req.LeadershipTransfer && req.Term <= k.term+termJump {
			return k.checkTerm(req.Term)
		}
		return n.confirm(k, req.ID, req.Term, 0)
	case *raft.InstallSnapshotRequest:
		if err := errors.Join(k.checkLeader(req.ID, req.Term), n.confirm(k, req.ID, req.Term, req.LastLogIndex)); err != nil {
			return err
		}
		err := k.checkSnapshot(req, state)
		if err == nil || errors.Is(err, errUnreadable) {
			n.lags(err)
		}
		return err
	case *raft.TimeoutNowRequest:
		if leader, known := n.Leader(); known && leader != string(req.ID) {
			return fmt.Errorf("%q asks this node to take over, but %s leads", clip(req.ID), leader)
		}
	}
	return nil
}

func (n *Node) checkAppend(k knowledge, req *raft.AppendEntriesRequest) error {
	if err := errors.Join(k.checkLeader(req.ID, req.Term), n.confirm(k, req.ID, req.Term, 0)); err != nil {
		return err
	}
	if req.Term >= k.term && n.trans.isSilent() {
		n.trans.silence(0) // another node leads
	}
	readable, err := k.checkEntries(req)
	if !isHeartbeat(req) && (err == nil || errors.Is(err, errUnreadable)) {
		n.lags(err)
	}
	req.Entries = req.Entries[:readable]
	return err
}

// confirm asks the sender of a message, at its configured address, whether it knows the term and
// has the entry. Otherwise a forged message with a high term could depose the leader, or prevent
// all elections.
func (n *Node) confirm(k knowledge, sender []byte, term, index uint64) error {
	if err := k.checkTerm(term); err != nil {
		return err
	}
	switch {
	case term <= k.term && index == 0:
		return nil
	case n.stores.blocked():
		return n.stores.trouble() // Raft would wait for the disk with this message, too
	}
	answered := make(chan *raft.AppendEntriesResponse, 1)
	go func() {
		var resp raft.AppendEntriesResponse
		req := &raft.AppendEntriesRequest{RPCHeader: n.position().RPCHeader, PrevLogEntry: 1}
		id := raft.ServerID(sender)
		if n.trans.NetworkTransport.AppendEntries(id, n.addressOf(id), req, &resp) == nil {
			answered <- &resp
		}
		close(answered)
	}()
	late := time.NewTimer(n.cfg.Heartbeat / 4)
	defer late.Stop()
	select {
	case resp := <-answered:
		if resp != nil && (resp.Term < term || resp.LastLog < index) {
			return fmt.Errorf("%q does not confirm term %d and entry %d: it is in term %d, with entry %d", clip(sender), term,
				index, resp.Term, resp.LastLog)
		} else if resp != nil {
			return nil
		}
	case <-late.C:
	}
	// A node that cannot be reached may still reach this one, and lead.
	if term > k.term+termJump {
		return fmt.Errorf("%q cannot be asked about term %d, this node is in term %d", clip(sender), term, k.term)
	}
	return nil
}

func (n *Node) addressOf(id raft.ServerID) raft.ServerAddress {
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.ID == id {
			return s.Address
		}
	}
	return ""
}

// lags records why this node cannot follow the leader; nil: it can.
func (n *Node) lags(err error) {
	if err == nil {
		if n.lagging.Swap(nil) != nil {
			n.cfg.Log.Info("following the leader again")
		}
		return
	}
	text := err.Error()
	if old := n.lagging.Swap(&text); old == nil || *old != text {
		n.cfg.Log.Error("cannot follow the leader", "error", text)
	}
}

// stuck resigns the leadership if so many nodes refuse this leader's entries that nothing can be
// committed.
func (n *Node) stuck(refusing map[raft.ServerID]bool) {
	voters, accept := 0, 0
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
			if !refusing[s.ID] {
				accept++
			}
		}
	}
	if accept <= voters/2 && n.IsLeader() {
		n.cfg.Log.Error("leadership resigned", "error",
			"most nodes cannot accept the entries of this one: run the same version on all nodes")
		n.trans.silence(silentFor * n.cfg.Election)
	}
}

// handOver transfers the leadership from a node that cannot apply its log to one that can. Raft
// first sends the missing entries.
func (n *Node) handOver(ctx context.Context) {
	n.cfg.Log.Error("leadership resigned", "error", n.Halted())
	var others []raft.ServerID
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && string(s.ID) != n.cfg.Name {
			others = append(others, s.ID)
		}
	}
	//nolint:gosec // the order does not matter
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for _, id := range others {
		if n.TransferLeadership(ctx, string(id)) == nil || ctx.Err() != nil {
			return
		}
	}
	n.trans.silence(silentFor * n.cfg.Election)
}
