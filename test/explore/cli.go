package explore

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
)

// The types in this file are the parts of the CLI's JSON output that the test reads.

// status is the cluster in `remora status --json`.
type status struct {
	State   string
	Primary string
	// Observed is true until the cluster has passed the checks for management.
	Observed bool
	Writes   struct {
		Possible, Cause string
		Actions         []advice.Action
	}
	Next model.NextStep
	// AloneSince is zero unless the primary is alone.
	AloneSince time.Time `json:"alone_since"`

	Servers  []instance
	Blockers []any `json:"failover_blockers"`
	// Readiness is nil in a version without preflights.
	Readiness *struct {
		Level       string
		PreflightAt time.Time `json:"preflight_at"`
	}
	primary  int // the number of the server
	Findings []finding

	leader string
	text   string // the whole output
}

type instance struct {
	Addr, Reach, IO, SQL string
	Reads                bool `json:"serves_reads"`
	server               int  // its number; -1: unknown
}

type finding struct {
	Code, Situation, Server, Message string
	Actions                          []advice.Action
	server                           int // the number of Server; -1: none
}

// summary returns the status in one line.
func (s status) summary() string {
	text := fmt.Sprintf("%s, writes possible: %s", s.State, s.Writes.Possible)
	if s.Writes.Cause != "" {
		text += ". Cause: " + strings.TrimSuffix(s.Writes.Cause, ".")
	}
	for _, a := range s.Writes.Actions {
		text += ". Do: " + a.String()
	}
	var codes []string
	for _, f := range s.Findings {
		codes = append(codes, strings.TrimSpace(f.Code+" "+f.Server))
	}
	if len(codes) > 0 {
		text += ". Findings: " + strings.Join(codes, ", ")
	}
	return text
}

// record is an element of `remora recovery list --json`.
type record struct {
	Intent struct {
		ID, Kind string
		Forced   bool // it has waived a rule that protects data
	}
	EndedAt time.Time `json:"ended_at"`
	from    int       // the number of the old primary
	Writes  *outage
	Loss    model.Loss
	whole   model.Recovery
}

// isAfter reports whether the recovery ended after a write was sent. The time of a sidecar with a
// shifted clock proves nothing.
func (r record) isAfter(o operation) bool {
	return !r.EndedAt.Before(o.sent) || o.sent.Sub(r.EndedAt) > runTimeout
}

// readRecords returns the recoveries with their outages and losses.
func (r *run) readRecords(ctx context.Context) (list []record, err error) {
	var all []model.Recovery
	if _, err := r.ask(ctx, &all, "recovery", "list"); err != nil {
		return nil, err
	}
	for _, rec := range all {
		x := record{EndedAt: rec.EndedAt, from: r.numberOf(string(rec.Intent.From)), Loss: rec.Loss(), whole: rec}
		x.Intent.ID, x.Intent.Kind = rec.Intent.ID, string(rec.Intent.Kind)
		x.Intent.Forced = !model.Guarantee{Holds: true}.Waiving(rec.Intent.Waived).Holds
		if w := rec.Interruption(); w != nil {
			x.Writes = &outage{From: w.From, To: w.To, AtLeast: w.AtLeast}
		}
		list = append(list, x)
	}
	return list, nil
}

// outage is the time in which writes were impossible.
type outage struct {
	From, To time.Time
	AtLeast  bool `json:"at_least"`
}

// dryRun is the output of `remora switchover --dry-run --json`.
type dryRun struct {
	Decision struct{ Candidates []candidate }

	Disconnects, Transactions []any
}

type candidate struct {
	Addr     string
	Eligible bool
}

// commandTimeout is how long the operator waits for a command that changes something.
const commandTimeout = 45 * time.Second

// output is the result of a command. The code is -1 if the command did not end by itself.
type output struct {
	code           int
	stdout, stderr string
}

func (o output) String() string {
	return fmt.Sprintf("exit code %d: %s", o.code, strings.TrimSpace(o.stdout+o.stderr))
}

// cli runs the remora program on a node without a fault, if there is one.
func (r *run) cli(ctx context.Context, timeout time.Duration, args ...string) output {
	node := r.sidecars[max(0, slices.IndexFunc(r.sidecars, func(c *component) bool { return !r.has(c, unusable) }))]
	return r.cliOn(ctx, node, timeout, args...)
}

