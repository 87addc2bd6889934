package greeter

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
)

// maxLearned limits the addresses that a node learns from others.
const maxLearned = 64

// Greeter finds the fleet of a voter. While the node has no leader, it greets all nodes that it
// knows of. So an empty node joins an existing fleet or starts a new one, a member reports a new
// address, and a removed node learns of its removal. The leader greets the voters that are silent.
type Greeter struct {
	Config *config.Config
	Raft   external.Consensus
	Greet  func(ctx context.Context, addr string, h peer.Hello) (peer.HelloReply, error)
	// IsLed reports whether a leader renews the lease of this node.
	IsLed   func() bool
	Leading func() *leader.Term
	// Changed is called when the addresses have changed. retire is called when the node must stop
	// routing writes because it was removed.
	Changed, Retire func()
	Log             *slog.Logger

	isCopy atomic.Bool // a copy must not replace its original later

	mu      sync.Mutex
	learned map[string]peer.Hello // what other nodes said about themselves, by ID
	leader  string                // host:port of the leader's API, according to another node
	// hasMetFleet is true if a node with a log was seen. Then this one never starts a fleet.
	hasMetFleet, isRetired bool
	notice                 string
}

func (g *Greeter) hello() peer.Hello {
	self := g.Config.Self()
	return peer.Hello{Name: g.Config.Node, ID: g.Raft.ID(), Raft: self.Raft, API: self.API, Format: ledger.Version,
		IsEmpty: len(g.Raft.Peers()) == 0, Fleet: g.Raft.State().Fleet}
}

// Run greets other nodes until ctx ends.
func (g *Greeter) Run(ctx context.Context) {
	// A fleet that has this node as a member greets it within this time, even if the file of this node
	// lists no other one.
	quietUntil := time.Now().Add(g.Config.Raft.ElectionTimeout.D())
	if len(g.Config.Nodes) == 1 {
		quietUntil = time.Now().Add(g.Config.Lease.TTL.D())
	}
	for ctx.Err() == nil {
		if g.isCopy.Load() {
			<-ctx.Done()
			return
		}
		self, pause := g.hello(), g.Config.Lease.TTL.D()/4
		if g.Raft.State().IsRetired(self.ID) {
			g.noteRetirement(false)
		}
		replies := g.greetAll(ctx, self)
		if self.IsEmpty {
			pause = g.Config.Raft.ElectionTimeout.D() / 3
			g.found(ctx, self, replies, time.Now().After(quietUntil))
		}
		async.Sleep(ctx, pause)
	}
}

// targets returns the addresses of the APIs that this node must greet now.
func (g *Greeter) targets(self peer.Hello) (addrs []string) {
	nodes := g.Raft.State().NodesWith(ledger.Voter, ledger.Joining, ledger.Absent)
	if t := g.Leading(); t != nil {
		g.setNotice("")
		for _, n := range nodes {
			if ns, _ := t.DescribeNode(&n); ns.Role == "silent" {
				addrs = append(addrs, n.API)
			}
		}
		return addrs
	}
	if _, hasLeader := g.Raft.Leader(); hasLeader && g.IsLed() {
		g.setNotice("")
		return nil
	}
	cfg := g.Config.Current()
	addrs = slices.Concat(cfg.Join, xslices.Map(nodes, func(n ledger.Node) string { return n.API }),
		xslices.Map(cfg.Nodes, func(n config.Node) string { return n.API }))
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, h := range g.learned {
		addrs = append(addrs, h.API)
	}
	addrs = slices.DeleteFunc(append(addrs, g.leader), func(a string) bool { return a == "" || a == self.API })
	return slices.Compact(slices.Sorted(slices.Values(addrs)))
}

// greetAll returns the answers by the name of the node.
func (g *Greeter) greetAll(ctx context.Context, self peer.Hello) map[string]peer.HelloReply {
	ctx, cancel := context.WithTimeout(ctx, g.Config.Lease.TTL.D()/4)
	defer cancel()
	addrs := g.targets(self)
	list := make([]peer.HelloReply, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			if reply, err := g.Greet(ctx, addr, self); err == nil {
				list[i] = reply
				g.NoteReply(reply)
			}
		})
	}
	asking.Wait()
	replies := map[string]peer.HelloReply{}
	for _, reply := range list {
		replies[reply.Name] = reply
	}
	return replies
}

