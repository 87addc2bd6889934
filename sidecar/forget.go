package sidecar

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/server"
)

// ForgetNode removes a sidecar from the ledger that is no longer configured. It first waits until
// the last possible lease of the sidecar has ended. Until then failovers wait for its proxy,
// afterwards they do not. So the ProxySQL of that node must have been stopped.
func (s *Sidecar) ForgetNode(ctx context.Context, name string) error {
	t := s.leading()
	if t == nil {
		return s.errFollower("forget node " + name)
	}
	if _, ok := s.cfg.Member(name); ok {
		return api.Refusef("cannot remove node %s: it is still listed under `nodes` in the "+
			"configuration of %s and would register again. Remove it from the configuration on every node, and restart the "+
			"sidecars", name, s.cfg.Node)
	}
	async.Sleep(ctx, max(0, t.Evidence.Leases.Left(name, s.ports.Clock().Boot)))
	if left := t.Evidence.Leases.Left(name, s.ports.Clock().Boot); left > 0 || ctx.Err() != nil {
		return fmt.Errorf("cannot remove node %s yet: its lease may be valid for another %s; try again later", name, left)
	}
	if err := s.commit(ctx, "forget node "+name, ledger.Command{ForgetNode: &ledger.ForgetNode{Name: name}}); err != nil {
		return err
	}
	s.log.Info("node forgotten", "node", name)
	return nil
}

// ConfirmFenced records that the proxy of a silent node routes no writes, because an operator says
// so. For example, the proxy was stopped or its host is switched off. This is valid until the node
// reports again or the leader changes.
func (s *Sidecar) ConfirmFenced(ctx context.Context, name string) error {
	t := s.leading()
	if t == nil {
		return s.errFollower("node " + name + " is fenced")
	}
	_, registered := s.ports.Consensus.State().Nodes[name]
	if _, ok := s.cfg.Member(name); !ok && !registered {
		return fmt.Errorf("node %q: %w; registered are %s", name, api.ErrNotFound, s.ports.Consensus.State().NodeNames())
	}
	if !t.Evidence.SetFenced(name, s.ports.Clock().Boot) {
		return api.Refusef("cannot mark %s as fenced: its sidecar recently sent a heartbeat. "+
			"Stop the sidecar, and try again after its lease expires", name)
	}
	s.log.Warn("operator marked a proxy as fenced", "node", name)
	t.Recorder.Add(event.Event{Kind: event.NodeFenced, By: server.CallerOf(ctx),
		Message: "The proxy on " + name + " was marked as fenced by an operator.",
		Details: map[string]string{"node": name}})
	t.Evidence.Changed.Notify()
	return nil
}
