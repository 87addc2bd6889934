package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
)

const (
	// progressTime is how long writes may take to return. remedyTime is the same after a remedy.
	progressTime, remedyTime = 40 * time.Second, 15 * time.Second
	// reactionTime is how long a remedy is printed before the operator follows it.
	reactionTime = 4 * time.Second
	// maxAttempts is how often the operator follows the same remedy.
	maxAttempts = 2
)

// awaitProgress is the check of progress. It waits until clients can write, and follows the remedy
// that the status prints. It returns early if the reachable servers do not allow writes.
func (r *run) awaitProgress(ctx context.Context) {
	defer r.awaitAgreement(ctx)
	defer r.endExclusions(ctx)
	defer r.countProgress()
	began := time.Now()
	deadline, attempts := began.Add(r.deadline(progressTime)), map[string]int{}
	if r.hasNoProgress() { // the scenario has its verdict; this wait only lets the data be compared
		deadline = began.Add(remedyTime)
	}
	var shown string
	var printedSince time.Time
	for ; !r.clientsWrite(began); sleep(ctx, 250*time.Millisecond) {
		h := r.history()
		s := h.samples[len(h.samples)-1].status
		if s.Primary != "" {
			r.endExclusions(ctx)
		}
		if next := s.steps(); next != shown {
			shown, printedSince = next, time.Now()
		}
		if shown != "" && time.Since(printedSince) > reactionTime && attempts[shown] < maxAttempts {
			attempts[shown]++
			if r.followRemedy(ctx, s) && time.Until(deadline) < r.deadline(remedyTime) {
				deadline = time.Now().Add(r.deadline(remedyTime))
			}
			printedSince = time.Now()
			continue
		}
		if time.Since(began) < truthTime && ctx.Err() == nil {
			continue
		}
		if why := r.whyNoWrites(ctx); why != "" {
			r.note("no writes are expected: %s", why)
			return
		}
		// The operator still reads a remedy that appeared just before the deadline.
		isReading := shown != "" && attempts[shown] == 0 && printedSince.Before(deadline)
		if time.Now().After(deadline) && !isReading {
			r.reportNoProgress(ctx, h, s, began)
			return
		}
		sleep(ctx, time.Second)
	}
}

// countProgress notes that the check of progress has applied, unless no writes were expected.
func (r *run) countProgress() {
	if r.clientsWrite(time.Time{}) || r.hasNoProgress() {
		r.apply(Progress)
	}
}

// reportNoProgress reports that writes have not returned since a time.
func (r *run) reportNoProgress(ctx context.Context, h *history, s status, began time.Time) {
	rule := "no remedy"
	if slices.ContainsFunc(s.Writes.Actions, func(a advice.Action) bool { return a.Command != "" }) {
		rule = "remedy does not work"
	}
	if !r.hasNoProgress() {
		r.report(Violation{Progress, rule, fmt.Sprintf("writes did not return within %.0f s (%s). The status said: %s",
			time.Since(began).Seconds(), h.lastError(write, -1, h.end), s.summary())})
	}
	r.note("%s", r.cli(ctx, commandTimeout, "status"))
}

// healthyNodes returns the nodes whose sidecar and proxy have no fault.
func (r *run) healthyNodes() (list []int) {
	for i := range r.sidecars {
		if !r.has(r.sidecars[i], unusable|hitsClients) && !r.has(r.proxyComponents[i], unusable) {
			list = append(list, i)
		}
	}
	return list
}

// clientsWrite reports whether each healthy node has just had several writes that were sent after a
// time.
func (r *run) clientsWrite(since time.Time) bool {
	h, nodes := r.history(), r.healthyNodes()
	for _, node := range nodes {
		recent := slices.DeleteFunc(h.between(write, node, h.end.Add(-longestPause), h.end), func(o operation) bool {
			return o.err != "" || o.sent.Before(since)
		})
		if len(recent) < 3 {
			return false
		}
	}
	return len(nodes) > 0
}

// whyNoWrites returns why writes cannot be expected in the present state; empty if they can.
func (r *run) whyNoWrites(ctx context.Context) string {
	voters := slices.DeleteFunc(slices.Clone(r.sidecars), func(c *component) bool {
		return r.has(c, unusable|hitsClients)
	})
	switch {
	case ctx.Err() != nil:
		return "the run has ended"
	case len(r.healthyNodes()) == 0 || 2*len(voters) <= len(r.sidecars):
		return "too few nodes are healthy"
	case r.has(nil, blocksRemora) || r.has(r.primary(), blocksPrimary):
		return "an administrator prevents them"
	}
	return r.whyServersCannotCommit(ctx)
}

