package consensus

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// NewID returns a random ID for a node. Raft uses it instead of the name, because a node that has
// lost its disk has forgotten its votes, and must not pass for the same member.
func NewID(name string) string { return name + "/" + strings.ToLower(rand.Text()[:12]) }

// NameOf returns the name of the node with an ID.
func NameOf(id string) string {
	name, _, _ := strings.Cut(id, "/")
	return name
}

// Peer is a member of Raft.
type Peer struct {
	ID       string
	Addr     string // host:port for Raft messages
	NonVoter bool   // it replicates the state, but neither votes nor leads
	// AnsweredAt is when it last accepted a message of this node as its leader; zero: never.
	AnsweredAt time.Time
}

// address returns the address that Raft stores. It contains the ID, so that a connection reaches
// only this member, and so that an old and a new member can have the same host and port.
func address(id, hostPort string) raft.ServerAddress { return raft.ServerAddress(id + "@" + hostPort) }

func splitAddress(a raft.ServerAddress) (id, hostPort string) {
	id, hostPort, _ = strings.Cut(string(a), "@")
	return id, hostPort
}

func configurationOf(peers []Peer) (conf raft.Configuration) {
	for _, p := range peers {
		s := raft.Server{ID: raft.ServerID(p.ID), Address: address(p.ID, p.Addr)}
		if p.NonVoter {
			s.Suffrage = raft.Nonvoter
		}
		conf.Servers = append(conf.Servers, s)
	}
	return conf
}

// ID returns the ID of this node.
func (n *Node) ID() string { return n.cfg.ID }

// Peers returns the members in this node's newest configuration; nil if it belongs to no fleet yet.
func (n *Node) Peers() (peers []Peer) {
	answers, _ := n.trans.rounds.answers()
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		_, hostPort := splitAddress(s.Address)
		peers = append(peers, Peer{ID: string(s.ID), Addr: hostPort, NonVoter: s.Suffrage != raft.Voter,
			AnsweredAt: answers[s.ID].at})
	}
	return peers
}

// Found starts a new fleet with these members, which must all be empty. Only one of them calls it.
// It has no effect on a node that has a log.
func (n *Node) Found(ctx context.Context, peers []Peer) error {
	_, err := ask(ctx, n, func() raft.Future { return n.raft.BootstrapCluster(configurationOf(peers)) })
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("start a new fleet: %w", err)
	}
	return nil
}

// SetPeer adds a member, gives it a vote or changes its address. It never takes a vote away. Only
// the leader can do this.
func (n *Node) SetPeer(ctx context.Context, p Peer) error {
	add := n.raft.AddVoter
	if p.NonVoter {
		add = n.raft.AddNonvoter
	}
	_, err := ask(ctx, n, func() raft.Future { return add(raft.ServerID(p.ID), address(p.ID, p.Addr), 0, wait(ctx)) })
	return n.leaderError("change member "+p.ID, err)
}

// RemovePeer removes a member. Only the leader can do this.
func (n *Node) RemovePeer(ctx context.Context, id string) error {
	_, err := ask(ctx, n, func() raft.Future { return n.raft.RemoveServer(raft.ServerID(id), 0, wait(ctx)) })
	return n.leaderError("remove member "+id, err)
}

// Relocate makes this node connect to a member at another address than that in Raft's
// configuration.
func (n *Node) Relocate(id, hostPort string) { n.trans.book.moved.Store(id, hostPort) }

// Withdraw makes this node send no more requests for votes and no entries, so that it cannot lead.
func (n *Node) Withdraw() { n.trans.silence(100 * 365 * 24 * time.Hour) }
