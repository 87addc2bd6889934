package leader

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// testVariable marks the run of a hook as a test.
const testVariable = "REMORA_TEST=1"

// digest identifies the present text of a command; empty if this node does not define it.
func (h *hookRunner) digest(command string) string {
	line, isDefined := h.cfg.Current().Commands[command]
	return phrase.When(isDefined, "%.12x", sha256.Sum256([]byte(line)))
}

// blocking returns what this node knows about the hooks that can stop a failover.
func (h *hookRunner) blocking(hooks *policy.Hooks) (list []model.BlockingHook) {
	for n, hook := range hooks.BeforeFailover {
		if hook.MayFail {
			continue
		}
		x, digest := model.BlockingHook{Name: model.HookResult{Hook: policy.BeforeFailover, Number: n + 1}.String()},
			h.digest(hook.Command)
		last, hasRun := xslices.Find(h.raft.State().Clusters[h.cluster].HookRuns, func(r ledger.HookRun) bool {
			return r.Node == h.cfg.Node && r.Digest == digest
		})
		x.HasSucceeded, x.Error = hasRun && last.Error == "", last.Error
		if digest == "" {
			x.Error = errUndefined(h.cfg, hook.Command).Error()
		}
		x.Error = cmp.Or(h.programs.problem(h.cfg.Current().Commands[hook.Command]), x.Error)
		list = append(list, x)
	}
	return list
}

// programCheck is how often the program of a hook is checked.
const programCheck = 5 * time.Second

// absoluteProgram matches the first word of a command line if that is a plain absolute path.
var absoluteProgram = regexp.MustCompile(`^\s*(/[\w./+-]+)(\s|$)`)

// programs checks the programs of hooks in the background, because their file system may hang.
type programs struct {
	mu      sync.Mutex
	results map[string]programResult
}

type programResult struct {
	at      time.Time // zero while a check runs
	problem string
}

// problem returns the reason why the program of a command line could not be started at its last
// check.
func (p *programs) problem(line string) string {
	m := absoluteProgram.FindStringSubmatch(line)
	if m == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	last, isKnown := p.results[m[1]]
	if !isKnown || (!last.at.IsZero() && time.Since(last.at) >= programCheck) {
		if p.results == nil {
			p.results = map[string]programResult{}
		}
		p.results[m[1]] = programResult{problem: last.problem}
		go p.check(m[1])
	}
	return last.problem
}

func (p *programs) check(path string) {
	result := programResult{}
	if _, err := exec.LookPath(path); err != nil {
		result.problem = fmt.Sprintf("its program cannot be started: %v", errors.Unwrap(err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	result.at = time.Now()
	p.results[path] = result
}

// noteRun commits the result of a hook that can stop a failover.
func (h *hookRunner) noteRun(ctx context.Context, c *assess.Cluster, r model.HookResult) error {
	if r.Hook != policy.BeforeFailover {
		return nil
	}
	_, err := h.proposer.Commit(ctx, ledger.Command{NoteHookRun: &ledger.NoteHookRun{Cluster: h.cluster,
		Run: ledger.HookRun{Node: r.Node, Digest: h.digest(c.Policy.Hooks.BeforeFailover[r.Number-1].Command),
			Error: r.Error}}})
	return err
}

// TestHook runs one hook for an operator. A dry run only returns its command.
func (ctl *Controller) TestHook(ctx context.Context, r api.HookTestRequest) (model.HookResult, error) {
	c := ctl.assessed()
	hooks := c.Policy.Hooks.At(r.Hook)
	switch {
	case r.Number < 1 || r.Number > len(hooks):
		return model.HookResult{}, fmt.Errorf("%w: cluster %s has no hook %.30s %d", api.ErrBadInput, ctl.cluster,
			r.Hook, r.Number)
	case c.Intent != nil || c.PrimaryAddr == "":
		return model.HookResult{}, api.Refusef("%s: hooks can be tested only while the primary is known and no "+
			"recovery is running", ctl.cluster)
	}
	o := diagnosis.TestHookContext(c, r.Hook, ctl.Config.Node)
	if r.DryRun {
		return model.HookResult{Hook: r.Hook, Number: r.Number, Node: ctl.Config.Node,
			Command: o.Expand(ctl.Config.Current().Commands[hooks[r.Number-1].Command])}, nil
	}
	ctx, stop := ctl.detachUntilTermEnds(ctx)
	defer stop()
	result := ctl.hooks.run(ctx, c, r.Number-1, o, testVariable)
	ctl.Log.Info("hook tested", "hook", result.String(), "by", r.By, "error", result.Error)
	return result, ctl.hooks.noteRun(ctx, c, result)
}