func (r *run) whyServersCannotCommit(ctx context.Context) string {
	usable, complete, isCut := 0, 0, false
	h := r.history()
	for _, c := range r.servers {
		if r.has(c, unusable) {
			continue
		}
		if rows, err := readRows(ctx, c); err == nil {
			usable++
			isCut = isCut || r.isCutFromPrimary(c)
			if len(h.lostRows(rows)) == 0 {
				complete++
			}
		}
	}
	switch {
	case usable == 0:
		return "no server is reachable"
	case complete == 0 && r.env.SemiSync:
		return "no reachable server has all acknowledged rows"
	case r.env.degrades() && r.has(r.primary(), unusable) && !h.samples[len(h.samples)-1].AloneSince.IsZero():
		return "the lone primary has failed"
	case r.env.degrades():
	case r.env.SemiSync && usable < r.env.serversForCommit():
		return "too few reachable servers can acknowledge"
	case r.env.SemiSync && usable == r.env.serversForCommit() && isCut && !r.has(r.primary(), unusable):
		return "a commit needs all remaining servers, and they cannot reach each other"
	}
	return ""
}

func (r *run) isCutFromPrimary(c *component) bool {
	return slices.ContainsFunc(r.inForce(), func(e *episode) bool {
		return e.target == c && e.step.Action == "cut-from-primary"
	})
}

var waitCount = regexp.MustCompile(`wait_count: (\d)`)

func (e Environment) degrades() bool {
	return e.SemiSync && strings.Contains(e.Policy, "blocked: degrade")
}

// serversForCommit returns how many servers a commit needs under semi-sync.
func (e Environment) serversForCommit() int {
	if m := waitCount.FindStringSubmatch(e.Policy); m != nil {
		return 1 + int(m[1][0]-'0')
	}
	return 2
}

// replicasNeeded returns how many replicas must be healthy for a commit. The end of a chain does
// not acknowledge.
func (e Environment) replicasNeeded() int {
	switch {
	case !e.SemiSync && !e.OwnSemiSync:
		return 0
	case e.Chain:
		return e.serversForCommit()
	}
	return e.serversForCommit() - 1
}

// awaitAgreement continues the run while the status seems to disagree with the clients, so that the
// check of truth gets a full period.
func (r *run) awaitAgreement(ctx context.Context) {
	for began := time.Now(); time.Since(began) < r.deadline(truthTime)+longestPause; {
		h := r.history()
		if len(h.disagreements(h.end, min(3*time.Second, h.end.Sub(h.start)))) == 0 || !sleep(ctx, time.Second) {
			return
		}
	}
}

// steps identifies the actions of a status; empty if the operator only has to wait.
func (s status) steps() string {
	return xslices.Join(xslices.Filter(s.Writes.Actions, func(a advice.Action) bool { return a.Kind != advice.Wait }),
		", ",
		advice.Action.String)
}

// errCannot is the result of an action that needs a person, or a component that has failed for
// good.
var errCannot = errors.New("the operator cannot do that")

// followRemedy takes the first action of the status that the operator can take. If there is none,
// the operator reads the findings. It reports whether anything was done.
func (r *run) followRemedy(ctx context.Context, s status) bool {
	for _, a := range s.Writes.Actions {
		if r.hasOldPassword(s, a) {
			r.note("following %s: the password is set again: %v", a, r.restorePassword(ctx, r.serverAt(string(a.Server()))))
			return true
		}
		switch err := r.follow(ctx, a); {
		case err == nil:
			return true
		case !errors.Is(err, errCannot):
			r.note("%s failed: %v", a, err)
			r.followFindings(ctx, s)
			return true
		}
	}
	return r.followFindings(ctx, s)
}

// follow takes one action.
func (r *run) follow(ctx context.Context, a advice.Action) error {
	how := map[advice.Kind]func(context.Context, advice.Action) error{
		advice.StartSidecar: r.restoreService, advice.CheckSidecar: r.restoreService, advice.StartProxy: r.restoreService,
		advice.RestartProxy: r.restoreService, advice.RemoveConflict: r.removeConflict, advice.RepairAccount: r.repairAccount,
		advice.EnableBinlog: r.enableBinlog, advice.StartServer: r.startUnknownPrimary,
		advice.ChoosePrimary: r.openLastPrimary,
		advice.ExcludeServer: r.exclude, advice.AttachByHand: r.attachByHand,
		advice.PromoteByHand: func(ctx context.Context, a advice.Action) error {
			return r.failOverByHand(ctx, r.serverAt(string(a.Server())))
		},
		advice.RecoverFleet: func(ctx context.Context, a advice.Action) error {
			r.recoverFleet(ctx, r.sidecars[r.nodeNamed(a.Nodes[0])])
			return nil
		},
	}[a.Kind]
	if how == nil && (a.Command == "" || a.Kind == advice.Read || a.Kind == advice.ReviewSaved) {
		return errCannot
	}
	r.note("following %s: %s", a, a.Line())
	if how != nil {
		return how(ctx, a)
	}
	for _, i := range a.Servers {
		r.noteOperator(r.serverAt(string(i)))
	}
	for line := range strings.SplitSeq(a.Command, " && ") {
		if args, isOwn := strings.CutPrefix(line, "remora "); isOwn {
			if err := r.runAdvisedCommand(ctx, strings.Fields(args), a); err != nil {
				return err
			}
		}
	}
	return r.runStatement(ctx, a)
}

