// Package hookrun runs the hooks of an operator around recoveries, and records their results.
package hookrun

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Consensus is this node's part of Raft.
type Consensus interface {
	State() *ledger.State
	// Verify asks a quorum whether this node is still the leader.
	Verify(ctx context.Context) error
}

// Commands runs an operator's commands.
type Commands interface {
	Run(ctx context.Context, c hooks.Command) hooks.Result
}

const (
	// DetectAgain is how long a failure must be absent before it counts as a new one for the hooks on
	// detection.
	DetectAgain = time.Minute
	// RecordPause is the pause before another attempt to commit a hook's result.
	RecordPause = time.Second
)

// Dependencies are what a [Runner] needs.
type Dependencies struct {
	Cluster    string
	Config     *config.Config
	Log        *slog.Logger
	Count      func(*model.HookResult)
	Proposer   consensus.Proposer
	Evidence   *reporting.Evidence
	Background *sync.WaitGroup
	Raft       Consensus
	Commands   Commands
	Recorder   *events.Recorder
}

// Runner runs the hooks of a cluster.
type Runner struct {
	Dependencies
	programs programs

	mu            sync.Mutex
	detected      map[topology.Addr]time.Time             // when a failure that needs a recovery was last found
	detections    map[topology.Addr]detection             // by the failed primary; guarded by mu
	intermediates map[topology.Addr]*intermediateRecovery // by the dead server; guarded by mu
	busy          atomic.Bool                             // hooks of ended recoveries are running
}

// New returns a runner that has run no hook.
func New(deps Dependencies) *Runner {
	return &Runner{Dependencies: deps, detected: map[topology.Addr]time.Time{}, detections: map[topology.Addr]detection{},
		intermediates: map[topology.Addr]*intermediateRecovery{}}
}

// StopsRecovery reports whether the failure of a hook stops the recovery.
func StopsRecovery(c *model.Input, r model.HookResult) bool {
	return r.Error != "" && !c.Policy.Hooks.At(r.Hook)[r.Number-1].MayFail
}

// HookFailed describes the failure of a hook with the public lines of its output.
func HookFailed(r model.HookResult) string {
	words := fmt.Sprintf("%s failed on %s: %s", r, r.Node, r.Error)
	if said := hooks.Message(r.Output); said != "" {
		words += fmt.Sprintf("; it said %q", said)
	}
	return words
}

// Before runs the hooks that come before a recovery, until one of them stops it. It returns an
// error only if the hooks could not run.
func (h *Runner) Before(ctx context.Context, c *assess.Cluster, p policy.HookPoint,
	in *model.Intent) ([]model.HookResult, error) {
	if err := h.Raft.Verify(ctx); err != nil {
		return nil, fmt.Errorf("%s: the %s was not started, because this node may no longer be the leader: %w", h.Cluster,
			in.Kind, err)
	}
	var results []model.HookResult
	for i := range c.Policy.Hooks.At(p) {
		r := h.runHook(ctx, c, p, i, &model.Recovery{Intent: *in})
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%s: %s was interrupted because this node is no longer the leader; nothing was changed",
				h.Cluster, r)
		}
		h.Background.Go(func() { _ = h.NoteRun(ctx, c, r) }) // without it, the warning stays
		results = append(results, r)
		if (StopsRecovery(c.Input, r) && !in.Waived.Has(model.RuleHook)) || h.PauseOf(c.Input) != nil {
			break
		}
	}
	return results, nil
}

// PauseOf returns a pause that prevents the recovery of an input; nil if there is none. It may have
// begun while a hook ran. The next hook must not start then, because it may fence a host.
func (h *Runner) PauseOf(c *model.Input) *model.Paused {
	if c.Request != nil {
		return nil
	}
	now := time.Now()
	return h.Evidence.Paused(h.Raft.State().PauseOf(h.Cluster), now).Current(now)
}

// runHook runs one hook; place is its index among the hooks of point p.
func (h *Runner) runHook(ctx context.Context, c *assess.Cluster, p policy.HookPoint, place int,
	rec *model.Recovery) model.HookResult {
	return h.Run(ctx, c, place, hookenv.Of(c, p, rec, h.Config.Node))
}