// NoteReply learns from the answer of another node, and keeps a refusal as a notice.
func (g *Greeter) NoteReply(reply peer.HelloReply) {
	g.mu.Lock()
	g.leader = cmp.Or(reply.Leader, g.leader)
	g.mu.Unlock()
	switch g.learn(reply.Hello); {
	case reply.IsRetired:
		g.noteRetirement(reply.IsAwaited)
	case reply.Refused != "":
		g.setNotice(fmt.Sprintf("the leader (%s) refused to add this node: %s", reply.Name, reply.Refused))
	}
	if reply.IsCopy { // the original acknowledges epochs under this name, so no failover waits for this proxy
		g.Raft.Withdraw()
		g.Retire()
		g.isCopy.Store(true)
	}
}

// learn stores the addresses of another node.
func (g *Greeter) learn(h peer.Hello) {
	g.mu.Lock()
	g.hasMetFleet = g.hasMetFleet || !h.IsEmpty
	if g.learned == nil || len(g.learned) >= maxLearned {
		g.learned = map[string]peer.Hello{}
	}
	if err := ledger.CheckPeer(h.Name, h.Format); err != nil && g.learned[h.ID].Format != h.Format {
		g.Log.Error("incompatible sidecar", "error", err)
	}
	g.learned[h.ID] = h
	g.mu.Unlock()
	g.Raft.Relocate(h.ID, h.Raft)
	g.Changed()
}

// CommonFormat returns the newest format that this node and all that it has met support.
func (g *Greeter) CommonFormat() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	format := ledger.Version
	for _, h := range g.learned {
		format = min(format, h.Format)
	}
	return format
}

// noteRetirement makes a node stay out of the fleet. If the fleet still waits for its proxy, the
// servers can go on confirming its routes.
func (g *Greeter) noteRetirement(isAwaited bool) {
	g.Raft.Withdraw()
	if !isAwaited {
		g.Retire()
	}
	g.setNotice("this node is no longer a member of the fleet; stop the sidecar. To join again, run `remora node " +
		"reset` before you start the sidecar")
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isRetired = true
}

// found starts a new fleet if all nodes in the file are empty, and this one is the first by name.
// One node that does not answer may have the data of an existing fleet.
func (g *Greeter) found(ctx context.Context, self peer.Hello, replies map[string]peer.HelloReply, wasQuiet bool) {
	cfg := g.Config.Current()
	replies[self.Name] = peer.HelloReply{Hello: self}
	var peers []consensus.Peer
	var silent []string
	for _, n := range cfg.Nodes {
		if reply, ok := replies[n.Name]; ok {
			peers = append(peers, consensus.Peer{ID: reply.ID, Addr: reply.Raft})
		} else {
			silent = append(silent, n.Name)
		}
	}
	g.mu.Lock()
	hasMetFleet, hasLeader := g.hasMetFleet, g.leader != ""
	g.mu.Unlock()
	switch {
	case hasMetFleet && wasQuiet && !hasLeader:
		g.setNotice("this node is waiting to join, but the fleet has no leader; if a majority of the voters is " +
			"permanently lost, see `remora fleet recover`")
	case hasMetFleet || !wasQuiet:
		return
	case len(cfg.Join) > 0:
		g.setNotice("this node is waiting to join, but no member responds at " + phrase.List(cfg.Join) + "; check " +
			"`join` and the fleet secret")
	case len(silent) > 0:
		g.setNotice("the new fleet cannot start until all listed nodes respond; waiting for " + phrase.List(silent))
	case self.Name == slices.Min(cfg.NodeNames()):
		g.Log.Info("starting a new fleet", "nodes", cfg.NodeNames())
		if err := g.Raft.Found(ctx, peers); err != nil {
			g.Log.Warn("fleet not started", "error", err)
		}
	}
}

