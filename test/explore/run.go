package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/test/judge"
	"github.com/remora-ha/remora/test/lab"
)

const (
	// stepPause is the time between two steps, unless the second one starts with "and".
	stepPause = 2 * time.Second
	// warmUp is the uptime of the servers at the first step. They report it in whole seconds, so
	// Remora cannot tell a server that has just started from one that has restarted.
	warmUp = 5 * time.Second
	// setupTimeout and runTimeout only end a run that hangs.
	setupTimeout, runTimeout = 2 * time.Minute, 10 * time.Minute
)

// Runner runs scenarios.
type Runner struct {
	// Binary is the absolute path of the remora program.
	Binary  string
	Machine Machine
	// Repeatable gives the sidecars long timeouts, and all waits long deadlines.
	Repeatable bool
	// Logs is the directory below which a failed run keeps its logs; empty: it keeps none.
	Logs string
	// KeepsAll keeps the logs of a passed run too.
	KeepsAll bool
	// Timeline receives each event of a run; nil for silence.
	Timeline func(line string)
}

// Result is the outcome of one run.
type Result struct {
	Violations []Violation `json:"violations,omitempty"`
	// Err is the reason why the scenario could not be judged, such as a server that did not start.
	Err error `json:"-"`
	// Applied are the checks that had something to judge.
	Applied []Check `json:"applied,omitempty"`
	// Statements counts what Remora has said.
	Statements judge.Report `json:"statements"`
	// Figures are the lines of the report of a soak.
	Figures []string `json:"figures,omitempty"`
	// Writes is the number of acknowledged writes.
	Writes int    `json:"writes"`
	Logs   string `json:"logs,omitempty"` // the directory with the logs of a failed run
}

// Failed reports whether a check failed or the scenario could not be judged.
func (r Result) Failed() bool { return len(r.Violations) > 0 || r.Err != nil }

// run is one execution of a scenario.
type run struct {
	*site
	clients    *clients
	background sync.WaitGroup // goroutines that end with the run's context
	temporary  sync.WaitGroup // steps with a duration
	show       func(line string)
	figures    []string
	excluded   []string // the servers for which the operator has added a rule with `ignore: true`

	switching      sync.Mutex
	lastSwitchover time.Time

	cutsMu sync.Mutex
	cuts   map[*[]lab.Cut]bool

	mu         sync.Mutex
	log        history // without the episodes
	episodes   []*episode
	roles      roles
	statements judge.Report
	applied    []Check
	violations []Violation
	timeline   []string
	lastSeen   map[[2]int]string // the last result of each client, for the timeline
}

// Run runs a scenario that fits the machine. It stops all its processes before it returns.
func (rn Runner) Run(ctx context.Context, s Scenario) (result Result) {
	var options lab.Options
	if s.Length == 0 {
		options.Dir = lab.MemoryDir()
	}
	l, err := lab.New(context.WithoutCancel(ctx), options)
	if err != nil {
		return Result{Err: err}
	}
	r := &run{show: rn.Timeline, cuts: map[*[]lab.Cut]bool{}, roles: roles{oldPrimary: -1}, lastSeen: map[[2]int]string{}}
	r.log = history{nodes: s.Environment.nodes(), servers: s.Environment.servers(), start: time.Now(),
		hasChain: s.Environment.Chain, isDurable: s.Environment.SemiSync,
		isRepeatable:        rn.Repeatable,
		hasFastDisks:        s.Environment.FastDisks,
		replicasNeeded:      s.Environment.replicasNeeded(),
		shunsBrokenReplicas: s.Environment.ProxySQL != "" && s.Environment.version(0).Flavor() == lab.MariaDB}
	running, cancel := context.WithTimeout(ctx, runTimeout+s.Length)
	needs := s.needs()
	if rn.Machine.lacks(network) == nil {
		needs |= network // with its own address, a server treats clients as in production
	}
	result.Err = r.setUp(running, l, s.Environment, rn, needs)
	if result.Err == nil {
		result.Err = errors.Join(r.play(running, s), running.Err())
		if crash := r.findCrash(); crash != nil {
			result.Err = crash
		}
	}
	cancel()
	r.temporary.Wait()
	if r.clients != nil {
		r.clients.stop()
	}
	r.background.Wait()
	result.Violations, result.Applied, result.Statements = r.violations, r.applied, r.statements
	result.Figures = r.figures
	for _, o := range r.log.operations {
		if o.isAcknowledgedWrite() {
			result.Writes++
		}
	}
	if (result.Failed() || rn.KeepsAll) && rn.Logs != "" && ctx.Err() == nil {
		result.Logs, err = l.KeepLogs(rn.Logs, s.Name, map[string]string{
			"scenario.yaml": s.String(), "timeline.txt": strings.Join(r.timeline, "\n") + "\n",
		})
	}
	result.Err = errors.Join(result.Err, err, l.Close())
	return result
}

