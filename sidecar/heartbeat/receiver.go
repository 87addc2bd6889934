package heartbeat

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// Consensus gives the leader access to the ledger.
type Consensus interface {
	State() *ledger.State
	// Verify confirms with a majority that this node still leads.
	Verify(ctx context.Context) error
}

// Receiver processes heartbeats at the leader during one term.
type Receiver struct {
	Config    *config.Config
	Term      uint64
	Consensus Consensus
	Proposer  consensus.Proposer
	Evidence  *Evidence
	Clock     lease.Clock
	ClusterOf func(topology.Addr) string
	// TakeoverDelay returns after how much time without a heartbeat the other nodes take over the
	// share of a node.
	TakeoverDelay func() time.Duration
	Log           *slog.Logger
}

// Receive stores the report and grants a lease. It first registers the sidecar in the ledger,
// because a recovery waits only for the proxies of registered sidecars.
func (r *Receiver) Receive(ctx context.Context, h peer.Heartbeat) (peer.HeartbeatReply, error) {
	node, ok := r.Config.Member(h.Node)
	if !ok {
		return peer.HeartbeatReply{}, fmt.Errorf("%w: heartbeat from %q, which is not in this node's configuration",
			api.ErrBadInput, h.Node)
	}
	state := r.Consensus.State()
	if err := r.checkHeartbeat(&h, state); err != nil {
		return peer.HeartbeatReply{}, err
	}
	if !r.Evidence.Add(h, time.Now()) {
		return peer.HeartbeatReply{}, fmt.Errorf("%w: sidecar heartbeat %d from %q arrived out of order", api.ErrBadInput,
			h.Seq, h.Node)
	}
	reply := peer.HeartbeatReply{Leader: r.Config.Node, Term: r.Term, ProcessedSeq: r.Evidence.completeSeq(h.Node)}
	state = r.Consensus.State()
	have := state.Nodes[h.Node]
	want := r.registration(node, h, have)
	claim := newestEpoch(h)
	if claim <= state.Base+state.Index {
		claim = 0 // matters only if a new ledger replaces a lost one
	}
	if !reflect.DeepEqual(want, have) || claim > 0 {
		if err := r.register(ctx, want, claim); err != nil {
			return reply, err
		}
	}
	if reason := r.leaseRefusal(h); reason != "" {
		return peer.HeartbeatReply{}, api.Refusef("%s grants %s no lease: %s", r.Config.Node, h.Node, reason)
	}
	// The confirmation must start after the request arrived. A leader that was replaced or frozen may
	// not know it. Its lease could then last longer than the new leader waits.
	if err := r.Consensus.Verify(ctx); err != nil {
		return peer.HeartbeatReply{}, fmt.Errorf("no lease was granted to sidecar %s: %w: %w", h.Node,
			api.ErrNotLeader, err)
	}
	reply.Index = r.Consensus.State().Index
	reply.Lease = r.Config.Lease.TTL
	if h.ProbeGroup != "" {
		reply.ProbeGroupMembers = r.Evidence.probeGroupMembers(h.ProbeGroup, r.Config.NodeNames(), time.Now(),
			r.TakeoverDelay())
	}
	reply.ProbeNow = r.Evidence.unanswered(h.Node, time.Now())
	r.Evidence.Leases.Grant(h.Node, r.Clock().Boot)
	return reply, nil
}

// register writes the registration of a sidecar to the ledger.
func (r *Receiver) register(ctx context.Context, n ledger.Node, epoch uint64) error {
	_, err := r.Proposer.Commit(ctx, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: n, Epoch: epoch}})
	if err != nil {
		return fmt.Errorf("register %s: %w", n.Name, err)
	}
	r.Log.Info("sidecar registered", "node", n.Name, "proxy", n.Proxy)
	return nil
}

// registration returns what the ledger should contain about the sender of a heartbeat. The
// addresses come from this node's configuration. The times come from the sender's configuration,
// because later leaders rely on them.
func (r *Receiver) registration(node config.Node, h peer.Heartbeat, have ledger.Node) ledger.Node {
	want := ledger.Node{
		Name: node.Name, Raft: node.Raft, API: node.API, Proxy: !node.Witness || h.Proxy, Since: have.Since,
		TTL: h.TTL, FenceTime: h.FenceTime, Holds: h.Holds,
	}
	// Before its restart, the node may have led and granted leases with its old TTL.
	if r.Evidence.Leases.MayHaveEarlierLease(r.Clock().Boot) {
		want.TTL = max(want.TTL, have.TTL)
	}
	return want
}

// leaseRefusal returns the reason why a node gets no lease, "" if it gets one.
//
// During a recovery, each proxy must get the new route or be fenced. If the disk of a node hangs,
// or if its ledger is behind, its sidecar does not know the new route. With more leases, it would
// never fence its proxy. Without a lease it does. If the problem ends before the lease does, the
// proxy stays open.
//
// This also applies after a recovery, because the old primary may still wait for the proxy of a
// node whose ledger is behind. That sidecar has already fenced its proxy, but the leader only knows
// this after the end of the lease.
func (r *Receiver) leaseRefusal(h peer.Heartbeat) string {
	state := r.Consensus.State()
	behind := r.Evidence.Leases.LedgerDelay(h.Node, h.Index, state.Index, r.Clock().Boot)
	late := behind > r.Config.Lease.TTL.D()
	waits := state.OpenIntent()
	if waits == "" && late && state.Nodes[h.Node].Proxy {
		waits = r.waitingOldPrimary(h.Node, state)
	}
	switch {
	case waits == "":
		return ""
	case len(h.Problems) > 0:
		return fmt.Sprintf("%s is waiting for that node's proxy, but the node has a problem: %s", waits,
			strings.Join(h.Problems, "; "))
	case late:
		return fmt.Sprintf("%s is waiting for that node's proxy, but the node's ledger has been behind for %s", waits,
			behind.Round(100*time.Millisecond))
	}
	return ""
}

// waitingOldPrimary describes the old primary that waits for a node's proxy, "" if there is none.
// The node may not know that this primary was replaced; see failover/leftbehind.go.
func (r *Receiver) waitingOldPrimary(node string, state *ledger.State) string {
	report, _ := r.Evidence.Node(node)
	for _, cluster := range slices.Sorted(maps.Keys(state.Clusters)) {
		last := state.Clusters[cluster].Last()
		if rules := r.Config.Clusters[cluster].Policy; rules.Durability != policy.SemiSync || last == nil {
			continue
		}
		if report.Proxies[cluster].Epoch < last.Intent.Epoch {
			return fmt.Sprintf("%s (the primary of cluster %s before %s %s)", last.Intent.From, cluster,
				last.Intent.Kind, last.Intent.ID)
		}
	}
	return ""
}

// newestEpoch returns the highest epoch of all clusters that the node's disk or its proxy contains.
// A new ledger must continue after it. To compare epochs of one cluster, use
// [Evidence.NewestEpoch].
func newestEpoch(h peer.Heartbeat) (epoch uint64) {
	for _, e := range h.Acknowledged {
		epoch = max(epoch, e)
	}
	for _, p := range h.Proxies {
		epoch = max(epoch, p.Epoch, p.NewestEpoch)
	}
	return epoch
}