func (r *run) runStatement(ctx context.Context, a advice.Action) error {
	for _, i := range a.Servers {
		c := r.serverAt(string(i))
		switch {
		case a.Statement == "":
		case c == nil || r.has(c, unusable):
			return errors.New("the server cannot be reached")
		default:
			if err := execute(ctx, c, strings.Split(a.Statement, ";")...); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *run) nodeNamed(name string) int {
	return slices.IndexFunc(r.sidecars, func(c *component) bool { return c.Name == name })
}

// restoreService ends the faults of sidecars or proxies whose hosts can be reached. Without a
// leader, the operator also repairs the network.
func (r *run) restoreService(ctx context.Context, a advice.Action) error {
	h, result := r.history(), errCannot
	isLeaderless := h.samples[len(h.samples)-1].leader == ""
	for _, name := range a.Nodes {
		i := r.nodeNamed(name)
		if i < 0 || (r.has(r.sidecars[i], hitsClients) && !isLeaderless) {
			continue
		}
		c := r.sidecars[i]
		if a.Kind == advice.StartProxy || a.Kind == advice.RestartProxy {
			c = r.proxyComponents[i]
		}
		faults := slices.DeleteFunc(r.inForce(), func(e *episode) bool {
			needs := actions[e.step.Action].needs
			if isLeaderless { // a fault of the network has an episode for each program on the host
				return e.target != c && (needs&network == 0 || e.target == nil || e.target.host != c.host)
			}
			return e.target != c || e.effect&exclusive == 0 || needs&disks != 0
		})
		if r.endAll(ctx, faults); len(faults) > 0 {
			result = nil
		}
		if a.Kind == advice.RestartProxy {
			result = r.perform(ctx, Step{Action: "restart"}, c)
		}
	}
	return result
}

func (r *run) removeConflict(ctx context.Context, _ advice.Action) error {
	for _, node := range r.healthyNodes() {
		_ = admin(ctx, r.proxies[node], "SET admin-cluster_mysql_servers_diffs_before_sync=0",
			"LOAD ADMIN VARIABLES TO RUNTIME") // the check of progress shows whether it has helped
	}
	return nil
}

func (r *run) repairAccount(ctx context.Context, _ advice.Action) error {
	return execute(ctx, r.primary(), fmt.Sprintf("ALTER USER %s@`%%` IDENTIFIED WITH caching_sha2_password BY '%s'",
		lab.AppUser.Name, lab.AppUser.Password))
}

// hasOldPassword reports whether the page of an action leads the operator to a server that refuses
// Remora's password, although no fault changes it. A restored backup does that.
func (r *run) hasOldPassword(s status, a advice.Action) bool {
	c := r.serverAt(string(a.Server()))
	if c == nil || !strings.HasSuffix(a.Page, "#a-server-does-not-answer") || r.has(c, blocksRemora) {
		return false
	}
	return slices.ContainsFunc(s.Findings, func(f finding) bool { return f.Code == "LogInRefused" && f.server == c.index })
}

func (r *run) restorePassword(ctx context.Context, c *component) error {
	password, err := os.ReadFile(r.secretFile(lab.RemoraUser.Name))
	if err != nil {
		return err
	}
	return unlogged(ctx, c, fmt.Sprintf("ALTER USER %s@'%%' IDENTIFIED BY '%s'", lab.RemoraUser.Name, password))
}

func (r *run) enableBinlog(ctx context.Context, a advice.Action) error {
	return r.perform(ctx, Step{Action: "restart-with", Text: "--log-bin=binlog"}, r.serverAt(string(a.Server())))
}

// noteOperator records that the operator changes a server, so that nobody blames Remora for that.
func (r *run) noteOperator(c *component) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); c != nil {
		r.episodes = append(r.episodes, &episode{step: Step{Action: "follow-advice"}, target: c, effect: changesReplication,
			begin: now, end: now})
	}
}