// setUp starts the installation and its clients, and waits until they have worked for a moment.
func (r *run) setUp(ctx context.Context, l *lab.Lab, env Environment, rn Runner, needs feature) (err error) {
	bounded, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	service, err := l.Service(ctx, "servers", r.serve)
	if err != nil {
		return err
	}
	r.site, err = startSite(bounded, l, env, rn, service, needs)
	if err != nil {
		return fmt.Errorf("start the installation: %w", err)
	}
	if env.NativePassword && env.ReplicaVersion != "" { // the application cannot log in to the replicas
		r.beginEffect(degrades | permanent)
	}
	err = lab.Eventually(bounded, "Remora to open the cluster", 200*time.Millisecond, func() (bool, string) {
		s := r.sample(bounded)
		if strings.Contains(s.text, `"ManageRefused"`) { // many environments fail the checks on purpose
			_, _ = r.ask(bounded, new(any), "cluster", "manage", "main", "--force") // the next sample shows the result
		}
		return !s.Observed && s.Writes.Possible == "yes" && len(s.Servers) >= len(r.servers), s.summary()
	})
	if err != nil {
		return err
	}
	for _, c := range r.components(server | sidecar) {
		if c.kind == server && needs&backups != 0 {
			err = errors.Join(err, c.db.Backup(bounded))
		}
		if c.kind == server {
			err = errors.Join(err, awaitUptime(bounded, c))
		}
		if c.disk != nil {
			err = errors.Join(err, c.disk.Sync(bounded))
		}
	}
	if err != nil {
		return err
	}
	if env.SemiSync {
		r.awaitSemiSync(bounded)
	}
	r.log.start, r.log.samples = time.Now(), nil
	r.note("the clients start")
	r.clients, err = startClients(ctx, r.site, r.record, func() bool { return r.has(nil, idle) })
	r.background.Go(func() {
		for sleep(ctx, time.Second) {
			r.sample(ctx)
		}
	})
	for _, c := range r.components(server | sidecar) {
		r.background.Go(func() { r.supervise(ctx, c) })
	}
	return err
}

var crashMessage = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// findCrash returns an error if a sidecar or a watchdog has crashed. Its restart would hide that.
func (r *run) findCrash() error {
	for i, c := range r.sidecars {
		for _, p := range []*lab.Process{c.Process, r.watchdogs[i]} {
			if log, _ := os.ReadFile(p.LogFile()); crashMessage.Match(log) {
				return fmt.Errorf("%s has crashed: %s", p.Name, crashMessage.Find(log))
			}
		}
	}
	return nil
}

// awaitSemiSync gives Remora the time to turn semi-sync on, because expectations rely on that. Some
// environments prevent it on purpose, so a timeout is no error.
func (r *run) awaitSemiSync(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	err := lab.Eventually(ctx, "semi-sync on the primary", 200*time.Millisecond, func() (bool, string) {
		row, err := r.servers[0].db.Row(ctx, "SHOW GLOBAL STATUS WHERE Variable_name IN "+
			"('Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')")
		return row["Value"] == "ON", fmt.Sprint(row, err)
	})
	if err != nil {
		r.note("%v", err)
	}
}

func awaitUptime(ctx context.Context, c *component) error {
	return lab.Eventually(ctx, "the uptime of "+c.Name, 200*time.Millisecond, func() (bool, string) {
		row, err := c.db.Row(ctx, "SHOW GLOBAL STATUS LIKE 'Uptime'")
		uptime, _ := time.ParseDuration(row["Value"] + "s")
		return uptime+stepPause >= warmUp, fmt.Sprint(uptime, err) // the first step has a pause too
	})
}

