package reporting

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// Consensus gives the leader access to the ledger.
type Consensus interface {
	State() *ledger.State
	Watch() (*ledger.State, <-chan struct{})
	// Verify confirms with a majority that this node still leads.
	Verify(ctx context.Context) error
}

// Receiver processes reports at the leader during one term.
type Receiver struct {
	Config    *config.Config
	Term      uint64
	Consensus Consensus
	Proposer  consensus.Proposer
	Evidence  *Evidence
	Clock     lease.Clock
	ClusterOf func(topology.Addr) string
	// MaxReportSilence returns after how much time without a report the other nodes take over the
	// share of a node.
	MaxReportSilence func() time.Duration
	Log              *slog.Logger

	feed   routeFeed
	rounds sharedRounds
}

// Receive stores the report of a voter and grants a lease.
func (r *Receiver) Receive(ctx context.Context, h peer.Report) (peer.ReportReply, error) {
	state := r.Consensus.State()
	have, ok := state.Nodes[h.Node]
	if !ok || have.ID != h.ID || have.Role == ledger.Agent || have.Role == ledger.Absent {
		return peer.ReportReply{}, fmt.Errorf("%w: report from %.100q, which is not a member of this fleet",
			api.ErrBadInput, h.Node)
	}
	// Only a greeting changes the address, because the leader then checks that the node is no copy.
	if h.Node != r.Config.Node && h.API != "" && have.API != "" && h.API != have.API {
		return peer.ReportReply{}, api.Refusef("node %s is registered with a different address (%s)", h.Node, have.API)
	}
	if err := r.store(&h, state); err != nil {
		return peer.ReportReply{}, err
	}
	reply, err := r.grant(ctx, h, ledger.Node{Role: have.Role, Raft: cmp.Or(h.Raft, have.Raft),
		API: cmp.Or(h.API, have.API)}, r.Consensus.Verify)
	if err != nil {
		return reply, err
	}
	if h.ProbeGroup != "" {
		reply.ProbeGroupMembers = r.Evidence.probeGroupMembers(h.ProbeGroup, state.Voters(), time.Now(), r.MaxReportSilence())
	}
	now := time.Now()
	reply.ProbeNow, reply.Clock = r.Evidence.unanswered(h.Node, now), now.Add(-r.Evidence.ClockError(now))
	return reply, nil
}

// IsClone reports whether a member with this ID is reporting from another address, for example
// because its host was copied. A member can change its address only after it has become silent.
func (r *Receiver) IsClone(name, id, addr string) bool {
	n := r.Consensus.State().Nodes[name]
	return n.ID == id && addr != "" && n.API != addr && !r.Evidence.IsSilent(name, r.Clock().Boot)
}

// store checks a report and adds it to the evidence.
func (r *Receiver) store(h *peer.Report, state *ledger.State) error {
	if err := ledger.CheckPeer(h.Node, h.LedgerVersion); err != nil {
		return api.Refusef("%s", err)
	}
	if err := r.checkReport(h, state); err != nil {
		return err
	}
	if !r.Evidence.Add(*h, time.Now()) {
		return fmt.Errorf("%w: sidecar report %d from %q arrived out of order", api.ErrBadInput, h.Seq, h.Node)
	}
	return nil
}

// grant grants a lease. It first registers the sidecar in the ledger, because a recovery waits only
// for the proxies of registered sidecars. `want` contains what depends on the role.
func (r *Receiver) grant(ctx context.Context, h peer.Report, want ledger.Node,
	verify func(context.Context) error) (none peer.ReportReply, _ error) {
	if err := r.register(ctx, h, want); err != nil {
		return none, fmt.Errorf("register %s: %w", h.Node, err)
	}
	if reason := r.leaseRefusal(h); reason != nil {
		return none, api.Refusef("%s did not renew the lease of %s: %s", r.Config.Node, h.Node, reason)
	}
	// The confirmation must start after the request arrived. A leader that was replaced or frozen may
	// not know it. Its lease could then last longer than the new leader waits.
	if err := verify(ctx); err != nil {
		return none, fmt.Errorf("the lease of %s was not renewed, because %s is %w (%w)", h.Node, r.Config.Node,
			api.ErrNotLeader, err)
	}
	isGranted := r.Evidence.Leases.Grant(h.Node, r.Clock().Boot)
	state := r.Consensus.State()
	if n, ok := state.Nodes[h.Node]; !isGranted || !ok || n.ID != h.ID {
		return none, api.Refusef("%s was removed from the fleet", h.Node)
	}
	return peer.ReportReply{Leader: r.Config.Node, Term: r.Term, ProcessedSeq: r.Evidence.completeSeq(h.Node),
		Index: state.Index, Lease: r.Config.Lease.TTL}, nil
}