// runAdvisedCommand runs a command of Remora and confirms its question. A command that replaces
// data must not destroy the last copy of a row, unless the action asks for a backup first.
func (r *run) runAdvisedCommand(ctx context.Context, args []string, a advice.Action) error {
	kind := a.Kind
	if kind == advice.ConfirmFenced {
		return errCannot // the scenarios do not stop a proxy for that
	}
	if args[0] == "failover" || isRejoinCommand(args) || slices.Contains(args, "--force") || kind == advice.ForceWritable {
		args = append(args, "--yes")
		defer r.end(ctx, r.beginCommand(args))
	}
	if isRejoinCommand(args) && kind != advice.ForceClone {
		defer r.guardLastCopies(ctx, args)()
	}
	out := r.remora(ctx, args...)
	r.judgeAdvice(ctx, a, out)
	if out.code != 0 {
		return fmt.Errorf("exit code %d", out.code)
	}
	return nil
}

// beginCommand starts the episode of a command that disturbs a server. Only a rejoin is limited to
// the server that it names.
func (r *run) beginCommand(args []string) *episode {
	e := r.beginEffect(disturbs | changesReplication)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := slices.IndexFunc(args, func(arg string) bool { return r.serverAt(arg) != nil }); n >= 0 &&
		isRejoinCommand(args) {
		e.target = r.serverAt(args[n])
	}
	return e
}

func isRejoin(a advice.Action) bool {
	return a.Kind == advice.Revert || a.Kind == advice.Clone || a.Kind == advice.ForceClone
}

// followFindings runs `remora server rejoin` for each reachable replica for which a finding advises
// it. It reports whether it ran a command.
func (r *run) followFindings(ctx context.Context, s status) (didRun bool) {
	done := map[*component]bool{r.primary(): true, nil: true}
	for _, f := range s.Findings {
		for _, a := range xslices.Filter(f.Actions, isRejoin) {
			if c := r.serverAt(string(a.Server())); !done[c] && !r.has(c, unusable) {
				done[c], didRun = r.follow(ctx, a) == nil, true
			}
		}
	}
	return didRun
}

// advisesRejoin reports whether a finding of a server advises `remora server rejoin`, or says why
// it cannot.
func (r *run) advisesRejoin(s status, c *component) bool {
	return slices.ContainsFunc(s.Findings, func(f finding) bool {
		return r.serverAt(f.Server) == c && (slices.ContainsFunc(f.Actions, isRejoin) ||
			slices.Contains([]string{"ReplicaIncomplete", "SourceHasPurged", "OldPrimaryDiverged",
				"ErrantGTIDStructureWarning"}, f.Code))
	})
}

func expectRemedy(ctx context.Context, r *run, c call) (undo, error) {
	// awaitProgress gives up early after a loss of rows, but each round follows a remedy.
	for began := time.Now(); !r.clientsWrite(began) && time.Since(began) < r.deadline(progressTime) && ctx.Err() == nil; {
		r.awaitProgress(ctx)
	}
	return expectWrites(ctx, r, c)
}

// expectAdvice waits until the status advises a kind of action, and follows it.
func expectAdvice(ctx context.Context, r *run, c call) (undo, error) {
	var a advice.Action
	if _, err := r.eventually(ctx, "the advice", func(s status) (isFound bool) {
		a, isFound = xslices.Find(s.actions(), func(a advice.Action) bool { return string(a.Kind) == c.text })
		return isFound
	}); err != nil {
		return nil, err
	}
	if a.Kind != advice.StartServer {
		return nil, r.follow(ctx, a)
	}
	r.endAll(ctx, xslices.Filter(r.inForce(), func(e *episode) bool {
		return e.target != nil && e.target.kind == server && slices.Contains(a.Servers, topology.Addr(addr(e.target)))
	}))
	return nil, nil
}

func followAdvice(ctx context.Context, r *run, _ call) (undo, error) {
	r.followFindings(ctx, r.sample(ctx))
	return nil, nil
}

// clone does what packaging/tools/clone-mariadb does, with a snapshot instead of mariadb-backup.
func (r *run) clone(ctx context.Context, donor, target *component) error {
	if donor == nil || target == nil || r.has(donor, unusable) || r.has(target, unusable) {
		return errors.New("a server cannot be reached")
	}
	defer r.end(ctx, r.begin(Step{Action: "restart"}, target))
	if err := errors.Join(target.Kill(), target.db.CopyFrom(ctx, donor.db)); err != nil {
		return err
	}
	r.start(ctx, target.Process)
	return execute(ctx, target, "STOP ALL SLAVES", "RESET SLAVE ALL", "SET @position=@@gtid_binlog_pos", "RESET MASTER",
		"SET GLOBAL gtid_slave_pos=@position")
}

func isRejoinCommand(args []string) bool {
	return len(args) > 1 && args[0] == "server" && args[1] == "rejoin"
}
