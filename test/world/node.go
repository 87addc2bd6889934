package world

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
)

// node is a machine with a sidecar and a proxy; its disk outlives both.
type node struct {
	w     *World
	name  string
	host  string // of the sidecar's process
	proxy *proxyServer

	// starts and kills are mutually exclusive; a mutex does not work with virtual time, and a start
	// waits for its disk
	life  chan struct{}
	disk  *disk
	lease *lease.Record // the lease file; nil: none
	// confirmed is the file of the watchdog.
	confirmed lease.Record
	slept     time.Duration // in suspends
	set       time.Duration // by which the time of day was moved
	// specs is the last specsText that the watchdog has decoded.
	specs     *ledger.Specs
	specsText []byte
	// isInService is false before a spare node starts, and after a node has left.
	isInService bool
	running     *process // nil: the sidecar is not running
}

// process is one run of a sidecar. It cannot be stopped from outside, as an operating system does
// it. A killed process is disconnected from everything and ends by itself. For a frozen one,
// nothing answers.
type process struct {
	node    *node
	host    string
	sidecar *sidecar.Sidecar // nil on an agent, as raft
	raft    *consensus.Node
	agent   *sidecar.Agent
	ctx     context.Context
	stop    context.CancelFunc
	broke   chan struct{}

	mu       sync.Mutex
	dead     bool
	verified map[context.Context]bool // calls of Confirm that a majority answered, by their context
	round    uint64                   // of such calls
	leases   []leaseGot

	readings map[reading]time.Time // when each was last made; guarded by the world's mutex
}

// leaseGot is a lease that a process has received, with the ledger index that it requires.
type leaseGot struct {
	at    time.Time
	index uint64
}

// needs is the index required by the leases that arrived early enough to affect running operations.
func (p *process) needs() (index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.leases {
		if time.Since(l.at) > known {
			index = max(index, l.index)
		}
	}
	return index
}

var errDead = errors.New("this process was killed")

// start runs the sidecar with what its disk holds.
func (n *node) start() error {
	p := &process{node: n, host: n.host, broke: make(chan struct{}, 1), verified: map[context.Context]bool{}}
	p.ctx, p.stop = context.WithCancel(n.w.ctx)
	cfg := n.w.config(n.name)
	log := n.log()
	ports := external.Ports{
		Prober: p.prober, Proxy: admin{p, n.proxy}, Cutoff: n.w.cutoff(p), ProxyConnectionLost: p.broke, Clock: p.clock,
		Disk: diskPort{n.disk}, BootID: bootID, Routes: n.disk.storedRoutes(), SaveLease: p.saveLease, Greet: p.greet,
		ReadConfirmed: n.readConfirmed,
		Peer:          func(addr string) leader.Peer { return peerClient{p, n.w.nodeAt(addr)} },
		NodeClient:    func(addr string) leader.NodeClient { return nodeClient{p.sidecar, peerClient{p, n.w.nodeAt(addr)}} },
	}
	if cfg.IsAgent() {
		return n.startAgent(p, cfg, ports)
	}
	var err error
	p.raft, err = consensus.Start(consensus.Config{
		Name: n.name, ID: n.disk.idOf(n.name), Advertise: raftAddr(n.name),
		Heartbeat: n.w.timing.Election, Election: n.w.timing.Election,
		Lease:         n.w.timing.Election / 2,
		CommitTimeout: n.w.timing.CommitTimeout, Network: processNet{raftNet{n.w.exchange, n.host}, p},
		Stores: &n.disk.stores,
		Log:    log.With("part", "raft"),
	})
	if err != nil {
		p.stop()
		return fmt.Errorf("start raft of %s: %w", n.name, err)
	}
	ports.Consensus = raftPort{p.raft, p}
	servers := acts{p, raftPort{p.raft, p}, sidecar.CheckIdentity(&ports, Cluster)}
	ports.Adapters = func(string) leader.Adapters { return leader.Adapters{Servers: servers} }
	if n.w.options.Restart != nil {
		ports.Commands = restarter{p}
		ports.Adapters = func(string) leader.Adapters { return leader.Adapters{Servers: servers, Tester: restarter{p}} }
	}
	if m := (measurements{restarter{p}}); n.w.options.IsJudged {
		ports.Adapters = func(string) leader.Adapters {
			return leader.Adapters{Servers: servers, Tester: m, Heartbeater: m, Reverter: m, Tables: m, Upstream: sitePort{p}}
		}
	}
	if n.w.other != nil {
		ports.AskSite, ports.Commands = sitePort{p}.ask, sitePort{p}
	}
	p.sidecar = sidecar.New(cfg, ports, log, "world")
	n.w.mu.Lock()
	n.running = p
	n.w.checks.started(n.proxy)
	n.w.mu.Unlock()
	n.w.running.Go(func() {
		if err := p.sidecar.Run(p.ctx); errors.Is(err, sidecar.ErrLeftFleet) {
			n.kill()
			n.restart() // as systemd does
		}
	})
	n.w.running.Go(func() { n.w.checks.follow(p) })
	return nil
}

// clock is the machine's, as its sidecar reads it.
func (p *process) clock() lease.Instant {
	n := p.node
	ran := time.Since(n.w.began)
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	return lease.Instant{Boot: ran, Mono: ran - n.slept, Wall: time.Now().Add(n.set).Round(0)}
}

// kill ends the sidecar's process as SIGKILL does.
func (n *node) kill() {
	n.life <- struct{}{}
	defer func() { <-n.life }()
	n.w.mu.Lock()
	p := n.running
	n.running = nil
	n.w.mu.Unlock()
	if p == nil {
		return
	}
	p.mu.Lock()
	p.dead = true
	p.mu.Unlock()
	n.w.exchange.kill(n.host)
	old, next := n.disk, n.disk.fork()
	n.w.mu.Lock()
	n.disk = next
	n.w.mu.Unlock()
	old.release()
	n.w.net.freeze(n.host, false)
	p.stop()
}

// freeze stops the process as SIGSTOP does: its network, its adapters, and raft at its next write.
func (n *node) freeze() {
	n.w.mu.Lock()
	p := n.running
	n.w.mu.Unlock()
	if p == nil {
		return
	}
	n.disk.hang()
	n.w.net.freeze(n.host, true)
	if p.raft != nil {
		n.w.running.Go(func() { _ = p.raft.Barrier(p.ctx) }) // so that there is a write
	}
}

func (n *node) unfreeze() {
	n.disk.release()
	n.w.net.freeze(n.host, false)
}

// enter is called at the start of each call from a sidecar to the world.
func (p *process) enter(ctx context.Context) error {
	err := p.node.w.net.thawed(ctx, p.host, p.ctx.Done())
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return errDead
	}
	return err
}

// leaders are the terms of all running nodes that believe they lead.
func (w *World) leaders() map[string]uint64 {
	w.mu.Lock()
	var running []*process
	for _, n := range w.nodes {
		if n.running != nil && n.running.raft != nil {
			running = append(running, n.running)
		}
	}
	w.mu.Unlock()
	terms := map[string]uint64{}
	for _, p := range running {
		if p.raft.IsLeader() {
			terms[p.node.name] = p.raft.Stats().Term
		}
	}
	return terms
}

// leading is the node that leads in the newest term, nil when nobody does.
func (w *World) leading() *node {
	var best *node
	var newest uint64
	for name, term := range w.leaders() {
		if best == nil || term > newest {
			best, newest = w.node(name), term
		}
	}
	return best
}
