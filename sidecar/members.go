package sidecar

import (
	"context"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
)

// Hello answers the greeting of another voter.
func (s *Sidecar) Hello(ctx context.Context, h peer.Hello) (peer.HelloReply, error) {
	return s.greeter.answer(ctx, h)
}

// foundFleet commits the first entry of a new fleet. It does nothing in an existing one.
func (s *Sidecar) foundFleet(ctx context.Context) {
	for s.ports.Consensus.State().Fleet == "" && ctx.Err() == nil {
		found := &ledger.Found{Fleet: newFleetID(), Clusters: s.storedSpecs().Clusters}
		if format := s.greeter.commonFormat(); format > 1 {
			found.Format = format
		}
		for _, p := range s.ports.Consensus.Peers() {
			name := consensus.NameOf(p.ID)
			listed, _ := s.cfg.Member(name)
			found.Nodes = append(found.Nodes, ledger.Node{Name: name, ID: p.ID, Role: ledger.Voter, Raft: p.Addr,
				API: listed.API, Proxy: !listed.Witness})
		}
		if _, err := (consensus.Proposer{Raft: s.ports.Consensus}).Commit(ctx, ledger.Command{Found: found}); err != nil {
			s.log.Warn("fleet not started", "error", err)
			async.Sleep(ctx, s.cfg.Lease.ReportInterval.D())
		}
	}
}

// Nodes lists all voters and agents.
func (s *Sidecar) Nodes() (api.NodeList, error) {
	t, state := s.leading(), s.ports.Consensus.State()
	if t == nil {
		return api.NodeList{}, s.errFollower("list the nodes")
	}
	list := api.NodeList{Fleet: state.Fleet, Tolerance: t.Tolerance()}
	for _, n := range slices.Concat(state.NodesWith(ledger.Voter, ledger.Joining, ledger.Absent),
		state.NodesWith(ledger.Agent)) {
		ns, proxies := t.DescribeNode(&n)
		describeProxies(&ns, proxies)
		list.Nodes = append(list.Nodes, ns)
	}
	return list, nil
}

// termAndNode returns the current term and a node of its fleet.
func (s *Sidecar) termAndNode(what, name string) (*leader.Term, ledger.Node, error) {
	t := s.leading()
	n, ok := s.ports.Consensus.State().Nodes[name]
	switch {
	case t == nil:
		return nil, n, s.errFollower(what)
	case !ok:
		return nil, n, fmt.Errorf("node %.100q: %w; see `remora node list`", name, api.ErrNotFound)
	}
	return t, n, nil
}

// DrainNode makes a node fence its proxy after its drain time, or returns it to service.
func (s *Sidecar) DrainNode(ctx context.Context, name string, r api.DrainRequest) error {
	_, n, err := s.termAndNode("drain a node", name)
	if err != nil {
		return err
	}
	phase := ledger.Draining
	if r.Cancel {
		phase = ""
	} else if cluster := s.ports.Consensus.State().OnlyServedBy(&n); cluster != "" {
		return api.Refusef("cannot drain %s: its proxy is the last one in service for cluster %s", name, cluster)
	}
	return s.commit(ctx, "drain "+name, ledger.Command{By: r.By, SetPhase: &ledger.SetPhase{Name: name, Phase: phase}})
}

// RemoveNode removes a node from the fleet.
func (s *Sidecar) RemoveNode(ctx context.Context, name string, r api.RemoveRequest) error {
	t, n, err := s.termAndNode("remove a node", name)
	if err != nil {
		return err
	}
	return t.RemoveNode(ctx, n, r)
}

// ConfirmFenced records that the proxy of a silent node routes no writes, because an operator says
// so. For example, the proxy was stopped or its host is switched off. This is valid until the node
// reports again or the leader changes.
func (s *Sidecar) ConfirmFenced(ctx context.Context, name string) error {
	t, _, err := s.termAndNode("mark a node as fenced", name)
	if err != nil {
		return err
	}
	if !t.Evidence.SetFenced(name, s.ports.Clock().Boot) {
		return api.Refusef("cannot mark %s as fenced: its sidecar recently sent a report. "+
			"Stop the sidecar and its ProxySQL, and try again after the lease expires", name)
	}
	s.log.Warn("operator marked a proxy as fenced", "node", name)
	t.Recorder.Add(event.Event{Kind: event.NodeFenced, By: server.CallerOf(ctx),
		Message: "An operator marked the proxy on " + name + " as fenced.",
		Details: map[string]string{"node": name}})
	t.Evidence.Changed.Notify()
	return nil
}

// SubmitAgentReport receives the report of an agent. Only the leader accepts it.
func (s *Sidecar) SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error) {
	t := s.leading()
	if t == nil {
		return peer.AgentReply{}, s.errFollower("accept the report")
	}
	return t.Receiver.ReceiveAgent(ctx, h, t.Ended())
}

// AwaitRoutes waits until there are new routes for an agent. Only the leader can do that.
func (s *Sidecar) AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error) {
	t := s.leading()
	if t == nil {
		return peer.Routes{}, s.errFollower("provide the routes")
	}
	return t.Receiver.AwaitRoutes(ctx, r, t.Ended())
}

// Config returns the configuration of the clusters, with the current mode of each.
func (s *Sidecar) Config() api.Config {
	specs := s.Specs()
	c := api.Config{Version: specs.Version, Clusters: map[string]policy.Cluster{},
		Defaults: new(s.cfg.Current().ClusterFile().Defaults(specs.Clusters))}
	for name, spec := range specs.Clusters {
		spec.Mode = policy.Manage
		if s.observes(name) {
			spec.Mode = policy.Observe
		}
		c.Clusters[name] = spec
	}
	return c
}

// Configure changes the configuration of the clusters.
func (s *Sidecar) Configure(ctx context.Context, r api.ConfigRequest) (api.ConfigReply, error) {
	t := s.leading()
	if t == nil {
		return api.ConfigReply{}, s.errFollower("change the configuration")
	}
	return t.Configure(ctx, r)
}

// Definitions returns the keys of the commands and accounts in this node's file.
func (s *Sidecar) Definitions(context.Context) ([]string, error) {
	return s.cfg.Current().Definitions(), nil
}

// Reload reads this node's file again.
func (s *Sidecar) Reload() (api.ReloadReply, error) { return s.reloader.reload() }

// Backup returns the ledger of the leader.
func (s *Sidecar) Backup(ctx context.Context) (*ledger.State, error) {
	if s.leading() == nil || s.ports.Consensus.Verify(ctx) != nil {
		return nil, s.errFollower("back up the ledger")
	}
	return s.ports.Consensus.State(), nil
}
