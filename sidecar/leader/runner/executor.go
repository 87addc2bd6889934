package runner

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// LeaderStep executes an action that the leader itself performs.
type LeaderStep func(context.Context, model.Step) error

// Executor executes single steps.
type Executor struct {
	Cluster  string
	Config   *config.Config
	Log      *slog.Logger
	Observer *monitor.Monitor
	Proposer consensus.Proposer
	Observes func() bool
	Raft     Consensus
	Servers  Servers
	Locator  Locator

	LeaderSteps map[model.StepKind]LeaderStep
	SetPassword LeaderStep

	mu      sync.Mutex
	endedAt map[Start]time.Time // when the last step ended that may have started replication
	// resetAt is when the last step ended that resets the GTID position; zero while it runs.
	resetAt map[topology.Addr]time.Time
}

// Execute executes a step on a server after a quorum round. Then it reads this server and the ones
// in also again, so that the next plan sees the result. The last reading of the step usually
// serves as that of its server.
func (e *Executor) Execute(ctx context.Context, step model.Step, also ...topology.Addr) (model.StepResult,
	error) {
	res := model.StepResult{Step: step, Started: time.Now(), Node: e.Config.Node}
	bounded, cancel := context.WithTimeout(ctx, step.Limit())
	defer cancel()
	err := e.Raft.Confirm(bounded)
	if err != nil {
		err = fmt.Errorf("%s: this node may no longer be the leader, so nothing was changed: %w", step, err)
	} else {
		err = e.perform(bounded, step)
	}
	if err != nil {
		e.Log.Debug("step failed", "step", step.String(), "error", err)
		res.Error = topology.ErrorText(err)
	}
	res.Took = topology.Duration(time.Since(res.Started))
	e.noteReplicationStart(step)
	e.Read(ctx, append([]topology.Addr{step.Target}, also...)...)
	return res, err
}

// Read reads servers now, also if ctx has ended. It returns whether all have answered.
func (e *Executor) Read(ctx context.Context, servers ...topology.Addr) (ok bool) {
	limit := e.Raft.State().Spec(e.Cluster).Policy.Detection.Timeout.D()
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer stop()
	views := e.Observer.ProbeNow(ctx, servers, false)
	return ctx.Err() == nil && len(views) == len(servers) &&
		!slices.ContainsFunc(views, func(v topology.View) bool { return v.Reach != topology.Answered })
}

// perform executes a step. The caller must have verified the leadership.
func (e *Executor) perform(ctx context.Context, step model.Step) error {
	if e.Observes() {
		return fmt.Errorf("%s: cluster %s is in observe mode, so nothing was changed", step, e.Cluster)
	}
	if !step.Limits.IsChecked {
		return fmt.Errorf("%s: the guard has not allowed this step, so nothing was changed", step)
	}
	if err := e.recordAcknowledger(ctx, step); err != nil {
		return err
	}
	if err := e.recordLowering(ctx, step); err != nil {
		return err
	}
	if step.Kind == model.Revert {
		e.noteReset(step.Target, time.Time{})
		defer func() { e.noteReset(step.Target, time.Now()) }()
	}
	state := e.Raft.State()
	step.Upstream = standby.PlanFor(state.Spec(e.Cluster).Upstream, state.Clusters[e.Cluster].Site)
	record := state.Clusters[e.Cluster].Records.Of(step.Target)
	step.UndoList, step.Removed = record.Undo, state.Clusters[e.Cluster].Records.RemovedGTIDs()
	if site := state.Clusters[e.Cluster].Site; site != nil {
		step.Removed = step.Removed.Union(site.Reverted)
	}
	step.MayHaveUsedTLS = !state.Has(ledger.FeatureReplicationTLS)
	opens := step.Kind == model.Promote || step.Kind == model.SetWritable
	if opens && record.Undo.Has(model.RelaxedSyncing) {
		return fmt.Errorf("%s: the syncing of that server has not been restored, so nothing was changed", step)
	}
	if opens && record.Revert.IsOpen() {
		return fmt.Errorf("%s: the revert on that server has not ended, so nothing was changed", step)
	}
	step.Announce = func(change model.Change) error {
		return e.recordChange(ctx, &step, state.Clusters[e.Cluster].Intent, change)
	}
	if act := e.LeaderSteps[step.Kind]; act != nil {
		return act(ctx, step)
	}
	if step.NewPassword {
		return e.SetPassword(ctx, step)
	}
	return e.Servers.Do(ctx, step)
}

// Locate finds the replication position of the target of the open recovery. It commits the position
// because the target forgets it as soon as it no longer has a source.
func (e *Executor) Locate(ctx context.Context, step model.Step) error {
	if e.Locator == nil {
		return fmt.Errorf("%s: this sidecar cannot read binary log positions", step)
	}
	anchor, err := e.Locator.Locate(ctx, step)
	if err != nil {
		return err
	}
	in := e.Raft.State().Clusters[e.Cluster].Intent
	if in == nil {
		return fmt.Errorf("%s: the recovery has already finished", step)
	}
	if _, err := e.Proposer.Commit(ctx, ledger.Command{Anchor: &ledger.Anchor{Cluster: e.Cluster, IntentID: in.ID,
		Anchor: anchor}}); err != nil {
		return fmt.Errorf("cannot record the replication position of %s in the ledger: %w", step.Target, err)
	}
	e.Log.Info("replication position found", "server", string(anchor.Target),
		"source_position", anchor.Source.String(), "position", anchor.At.String(), "complete", anchor.Complete)
	return nil
}

