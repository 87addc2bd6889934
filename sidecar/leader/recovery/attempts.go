package recovery

import (
	"context"
	"crypto/rand"
	"fmt"
	random "math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// An attempt is a hold: it is not stored, ends by itself, and proves nothing. If the transactions
// end during it, the stored pause replaces it, and the plan waits for them again.

const (
	// transactionsPoll is the time between two readings of the primary's transactions in an attempt.
	transactionsPoll = 5 * time.Millisecond
	// shortestOpening is the time between two attempts. A proxy opens a little later than the leader
	// expects, and skips a hold that comes within [model.HoldOpening].
	shortestOpening = 3 * model.HoldOpening / 2
)

// attempts is the state of the attempts of one switchover. The turn of the cluster owns it.
type attempts struct {
	of        string // the ID of the request
	areNeeded bool
	count     int
	until     time.Time // no attempt begins later
}

// TryPause finds the moment at which a switchover pauses writes. If the step of the result only
// waits, the attempt has failed, and writes continue. Otherwise the caller must commit the pause
// now. No write has waited for it before the result has started.
func (p *Preparer) TryPause(ctx context.Context, in *model.Intent) model.StepResult {
	a := &p.attempts
	if a.of != in.Request || a.count == 0 {
		*a = attempts{of: in.Request, until: time.Now().Add(in.TimeForAttempts() - max(0, time.Since(in.At)))}
		a.areNeeded = p.decideOnAttempts(ctx, in)
	} else { // the same rhythm could meet each request at the same point
		async.Sleep(ctx, shortestOpening+random.N(model.HoldOpening)) //nolint:gosec // it protects no secret
	}
	isWorthwhile := a.areNeeded && p.awaitChance(ctx, in.From)
	res := model.StepResult{Step: model.Step{Kind: model.HoldWrites, Target: in.From}, Started: time.Now(),
		Node: p.Config.Node}
	if !isWorthwhile {
		return res
	}
	a.count++
	if why := p.attemptPause(ctx, in.From, model.AttemptLength(a.count)); why != "" {
		bounded, cancel := context.WithTimeout(ctx, model.PauseHandover)
		defer cancel()
		p.askToPause(bounded, peer.AttemptRequest{HasFailed: true})
		res.Step.OnlyWaits, res.Step.Reason = true, fmt.Sprintf("attempt %d: %s, so writes continue", a.count, why)
	}
	res.Took = topology.Duration(time.Since(res.Started))
	return res
}

// AwaitPause repeats TryPause for a switchover whose intent is the pause. It returns the steps that
// belong into its record.
func (p *Preparer) AwaitPause(ctx context.Context, in *model.Intent) (steps []model.StepResult) {
	for {
		res := p.TryPause(ctx, in)
		if !p.attempts.areNeeded {
			return nil
		}
		if steps = append(steps, res); !res.Step.OnlyWaits {
			return steps
		}
	}
}

// decideOnAttempts reports whether a switchover makes attempts. If the earlier readings have shown
// no need for them, it looks again while it waits for long transactions. That adds no round trip.
func (p *Preparer) decideOnAttempts(ctx context.Context, in *model.Intent) bool {
	if in.Request != "" && p.hasSeenIdleWork.Load() {
		return true
	}
	var areNeeded bool
	var asking sync.WaitGroup
	asking.Go(func() { areNeeded = in.Request != "" && p.needsAttempts(ctx, in.From) })
	p.AwaitEndOfLongTransactions(ctx, in)
	asking.Wait()
	return areNeeded
}

// WatchClients finds out beside the other preparations whether a switchover needs attempts.
func (p *Preparer) WatchClients(ctx context.Context, primary topology.Addr) (wait func()) {
	var asking sync.WaitGroup
	asking.Go(func() { p.hasSeenIdleWork.Store(p.needsAttempts(ctx, primary)) })
	return asking.Wait
}

// needsAttempts asks the proxies and the primary. It needs two readings, because a single statement
// can look like a transaction at its end.
func (p *Preparer) needsAttempts(ctx context.Context, primary topology.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	if !p.Raft.State().Spec(p.Cluster).UsesProxy() || !p.seesIdleWork(ctx, primary) {
		return false
	}
	return p.seesIdleWork(ctx, primary)
}

// seesIdleWork reports whether a session may be idle in a transaction, or have a short advisory
// lock.
func (p *Preparer) seesIdleWork(ctx context.Context, primary topology.Addr) bool {
	var idle int
	var err error
	var asking sync.WaitGroup
	asking.Go(func() { _, idle, err = p.openTransactions(ctx, primary) })
	replies, unread := p.askToPause(ctx, peer.AttemptRequest{})
	asking.Wait()
	if err != nil || len(unread) > 0 {
		return true
	}
	return idle > 0 || slices.ContainsFunc(replies, func(r peer.AttemptReply) bool { return r.NeedsAttempts })
}

// awaitChance waits while a long transaction would fail any attempt, at most for the grace period.
// It returns false if the time for attempts is over, or the primary is down.
func (p *Preparer) awaitChance(ctx context.Context, primary topology.Addr) bool {
	a, grace := &p.attempts, p.Raft.State().Spec(p.Cluster).Policy.Switchover.GracePeriod.D()
	ctx, cancel := context.WithDeadline(ctx, a.until)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < grace; async.Sleep(ctx, model.HoldOpening) {
		if p.Tester == nil {
			return true
		}
		switch long, err := p.Tester.LongTransactions(ctx, primary); {
		case err != nil: // the attempt reads them again
			return ctx.Err() == nil && p.snapshot().Server(primary).Fresh()
		case len(long) == 0:
			return true
		}
	}
	return false
}

// attemptPause lets all proxies hold writes. It returns what has not finished in time; empty:
// nothing.
func (p *Preparer) attemptPause(ctx context.Context, primary topology.Addr, length time.Duration) (why string) {
	until := time.Now().Add(length)
	hold := peer.Hold{ID: rand.Text(), Epoch: p.Raft.State().Clusters[p.Cluster].Desired().Epoch,
		For: topology.Duration(length)}
	ofAgents := hold // nobody ends it early
	ofAgents.For += topology.Duration(model.HoldOpening / 2)
	p.Background.Go(func() { p.HoldAgents(ctx, p.Cluster, ofAgents) })
	bounded, cancel := context.WithTimeout(ctx, model.HoldStart+length+model.PauseHandover/4)
	defer cancel()
	replies, unread := p.askToPause(bounded, peer.AttemptRequest{Hold: hold})
	unfinished := 0
	for _, r := range replies {
		if r.WasSkipped {
			return "a proxy could not hold writes"
		}
		unfinished += r.Unfinished
	}
	if len(unread) > 0 {
		return "Remora could not read the sessions of the proxy on " + phrase.List(unread)
	}
	if unfinished == 0 { // only the primary shows the transactions that come through agents
		var err error
		if unfinished, err = p.awaitTransactions(bounded, primary, until); err != nil {
			p.Log.Warn("open transactions not read", "server", primary, "error", err)
			return fmt.Sprintf("Remora could not read the transactions of %s", primary)
		}
	}
	return phrase.When(unfinished > 0, "%s still in a transaction or had an advisory lock",
		phrase.Plural(unfinished, "session was", "sessions were"))
}

// awaitTransactions waits at most until a time, and returns how many sessions had a transaction at
// each reading. A session that keeps its connection can begin new ones while writes wait.
func (p *Preparer) awaitTransactions(ctx context.Context, primary topology.Addr, until time.Time) (int, error) {
	awaited, _, err := p.openTransactions(ctx, primary)
	for err == nil && len(awaited) > 0 && time.Now().Before(until) && async.Sleep(ctx, transactionsPoll) {
		var open []uint64
		open, _, err = p.openTransactions(ctx, primary)
		awaited = slices.DeleteFunc(awaited, func(id uint64) bool { return !slices.Contains(open, id) })
	}
	return len(awaited), err
}

func (p *Preparer) openTransactions(ctx context.Context, primary topology.Addr) (open []uint64, idle int, err error) {
	if p.Tester == nil {
		return nil, 0, nil
	}
	return p.Tester.OpenTransactions(ctx, primary)
}

// askToPause returns the answers of the voters that have a proxy, and the nodes without an answer.
// It omits those that are known to be down, because the stored pause deals with them.
func (p *Preparer) askToPause(ctx context.Context, r peer.AttemptRequest) (replies []peer.AttemptReply, unread []string) {
	r.Cluster = p.Cluster
	nodes := p.nodesWithProxy()
	replies, errs := make([]peer.AttemptReply, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { replies[i], errs[i] = p.NodeClient(n.Name).AttemptPause(ctx, r) })
	}
	asking.Wait()
	for i, n := range nodes {
		isDown := func(x topology.Proxy) bool { return x.Node == n.Name && (x.Silent || x.RoutesNothing()) }
		if errs[i] != nil && !slices.ContainsFunc(p.snapshot().Proxies, isDown) {
			p.Log.Warn("proxy sessions not read", "node", n.Name, "error", errs[i])
			unread = append(unread, n.Name)
		}
	}
	return replies, unread
}

func (p *Preparer) snapshot() *topology.Snapshot { return new(p.Refresher.InputOf(nil).Snapshot) }

func (p *Preparer) nodesWithProxy() []ledger.Node {
	state := p.Raft.State()
	return slices.DeleteFunc(state.NodesWith(ledger.Voter, ledger.Joining),
		func(n ledger.Node) bool { return !state.MayRoute(&n, p.Cluster) })
}

// NoteAttempts adds the attempts before the intent of a switchover to its steps.
func (r *Recovery) NoteAttempts(id string, list []model.StepResult) {
	r.newRecovery(id)
	for _, res := range list {
		r.record(res)
	}
}
