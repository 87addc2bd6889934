package hookrun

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

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// TestVariable marks the run of a hook as a test.
const TestVariable = "REMORA_TEST=1"

// digest identifies the present text of a command; empty if this node does not define it.
func (h *Runner) digest(command string) string {
	line, isDefined := h.Config.Current().Commands[command]
	return phrase.When(isDefined, "%.12x", sha256.Sum256([]byte(line)))
}

// Blocking returns what this node knows about the hooks that can stop a failover.
func (h *Runner) Blocking(hooks *policy.Hooks) (list []model.BlockingHook) {
	for n, hook := range hooks.BeforeFailover {
		if hook.MayFail {
			continue
		}
		x, digest := model.BlockingHook{Name: model.HookResult{Hook: policy.BeforeFailover, Number: n + 1}.String()},
			h.digest(hook.Command)
		last, hasRun := xslices.Find(h.Raft.State().Clusters[h.Cluster].HookRuns, func(r ledger.HookRun) bool {
			return r.Node == h.Config.Node && r.Digest == digest
		})
		x.HasSucceeded, x.Error = hasRun && last.Error == "", last.Error
		if digest == "" {
			x.Error = ErrUndefined(h.Config, hook.Command).Error()
		}
		x.Error = cmp.Or(h.programs.problem(h.Config.Current().Commands[hook.Command]), x.Error)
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

// NoteRun commits the result of a hook that can stop a failover.
func (h *Runner) NoteRun(ctx context.Context, c *assess.Cluster, r model.HookResult) error {
	if r.Hook != policy.BeforeFailover {
		return nil
	}
	_, err := h.Proposer.Commit(ctx, ledger.Command{NoteHookRun: &ledger.NoteHookRun{Cluster: h.Cluster,
		Run: ledger.HookRun{Node: r.Node, Digest: h.digest(c.Policy.Hooks.BeforeFailover[r.Number-1].Command),
			Error: r.Error}}})
	return err
}
