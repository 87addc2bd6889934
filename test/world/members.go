package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/agent"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
)

// This file simulates changes of the members and of the configuration.

// The machines that are not part of the fleet at the start.
const (
	spareVoter = "n4"
	spareAgent = "n5"
)

// The changes that an operator makes. Each is repeated until a leader accepts it.
const (
	Join        FaultKind = "start for the first time"
	Remove      FaultKind = "remove from the fleet"
	Drain       FaultKind = "drain"
	ReplaceDisk FaultKind = "replace the disk of"
	Leave       FaultKind = "send SIGTERM to" // the agent
	Reconfigure FaultKind = "change the policy"
)

// Relocate moves a replica below the server in OtherSide. It is requested only once.
const Relocate FaultKind = "relocate"

func apiAddr(node string) string { return node + ":8000" }

func (w *World) nodeAt(addr string) *node { return w.node(strings.TrimSuffix(addr, ":8000")) }

// configureSpare changes the configuration of a founder into that of a node that joins.
func configureSpare(cfg *config.Config) {
	for _, n := range nodeNames {
		cfg.Join = append(cfg.Join, apiAddr(n))
	}
	cfg.Nodes, cfg.Clusters = []config.Node{{Name: cfg.Node, Raft: raftAddr(cfg.Node), API: apiAddr(cfg.Node)}}, nil
	if cfg.Node == spareAgent {
		cfg.Join = append(cfg.Join, apiAddr(spareVoter)) // followers do not forward here
		cfg.Agent.LeaveTimeout = cfg.Lease.TTL + cfg.Lease.FenceTime
		cfg.Role, cfg.Nodes, cfg.Agent.ConfirmFor = config.RoleAgent, nil, topology.Duration(8*time.Second)
	}
}

// startAgent is the part of [node.start] for an agent.
func (n *node) startAgent(p *process, cfg config.Config, ports external.Ports) (err error) {
	voters := func(addr string) agent.Voter { return peerClient{p, n.w.nodeAt(addr)} }
	p.agent, err = sidecar.NewAgent(cfg, ports, voters, n.log(), "world")
	if err != nil {
		return err
	}
	p.agent.IsSupervised = true
	n.w.mu.Lock()
	n.running = p
	n.w.checks.started(n.proxy)
	n.w.mu.Unlock()
	n.w.running.Go(func() { p.agent.Run(p.ctx) })
	return nil
}

// SubmitAgentReport implements agent.Voter. A follower does not forward it here.
func (c peerClient) SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error) {
	reply, err := call(ctx, c, func(p *process) (peer.AgentReply, error) { return p.sidecar.SubmitAgentReport(ctx, h) })
	if err = cmp.Or(err, c.from.enter(ctx)); err == nil && reply.Lease > 0 && !h.Leaves {
		c.from.mu.Lock()
		defer c.from.mu.Unlock()
		c.from.leases = append(c.from.leases, leaseGot{time.Now(), reply.Index})
	}
	return reply, err
}

// AwaitRoutes implements agent.Voter.
func (c peerClient) AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error) {
	routes, err := call(ctx, c, func(p *process) (peer.Routes, error) { return p.sidecar.AwaitRoutes(ctx, r) })
	return routes, cmp.Or(err, c.from.enter(ctx))
}

func (p *process) greet(ctx context.Context, addr string, h peer.Hello) (peer.HelloReply, error) {
	reply, err := call(ctx, peerClient{p, p.node.w.nodeAt(addr)},
		func(to *process) (peer.HelloReply, error) { return to.sidecar.Hello(ctx, h) })
	return reply, cmp.Or(err, p.enter(ctx))
}

