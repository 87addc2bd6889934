package recovery

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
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
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

const (
	// prepareTimeout limits the preparation of all proxies. Each proxy waits up to 11.5 s for
	// sessions that have just inserted rows or taken a lock.
	prepareTimeout = 16500 * time.Millisecond
	// MaxBehind is how long a switchover waits for proxies and replicas that are behind before it is
	// refused. It does not wait for a replica
	// whose lag exceeds the limit by more than MaxBehind.
	MaxBehind = 5 * time.Second
	// BehindPoll is how often the leader checks them.
	BehindPoll = 10 * time.Millisecond
)

// Tester reads the sessions that a switchover would affect.
type Tester interface {
	// LongTransactions describes the application sessions whose transaction has been open for a
	// second or more.
	LongTransactions(ctx context.Context, addr topology.Addr) ([]string, error)
	// SessionUsers returns the users whose sessions a switchover would end on a primary.
	SessionUsers(ctx context.Context, addr topology.Addr) ([]string, error)
	// AwaitShortTransactions waits until a primary has no long transactions. Other sessions would
	// have to wait for these while writes are paused.
	AwaitShortTransactions(ctx context.Context, addr topology.Addr) error
	// OpenTransactions returns the sessions with a transaction, and counts those of them that are
	// idle.
	OpenTransactions(ctx context.Context, addr topology.Addr) (open []uint64, idle int, err error)
	// StoredPrograms looks for triggers, routines and views that are not stateless.
	StoredPrograms(ctx context.Context, addr topology.Addr) (diagnostics.StoredPrograms, error)
}

// NodeClient is a sidecar with a proxy.
type NodeClient interface {
	// PinnedSessions returns the sessions of its proxy that cannot change servers.
	PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error)
	// PrepareProxy lets the sessions of its proxy change servers, because a switchover will begin
	// soon.
	PrepareProxy(ctx context.Context, r peer.PrepareRequest) error
	// AttemptPause makes one attempt to pause writes there.
	AttemptPause(ctx context.Context, r peer.AttemptRequest) (peer.AttemptReply, error)
}

// Preparer waits for conditions that would otherwise delay or prevent a switchover.
type Preparer struct {
	Cluster    string
	Config     *config.Config
	Log        *slog.Logger
	Proposer   consensus.Proposer
	Raft       Consensus
	NodeClient func(name string) NodeClient
	Tester     Tester
	// PrepareAgents does for all agents what PrepareProxy does for a voter.
	PrepareAgents func(ctx context.Context, cluster string, movesSessions bool)
	// HoldAgents lets all agents hold writes, and returns when they have opened again.
	HoldAgents func(ctx context.Context, cluster string, h peer.Hold)

	Refresher  *survey.Refresher
	Background *sync.WaitGroup

	attempts        attempts
	hasSeenIdleWork atomic.Bool // before the last switchover; see [Preparer.WatchClients]
}

// PrepareIfPossible prepares all proxies. If the requested switchover is not possible, it returns
// false without doing that. It does not take the cluster's lock (turn), so a failover can start
// meanwhile.
func (p *Preparer) PrepareIfPossible(ctx context.Context, c *model.Input) bool {
	cl := p.Raft.State().Clusters[p.Cluster]
	if cl.Intent != nil || FindRecovery(cl, c.Request.ID) != nil {
		return false
	}
	if d := decision.Decide(assess.Of(c)); d.Intent == nil || d.Preparation != nil {
		return false
	}
	p.PrepareProxies(ctx)
	return true
}

// PrepareProxies is [Preparer.PrepareIfPossible] for a switchover that is known to be possible.
func (p *Preparer) PrepareProxies(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	programs := p.storedPrograms(ctx, p.Raft.State().Clusters[p.Cluster].Route.Writer)
	r := peer.PrepareRequest{Cluster: p.Cluster, KeepsInserts: programs.ForbidRelease()}
	if r.KeepsInserts { // the previous release ignores that field, but then only reads its sessions
		r.Transactions = topology.Duration(time.Nanosecond)
	}
	p.askProxies(ctx, r)
}

func (p *Preparer) storedPrograms(ctx context.Context, primary topology.Addr) diagnostics.StoredPrograms {
	if p.Tester == nil {
		return diagnostics.StoredPrograms{WereRead: true}
	}
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	programs, err := p.Tester.StoredPrograms(ctx, primary)
	if err != nil {
		p.Log.Warn("stored programs not read", "server", primary, "error", err)
	}
	return programs
}

// HoldWrites lets all proxies hold new writes, and returns when they have opened again. It does not
// wait long for a sidecar that is silent.
func (p *Preparer) HoldWrites(ctx context.Context, epoch uint64, length time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, length+5*model.HoldOpening)
	defer cancel()
	p.askProxies(ctx, peer.PrepareRequest{Cluster: p.Cluster,
		Hold: peer.Hold{ID: rand.Text(), Epoch: epoch, For: topology.Duration(length)}})
}