// play runs the steps and the checks. It returns an error if a step of a scenario with expectations
// fails, because the expectations would then test something else.
func (r *run) play(ctx context.Context, s Scenario) error {
	isStrict := slices.ContainsFunc(s.Steps, func(step Step) bool { return strings.HasPrefix(step.Action, "expect-") })
	var resourcesNoted time.Time
	for i, step := range s.Steps {
		isExpectation := actions[step.Action].effect&expects != 0
		if i == 0 || (!step.AtOnce && !isExpectation) {
			sleep(ctx, stepPause)
			r.sample(ctx) // for the roles
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		err := r.step(ctx, step)
		if err != nil && isExpectation {
			r.report(Violation{Expectation, step.String(), err.Error()})
			break
		}
		if err != nil && isStrict {
			return fmt.Errorf("%s: %w", step, err)
		}
		if s.Length == 0 || step.Action != healAction {
			continue
		}
		if time.Since(r.log.start) > s.Length {
			r.noteTotals(ctx)
			break
		}
		if time.Since(resourcesNoted) > resourcesEvery {
			r.noteResources(ctx)
			resourcesNoted = time.Now()
		}
	}
	r.temporary.Wait()
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.effect&idle == 0 }))
	sleep(ctx, stepPause)
	r.awaitProgress(ctx)
	isTested := r.checkReady(ctx) || r.checkNotReady(ctx)
	if r.endFaults(ctx) && !isTested && r.checkReady(ctx) {
		r.endFaults(ctx)
	}
	return r.conclude(ctx)
}

// endFaults ends the lasting steps and waits for writes. It reports whether there were any.
func (r *run) endFaults(ctx context.Context) bool {
	lasting := r.inForce()
	if len(lasting) > 0 {
		r.note("all faults end")
		r.endAll(ctx, lasting)
		sleep(ctx, stepPause)
		r.awaitProgress(ctx)
	}
	return len(lasting) > 0
}