// Answer answers the greeting of another node.
func (g *Greeter) Answer(ctx context.Context, h peer.Hello) (peer.HelloReply, error) {
	if err := config.CheckNode(config.Node{Name: h.Name, Raft: h.Raft, API: h.API}); err != nil ||
		consensus.NameOf(h.ID) != h.Name || len(h.ID) > 100 || strings.Contains(h.ID, "@") {
		return peer.HelloReply{}, fmt.Errorf("%w: the node has an invalid name, ID or address", api.ErrBadInput)
	}
	state := g.Raft.State()
	reply := peer.HelloReply{Hello: g.hello(), IsRetired: state.IsRetired(h.ID) || state.IsRetired(h.Fleet)}
	if reply.IsRetired {
		reply.IsAwaited = state.Nodes[h.Name].Role == ledger.Absent
		return reply, nil
	}
	name, hasLeader := g.Raft.Leader()
	t, known := g.Leading(), state.Nodes[h.Name]
	reply.IsCopy = t != nil && g.runsElsewhere(ctx, &known, h)
	if reply.IsCopy || (t != nil && t.Receiver.IsClone(h.Name, h.ID, h.API)) {
		reply.Refused = "a node with this name is already running at " + known.API + "; if this host is a clone, " +
			"give it a different node name and an empty data_dir"
		return reply, nil
	}
	if t != nil || !hasLeader || known.ID != h.ID || known.API == h.API { // otherwise the leader decides
		g.learn(h)
	}
	if hasLeader {
		reply.Leader = g.APIOf(name)
	}
	if t != nil {
		if err := t.Admit(ctx, h); err != nil {
			reply.Refused = err.Error()
		}
	}
	return reply, nil
}

// runsElsewhere reports whether a member greets from a new address, but still answers at its known
// one. Its reports do not show this if it has just started or is slow.
func (g *Greeter) runsElsewhere(ctx context.Context, known *ledger.Node, h peer.Hello) bool {
	if known.ID != h.ID || known.API == h.API {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, g.Config.Lease.TTL.D()/8)
	defer cancel()
	reply, err := g.Greet(ctx, known.API, g.hello())
	return err == nil && reply.ID == h.ID && reply.API == known.API
}

// APIOf returns the newest known address of a node's API; empty if there is none.
func (g *Greeter) APIOf(name string) string {
	if name == g.Config.Node {
		return g.Config.Self().API
	}
	n := g.Raft.State().Nodes[name]
	listed, _ := g.Config.Current().Member(name)
	g.mu.Lock()
	defer g.mu.Unlock()
	return cmp.Or(g.learned[n.ID].API, n.API, listed.API)
}

// Members returns the nodes whose certificates this node accepts, with their addresses. The first
// one with an address owns it.
func (g *Greeter) Members() (list []access.Member) {
	add := func(name string, addrs ...string) {
		i := slices.IndexFunc(list, func(m access.Member) bool { return m.Name == name })
		if i < 0 {
			i, list = len(list), append(list, access.Member{Name: name})
		}
		list[i].Addrs = append(list[i].Addrs, addrs...)
	}
	cfg, state := g.Config.Current(), g.Raft.State()
	add(g.Config.Node, g.Config.Self().Raft, g.Config.Self().API)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range state.NodesWith(ledger.Voter, ledger.Joining) {
		add(n.Name, cmp.Or(g.learned[n.ID].Raft, n.Raft), cmp.Or(g.learned[n.ID].API, n.API))
	}
	for _, id := range slices.Sorted(maps.Keys(g.learned)) {
		if h := g.learned[id]; state.Fleet == "" {
			add(h.Name, h.Raft, h.API)
		}
	}
	for _, n := range cfg.Nodes {
		add(n.Name, n.Raft, n.API)
	}
	// With its own certificates, a node that joins knows the others only by their hosts.
	for _, addr := range append(slices.Clone(cfg.Join), g.leader) {
		host, _, err := net.SplitHostPort(addr)
		if err == nil && cfg.TLS.CA != "" && state.Fleet == "" && !slices.ContainsFunc(list, func(m access.Member) bool {
			return slices.ContainsFunc(m.Addrs, func(a string) bool { return strings.HasPrefix(a, host+":") })
		}) {
			add(host, addr)
		}
	}
	return list
}

// setNotice stores why this node is not part of a fleet, and logs each new reason.
func (g *Greeter) setNotice(notice string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if notice == g.notice || g.isRetired {
		return
	}
	g.notice = notice
	if notice != "" {
		g.Log.Warn("not in a fleet", "reason", notice)
	}
}

// Notices returns what keeps this node from joining its fleet.
func (g *Greeter) Notices() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.notice == "" {
		return nil
	}
	return []string{g.notice}
}

// NewFleetID returns a random ID for a fleet.
func NewFleetID() string { return strings.ToLower(rand.Text()[:16]) }
