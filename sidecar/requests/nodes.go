package requests

import (
	"context"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/status"
)

func (s *Handlers) nodeRoutes() []server.Route {
	return []server.Route{
		server.Query(api.ListNodes, s.nodes),
		server.Command(api.DrainNode, s.DrainNode),
		server.Command(api.RemoveNode, s.RemoveNode),
		server.Action(api.ConfirmFenced, s.ConfirmFenced),
	}
}

// termAndNode returns the current term and a node of its fleet.
func (s *Handlers) termAndNode(what, name string) (*leader.Term, ledger.Node, error) {
	t := s.Leading()
	n, ok := s.Ports.Consensus.State().Nodes[name]
	switch {
	case t == nil:
		return nil, n, s.FollowerError(what)
	case !ok:
		return nil, n, fmt.Errorf("node %.100q: %w; see `remora node list`", name, api.ErrNotFound)
	}
	return t, n, nil
}

// DrainNode makes a node fence its proxy after its drain time, or returns it to service.
func (s *Handlers) DrainNode(ctx context.Context, name string, r api.DrainRequest) error {
	_, n, err := s.termAndNode("drain a node", name)
	if err != nil {
		return err
	}
	phase := ledger.Draining
	if r.Cancel {
		phase = ""
		if users := s.Checkup.UsersMissingAfterDrain(ctx, n); n.Phase != "" && len(users) > 0 {
			return api.Refusef("cannot return %s to service: its ProxySQL lacks users that the other proxies have (%s). "+
				"Add them to mysql_users and load them to runtime, or declare the difference in proxysql.compare",
				name, phrase.Clip(phrase.List(users), 300))
		}
	} else if cluster := s.Ports.Consensus.State().OnlyServedBy(&n); cluster != "" {
		return api.Refusef("cannot drain %s: its proxy is the last one in service for cluster %s", name, cluster)
	}
	return s.commit(ctx, "drain "+name, ledger.Command{By: r.By, SetPhase: &ledger.SetPhase{Name: name, Phase: phase}})
}

// RemoveNode removes a node from the fleet.
func (s *Handlers) RemoveNode(ctx context.Context, name string, r api.RemoveRequest) error {
	t, n, err := s.termAndNode("remove a node", name)
	if err != nil {
		return err
	}
	return t.RemoveNode(ctx, n, r)
}

// ConfirmFenced records that the proxy of a silent node routes no writes, because an operator says
// so. For example, the proxy was stopped or its host is switched off. This is valid until the node
// reports again or the leader changes.
func (s *Handlers) ConfirmFenced(ctx context.Context, name string) error {
	t, _, err := s.termAndNode("mark a node as fenced", name)
	if err != nil {
		return err
	}
	if !t.Evidence.SetFenced(name, s.Ports.Clock().Boot) {
		return api.Refusef("cannot mark %s as fenced: its sidecar recently sent a report. "+
			"Stop the sidecar and its ProxySQL, and try again after the lease expires", name)
	}
	s.Log.Warn("operator marked a proxy as fenced", "node", name)
	t.Recorder.Add(event.Event{Kind: event.NodeFenced, By: server.CallerOf(ctx),
		Message: "An operator marked the proxy on " + name + " as fenced.",
		Details: map[string]string{"node": name}})
	t.Evidence.Changed.Notify()
	return nil
}

// nodes lists all voters and agents.
func (s *Handlers) nodes(context.Context, string) (api.NodeList, error) {
	t, state := s.Leading(), s.Ports.Consensus.State()
	if t == nil {
		return api.NodeList{}, s.FollowerError("list the nodes")
	}
	list := api.NodeList{Fleet: state.Fleet, Tolerance: t.Tolerance()}
	for _, n := range slices.Concat(state.NodesWith(ledger.Voter, ledger.Joining, ledger.Absent),
		state.NodesWith(ledger.Agent)) {
		ns, proxies := t.DescribeNode(&n)
		status.DescribeProxies(&ns, proxies)
		list.Nodes = append(list.Nodes, ns)
	}
	return list, nil
}
