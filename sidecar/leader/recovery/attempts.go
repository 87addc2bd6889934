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

// transactionsPoll is the time between two readings of the primary's transactions in an attempt.
const transactionsPoll = 5 * time.Millisecond

// attempts is the state of the attempts of one switchover. The turn of the cluster owns it.
type attempts struct {
	of        string // the ID of the request
	areNeeded bool
	count     int
	until     time.Time // no attempt begins later
	opensAt   time.Time // the end of the last hold
	heldAt    time.Time // the start of the hold that the pause has replaced; zero: none
}

// TryPause finds the moment at which a switchover pauses writes. It returns nil if the caller must
// commit the pause now. Otherwise it returns the attempt, after which writes continue.
func (p *Preparer) TryPause(ctx context.Context, in *model.Intent) *model.StepResult {
	a := &p.attempts
	if a.of != in.Request || a.count == 0 {
		*a = attempts{of: in.Request, until: time.Now().Add(in.TimeForAttempts() - max(0, time.Since(in.At)))}
		a.areNeeded = in.Request != "" && p.needsAttempts(ctx, in.From)
	}
	a.heldAt = time.Time{}
	if !a.areNeeded {
		p.AwaitEndOfLongTransactions(ctx, in)
		return nil
	}
	if a.count > 0 { // the same moment could meet the same request again
		async.Sleep(ctx, time.Until(a.opensAt)+model.HoldOpening+random.N(model.HoldOpening))
	}
	if !p.awaitChance(ctx, in.From) {
		return nil
	}
	a.count++
	began, length := time.Now(), model.AttemptLength(a.count)
	a.opensAt = began.Add(length)
	why := p.drain(ctx, in.From, length)
	if why == "" {
		a.heldAt = began
		return nil
	}
	return &model.StepResult{Started: began, Took: topology.Duration(length), Node: p.Config.Node,
		Step: model.Step{Kind: model.HoldWrites, Target: in.From, OnlyWaits: true,
			Reason: fmt.Sprintf("attempt %d: %s, so writes continue", a.count, why)}}
}

// needsAttempts asks the proxies and the primary. Without an answer, the switchover pauses at once.
func (p *Preparer) needsAttempts(ctx context.Context, primary topology.Addr) bool {
	if !p.Raft.State().Spec(p.Cluster).UsesProxy() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	var rests []time.Duration
	var asking sync.WaitGroup
	asking.Go(func() { rests = p.openTransactions(ctx, primary) })
	replies := p.askToDrain(ctx, peer.Hold{})
	asking.Wait()
	return slices.ContainsFunc(replies, func(r peer.DrainReply) bool { return r.NeedsAttempts }) ||
		slices.ContainsFunc(rests, func(d time.Duration) bool { return d >= model.RestInTransaction })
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
	until := time.Now().Add(length - model.PauseHandover)
	hold := peer.Hold{ID: rand.Text(), Epoch: p.Raft.State().Clusters[p.Cluster].Desired().Epoch,
		For: topology.Duration(length)}
	p.Background.Go(func() { p.HoldAgents(ctx, p.Cluster, hold) })
	bounded, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	unfinished := 0
	for _, r := range p.askToDrain(bounded, hold) {
		if r.WasSkipped {
			return "a proxy could not hold writes"
		}
		unfinished += r.Unfinished
	}
	// Only the primary shows the transactions that come through agents.
	for unfinished == 0 {
		open := p.openTransactions(bounded, primary)
		if len(open) == 0 {
			return ""
		}
		if !time.Now().Before(until) || !async.Sleep(bounded, transactionsPoll) {
			unfinished = len(open)
		}
	}
	return phrase.Plural(unfinished, "session was", "sessions were") + " still in a transaction or had an advisory lock"
}

// openTransactions returns none if the primary does not answer. The plan deals with that.
func (p *Preparer) openTransactions(ctx context.Context, primary topology.Addr) (rests []time.Duration) {
	if p.Tester != nil {
		rests, _ = p.Tester.OpenTransactions(ctx, primary)
	}
	return rests
}

// askToDrain returns the answers of the voters that have a proxy. One without an answer delays
// nothing here, because the stored pause waits for it.
func (p *Preparer) askToDrain(ctx context.Context, hold peer.Hold) []peer.DrainReply {
	nodes := p.nodesWithProxy()
	replies := make([]peer.DrainReply, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() {
			replies[i], _ = p.NodeClient(n.Name).DrainProxy(ctx, peer.DrainRequest{Cluster: p.Cluster, Hold: hold})
		})
	}
	asking.Wait()
	return replies
}

func (p *Preparer) nodesWithProxy() []ledger.Node {
	state := p.Raft.State()
	return slices.DeleteFunc(state.NodesWith(ledger.Voter, ledger.Joining),
		func(n ledger.Node) bool { return !state.MayRoute(&n, p.Cluster) })
}

// attemptsOf returns the attempts of an intent; the zero value if this leader has made none.
func (p *Preparer) attemptsOf(in *model.Intent) attempts {
	if p.attempts.of != in.Request {
		return attempts{}
	}
	return p.attempts
}

// NoteAttempts adds the attempts before the intent of a switchover to its steps.
func (r *Recovery) NoteAttempts(id string, list []model.StepResult) {
	r.newRecovery(id)
	for _, res := range list {
		r.record(res)
	}
}
