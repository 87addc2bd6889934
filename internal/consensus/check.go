package consensus

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/ledger"
)

const (
	// maxCommand limits one command, so that a message with the maximum number of commands can be
	// received.
	maxCommand = 1 << 20
	// maxConfiguration limits the size of the list of nodes.
	maxConfiguration = 64 << 10
	// lastTerms is the start of a range of terms that elections never reach. A node accepts such a
	// term only if its own term is near. Otherwise a forged term could reach the highest number. The
	// next number is 0, so no node could ever be elected again.
	lastTerms = 1 << 63
	// termJump is how much higher than the present term an unconfirmed term may be.
	termJump = 1 << 20
)

var (
	// errUnreadable is part of the answer to entries that this node cannot accept. Leaders look for
	// this text, see [transport.refusedBy].
	errUnreadable = errors.New("log entry cannot be accepted")
	errNewer      = errors.New("written by a newer version of Remora: upgrade this node")
)

// knowledge is the state of a node when a message arrives. Messages are checked against it.
type knowledge struct {
	self    raft.ServerID
	term    uint64
	leader  raft.ServerID // in this term; empty: unknown
	last    uint64        // index of the newest entry in the log
	commit  uint64
	members members // in the newest committed configuration
	peers   members // in the configuration file
	// stored returns the term of an entry in the log. It returns false if there is no such entry.
	stored func(index uint64) (term uint64, ok bool)
	decode func([]byte) (ledger.Command, error)
}

type members map[raft.ServerID]raft.ServerSuffrage

func membersOf(c raft.Configuration) members {
	m := members{}
	for _, s := range c.Servers {
		m[s.ID] = s.Suffrage
	}
	return m
}

// checkSender refuses messages of nodes that do not belong to the fleet.
func (k knowledge) checkSender(h raft.RPCHeader) error {
	id := raft.ServerID(h.ID)
	_, member := k.members[id]
	_, peer := k.peers[id]
	if id == k.self || !member && !peer {
		return fmt.Errorf(
			"the sender has the name %q, which no other node of this fleet has: check `nodes` in the configuration files",
			clip(h.ID))
	}
	return nil
}

// checkTerm refuses terms that would prevent all further elections.
func (k knowledge) checkTerm(term uint64) error {
	if term >= lastTerms && term > k.term && term-k.term > termJump {
		return fmt.Errorf("term %d is impossible after term %d", term, k.term)
	}
	return nil
}

// checkLeader refuses a second leader in a term. Raft would follow it.
func (k knowledge) checkLeader(id []byte, term uint64) error {
	if term == k.term && k.leader != "" && k.leader != raft.ServerID(id) {
		return fmt.Errorf("%q sends as the leader of term %d, which is %q", clip(id), term, k.leader)
	}
	return nil
}

// checkEntries checks the entries of a leader. With [errUnreadable] it returns how many can be
// accepted before the first that cannot.
func (k knowledge) checkEntries(req *raft.AppendEntriesRequest) (readable int, err error) {
	index, term := req.PrevLogEntry, req.PrevLogTerm
	if (index == 0) != (term == 0) || term > req.Term {
		return 0, fmt.Errorf("previous entry %d of term %d is impossible in term %d", index, term, req.Term)
	}
	for i, e := range req.Entries {
		index++
		switch {
		case e == nil:
			return 0, fmt.Errorf("entry %d is missing", index)
		case e.Index != index || e.Term < max(term, 1) || e.Term > req.Term:
			return 0, fmt.Errorf("entry %d of term %d cannot follow entry %d of term %d in term %d", e.Index, e.Term, index-1,
				term, req.Term)
		}
		term = e.Term
		if stored, ok := k.stored(index); ok && index <= k.commit && stored != term {
			return 0, fmt.Errorf("entry %d of term %d would replace a committed one of term %d", index, term, stored)
		} else if ok && stored == term {
			continue // Raft skips it
		}
		if err := k.checkEntry(e); err != nil {
			return i, fmt.Errorf("%w: entry %d: %w", errUnreadable, index, err)
		}
	}
	return len(req.Entries), nil
}

func (k knowledge) checkEntry(e *raft.Log) error {
	switch e.Type {
	case raft.LogCommand:
		_, err := k.decode(e.Data)
		return newerOrDamaged(e.Data, err)
	case raft.LogConfiguration:
		return k.checkMembers(e.Data)
	case raft.LogNoop, raft.LogBarrier:
	default:
		return fmt.Errorf("%w: type %d is unknown", errNewer, e.Type)
	}
	return nil
}

// newerOrDamaged returns why a JSON document could not be decoded; nil: it could.
func newerOrDamaged(data []byte, err error) error {
	switch {
	case err == nil:
		return nil
	case json.Valid(data):
		return fmt.Errorf("%w: %w", errNewer, err)
	default:
		return fmt.Errorf("damaged: %w", err)
	}
}

// checkMembers refuses a configuration with other members, because Remora never changes them. A
// node without a log may receive one with fewer members than its configuration file has.
func (k knowledge) checkMembers(data []byte) error {
	conf, err := decodeConfiguration(data)
	if err != nil {
		return err
	}
	got := membersOf(conf)
	if maps.Equal(got, k.members) {
		return nil
	}
	_, self := got[k.self]
	ok := self && k.last <= 1 && len(got) == len(conf.Servers)
	for id, suffrage := range got {
		peer, known := k.peers[id]
		ok = ok && known && peer == suffrage
	}
	if !ok {
		return fmt.Errorf("it changes the members of the fleet from %v to %v", k.members, got)
	}
	return nil
}

// decodeConfiguration calls Raft's function, but returns an error instead of a panic.
func decodeConfiguration(data []byte) (c raft.Configuration, err error) {
	if len(data) > maxConfiguration {
		return c, fmt.Errorf("decode a configuration of %d bytes: %w", len(data), errTooLarge)
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	return raft.DecodeConfiguration(data), nil
}

// checkSnapshot checks the metadata and the content of a snapshot.
func (k knowledge) checkSnapshot(req *raft.InstallSnapshotRequest, state []byte) error {
	switch {
	case req.SnapshotVersion != raft.SnapshotVersionMax:
		return fmt.Errorf("snapshot of raft's format %d, this node reads format %d", req.SnapshotVersion,
			raft.SnapshotVersionMax)
	case req.LastLogTerm == 0 || req.LastLogTerm > req.Term || req.ConfigurationIndex > req.LastLogIndex:
		return fmt.Errorf("snapshot of entry %d, term %d, is impossible in term %d", req.LastLogIndex,
			req.LastLogTerm, req.Term)
	case req.LastLogIndex < k.commit:
		return fmt.Errorf("snapshot of entry %d is older than the committed entry %d", req.LastLogIndex, k.commit)
	}
	if err := k.checkMembers(req.Configuration); err != nil {
		return fmt.Errorf("snapshot of entry %d: %w", req.LastLogIndex, err)
	}
	s, err := ledger.Decode(bytes.NewReader(state))
	switch {
	case err != nil:
		return fmt.Errorf("%w: snapshot of entry %d: %w", errUnreadable, req.LastLogIndex, newerOrDamaged(state, err))
	case s.Index > req.LastLogIndex:
		return fmt.Errorf("snapshot of entry %d contains the state of entry %d", req.LastLogIndex, s.Index)
	}
	return nil
}