// Start is the start of replication on a server. The source is empty if the server keeps its
// source.
type Start struct{ At, Source topology.Addr }

// StartOf returns what a step may start; ok is false if it starts no replication.
func StartOf(step model.Step) (s Start, ok bool) {
	source, ok := step.Starts()
	return Start{step.Target, source}, ok
}

// noteReplicationStart records that no more statements are sent for a step. Readings from now on
// show its result.
func (e *Executor) noteReplicationStart(step model.Step) {
	if s, ok := StartOf(step); ok {
		e.mu.Lock()
		if e.endedAt == nil {
			e.endedAt = map[Start]time.Time{}
		}
		e.endedAt[s] = time.Now()
		e.mu.Unlock()
	}
}

// LastEnd returns when the last step ended that may have caused a matching start; zero if there was
// none.
func (e *Executor) LastEnd(matches func(Start) bool) (last time.Time) {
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
func (e *Executor) noteReset(a topology.Addr, end time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.resetAt == nil {
		e.resetAt = map[topology.Addr]time.Time{}
	}
	e.resetAt[a] = end
}

// ReadDuringGTIDReset returns the servers that may have been read while their GTID position was
// reset. That takes two statements, and between them a server seems to have lost all its
// transactions. A reading has the time of its end, and can have begun up to the timeout of a probe
// before that.
func (e *Executor) ReadDuringGTIDReset(s *topology.Snapshot) (list []topology.Addr) {
	longest := e.Raft.State().Spec(e.Cluster).Policy.Detection.Timeout.D()
	e.mu.Lock()
	defer e.mu.Unlock()
	for a, end := range e.resetAt {
		if server := s.Server(a); server != nil && (end.IsZero() || server.ReadAt.Add(-longest).Before(end)) {
			list = append(list, a)
		}
	}
	return list
}

// recordAcknowledger commits that a server may acknowledge commits, before a step lets it do so. A
// failover usually finds that recorded already.
func (e *Executor) recordAcknowledger(ctx context.Context, step model.Step) error {
	cl := e.Raft.State().Clusters[e.Cluster]
	acks := cl.Records.Of(step.Target).Acks
	_, starts := step.Starts()
	willAcknowledge := starts && step.SemiSync != nil && step.SemiSync.Replica
	isRecorded := acks.May && acks.Until == nil
	if !willAcknowledge || isRecorded || !slices.Contains(cl.Servers, step.Target) {
		return nil
	}
	_, err := e.Proposer.Commit(ctx, ledger.Command{MayAcknowledge: &ledger.MayAcknowledge{Cluster: e.Cluster,
		Server: step.Target, Restart: step.Limits.Restart}})
	if err != nil {
		return fmt.Errorf("%s: nothing was changed: %w", step, err)
	}
	return nil
}

// recordChange commits a temporary change that the adapter announces. `in` is the recovery that was
// open when the step began.
func (e *Executor) recordChange(ctx context.Context, step *model.Step, in *model.Intent,
	change model.Change) error {
	cl := e.Raft.State().Clusters[e.Cluster]
	change = change.ToRecord(step, new(cl.Records.Of(step.Target)), in)
	if change == (model.Change{}) || !slices.Contains(cl.Servers, step.Target) {
		return nil
	}
	_, err := e.Proposer.Commit(ctx, ledger.Command{NoteChange: &ledger.NoteChange{Cluster: e.Cluster,
		Server: step.Target, Change: change}})
	return err
}

// Servers changes servers.
type Servers interface {
	// Do executes a step that changes a server. Repeating a step is harmless.
	Do(ctx context.Context, step model.Step) error
	// ProveWait executes a [model.ProveWait] step, and returns [model.WaitProof.Before].
	ProveWait(ctx context.Context, step model.Step) (gtid.Set, error)
	// StatementsEnded reports whether a server can still execute a statement of a cancelled step. If
	// it cannot, ok is true and since is the time from which that is certain; zero if no step was
	// cancelled.
	StatementsEnded(addr topology.Addr) (since time.Time, ok bool)
	// Lock opens the session for the steps on a server, unless one was opened after notBefore. When it
	// has succeeded, the server can no longer execute a batch of a former leader.
	Lock(ctx context.Context, addr topology.Addr, notBefore time.Time) error
	// Release closes these sessions, unless they are in use.
	Release()
	Close()
}

// Locator finds the replication positions of servers without GTIDs.
type Locator interface {
	// Locate executes a [model.Locate] step. The result is valid as long as the target receives no
	// writes and its replication stays stopped.
	Locate(ctx context.Context, step model.Step) (model.Anchor, error)
}