// change makes a change to a node. The returned function ends it, and waits for what is unfinished.
func (w *World) change(f Fault, x *node) (end func()) {
	switch f.Kind {
	case Join:
		w.setInService(x, true)
		x.restart()
		w.startUsers(x)
	case ReplaceDisk:
		x.kill()
		w.mu.Lock()
		x.disk = newDisk()
		w.mu.Unlock()
		return x.restart
	case Drain:
		w.request("drain "+x.name, func(ctx context.Context, s *sidecar.Sidecar) error {
			return s.DrainNode(ctx, x.name, api.DrainRequest{})
		})
		return func() {
			w.running.Go(func() {
				w.request("return "+x.name, func(ctx context.Context, s *sidecar.Sidecar) error {
					return s.DrainNode(ctx, x.name, api.DrainRequest{Cancel: true})
				})
			})
		}
	case Remove:
		w.remove(x)
	case Leave:
		w.leave(x)
	case Reconfigure:
		w.request("change the policy", func(ctx context.Context, s *sidecar.Sidecar) error {
			c := s.Config()
			spec := c.Clusters[Cluster]
			spec.Policy.Detection.Interval += topology.Duration(50 * time.Millisecond) // restarts all probes
			spec.Policy.Servers = []policy.ServerRule{{Match: "c*", Promotion: policy.Prefer, Weight: 7}}
			_, err := s.Configure(ctx, api.ConfigRequest{Version: c.Version, Clusters: map[string]policy.Cluster{Cluster: spec}})
			return err
		})
	}
	return func() {}
}

// remove does what `remora node remove` does. The sidecar and the proxy go on running afterwards.
func (w *World) remove(x *node) {
	w.request("remove "+x.name, func(ctx context.Context, s *sidecar.Sidecar) error {
		if err := s.DrainNode(ctx, x.name, api.DrainRequest{}); errors.Is(err, api.ErrNotFound) {
			return nil
		}
		if s.Name() == x.name {
			_, _ = s.TransferLeadership(ctx, "", api.LeaderRequest{})
		}
		return s.RemoveNode(ctx, x.name, api.RemoveRequest{})
	})
	w.setInService(x, false)
}

// leave stops an agent. Its proxy goes on running.
func (w *World) leave(x *node) {
	w.mu.Lock()
	p := x.running
	w.mu.Unlock()
	if p != nil && p.agent.Leave(p.ctx) == nil {
		w.setInService(x, false)
	}
	x.kill()
	x.restart()
}

func (w *World) setInService(x *node, is bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	x.isInService = is
}

// request sends a request to the leader until it succeeds.
func (w *World) request(what string, send func(context.Context, *sidecar.Sidecar) error) {
	var err error
	for began := time.Now(); time.Since(began) < 2*convergence && w.ctx.Err() == nil; time.Sleep(time.Second / 2) {
		n := w.leading()
		if n == nil {
			continue
		}
		w.mu.Lock()
		p := n.running
		w.mu.Unlock()
		if p == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(p.ctx, 3*time.Second)
		err = send(ctx, p.sidecar)
		if cancel(); err == nil {
			w.event("an operator's request succeeded: %s", what)
			return
		}
	}
	if w.ctx.Err() == nil {
		w.fail("no leader accepts the request %q: %v", what, err)
	}
}

// unsettledMembers describes how the members differ from the nodes in service. The caller holds the
// mutex.
func (w *World) unsettledMembers(agreed *ledger.State) string {
	var want []string
	for _, n := range w.nodes {
		if n.isInService && n.name != spareAgent {
			want = append(want, n.running.raft.ID())
		}
	}
	recorded := xslices.Map(agreed.NodesWith(ledger.Voter), func(n ledger.Node) string { return n.ID })
	for _, n := range w.nodes {
		if !n.isInService || n.name == spareAgent {
			continue
		}
		var voters []string
		for _, p := range n.running.raft.Peers() {
			if !p.NonVoter {
				voters = append(voters, p.ID)
			}
		}
		if slices.Sort(voters); !slices.Equal(voters, want) || !slices.Equal(recorded, want) {
			return fmt.Sprintf("the voters are %v according to %s and %v in the ledger, want %v", voters, n.name, recorded, want)
		}
	}
	return ""
}

