package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// failsafe renews this node's lease when there is no leader.
type failsafe struct {
	cfg     *config.Config
	ports   *Ports
	lease   *lease.Holder
	log     *slog.Logger
	confirm func(context.Context, peer.ConfirmRequest) (peer.ConfirmReply, error) // answers for this node
}

// renewWithoutLeader renews the lease of this node while no leader does so, for example because
// Raft has no quorum although all nodes are alive. When half of the lease is over, it asks every
// node whether it is the leader. If all of them confirm that they are not, the lease lasts for
// another TTL, counted from before the question.
//
// Why this is safe: only a leader changes the primary, and it first waits until every lease has
// ended. It waits for TTL plus fence time after the last lease that it granted, and at least that
// long after the start of its term.
//
//   - A future leader is one of the nodes that confirmed, because only they are voters. A node
//     confirms only while it is not the leader. So its next term starts after the question, and it
//     waits longer than the renewed lease lasts. (A node with a shorter TTL does not confirm.) No
//     node has to remember its answer, not even across a restart.
//   - A former leader, whose term is over, has not changed the primary, because the lease of this
//     node never ended. A lease that has ended is never renewed here.
//   - A current leader does not confirm, and neither does a node that cannot be reached.
//
// So all nodes must answer. If one is missing, the lease ends and the proxy is fenced.
func (f *failsafe) renewWithoutLeader(ctx context.Context) {
	ttl := f.cfg.Lease.TTL.D()
	var logged string
	for async.Sleep(ctx, ttl/8) {
		left := f.lease.Left()
		if left > ttl/2 {
			logged = ""
		}
		if left <= 0 || left > ttl/2 {
			continue
		}
		now := "the proxy keeps routing writes, because every node confirms that it is not the leader"
		if err := f.confirmAll(ctx); err != nil {
			now = fmt.Sprintf("the proxy will be fenced when the lease expires: %v", err)
		}
		if now != logged && ctx.Err() == nil {
			logged = now
			f.log.Warn("no leader renews the lease", "effect", now)
		}
	}
}

// confirmAll asks every node and renews the lease if all of them confirm.
func (f *failsafe) confirmAll(ctx context.Context) error {
	state := f.ports.Consensus.State()
	for name := range state.Nodes {
		if _, ok := f.cfg.Member(name); !ok {
			return fmt.Errorf("node %s is registered but missing from this node's configuration, so this node cannot contact it",
				name)
		}
	}
	asked := f.lease.Ask()
	r := peer.ConfirmRequest{Node: f.cfg.Node, Epochs: map[string]uint64{}, TTL: f.cfg.Lease.TTL}
	for name, cl := range state.Clusters {
		r.Epochs[name] = cl.Desired().Epoch
	}
	ctx, cancel := context.WithTimeout(ctx, f.cfg.Lease.TTL.D()/4)
	defer cancel()
	failed := make([]error, len(f.cfg.Nodes))
	var asking sync.WaitGroup
	for i, n := range f.cfg.Nodes {
		asking.Go(func() {
			confirm := f.confirm
			if n.Name != f.cfg.Node {
				confirm = f.ports.Peer(n.Name).Confirm
			}
			reply, err := confirm(ctx, r)
			switch {
			case err != nil:
				failed[i] = fmt.Errorf("%s did not respond: %w", n.Name, err)
			case reply.Node != n.Name:
				failed[i] = fmt.Errorf("%q responded instead of %s", reply.Node, n.Name)
			case !reply.Confirmed:
				failed[i] = fmt.Errorf("%s does not confirm: %s", n.Name, reply.Reason)
			}
		})
	}
	asking.Wait()
	if err := errors.Join(failed...); err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	if !f.lease.Extend(asked, f.cfg.Lease.TTL.D()) {
		return errors.New("the other nodes responded after the lease expired")
	}
	return nil
}

// Confirm answers a sidecar that cannot reach a leader. It confirms that this node is not the
// leader. See failsafe.renewWithoutLeader for the consequences.
func (s *Sidecar) Confirm(_ context.Context, r peer.ConfirmRequest) (peer.ConfirmReply, error) {
	reply := peer.ConfirmReply{Node: s.cfg.Node}
	if _, ok := s.cfg.Member(r.Node); !ok {
		return reply, fmt.Errorf("%w: node %q is not in this node's configuration", api.ErrBadInput, r.Node)
	}
	reply.Reason = s.failsafe.newerEpoch(r.Epochs)
	// setTerm needs the same lock. So a term of this node starts either before or after this answer.
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.cfg.Lease.Failsafe:
		reply.Reason = "lease.failsafe is off on that node"
	case s.term != nil:
		reply.Reason = "it leads"
	case r.TTL > s.cfg.Lease.TTL:
		reply.Reason = fmt.Sprintf("lease.ttl on that node is %s, which is less than the requested %s", s.cfg.Lease.TTL,
			r.TTL)
	}
	reply.Confirmed = reply.Reason == ""
	return reply, nil
}

// newerEpoch says for which cluster this node knows a newer epoch than the given ones; empty if for
// none.
func (f *failsafe) newerEpoch(epochs map[string]uint64) string {
	state := f.ports.Consensus.State()
	names := state.ClusterNames()
	i := slices.IndexFunc(names, func(name string) bool { return state.Clusters[name].Desired().Epoch > epochs[name] })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("it has a newer epoch (%d) for cluster %s", state.Clusters[names[i]].Desired().Epoch, names[i])
}
