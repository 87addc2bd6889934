package leader

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	// prepareTimeout limits the preparation of all proxies. Each proxy waits up to 11.5 s for
	// sessions that have just inserted rows.
	prepareTimeout = 16500 * time.Millisecond
	// maxBehind is how long a switchover waits for proxies and replicas that are behind before it is
	// refused, and behindPoll is how often the leader checks them. It does not wait for a replica
	// whose lag exceeds the limit by more than maxBehind.
	maxBehind  = 5 * time.Second
	behindPoll = 10 * time.Millisecond
)

// preparer waits for conditions that would otherwise delay or prevent a switchover.
type preparer struct {
	cluster    string
	cfg        *config.Config
	log        *slog.Logger
	proposer   consensus.Proposer
	raft       Consensus
	nodeClient func(name string) NodeClient
	tester     Tester
	// prepareAgents does for all agents what PrepareProxy does for a voter.
	prepareAgents func(ctx context.Context, cluster string, movesSessions bool)

	refresher *refresher
}

// prepare tells all proxies to let sessions change servers, unless applications may depend on
// LAST_INSERT_ID(). If the switchover is not possible, it
// returns false without doing that. It does not take the cluster's lock (turn), so a failover can
// start meanwhile.
func (p *preparer) prepare(ctx context.Context, r *model.Request) bool {
	c := p.awaitReady(ctx, r)
	cl := p.raft.State().Clusters[p.cluster]
	if cl.Intent != nil || findRecovery(cl, r.ID) != nil {
		return false
	}
	if d := decision.Examine(assess.Of(&c)).Decision; d.Intent == nil || d.Preparation != nil {
		return false
	}
	p.prepareProxies(ctx)
	return true
}

// prepareProxies is prepare for a switchover that is known to be possible.
func (p *preparer) prepareProxies(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if p.tester != nil {
		bounded, cancel := context.WithTimeout(ctx, askClients)
		defer cancel()
		primary := p.raft.State().Clusters[p.cluster].Route.Writer
		if uses, err := p.tester.RemembersInsertIDs(bounded, primary); uses || err != nil {
			p.log.Info("keeping sessions pinned after INSERT", "reason", "applications may rely on LAST_INSERT_ID()",
				"uses_last_insert_id", uses, "error", err)
			p.prepareAgents(ctx, p.cluster, false)
			return
		}
	}
	p.askProxies(ctx, peer.PrepareRequest{Cluster: p.cluster})
}

// withdrawReads commits a route in which the replicas that a switchover moves first get no new
// reads, and waits for the proxies. It returns the current epoch. The next route restores them.
func (p *preparer) withdrawReads(ctx context.Context, c *model.Input, in *model.Intent) uint64 {
	route := c.Snapshot.Route
	readers := routing.ReadersWithout(route, in.Regroup)
	if slices.Equal(readers, route.Readers) {
		return route.Epoch
	}
	res, err := p.proposer.Commit(ctx, ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: p.cluster, Expect: route.Epoch, Writer: route.Writer, Readers: readers,
	}})
	if err != nil {
		p.log.Warn("read replicas not committed", "error", err)
		return route.Epoch
	}
	p.awaitReady(ctx, c.Request)
	return res.Epoch
}

// askProxies sends a request to all sidecars that have a proxy, and waits for their answers.
func (p *preparer) askProxies(ctx context.Context, r peer.PrepareRequest) {
	var asking sync.WaitGroup
	if r.Transactions == 0 { // agents wait for transactions before they acknowledge the pause
		asking.Go(func() { p.prepareAgents(ctx, p.cluster, true) })
	}
	for _, n := range p.raft.State().NodesWith(ledger.Voter, ledger.Joining) {
		if !p.raft.State().MayRoute(&n, p.cluster) {
			continue
		}
		asking.Go(func() {
			if err := p.nodeClient(n.Name).PrepareProxy(ctx, r); err != nil {
				p.log.Warn("cannot prepare proxy for switchover", "node", n.Name, "error", err)
			}
		})
	}
	asking.Wait()
}

// awaitEmptyTransactions waits for transactions that MariaDB does not report, because they have
// executed no statement yet. It returns the step with the time that is left for the others.
func (p *preparer) awaitEmptyTransactions(ctx context.Context, step model.Step) model.Step {
	if step.Kind != model.SetReadOnly || step.GracePeriod <= 0 || step.ProxiesAreIdle {
		return step
	}
	c := p.refresher.inputOf(nil)
	if from := c.Snapshot.Server(step.Target); !from.Fresh() || from.State.Flavor != string(gtid.MariaDB) {
		return step
	}
	mayStillSend := func(x topology.Proxy) bool { return !x.Agent && (!x.IsWriterIdle || x.Epoch <= c.Snapshot.Route.Epoch) }
	if !slices.ContainsFunc(c.Snapshot.Proxies, mayStillSend) {
		return step // agents have waited before they acknowledged the pause
	}
	began := time.Now()
	bounded, cancel := context.WithTimeout(ctx, step.GracePeriod.D())
	defer cancel()
	p.askProxies(bounded, peer.PrepareRequest{Cluster: p.cluster, Transactions: step.GracePeriod})
	step.GracePeriod = max(step.GracePeriod-topology.Duration(time.Since(began)), topology.Duration(time.Millisecond))
	return step
}

// awaitReady waits for proxies and replicas that are behind, if nothing else prevents the
// switchover. This is normal for a moment after another switchover or a large statement.
func (p *preparer) awaitReady(ctx context.Context, r *model.Request) model.Input {
	for began := time.Now(); ; async.Sleep(ctx, behindPoll) {
		c := p.refresher.inputOf(r)
		refusals := decision.Examine(assess.Of(&c)).Decision.Refusals
		lasting := func(f model.Refusal) bool {
			return f.Rule != model.RuleProxies && (f.Rule != model.RuleLag || !mayCatchUp(&c, f.Subject))
		}
		if len(refusals) == 0 || slices.ContainsFunc(refusals, lasting) || time.Since(began) > maxBehind || ctx.Err() != nil {
			return c
		}
	}
}

// mayCatchUp reports whether the lag of a replica may be short enough after maxBehind.
func mayCatchUp(c *model.Input, a topology.Addr) bool {
	s := c.Snapshot.Server(a)
	if s == nil {
		return false
	}
	src := s.State.Source()
	return src != nil && src.Lag != nil && src.Lag.D() <= c.Policy.Switchover.MaxLag.D()+maxBehind
}

// awaitEndOfLongTransactions waits for the end of long transactions on the primary before writes
// are paused. Otherwise all other sessions would have to wait for them too. It waits at most for
// the policy's switchover.grace_period. After the pause, the remaining transactions get the same
// time before Remora ends their sessions. After switchover.grace_period, the switchover begins
// anyway.
func (p *preparer) awaitEndOfLongTransactions(ctx context.Context, in *model.Intent) {
	if in.Kind != model.KindSwitchover || p.tester == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.raft.State().Spec(p.cluster).Policy.Switchover.GracePeriod.D())
	defer cancel()
	if err := p.tester.AwaitShortTransactions(ctx, in.From); err != nil {
		p.log.Info("pausing writes despite a long transaction", "server", in.From, "reason", err)
	}
}
