package leader

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// leaderStep executes an action that the leader itself performs.
type leaderStep func(context.Context, model.Step) error

// executor executes single steps.
type executor struct {
	cluster  string
	cfg      *config.Config
	log      *slog.Logger
	observer *monitor.Monitor
	proposer consensus.Proposer
	observes func() bool
	raft     Consensus
	servers  Servers
	locator  Locator

	leaderSteps map[model.StepKind]leaderStep
	setPassword leaderStep

	mu      sync.Mutex
	endedAt map[start]time.Time // when the last step ended that may have started replication
	// resetAt is when the last step ended that resets the GTID position; zero while it runs.
	resetAt map[topology.Addr]time.Time
}

// execute executes a step on a server after a quorum round. Then it reads this server and the ones
// in also again, so that the next plan sees the result. The last reading of the step usually
// serves as that of its server.
func (e *executor) execute(ctx context.Context, step model.Step, also ...topology.Addr) (model.StepResult,
	error) {
	res := model.StepResult{Step: step, Started: time.Now(), Node: e.cfg.Node}
	bounded, cancel := context.WithTimeout(ctx, step.Limit())
	defer cancel()
	err := e.raft.Confirm(bounded)
	if err != nil {
		err = fmt.Errorf("%s: this node may no longer be the leader, so nothing was changed: %w", step, err)
	} else {
		err = e.perform(bounded, step)
	}
	if err != nil {
		e.log.Debug("step failed", "step", step.String(), "error", err)
		res.Error = topology.ErrorText(err)
	}
	res.Took = topology.Duration(time.Since(res.Started))
	e.noteReplicationStart(step)
	e.read(ctx, append([]topology.Addr{step.Target}, also...)...)
	return res, err
}

// read reads servers now, also if ctx has ended. It returns whether all have answered.
func (e *executor) read(ctx context.Context, servers ...topology.Addr) (ok bool) {
	limit := e.raft.State().Spec(e.cluster).Policy.Detection.Timeout.D()
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer stop()
	views := e.observer.ProbeNow(ctx, servers, false)
	return ctx.Err() == nil && len(views) == len(servers) &&
		!slices.ContainsFunc(views, func(v topology.View) bool { return v.Reach != topology.Answered })
}

// perform executes a step. The caller must have verified the leadership.
func (e *executor) perform(ctx context.Context, step model.Step) error {
	if e.observes() {
		return fmt.Errorf("%s: cluster %s is in observe mode, so nothing was changed", step, e.cluster)
	}
	if !step.Limits.IsChecked {
		return fmt.Errorf("%s: the guard has not allowed this step, so nothing was changed", step)
	}
	if err := e.recordAcknowledger(ctx, step); err != nil {
		return err
	}
	if step.Kind == model.Discard {
		e.noteReset(step.Target, time.Time{})
		defer func() { e.noteReset(step.Target, time.Now()) }()
	}
	state := e.raft.State()
	step.Upstream = standby.PlanFor(state.Spec(e.cluster).Upstream, state.Clusters[e.cluster].Site)
	record := state.Clusters[e.cluster].Records.Of(step.Target)
	step.UndoList = record.Undo
	opens := step.Kind == model.Promote || step.Kind == model.SetWritable
	if opens && record.Undo.Has(model.RelaxedSyncing) {
		return fmt.Errorf("%s: the syncing of that server has not been restored, so nothing was changed", step)
	}
	step.Announce = func(change model.Change) error {
		return e.recordChange(ctx, &step, state.Clusters[e.cluster].Intent, change)
	}
	if act := e.leaderSteps[step.Kind]; act != nil {
		return act(ctx, step)
	}
	if step.NewPassword {
		return e.setPassword(ctx, step)
	}
	return e.servers.Do(ctx, step)
}

// locate finds the replication position of the target of the open recovery. It commits the position
// because the target forgets it as soon as it no longer has a source.
func (e *executor) locate(ctx context.Context, step model.Step) error {
	if e.locator == nil {
		return fmt.Errorf("%s: this sidecar cannot read binary log positions", step)
	}
	anchor, err := e.locator.Locate(ctx, step)
	if err != nil {
		return err
	}
	in := e.raft.State().Clusters[e.cluster].Intent
	if in == nil {
		return fmt.Errorf("%s: the recovery has already finished", step)
	}
	if _, err := e.proposer.Commit(ctx, ledger.Command{Anchor: &ledger.Anchor{Cluster: e.cluster, IntentID: in.ID,
		Anchor: anchor}}); err != nil {
		return fmt.Errorf("cannot record the replication position of %s in the ledger: %w", step.Target, err)
	}
	e.log.Info("replication position found", "server", string(anchor.Target),
		"source_position", anchor.Source.String(), "position", anchor.At.String(), "complete", anchor.Complete)
	return nil
}

// start is the start of replication on a server. The source is empty if the server keeps its
// source.
type start struct{ at, source topology.Addr }

// startOf returns what a step may start; ok is false if it starts no replication.
func startOf(step model.Step) (s start, ok bool) {
	source, ok := step.Starts()
	return start{step.Target, source}, ok
}

// noteReplicationStart records that no more statements are sent for a step. Readings from now on
// show its result.
func (e *executor) noteReplicationStart(step model.Step) {
	if s, ok := startOf(step); ok {
		e.mu.Lock()
		e.endedAt[s] = time.Now()
		e.mu.Unlock()
	}
}

// lastEnd returns when the last step ended that may have caused a matching start; zero if there was
// none.
func (e *executor) lastEnd(matches func(start) bool) (last time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for s, at := range e.endedAt {
		if matches(s) && at.After(last) {
			last = at
		}
	}
	return last
}

// noteReset records when the reset of the GTID position of a server has ended. The zero time means
// that it is still running.
func (e *executor) noteReset(a topology.Addr, end time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.resetAt[a] = end
}

// readDuringGTIDReset returns the servers that may have been read while their GTID position was
// reset. That takes two statements, and between them a server seems to have lost all its
// transactions. A reading has the time of its end, and can have begun up to the timeout of a probe
// before that.
func (e *executor) readDuringGTIDReset(s *topology.Snapshot) (list []topology.Addr) {
	longest := e.raft.State().Spec(e.cluster).Policy.Detection.Timeout.D()
	e.mu.Lock()
	defer e.mu.Unlock()
	for a, end := range e.resetAt {
		if server := s.Server(a); server != nil && (end.IsZero() || server.ReadAt.Add(-longest).Before(end)) {
			list = append(list, a)
		}
	}
	return list
}
