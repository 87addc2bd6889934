package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// movePatience is how long a move waits for the end of a refusal that may be temporary.
	movePatience = 5 * time.Second
	// readPatience is how long a request waits for a server that is slow to answer.
	readPatience = 2 * time.Second
	// maxMoveSteps limits the steps of one move, in case somebody else reverts them.
	maxMoveSteps = 20
)

// mover executes the moves in the ledger. Each step runs as a repair, so a recovery cancels it.
type mover struct {
	cluster    string
	log        *slog.Logger
	proposer   consensus.Proposer
	raft       Consensus
	background *sync.WaitGroup
	repairs    *repairs
	executor   *executor
	readAll    func(context.Context, *model.Request) (c *assess.Cluster, unread topology.Addr)
	assessed   func() *assess.Cluster
	wake       func()

	busy atomic.Bool
}

// Move checks an operator's moves, stores them, and waits for their end. They continue if the
// operator disconnects or the leader changes.
func (ctl *Controller) Move(ctx context.Context, r api.MoveRequest) (reply api.MoveReply, err error) {
	if last := ctl.mover.list(); r.DryRun || last == nil || last.ID != r.ID {
		if reply, err = ctl.beginMoves(ctx, r); err != nil || r.DryRun {
			return reply, err
		}
	}
	for {
		state, changed := ctl.Ports.Consensus.Watch()
		switch list := state.Clusters[ctl.cluster].Moves; {
		case list == nil || list.ID != r.ID:
			return reply, fmt.Errorf("%s: a newer request has replaced this one; see `remora events` for the "+
				"result", ctl.cluster)
		case list.Error != "":
			return reply, fmt.Errorf("%s: could not %s: %s (%d of %d changes completed)", ctl.cluster,
				list.Moves[list.Done], list.Error, list.Done, len(list.Moves))
		case list.Current() == nil:
			reply.Moves = list.Moves
			return reply, nil
		}
		select {
		case <-changed:
		case <-ctl.ended:
			return reply, fmt.Errorf("this node is %w any more; repeat the request with the same id", api.ErrNotLeader)
		case <-ctx.Done():
			return reply, ctx.Err()
		}
	}
}

func (ctl *Controller) beginMoves(ctx context.Context, r api.MoveRequest) (reply api.MoveReply, _ error) {
	var list model.MoveList
	var steps []model.Step
	var refusal *model.Refusal
	for began := time.Now(); ; {
		c, unread := ctl.readAll(ctx, nil)
		list, steps, refusal = moves.Plan(c, r.Moves)
		if refusal == nil && unread != "" && !r.DryRun {
			refusal = new(notRead(unread))
		}
		if refusal == nil || !moves.IsAboutReading(refusal) || time.Since(began) > readPatience ||
			!async.Sleep(ctx, behindPoll) {
			break
		}
	}
	if refusal != nil {
		return reply, &api.RefusedError{Message: fmt.Sprintf("%s: nothing was changed: %s", ctl.cluster, refusal),
			Refusals: []model.Refusal{*refusal}}
	}
	reply = api.MoveReply{Moves: list.Moves, Plan: steps}
	if r.DryRun {
		return reply, nil
	}
	list.ID = r.ID
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{By: r.By,
		BeginMoves: &ledger.BeginMoves{Cluster: ctl.cluster, List: list}})
	if res.IsRefused() {
		return reply, &api.RefusedError{Message: res.Refused}
	}
	return reply, err
}

func (m *mover) list() *model.MoveList { return m.raft.State().Clusters[m.cluster].Moves }

// startDue starts the next move of the ledger, unless one is running.
func (m *mover) startDue(ctx context.Context) {
	if m.list().Current() == nil || !m.busy.CompareAndSwap(false, true) {
		return
	}
	m.background.Go(func() {
		defer m.wake()
		defer m.busy.Store(false)
		list := m.list()
		if list.Current() == nil {
			return
		}
		c := m.assessed()
		end := &ledger.EndMove{Cluster: m.cluster, ID: list.ID, Index: list.Done,
			Source: c.Snapshot.SourceOf(list.Current().Instance)}
		if err := m.run(ctx, list); err != nil {
			end.Error = topology.ErrorText(err)
		}
		if res, err := m.proposer.Commit(ctx, ledger.Command{EndMove: end}); err != nil && !res.IsRefused() {
			async.Sleep(ctx, recordPause) // the move is checked again afterwards
		}
	})
}

// run executes the current move of a list. It makes a new plan after each step.
func (m *mover) run(ctx context.Context, list *model.MoveList) error {
	for n := range maxMoveSteps {
		steps, err := m.remaining(ctx, list)
		if err != nil || len(steps) == 0 {
			return err
		}
		if n == 0 {
			m.awaitWithdrawal(ctx, list.Current().Instance)
		}
		stepCtx, running, err := m.repairs.beginExclusive(ctx, steps[0])
		if err != nil {
			continue // another repair has just started, or a recovery has ended the list
		}
		var res model.StepResult
		if m.list() == list { // no recovery has run since the plan was made
			res, err = m.executor.execute(stepCtx, steps[0])
			m.log.Info("move step ended", "step", steps[0].String(), "by", list.By, "took", res.Took, "error", res.Error)
		}
		if m.repairs.finish(running); err != nil {
			return err
		}
	}
	return errors.New("the replica did not stay in the requested state; another user or tool may be changing it")
}

// remaining reads the cluster, and returns the steps that remain of the current move.
func (m *mover) remaining(ctx context.Context, list *model.MoveList) ([]model.Step, error) {
	for began := time.Now(); ctx.Err() == nil && m.list() == list; async.Sleep(ctx, IdleCycle) {
		c, unread := m.readAll(ctx, nil)
		steps, refusal := moves.Remaining(c, *list.Current())
		if refusal == nil && unread != "" {
			refusal = new(notRead(unread))
		}
		if refusal == nil {
			return steps, nil
		}
		if !moves.MayEnd(refusal) || time.Since(began) > movePatience {
			return nil, errors.New(refusal.String())
		}
	}
	return nil, errors.New("it was cancelled")
}

// awaitWithdrawal waits a moment until a replica gets no new reads. ProxySQL would end them when
// replication stops.
func (m *mover) awaitWithdrawal(ctx context.Context, a topology.Addr) {
	for began := time.Now(); time.Since(began) < 2*routing.WithdrawalWait; {
		if c := m.assessed(); !routing.AwaitsWithdrawal(c, model.Step{Act: model.StopReplica, Target: a}) ||
			!async.Sleep(ctx, behindPoll) {
			return
		}
	}
}

// endManualStates commits that replicas which an operator had stopped replicate again. A delayed
// report of another sidecar can show a replica as it was before the stop. So the replica must be
// seen replicating for longer than such a report counts.
func (ctl *Controller) endManualStates(ctx context.Context, c *assess.Cluster) bool {
	var list []topology.Addr
	since := map[topology.Addr]time.Time{}
	for _, a := range moves.EndedStates(c) {
		since[a] = cmp.Or(ctl.replicatesSince[a], time.Now())
		if !c.Record(a).Manual.IsHold() || time.Since(since[a]) > c.Policy.Detection.MaxAge.D() {
			list = append(list, a)
		}
	}
	ctl.replicatesSince = since
	return len(list) > 0 && ctl.commit(ctx, "running replicas not recorded",
		ledger.Command{EndManual: &ledger.EndManual{Cluster: ctl.cluster, Instances: list}})
}