func (r *run) cliOn(ctx context.Context, node *component, timeout time.Duration, args ...string) output {
	ctx, cancel := context.WithTimeout(ctx, r.deadline(timeout))
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, r.binary, args...)
	cmd.Env = append(os.Environ(), "REMORA_CONFIG="+node.ConfigFile(), "REMORA_NODES=", "REMORA_TOKEN=", "REMORA_CA=")
	cmd.Env = append(cmd.Env, node.StateEnv()...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := r.lab.Run(node.host, cmd); cmd.ProcessState == nil {
		return output{code: -1, stderr: err.Error()}
	}
	return output{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// remora runs a command that changes something, and notes its output.
func (r *run) remora(ctx context.Context, args ...string) output {
	r.note("$ remora %s", strings.Join(args, " "))
	out := r.cli(ctx, commandTimeout, args...)
	r.note("%s", out)
	return out
}

// ask decodes the JSON output of a command, whatever its exit code.
func (r *run) ask(ctx context.Context, into any, args ...string) (output, error) {
	timeout := r.deadline(2 * time.Second)
	out := r.cli(ctx, 8*time.Second, append(args, "--json", "--timeout", timeout.String())...)
	if err := json.Unmarshal([]byte(out.stdout), into); err != nil {
		return out, fmt.Errorf("remora %s: %s: %w", args[0], out, err)
	}
	return out, nil
}

// sample asks for the status and adds it to the history. Without an answer, the state is empty.
func (r *run) sample(ctx context.Context) status {
	var fleet struct {
		Leader   string
		Clusters []status
	}
	var s status
	if out, err := r.ask(ctx, &fleet, "status"); err == nil && len(fleet.Clusters) == 1 {
		s = fleet.Clusters[0]
		s.leader, s.text = fleet.Leader, out.stdout
	}
	readers := map[int]bool{}
	s.primary = r.numberOf(s.Primary)
	for n, instance := range s.Servers {
		s.Servers[n].server = r.numberOf(instance.Addr)
		if c := r.serverAt(instance.Addr); c != nil && s.leader != "" {
			readers[c.index] = instance.Reads
		}
	}
	reported := map[int]bool{}
	for n, f := range s.Findings {
		s.Findings[n].server = r.numberOf(f.Server)
		if c := r.serverAt(f.Server); c != nil {
			reported[c.index] = true
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.log.samples); n == 0 || r.log.samples[n-1].summary() != s.summary() {
		r.noteLocked("status: %s", s.summary())
	}
	r.log.samples = append(r.log.samples, sample{time.Now(), s, readers, reported})
	if c := r.serverAt(s.Primary); c != nil && c.index != r.roles.primary && s.leader != "" {
		r.roles.oldPrimary, r.roles.primary = r.roles.primary, c.index
	}
	if i := slices.IndexFunc(r.sidecars, func(c *component) bool { return c.Name == s.leader }); i >= 0 {
		r.roles.leader = i
	}
	return s
}

func command(line string) func(context.Context, *run, call) (undo, error) {
	return func(ctx context.Context, r *run, _ call) (undo, error) {
		r.remora(ctx, strings.Fields(line)...)
		return nil, nil
	}
}

// switchover runs a dry run first. If that predicts errors, clients may get them.
func (r *run) switchover(ctx context.Context, to *component) output {
	r.switching.Lock()
	defer r.switching.Unlock()
	args := []string{"switchover", "main"}
	if to != nil {
		args = append(args, "--to", addr(to))
	}
	// The check for one writer cannot tell two switchovers in quick succession from two writers.
	sleep(ctx, time.Until(r.lastSwitchover.Add(2*shortestTerm)))
	defer func() { r.lastSwitchover = time.Now() }()
	var plan dryRun
	const refused = 3 // exit code
	if out, err := r.ask(ctx, &plan, append(slices.Clone(args), "--dry-run")...); err == nil &&
		len(plan.Disconnects)+len(plan.Transactions) > 0 {
		r.note("the dry run predicts errors: %v %v", plan.Disconnects, plan.Transactions)
		defer r.end(ctx, r.beginEffect(unhealthy))
	} else if out.code != 0 && out.code != refused && r.env.ProxySQL == clusteredProxySQL {
		r.note("the dry run got no answer; docs/reference/proxysql.md#proxysql-cluster predicts errors")
		defer r.end(ctx, r.beginEffect(unhealthy))
	}
	return r.remora(ctx, args...)
}

func switchover(ctx context.Context, r *run, c call) (undo, error) {
	r.switchover(ctx, c.component)
	return nil, nil
}

func pause(ctx context.Context, r *run, _ call) (undo, error) {
	return r.reversible(ctx, "pause main --for 1h --reason test", "resume main"), nil
}

func downtime(ctx context.Context, r *run, c call) (undo, error) {
	target := "main " + addr(c.component)
	return r.reversible(ctx, "server drain --downtime-only "+target+" --reason test", "server undrain --downtime-only "+target), nil
}

// reversible runs a command. Its undo runs the opposite command until a leader has answered.
func (r *run) reversible(ctx context.Context, line, opposite string) undo {
	if r.remora(ctx, strings.Fields(line)...).code != 0 {
		return nil
	}
	return func(ctx context.Context) error {
		if out := r.remora(ctx, strings.Fields(opposite)...); out.code != 0 && r.sample(ctx).leader == "" {
			return fmt.Errorf("remora %s: %s", opposite, out)
		}
		return nil
	}
}

// release stays in force if Remora refuses to manage the cluster again.
func release(ctx context.Context, r *run, _ call) (undo, error) {
	if out := r.remora(ctx, "cluster", "release", "main", "--yes"); out.code != 0 &&
		!strings.Contains(out.stderr, "now in observe") {
		return nil, fmt.Errorf("exit code %d", out.code)
	}
	return func(ctx context.Context) error {
		if out := r.manage(ctx); out.code != 0 && !strings.Contains(out.String(), "already manages") {
			return fmt.Errorf("remora cluster manage: %s", out)
		}
		return nil
	}, nil
}

// manage overrides the errors of the doctor, because other faults may still be in force.
func (r *run) manage(ctx context.Context) output {
	out := r.remora(ctx, "cluster", "manage", "main")
	if out.code == exitRefused && strings.Contains(out.String(), "--force") {
		return r.remora(ctx, "cluster", "manage", "main", "--force")
	}
	return out
}

// closeProxy ends with `remora proxy open`, which is refused if the fleet has already done that.
func closeProxy(ctx context.Context, r *run, c call) (undo, error) {
	override := func(ctx context.Context, args ...string) {
		r.note("%s$ remora proxy %s", c.Name, strings.Join(args, " "))
		r.note("%s", r.cliOn(ctx, c.component, commandTimeout, slices.Concat([]string{"proxy"}, args, []string{"--yes"})...))
	}
	override(ctx, "fence", "main")
	return func(ctx context.Context) error {
		override(ctx, "open", "main", "--primary", addr(r.primary()))
		return nil
	}, nil
}