// register writes what a sidecar says about itself to the ledger, if that has changed. Later
// leaders rely on it.
func (r *Receiver) register(ctx context.Context, h peer.Report, want ledger.Node) error {
	state := r.Consensus.State()
	have, isKnown := state.Nodes[h.Node]
	if !isKnown { // otherwise it would count as silent between its registration and its first lease
		r.Evidence.Leases.Grant(h.Node, r.Clock().Boot)
	}
	want.Name, want.ID, want.Proxy, want.TTL, want.FenceTime, want.Holds = h.Node, h.ID, h.Proxy, h.TTL, h.FenceTime,
		h.Holds
	want.CannotFence = r.Evidence.cannotFence(h.Node)
	if want.RemoveAfter > 0 {
		want.Empty = r.Evidence.emptyClusters(h.Node, h.Holds)
	}
	if h.Pod.IsValid() {
		want.Pod = h.Pod
	}
	// Before its restart, the node may have led and granted leases with its old TTL.
	if have.TTL > want.TTL && r.Evidence.Leases.MayHaveEarlierLease(r.Clock().Boot) {
		want.TTL = have.TTL
	}
	cmd := &ledger.RegisterNode{Node: want, SpecsVersion: h.SpecsVersion}
	if claim := newestEpoch(h); claim > state.Base+state.Index { // a new ledger replaces a lost one
		cmd.Epoch = claim
	}
	if cmd.Epoch > 0 || !reflect.DeepEqual(cmd.Result(state), have) {
		if _, err := r.Proposer.Commit(ctx, ledger.Command{RegisterNode: cmd}); err != nil {
			return err
		}
		r.Log.Info("sidecar registered", "node", h.Node, "proxy", h.Proxy)
	}
	if !h.IsDrained || have.Phase != ledger.Draining || h.Index < have.PhaseIndex {
		return nil
	}
	_, err := r.Proposer.Commit(ctx,
		ledger.Command{SetPhase: &ledger.SetPhase{Name: h.Node, Phase: ledger.Drained, Seen: h.Index}})
	return err
}

// leaseRefusal returns the reason why a node gets no lease, "" if it gets one.
//
// During a recovery, each proxy must get the new route or be fenced. If the disk of a node hangs,
// or if its ledger is behind, its sidecar does not know the new route. With more leases, it would
// never fence its proxy. Without a lease it does. If the problem ends before the lease does, the
// proxy stays open. A sidecar that has fenced its proxy but cannot store the route gets no lease
// either. After a restart it would have the old route, so it counts as silent with that route.
//
// This also applies after a recovery, because the old primary may still wait for the proxy of a
// node whose ledger is behind. That sidecar has already fenced its proxy, but the leader only knows
// this after the end of the lease.
func (r *Receiver) leaseRefusal(h peer.Report) *reason.Reason {
	state := r.Consensus.State()
	if topology.IsAgentName(h.Node) && len(h.Problems) == 0 {
		return nil // its lease comes with the newest routes
	}
	behind := r.Evidence.Leases.LedgerDelay(h.Node, h.Index, state.Index, r.Clock().Boot)
	late := behind > r.Config.Lease.TTL.D()
	if !late && len(h.Problems) == 0 {
		return nil
	}
	waits := state.OpenIntent()
	if waits == "" && late && state.Nodes[h.Node].Proxy {
		waits = r.waitingOldPrimary(h.Node, state)
	}
	switch {
	case waits == "":
		return nil
	case len(h.Problems) > 0:
		return reason.Newf("%s is waiting for the proxy on %s, but that node has a problem: %s", waits, h.Node,
			strings.Join(h.Problems, "; "))
	case late:
		return reason.Newf("%s is waiting for the proxy on %s, but that node's ledger has been behind "+
			"the leader's for %s", waits, h.Node,
			behind.Round(100*time.Millisecond))
	}
	return nil
}

// waitingOldPrimary describes the old primary that waits for a node's proxy, "" if there is none.
// The node may not know that this primary was replaced; see failover/leftbehind.go.
func (r *Receiver) waitingOldPrimary(node string, state *ledger.State) string {
	report, _ := r.Evidence.Node(node)
	for _, cluster := range slices.Sorted(maps.Keys(state.Clusters)) {
		last := state.Clusters[cluster].Last()
		if rules := state.Spec(cluster).Policy; rules.Durability != policy.SemiSync || last == nil {
			continue
		}
		if report.Proxies[cluster].Epoch < last.Intent.Epoch {
			return fmt.Sprintf("the rejoin of %s (the primary of cluster %s before %s %s)", last.Intent.From, cluster,
				last.Intent.Kind, last.Intent.ID)
		}
	}
	return ""
}

// newestEpoch returns the highest epoch of all clusters that the node's disk or its proxy contains.
// A new ledger must continue after it. To compare epochs of one cluster, use
// [Evidence.NewestEpoch].
func newestEpoch(h peer.Report) (epoch uint64) {
	for _, e := range h.Acknowledged {
		epoch = max(epoch, e)
	}
	for _, p := range h.Proxies {
		epoch = max(epoch, p.Epoch, p.NewestEpoch)
	}
	return epoch
}
