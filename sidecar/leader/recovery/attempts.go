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
	if why := p.drain(ctx, in.From, model.AttemptLength(a.count)); why != "" {
		bounded, cancel := context.WithTimeout(ctx, model.PauseHandover)
		defer cancel()
		p.askToDrain(bounded, peer.DrainRequest{HasFailed: true})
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

// needsAttempts asks the proxies and the primary. Without an answer, the switchover pauses at once.
// It needs two readings, because a single statement can look like a transaction at its end.
func (p *Preparer) needsAttempts(ctx context.Context, primary topology.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	if !p.Raft.State().Spec(p.Cluster).UsesProxy() || !p.seesIdleWork(ctx, primary) {
		return false
	}
	return p.seesIdleWork(ctx, primary)
}

// seesIdleWork reports whether a session is idle in a transaction, or has a short advisory lock.
func (p *Preparer) seesIdleWork(ctx context.Context, primary topology.Addr) bool {
	var idle int
	var asking sync.WaitGroup
	asking.Go(func() { _, idle = p.openTransactions(ctx, primary) })
	replies := p.askToDrain(ctx, peer.DrainRequest{})
	asking.Wait()
	return idle > 0 || slices.ContainsFunc(replies, func(r peer.DrainReply) bool { return r.NeedsAttempts })
}

// awaitChance waits while a long transaction would fail any attempt, at most for the grace period.
// It returns false if the time for attempts is over, or the primary does not answer.
func (p *Preparer) awaitChance(ctx context.Context, primary topology.Addr) bool {
	a, grace := &p.attempts, p.Raft.State().Spec(p.Cluster).Policy.Switchover.GracePeriod.D()
	ctx, cancel := context.WithDeadline(ctx, a.until)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < grace; async.Sleep(ctx, model.HoldOpening) {
		if p.Tester == nil {
			return true
		}
		if long, err := p.Tester.LongTransactions(ctx, primary); err != nil || len(long) == 0 {
			return err == nil
		}
	}
	return false
}

// drain lets all proxies hold writes. It returns what has not finished in time; empty: nothing.
func (p *Preparer) drain(ctx context.Context, primary topology.Addr, length time.Duration) (why string) {
	until := time.Now().Add(length)
	hold := peer.Hold{ID: rand.Text(), Epoch: p.Raft.State().Clusters[p.Cluster].Desired().Epoch,
		For: topology.Duration(length)}
	ofAgents := hold // nobody ends it early
	ofAgents.For += topology.Duration(model.HoldOpening / 2)
	p.Background.Go(func() { p.HoldAgents(ctx, p.Cluster, ofAgents) })
	bounded, cancel := context.WithTimeout(ctx, length+model.PauseHandover/4)
	defer cancel()
	unfinished := 0
	for _, r := range p.askToDrain(bounded, peer.DrainRequest{Hold: hold}) {
		if r.WasSkipped {
			return "a proxy could not hold writes"
		}
		unfinished += r.Unfinished
	}
	// Only the primary shows the transactions that come through agents.
	for unfinished == 0 {
		open, _ := p.openTransactions(bounded, primary)
		if open == 0 {
			return ""
		}
		if !time.Now().Before(until) || !async.Sleep(bounded, transactionsPoll) {
			unfinished = open
		}
	}
	return phrase.Plural(unfinished, "session was", "sessions were") + " still in a transaction or had an advisory lock"
}

// openTransactions returns none if the primary does not answer. The plan deals with that.
func (p *Preparer) openTransactions(ctx context.Context, primary topology.Addr) (open, idle int) {
	if p.Tester != nil {
		open, idle, _ = p.Tester.OpenTransactions(ctx, primary)
	}
	return open, idle
}

// askToDrain returns the answers of the voters that have a proxy. One without an answer delays
// nothing here, because the stored pause waits for it.
func (p *Preparer) askToDrain(ctx context.Context, r peer.DrainRequest) []peer.DrainReply {
	r.Cluster = p.Cluster
	nodes := p.nodesWithProxy()
	replies := make([]peer.DrainReply, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { replies[i], _ = p.NodeClient(n.Name).DrainProxy(ctx, r) })
	}
	asking.Wait()
	return replies
}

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