// Run runs a hook with the values of a context, and further environment variables.
func (h *Runner) Run(ctx context.Context, c *assess.Cluster, place int, o hookenv.Context,
	env ...string) model.HookResult {
	p, rec := o.Hook, &o.Recovery
	hook := c.Policy.Hooks.At(p)[place]
	line, isDefined := h.Config.Current().Commands[hook.Command]
	r := model.HookResult{Hook: p, Number: place + 1, Command: "commands." + hook.Command, Started: time.Now(),
		Node: h.Config.Node}
	out := hooks.Result{Err: ErrUndefined(h.Config, hook.Command)}
	if isDefined {
		out = h.Commands.Run(ctx, hooks.Command{
			Args: hooks.Shell(o.Expand(line)), Env: append(o.Environment(), env...), Timeout: c.Policy.Hooks.TimeoutOf(hook),
		})
	}
	r.Took, r.Exit, r.Output = topology.Duration(out.Took), out.Exit, out.Output
	if out.Err != nil {
		r.Error = out.Err.Error()
	}
	h.Count(&r)
	if r.Error != "" {
		h.Log.Warn("hook failed", "hook", r.String(), "recovery", rec.Intent.ID, "took", r.Took,
			"error", r.Error, "message", hooks.Message(r.Output))
		return r
	}
	h.Log.Info("hook done", "hook", r.String(), "recovery", rec.Intent.ID, "took", r.Took)
	return r
}

// ErrUndefined returns the error for a command that the configuration file of this node lacks.
func ErrUndefined(cfg *config.Config, command string) error {
	return fmt.Errorf("the configuration file on %s does not define commands.%s", cfg.Node, command)
}

// IsRepeated reports whether a hook stopped the same automatic recovery shortly before. The hooks
// on failure run only for the first attempt.
func IsRepeated(c *model.Input, in *model.Intent) bool {
	last := c.Stopped
	areAutomatic := in.By == "" && last != nil && last.Intent.By == ""
	return areAutomatic && last.Intent.From == in.From &&
		c.Snapshot.TakenAt.Sub(last.EndedAt).Abs() < c.Policy.Hooks.Retry.D()+DetectAgain
}

// DueHooks returns which hooks must run after a recovery with this outcome; empty if there are
// none.
func DueHooks(c *model.Input, o model.Outcome) policy.HookPoint {
	p := model.HooksAfter(c.Intent.Kind, o)
	if len(c.Policy.Hooks.At(p)) == 0 {
		return ""
	}
	return p
}

// StartDue starts the hooks that are due for ended recoveries, in parallel to the cycle. The
// recovery may have ended under an earlier leader.
func (h *Runner) StartDue(ctx context.Context, c *assess.Cluster) {
	if !h.busy.CompareAndSwap(false, true) {
		return
	}
	// Read the ledger after busy was set. Otherwise hooks that have just ended would run again.
	list := h.Raft.State().Clusters[h.Cluster].Recoveries
	i := slices.IndexFunc(list, func(r model.Recovery) bool { return r.PendingHooks != "" })
	if i < 0 {
		h.busy.Store(false)
		return
	}
	h.Background.Go(func() {
		defer h.busy.Store(false)
		h.after(ctx, c, &list[i])
	})
}

// after runs the hooks that are due for a recovery. It commits each result before the next hook
// starts. So a new leader continues with the first hook that has no result, and repeats a hook that
// was interrupted.
func (h *Runner) after(ctx context.Context, c *assess.Cluster, rec *model.Recovery) {
	list := c.Policy.Hooks.At(rec.PendingHooks)
	next := 0
	for _, r := range rec.Hooks {
		if r.Hook == rec.PendingHooks {
			next = max(next, r.Number)
		}
	}
	if next >= len(list) { // hooks were removed from the policy
		h.recordHook(ctx, &ledger.RecordHook{Cluster: h.Cluster, RecoveryID: rec.Intent.ID, Done: true})
		return
	}
	for i := next; i < len(list); i++ {
		if err := h.Raft.Verify(ctx); err != nil {
			async.Sleep(ctx, RecordPause)
			return
		}
		r := h.runHook(ctx, c, rec.PendingHooks, i, rec)
		if !h.recordHook(ctx, &ledger.RecordHook{Cluster: h.Cluster, RecoveryID: rec.Intent.ID, Result: &r,
			Done: i == len(list)-1}) {
			return
		}
	}
}