// step runs a step for all its targets at the same time.
func (r *run) step(ctx context.Context, step Step) error {
	targets := []*component{nil}
	if step.Target != "" {
		targets = r.resolve(step.Target)
	}
	if len(targets) == 0 {
		r.note("step: %s: no component has this role", step)
		return errors.New("no component has this role")
	}
	hitsHost := actions[step.Action].needs&network != 0 || step.Action == "repair"
	if hitsHost && step.Target != "" {
		targets = r.withHousemates(targets)
	}
	errs := make([]error, len(targets))
	var running sync.WaitGroup
	for i, c := range targets {
		running.Go(func() { errs[i] = r.perform(ctx, step, c, targets...) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (r *run) resolve(target string) (list []*component) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range strings.SplitSeq(target, ",") {
		kind, numbers := selectTargets(name, r.env, r.roles)
		for _, i := range numbers {
			if c := r.components(kind)[i]; !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	return list
}

// oneServer resolves the text of a step that names a server.
func (r *run) oneServer(name string) (*component, error) {
	list := r.resolve(name)
	if len(list) != 1 || list[0].kind != server {
		return nil, fmt.Errorf("%q is not one server", name)
	}
	return list[0], nil
}

// perform runs a step for one target of a group.
func (r *run) perform(ctx context.Context, step Step, c *component, group ...*component) error {
	a, name := actions[step.Action], step.String()
	if c != nil {
		name += " [" + c.Name + "]"
	}
	// A fault of the network does not depend on the process, and "repair" ends the other fault.
	touchesProcess := c != nil && a.effect&^(expects|switches) != 0 && (a.needs != network || a.effect&exclusive != 0)
	if touchesProcess && (r.has(c, exclusive) || (c.kind == sidecar && a.effect&hitsClients != 0 &&
		r.has(r.proxyComponents[c.index], exclusive))) {
		r.note("step: %s: skipped, because the target has another fault", name)
		return errors.New("the target has another fault")
	}
	r.note("step: %s", name)
	e := r.begin(step, c)
	end, err := a.run(ctx, r, call{c, step.Text, group})
	if err != nil {
		r.note("step: %s: %v", name, err)
	}
	r.mu.Lock()
	e.undo = end
	r.mu.Unlock()
	switch {
	case !a.lasts || (err != nil && end == nil):
		r.end(ctx, e)
	case step.For > 0:
		r.temporary.Go(func() {
			sleep(ctx, step.For)
			r.end(ctx, e)
		})
	}
	return err
}

// needsStoredRoute are the actions after which a sidecar or its watchdog knows the route only from
// the disk.
var needsStoredRoute = []string{"kill", "stop", "restart", "break-config", "freeze"}

func (r *run) begin(step Step, c *component) *episode {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := &episode{step: step, target: c, effect: actions[step.Action].effect, begin: time.Now()}
	if r.env.NoDataDir && c != nil && c.kind == sidecar && slices.Contains(needsStoredRoute, step.Action) {
		e.effect |= actions["replace-disk"].effect // without a stored route, it must fence its proxy
	}
	if r.env.SharedHosts && actions[step.Action].needs&network != 0 {
		e.effect |= hitsClients // the hosts of the other nodes have the servers
	}
	if step.Action == "change-password" && step.Text == lab.RemoraUser.Name {
		e.effect |= unreadable
	}
	r.episodes = append(r.episodes, e)
	return e
}

// beginEffect starts an episode that is not a step.
func (r *run) beginEffect(what effect) *episode {
	e := r.begin(Step{}, nil)
	r.mu.Lock()
	defer r.mu.Unlock()
	e.effect = what
	return e
}

// end ends an episode. If its undo still fails after some attempts, it stays in force.
func (r *run) end(ctx context.Context, e *episode) {
	r.mu.Lock()
	undo := e.undo
	e.undo = nil
	r.mu.Unlock()
	if undo != nil {
		r.note("ending: %s", e.step)
		err := undo(ctx)
		for giveUp := time.Now().Add(statementTimeout); err != nil && time.Now().Before(giveUp) &&
			sleep(ctx, time.Second); {
			err = undo(ctx)
		}
		if err != nil {
			r.note("%s does not end: %v", e.step, err)
			r.mu.Lock()
			e.undo = undo
			r.mu.Unlock()
			return
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.end.IsZero() {
		e.end = time.Now()
	}
}

func (r *run) endAll(ctx context.Context, list []*episode) {
	var ending sync.WaitGroup
	for _, e := range list {
		ending.Go(func() { r.end(ctx, e) })
	}
	ending.Wait()
}

// inForce returns the lasting steps that have not ended.
func (r *run) inForce() []*episode {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.episodes), func(e *episode) bool {
		return !e.end.IsZero() || !actions[e.step.Action].lasts
	})
}

// has reports whether a step with an effect is in force for a component; nil: for any.
func (r *run) has(c *component, wanted effect) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.episodes, func(e *episode) bool {
		return e.end.IsZero() && e.effect&wanted != 0 && (c == nil || e.target == c)
	})
}

// primary returns the primary of the last status.
func (r *run) primary() *component { return r.resolve("primary")[0] }

// history returns what has happened until now.
func (r *run) history() *history {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.log // its lists only grow
	h.end = time.Now()
	for _, e := range r.episodes {
		h.episodes = append(h.episodes, *e)
	}
	return &h
}

// supervise restarts a process that has ended by itself, as a service manager does. MySQL ends
// after a clone, for example.
func (r *run) supervise(ctx context.Context, c *component) {
	for pause := time.Second / 2; sleep(ctx, pause); {
		if c.Running() || r.has(c, exclusive) {
			continue
		}
		r.note("%s has ended; starting it", c.Name)
		e := r.begin(Step{Action: "restart"}, c)
		r.start(ctx, c.Process)
		r.end(ctx, e)
		pause *= 2
	}
}

func (r *run) record(o operation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o.done = time.Now()
	r.log.operations = append(r.log.operations, o)
	seen := "succeed"
	switch {
	case o.err != "":
		seen = "fail: " + o.err[:min(len(o.err), 60)]
	case o.kind != read:
		seen = fmt.Sprintf("succeed on db%d", o.server)
	}
	if client := [2]int{o.node, int(o.kind)}; r.lastSeen[client] != seen {
		r.lastSeen[client] = seen
		r.noteLocked("%s through proxy%d %s", []string{"writes", "reads", "large writes"}[o.kind], o.node+1, seen)
	}
}

// report adds violations, but only the first of each rule.
func (r *run) report(violations ...Violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range violations {
		if !slices.ContainsFunc(r.violations, v.sameRule) {
			r.violations = append(r.violations, v)
			r.noteLocked("VIOLATION %s", v)
		}
	}
}

// apply notes that checks have something to judge in this run.
func (r *run) apply(checks ...Check) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.applied = slices.Compact(slices.Sorted(slices.Values(append(r.applied, checks...))))
}

func (r *run) hasNoProgress() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.violations, func(v Violation) bool { return v.Check == Progress })
}

// note adds an event to the timeline.
func (r *run) note(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteLocked(format, args...)
}

func (r *run) noteLocked(format string, args ...any) {
	now := time.Now()
	line := fmt.Sprintf("%s %6.1f s  %s", now.Format("15:04:05.000"), now.Sub(r.log.start).Seconds(),
		strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n"+strings.Repeat(" ", 25)))
	r.timeline = append(r.timeline, line)
	if r.show != nil {
		r.show(line)
	}
}