// changes draws changes that happen during the other faults. Only one node loses its data or its
// vote, because the fleet could otherwise lose its majority for good.
func (d *drawer) changes() (faults []Fault) {
	at := func() time.Duration { return d.between(faultsFrom, faultsUntil) }
	n, first := pick(d.r, nodeNames...), at()
	switch d.r.IntN(4) {
	case 0:
		faults = append(faults, Fault{At: first, For: d.between(time.Second/10, 4*time.Second), Kind: ReplaceDisk,
			Who: []string{pick(d.r, "n1", n)}})
	case 1:
		faults = append(faults, Fault{At: first, Kind: Remove, Who: []string{n}})
	case 2:
		faults = append(faults, Fault{At: first, For: d.between(time.Second, 8*time.Second), Kind: Drain, Who: []string{n}})
	}
	if d.r.IntN(2) == 0 {
		faults = append(faults, Fault{At: at(), Kind: Join, Who: []string{spareVoter}})
	}
	if d.r.IntN(2) == 0 {
		faults = append(faults, Fault{At: at(), Kind: Reconfigure, Who: []string{"n1"}})
	}
	if start := at(); d.r.IntN(2) == 0 {
		faults = append(faults, Fault{At: start, Kind: Join, Who: []string{spareAgent}},
			Fault{At: start + d.between(time.Second/10, 5*time.Second), For: d.between(time.Second/10, 5*time.Second),
				Kind: pick(d.r, Leave, Kill, FreezeNode, KillHost), Who: []string{spareAgent}})
	}
	return faults
}

// silentNewcomer is a failover while a node that has just joined, is being drained or has lost its
// disk reaches only the database servers. Sometimes the failover comes after an agent has expired.
func (d *drawer) silentNewcomer() []Fault {
	n := pick(d.r, spareVoter, spareAgent, spareAgent, "n1", "n2", "n3")
	change := Fault{At: faultsFrom, Kind: Join, Who: []string{n}}
	cut := faultsFrom + d.between(time.Second, 7*time.Second)
	hidden := cut + d.between(0, 4*time.Second)
	if n == spareAgent && d.r.IntN(3) == 0 {
		hidden = cut + d.between(25*time.Second, 32*time.Second)
	}
	until := hidden + 12*time.Second
	silence := Fault{At: cut, For: until - cut, Kind: Partition, Who: []string{n}, OtherSide: without(nodeNames, n)}
	faults := []Fault{silence, d.hidePrimary(n, hidden, until)}
	switch {
	case slices.Contains(nodeNames, n) && d.r.IntN(3) == 0:
		change.At, change.For, change.Kind = cut, time.Second/2, ReplaceDisk
	case slices.Contains(nodeNames, n):
		change.For, change.Kind = until-faultsFrom, Drain
		faults = append(faults, Fault{At: cut, For: pick(d.r, time.Second/2, until-cut), Kind: Kill, Who: []string{n}})
	}
	return append(faults, change)
}

// move requests a move from the leader once.
func (w *World) move(id string, move model.Move) {
	n := w.leading()
	if n == nil {
		return
	}
	w.mu.Lock()
	p := n.running
	w.mu.Unlock()
	if p != nil {
		ctx, cancel := context.WithTimeout(p.ctx, 5*time.Second)
		defer cancel()
		_, err := p.sidecar.BeginOperation(ctx, Cluster, api.OperationRequest{ID: id, Wait: true,
			Order: model.Order{Kind: model.MoveReplicas, Moves: []model.Move{move}}})
		w.event("%s: %v", move, err)
	}
}

// hold stops or detaches a replica as an operator. After the end, the operator reverts that by hand
// as soon as the cluster has a primary again.
func (w *World) hold(kind FaultKind, id string, s *server) (end func()) {
	move := model.Move{Server: s.addr, Action: model.MoveStop}
	if kind == Detach {
		move.Action = model.MoveDetach
	}
	w.running.Go(func() { w.move(id, move) })
	return func() {
		w.running.Go(func() {
			for sleep(w.ctx, time.Second) {
				s.resume()
			}
		})
	}
}

// resume lets a replica that an operator has stopped or detached follow the primary, if it can.
func (s *server) resume() {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	cl := s.w.checks.now
	primary := s.w.server(cl.Route.Writer)
	isClosed := primary != nil && primary.readOnly && !primary.followsUpstream()
	if (!cl.Records.Of(s.addr).Manual.IsSuspended() && !cl.Records.Of(s.name).Manual.IsSuspended()) || cl.Intent != nil || !s.up ||
		s == primary || !primary.up || isClosed || !primary.has(s) || (s.ioStop != nil && s.sql) {
		return
	}
	s.w.eventLocked("an operator lets %s replicate again", s.addr)
	s.forget()
	s.source = primary.addr
	s.startSQL()
	s.startIO()
}