// WithdrawReads commits a route in which the replicas that a switchover moves first get no new
// reads, and waits for the proxies. It returns the current epoch. The next route restores them.
func (p *Preparer) WithdrawReads(ctx context.Context, c *model.Input, in *model.Intent) uint64 {
	route := c.Snapshot.Route
	readers := routing.ReadersWithout(route, in.Regroup)
	if slices.Equal(readers, route.Readers) {
		return route.Epoch
	}
	res, err := p.Proposer.Commit(ctx, ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: p.Cluster, Expect: route.Epoch, Writer: route.Writer, Readers: readers,
	}})
	if err != nil {
		p.Log.Warn("read replicas not committed", "error", err)
		return route.Epoch
	}
	p.AwaitReady(ctx, c.Request)
	return res.Epoch
}

// askProxies sends a request to all sidecars that have a proxy, and waits for their answers.
func (p *Preparer) askProxies(ctx context.Context, r peer.PrepareRequest) {
	var asking sync.WaitGroup
	if r.Hold.For > 0 {
		asking.Go(func() { p.HoldAgents(ctx, p.Cluster, r.Hold) })
	} else if r.Transactions == 0 || r.KeepsInserts { // agents wait for transactions before they acknowledge the pause
		asking.Go(func() { p.PrepareAgents(ctx, p.Cluster, !r.KeepsInserts) })
	}
	for _, n := range p.nodesWithProxy() {
		asking.Go(func() {
			if err := p.NodeClient(n.Name).PrepareProxy(ctx, r); err != nil && r.Hold.For == 0 {
				p.Log.Warn("cannot prepare proxy for switchover", "node", n.Name, "error", err)
			}
		})
	}
	asking.Wait()
}

// awaitUnreported waits for what only the proxies show: short advisory locks, and transactions that
// have executed no statement on MariaDB. It returns the step with the time that is left for the
// other transactions.
func (p *Preparer) awaitUnreported(ctx context.Context, step model.Step) model.Step {
	if step.Kind != model.SetReadOnly || step.GracePeriod <= 0 || step.ProxiesAreIdle {
		return step
	}
	c := p.Refresher.InputOf(nil)
	from, mayHaveLocks := c.Snapshot.Server(step.Target), p.attempts.areNeeded
	if !from.Fresh() || (from.State.Flavor != string(gtid.MariaDB) && !mayHaveLocks) {
		return step
	}
	mayStillSend := func(x topology.Proxy) bool { return !x.Agent && (!x.IsWriterIdle || x.Epoch <= c.Snapshot.Route.Epoch) }
	if !slices.ContainsFunc(c.Snapshot.Proxies, mayStillSend) {
		return step // agents have waited before they acknowledged the pause
	}
	began := time.Now()
	bounded, cancel := context.WithTimeout(ctx, step.GracePeriod.D())
	defer cancel()
	p.askProxies(bounded, peer.PrepareRequest{Cluster: p.Cluster, Transactions: step.GracePeriod})
	step.GracePeriod = max(step.GracePeriod-topology.Duration(time.Since(began)), topology.Duration(time.Millisecond))
	return step
}

// AwaitReady waits for proxies and replicas that are behind, if nothing else prevents the
// switchover. This is normal for a moment after another switchover or a large statement.
func (p *Preparer) AwaitReady(ctx context.Context, r *model.Request) model.Input {
	for began := time.Now(); ; async.Sleep(ctx, BehindPoll) {
		c := p.Refresher.InputOf(r)
		refusals := decision.Decide(assess.Of(&c)).Refusals
		lasting := func(f model.Refusal) bool {
			return f.Rule != model.RuleProxies && (f.Rule != model.RuleLag || !mayCatchUp(&c, f.Subject))
		}
		if len(refusals) == 0 || slices.ContainsFunc(refusals, lasting) || time.Since(began) > MaxBehind || ctx.Err() != nil {
			return c
		}
	}
}

// mayCatchUp reports whether the lag of a replica may be short enough after MaxBehind.
func mayCatchUp(c *model.Input, a topology.Addr) bool {
	s := assess.Of(c).Server(a)
	if !s.Fresh() || !s.IsReplica() || s.IsDelayed() {
		return false
	}
	needed, isKnown := s.TimeToCatchUp()
	return isKnown && needed <= c.Policy.Switchover.MaxLag.D()+MaxBehind
}

// AwaitEndOfLongTransactions waits for the end of long transactions on the primary before writes
// are paused. Otherwise all other sessions would have to wait for them too. It waits at most for
// the policy's switchover.grace_period. After the pause, the remaining transactions get the same
// time before Remora ends their sessions. After switchover.grace_period, the switchover begins
// anyway.
func (p *Preparer) AwaitEndOfLongTransactions(ctx context.Context, in *model.Intent) {
	if in.Kind != model.KindSwitchover || p.Tester == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.Raft.State().Spec(p.Cluster).Policy.Switchover.GracePeriod.D())
	defer cancel()
	if err := p.Tester.AwaitShortTransactions(ctx, in.From); err != nil {
		p.Log.Info("pausing writes despite a long transaction", "server", in.From, "reason", err)
	}
}