// recordHook retries until the result is committed, the ledger refuses it, or ctx ends. If ctx
// ended before, the hook was interrupted. Then nothing is committed, and the next leader runs the
// hook again.
func (h *Runner) recordHook(ctx context.Context, r *ledger.RecordHook) bool {
	for ctx.Err() == nil {
		_, err := h.Proposer.Commit(ctx, ledger.Command{RecordHook: r})
		if err == nil {
			return true
		}
		h.Log.Warn("hook result not recorded", "recovery", r.RecoveryID, "error", err)
		if errors.Is(err, ledger.ErrRefused) {
			return false
		}
		async.Sleep(ctx, RecordPause)
	}
	return false
}

// detection holds the results of hooks on detection until there is a recovery that can store them.
type detection struct {
	since   time.Time // when the failure was detected
	results []model.HookResult
}

// Detect starts the hooks on detection in parallel to the cycle. They run once for each failure
// that needs a recovery, even if many cycles find it or its code changes.
func (h *Runner) Detect(ctx context.Context, c *assess.Cluster, findings []model.Finding) {
	if len(c.Policy.Hooks.OnDetection) == 0 || c.Observed {
		return
	}
	now := time.Now()
	for _, x := range findings {
		if x.Recovery == "" {
			continue
		}
		last, seen := h.detected[x.Server]
		h.detected[x.Server] = now
		if seen && now.Sub(last) < DetectAgain {
			continue
		}
		rec := decision.RecoveryForFinding(c, x)
		h.mu.Lock()
		h.detections[x.Server] = detection{since: rec.Intent.At}
		h.mu.Unlock()
		h.Background.Go(func() { h.runDetectionHooks(ctx, c, &rec) })
	}
}

func (h *Runner) runDetectionHooks(ctx context.Context, c *assess.Cluster, rec *model.Recovery) {
	if err := h.Raft.Verify(ctx); err != nil {
		return // the next leader detects it itself
	}
	for i := range c.Policy.Hooks.OnDetection {
		r := h.runHook(ctx, c, policy.OnDetection, i, rec)
		h.mu.Lock()
		t := h.detections[rec.Intent.From]
		t.results = append(t.results, r)
		h.detections[rec.Intent.From] = t
		h.mu.Unlock()
	}
}

// AttachHookResults stores the results of hooks on detection in the recovery that the failure
// caused. Until there is one, it keeps the results.
func (h *Runner) AttachHookResults(ctx context.Context) {
	cl := h.Raft.State().Clusters[h.Cluster]
	h.mu.Lock()
	defer h.mu.Unlock()
	for from, t := range h.detections {
		id := recoveryFrom(cl, from, t.since)
		if id == "" || len(t.results) == 0 {
			continue
		}
		h.detections[from] = detection{since: t.since}
		h.Background.Go(func() {
			for _, r := range t.results {
				h.recordHook(ctx, &ledger.RecordHook{Cluster: h.Cluster, RecoveryID: id, Result: &r})
			}
		})
	}
}

// recoveryFrom returns the ID of the newest recovery from a primary that was decided after since.
func recoveryFrom(cl ledger.Cluster, from topology.Addr, since time.Time) string {
	if cl.Intent != nil && cl.Intent.From == from {
		return cl.Intent.ID
	}
	for i := len(cl.Recoveries) - 1; i >= 0; i-- {
		if in := &cl.Recoveries[i].Intent; in.From == from && !in.At.Before(since) {
			return in.ID
		}
	}
	return ""
}
