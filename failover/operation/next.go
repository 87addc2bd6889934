package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
)

const (
	// patience is how long a problem may prevent progress before the operation fails.
	patience = time.Minute
	// proofTime is how long such a problem must last before the operation names it.
	proofTime = 2 * time.Second
	// retestAfter is the age from which a failed preflight of a server is repeated.
	retestAfter = 5 * time.Second
)

// Action is what the leader does next for an operation. It first commits Change, and then does at
// most one kind of work. [After] takes the result of that work.
type Action struct {
	// Activity describes the work, or what the operation waits for.
	Activity string
	// IsBlocked is true if it waits because of a problem.
	IsBlocked bool
	Change    *model.OperationChange

	// NeedsAllReadings is true if Change is valid only if the leader has just read every server.
	NeedsAllReadings bool
	// Steps are valid only as long as Primary is the primary. That does not apply to a copy.
	Steps      []model.Step
	Primary    topology.Addr
	Switchover *model.Request
	// Restart is the server for which the command of the operation runs.
	Restart topology.Addr
	// Preparation slows down writes for a replica. It lasts while the leader keeps getting it.
	Preparation *model.Preparation
	// Preflight is a server to test. That has no result.
	Preflight topology.Addr
}

// HasWork reports whether the action changes a server.
func (a *Action) HasWork() bool { return len(a.Steps) > 0 || a.Switchover != nil || a.Restart != "" }

// decider is one decision about an operation.
type decider struct {
	*assess.Cluster
	op     model.Operation
	task   *model.Task
	server *assess.Server
	now    time.Time
}

// phases continue a task. The leader does the work of a phase directly after it has committed that
// phase. So if it finds a task in a phase that depends on the leader, the work was interrupted.
var phases = map[model.Phase]func(*decider) Action{
	model.PhaseSwitching:  (*decider).switching,
	model.PhaseDraining:   (*decider).draining,
	model.PhaseCommand:    (*decider).interrupted,
	model.PhaseCopying:    (*decider).interrupted,
	model.PhaseReverting:  (*decider).interrupted,
	model.PhaseStarting:   (*decider).starting,
	model.PhaseAttaching:  (*decider).attaching,
	model.PhaseCatchingUp: (*decider).catchingUp,
}

// Next returns the next action of an open operation. `now` is the time of the fleet.
func Next(c *assess.Cluster, op model.Operation, now time.Time) Action {
	op.Tasks = slices.Clone(op.Tasks)
	t := &decider{Cluster: c, op: op, now: now}
	t.task = t.op.Current()
	if t.task != nil {
		t.server = c.Server(t.task.Server)
	}
	switch {
	case op.CurrentMove() != nil: // a recovery or a release would have cancelled it
		return t.moving()
	case op.Kind.IsOfSite():
		return t.trackSiteOperation()
	case op.StartedAt.IsZero() && !op.IsCancelling:
		return t.scheduled()
	case t.task != nil && t.task.Phase.DependsOnLeader() && (!op.IsCancelling || t.mustFinishCurrentServer()):
		return t.interrupted()
	case op.State == model.OperationPaused && !t.mustFinishCurrentServer():
		return t.paused()
	case c.Intent != nil:
		return Action{Activity: fmt.Sprintf("waiting for the end of %s %s", c.Intent.Kind, c.Intent.ID)}
	case c.Observed:
		return t.blocked(new(c.RefuseObserved()))
	case op.Kind == model.SiteRebuild:
		return t.rebuilding()
	case op.Kind == model.UndrainServer && c.ActiveRejoin(op.Server) != nil:
		rejoin := c.ActiveRejoin(op.Server)
		return Action{Activity: fmt.Sprintf("waiting for %s (operation %s)", rejoin, rejoin.ID)}
	case t.task == nil:
		return t.begin()
	case t.server == nil:
		return t.blocked(model.RefuseServer(t.task.Server, "target", "%s is not a server of the cluster", t.task.Server).
			Advising("add it again, unless you cancel the operation"))
	}
	return phases[t.task.Phase](t)
}

// mustFinishCurrentServer reports whether a rolling restart has stopped a server, or may have. It
// returns that server to service even if it is paused.
func (t *decider) mustFinishCurrentServer() bool {
	return t.op.Kind == model.RollingRestart && t.task != nil && t.task.Phase != model.PhaseSwitching &&
		t.task.Phase != model.PhaseDraining
}

func (t *decider) scheduled() Action {
	if t.now.Before(t.op.StartAt) {
		return Action{Activity: fmt.Sprintf("starts in %s", phrase.Duration(t.op.StartAt.Sub(t.now)))}
	}
	started, no := t.op, t.RefuseInactive()
	started.Warnings = nil
	if no == nil {
		no = planTasks(t.Cluster, &started)
	}
	if t.op.State == model.OperationPaused {
		no = model.Refuse("paused", "it is paused%s", phrase.Colon(t.op.Message)).Advising("resume it")
	}
	switch {
	case t.now.Sub(t.op.StartAt) > StartWindow:
		why := "no leader was available"
		if no != nil && t.op.Progress.Activity != "" { // otherwise this leader is new
			why = no.Message
		}
		t.op.State, t.op.Remedy = model.OperationExpired, "schedule it again"
		t.op.Message = fmt.Sprintf("it could not start within %s after its time: %s", phrase.Duration(StartWindow), why)
		return t.commit()
	case no != nil:
		return Action{Activity: fmt.Sprintf("cannot start yet: %s", no.Message)}
	}
	t.op.Tasks, t.op.State, t.op.StartedAt = started.Tasks, model.OperationRunning, t.now
	return t.commit()
}

// paused gives up a task that has stopped nothing yet, and ends an operation that is cancelled.
func (t *decider) paused() Action {
	switch {
	case t.canWithdraw():
		return t.withdraw()
	case t.op.IsCancelling:
		t.op.State = model.OperationCancelled
		return t.commit()
	}
	return Action{}
}

// withdraw returns a server to service that this operation has drained, and that was not stopped.
// If the command was about to be repeated, the server may be half upgraded, and stays drained.
func (t *decider) withdraw() Action {
	if isReturning(&t.op) {
		t.op.To = "" // so that it begins again after a resume
		return t.enter(model.PhaseDone)
	}
	d := t.Downtime(t.task.Server)
	if t.task.BootID != "" && d != nil {
		t.task.Phase = model.PhaseCommand
		t.op = failed(t.op, fmt.Sprintf("the command was not repeated%s", phrase.Colon(t.op.Message)))
		if t.op.IsCancelling {
			t.op = cancelled(t.Cluster, t.op, t.op.Message)
		}
		return t.commit()
	}
	t.task.BootID = ""
	a := t.enter(model.PhaseWaiting)
	if isDrainOf(&t.op, d) {
		a.Change.Undrain = d.Server
	}
	return a
}

// begin starts the next task. The primary comes last, whichever server that is by now.
func (t *decider) begin() Action {
	for n := range t.op.Tasks {
		if x := &t.op.Tasks[n]; x.Phase == model.PhaseWaiting && (t.task == nil || t.task.Server == t.PrimaryAddr) {
			t.task = x
		}
	}
	if t.task == nil {
		if a := t.beginReturn(); a != nil {
			return *a
		}
		t.op.State, t.op.Message, t.op.Remedy = model.OperationSucceeded, "", ""
		return t.commit()
	}
	if t.op.Kind == model.ScheduledSwitchover {
		t.task.Server = t.PrimaryAddr
		return t.switchOver()
	}
	t.server = t.Server(t.task.Server)
	switch {
	case t.op.IsRejoin():
		return t.replaceData()
	case t.server == nil: // an operator has removed it
		return t.enter(model.PhaseDone)
	case t.op.Kind == model.UndrainServer:
		return t.enter(model.PhaseStarting)
	}
	return t.drain()
}

func (t *decider) switchOver() Action {
	if no := refuseSwitchover(t.Cluster, &t.op); no != nil {
		return t.blocked(no)
	}
	if t.op.PauseBeforeSwitchover {
		t.op.PauseBeforeSwitchover, t.op.State = false, model.OperationPaused
		t.op.Message = "all replicas are done, and the switchover needs a confirmation"
		t.op.Remedy = resumeCommand(&t.op)
		return t.commit()
	}
	t.op.Switchover = fmt.Sprintf("%s.%d", t.op.ID, t.op.Version)
	return t.enter(model.PhaseSwitching)
}

// switching repeats the request until the primary has changed. Its ID prevents a second switchover.
func (t *decider) switching() Action {
	switch {
	case isReturning(&t.op):
		return t.returning()
	case t.server != t.Primary && t.op.Kind == model.ScheduledSwitchover &&
		cmp.Or(t.op.To, t.PrimaryAddr) == t.PrimaryAddr:
		return t.enter(model.PhaseDone)
	case t.server != t.Primary:
		return t.enter(model.PhaseWaiting)
	case t.Preparation != nil && t.Preparation.Request == t.op.Switchover: // the request fails if the target is too slow
		return Action{Activity: fmt.Sprintf("writes %s while %s", t.Preparation.DescribeWrites(), t.Preparation.Message),
			Switchover: switchoverRequest(&t.op)}
	}
	if no := refuseSwitchover(t.Cluster, &t.op); no != nil {
		return t.blocked(no)
	}
	return Action{Activity: fmt.Sprintf("switching over from %s", t.PrimaryAddr), Switchover: switchoverRequest(&t.op)}
}

// interrupted repeats only MySQL's CLONE, and a revert whose progress is known. The result of a
// user's command is unknown, and the command may even be running still.
func (t *decider) interrupted() Action {
	if t.task.Phase == model.PhaseCopying && t.Policy.Clone.Command == "" {
		return t.enter(model.PhaseWaiting)
	}
	if t.task.Phase == model.PhaseReverting && t.op.IsRejoin() && t.KnowsProgressOfRevert(t.server) {
		return t.enter(model.PhaseWaiting)
	}
	t.op.IsInterrupted = true
	t.op = failed(t.op, fmt.Sprintf("the leader changed, so the result of %s is unknown", describeWork(&t.op)))
	return t.commit()
}

// wasStoppedBefore reports whether a person had stopped replication before a drain began. Without a
// drain, it looks at the present record.
func wasStoppedBefore(s *assess.Server, drain *model.Downtime) bool {
	if drain != nil {
		return drain.WasStopped
	}
	return s.Record.Held.Any()
}

func (t *decider) starting() Action {
	s, d := t.server, t.Downtime(t.server.Addr)
	const stopTime = time.Minute // a command may only ask a service manager for the restart
	isInSameRun := t.task.BootID != "" && s.Fresh() && !s.RestartedSince(t.task.BootID)
	switch {
	case t.op.Kind == model.RollingRestart && d != nil && !isDrainOf(&t.op, d):
		return t.blocked(refuseDrained(t.Cluster, s))
	case isInSameRun && s.ReadAt.Sub(t.task.Since) > stopTime:
		return t.fail(model.RefuseServer(s.Addr, "timeout", "the command has succeeded, but %s has not restarted within %s",
			s.Addr, phrase.Duration(stopTime)).Advising("restart the server yourself, or correct the command and use --repeat"))
	case t.op.Kind == model.UndrainServer && s.IsEmpty(): // a drain would prevent its copy
		a := t.enter(model.PhaseAttaching)
		a.Change.Undrain = s.Addr
		return a
	case isInSameRun, !s.Fresh():
		return t.await("start the server", fmt.Sprintf("%s to %s", s.Addr, cmp.Or(phrase.When(s.Fresh(), "restart"), "start")))
	case t.op.Series != "" && s.Series != t.op.Series:
		return t.fail(model.RefuseServer(s.Addr, "version", "%s runs version %s after the command, and not %s",
			s.Addr, s.Version, t.op.Series).Advising("correct the command, and use --repeat"))
	case t.op.Series == "" && t.task.Series != "" && s.Series != t.task.Series:
		t.op.Series, t.op.State = s.Series, model.OperationPaused
		t.op.Message = fmt.Sprintf("the command has upgraded %s to version %s, and nothing was checked for that", s.Addr, s.Version)
		t.op.Remedy = fmt.Sprintf("run `remora operation cancel %s`, and start again with --upgrade-to %s", t.op.ID, s.Series)
	}
	next := model.PhaseAttaching
	if s == t.Primary || (!s.Replicates() && wasStoppedBefore(s, d)) {
		next = model.PhaseDone
		t.op.Warnings = append(slices.Clone(t.op.Warnings), phrase.When(s != t.Primary,
			"Replication on %s stays stopped, because somebody had stopped it before the drain.", s.Addr))
		t.op.Warnings = slices.DeleteFunc(t.op.Warnings, func(w string) bool { return w == "" })
	}
	a := t.enter(next)
	if d != nil {
		a.Change.Undrain = s.Addr
	}
	return a
}

// replaceData begins an addition or a rejoin.
func (t *decider) replaceData() Action {
	if !t.op.Clone && !t.op.Discard {
		return t.enter(model.PhaseAttaching)
	}
	steps, no := planRejoin(t.Cluster, &t.op)
	switch {
	case no != nil && no.Rule == model.RuleContained: // the last leader has completed the copy
		return t.enter(model.PhaseAttaching)
	case no != nil:
		return t.blocked(no)
	case len(steps) == 0:
		return t.enter(model.PhaseAttaching)
	}
	last := steps[len(steps)-1]
	phase, changesData := map[model.StepKind]model.Phase{model.Clone: model.PhaseCopying,
		model.Revert: model.PhaseReverting}[last.Kind]
	if !changesData {
		return t.enter(model.PhaseAttaching)
	}
	t.task.Donor = last.Source
	if isClone(last) {
		steps[len(steps)-1].Wait = t.op.Timeout
	}
	a := t.enter(phase)
	a.Activity, a.Steps = steps[0].String(), steps
	return a
}

// attaching starts replication. The source is chosen only now, because the primary may have
// changed.
func (t *decider) attaching() Action {
	var steps []model.Step
	var no *model.Refusal
	switch s := t.server; {
	case s == t.Primary:
		return t.enter(model.PhaseDone)
	case t.op.Kind == model.RejoinServer && t.IsDead(t.PrimaryAddr) && t.IsReturnedPrimary(s): // it awaits a failover
		no = model.RefuseServer(t.PrimaryAddr, "primary", "primary %s is unavailable", t.PrimaryAddr).Advising("see `remora status`")
	case !t.op.IsRejoin() && s.IsEmpty(): // the policy may begin a copy
		no = model.RefuseServer(s.Addr, "stopped", "%s is empty", s.Addr).
			Advising("run `remora server add %s %s`", t.op.Cluster, s.Addr.ShellWord())
	case t.op.IsRejoin() || (s.Fresh() && !s.IsReplica() && !s.Record.Manual.IsSuspended()):
		steps, no = repair.PlanRejoin(without(t.Cluster, &t.op), model.RejoinRequest{Server: s.Addr,
			Restored: t.op.Restored, AllowDataLoss: t.op.AllowDataLoss})
	case s.Record.Manual.IsSuspended(), s.IsReplica() && s.Channel().HasUntil:
		no = model.RefuseServer(s.Addr, "stopped", "an operator has stopped replication on %s", s.Addr).
			Advising("run `remora replica start %s`", s.Addr.ShellWord())
	case !s.Fresh() || s.Channel().IsStopped():
		steps, no = moves.Remaining(t.Cluster, model.Move{Server: s.Addr, Action: model.MoveStart})
	}
	switch {
	case no != nil:
		return t.blocked(no)
	case len(steps) == 0:
		return t.enter(model.PhaseCatchingUp)
	}
	return Action{Activity: steps[0].String(), Steps: steps, Primary: t.PrimaryAddr}
}

// catchingUp waits until a replica does everything that the policy expects of it. The usual rules
// give it reads and let it acknowledge.
func (t *decider) catchingUp() Action {
	s := t.server
	if s == t.Primary {
		return t.enter(model.PhaseDone)
	}
	if no := t.refuseBroken(); no != nil {
		return t.blocked(no)
	}
	if slices.ContainsFunc(t.Between(s), (*assess.Server).IsDelayed) { // it is meant to be behind
		return t.enter(model.PhaseDone)
	}
	if t.setGoalIfUnset() {
		return t.commit()
	}
	if behind := t.DescribeBacklog(s, t.task.Goal); behind != nil {
		return t.awaitCatchUp(behind)
	}
	no := refusePreflightProblems(t.Cluster, s)
	test := t.LastTest(s.Addr)
	isCurrent := test != nil && t.Snapshot.TakenAt.Sub(test.At) <= t.now.Sub(t.task.Since)
	if !isCurrent || (no != nil && t.Snapshot.TakenAt.Sub(test.At) > retestAfter) {
		a := t.await("see `remora doctor`", fmt.Sprintf("the preflight of %s", s.Addr))
		if isCurrent {
			a = t.blocked(no)
		}
		if a.Change == nil {
			a.Preflight = s.Addr
		}
		return a
	}
	no = cmp.Or(no, t.refuseUnused())
	if no != nil {
		return t.blocked(no)
	}
	return t.enter(model.PhaseDone)
}

// setGoalIfUnset notes what the primary has now, unless the task has a goal.
func (t *decider) setGoalIfUnset() bool {
	if !t.task.Goal.Empty() || t.Primary.Executed.Empty() {
		return false
	}
	t.task.Goal = t.Primary.Executed.Set()
	return true
}

func (t *decider) refuseBroken() *model.Refusal {
	switch s := t.server; {
	case !t.Primary.Fresh():
		return model.RefuseServer(t.PrimaryAddr, "primary", "primary %s is unavailable", t.PrimaryAddr).Advising("see `remora status`")
	case !s.Fresh():
		return model.RefuseServer(s.Addr, "stale", "%s is unavailable (%s)", s.Addr, s.Reach.Describe()).Advising("start the server")
	case s.Writable():
		return model.RefuseServer(s.Addr, "writable", "%s is writable", s.Addr).Advising("set read_only in its option file")
	case s.IsTainted():
		return model.RefuseServer(s.Addr, "incomplete", "%s", s.Integrity.Message).Advising("see `remora status`")
	case !s.Replicates() || !t.ReplicatesFrom(s.Addr, t.PrimaryAddr):
		x := cmp.Or(s.Channel(), &assess.Channel{})
		return model.RefuseServer(s.Addr, "stopped", "%s does not replicate%s", s.Addr, phrase.Colon(cmp.Or(x.SQLError, x.IOError))).
			Advising("see `remora status`")
	}
	return nil
}

// refusePreflightProblems returns what the preflight has found on the server.
func refusePreflightProblems(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if list := c.WhyStepsFail(s); len(list) > 0 {
		return &list[0]
	}
	if why := c.DescribeRefusedUsers(s.Addr); why != nil {
		return model.RefuseServer(s.Addr, "users", "%s", why).Advising("correct these accounts, or load their authentication plugin")
	}
	if s.Unread != "" {
		return model.RefuseServer(s.Addr, "preflight", "%s", s.Unread).Advising("after an upgrade of MariaDB, run mariadb-upgrade")
	}
	return nil
}

// refuseUnused returns a refusal while the server does not acknowledge commits or serve reads,
// although it should.
func (t *decider) refuseUnused() *model.Refusal {
	s := t.server
	acknowledges := t.Policy.Durability == policy.SemiSync && s.CanAcknowledge() && s.ChannelTo(t.PrimaryAddr) != nil
	mayLackCommits := s.Record.Acks.Discarded != nil && !t.Primary.IsTopServer // the upstream has those of a standby
	switch {
	case acknowledges && (s.Acknowledges(t.PrimaryAddr).Answer != assess.Yes || mayLackCommits || t.WhyAlone() != nil):
		return model.RefuseServer(s.Addr, "acknowledgements", "%s does not acknowledge commits yet", s.Addr).
			Advising("see `remora doctor`")
	case s.IsDelayed() || t.DescribeOwnFilters(s) != nil || t.WhyDoubted(s) != nil:
		return nil
	case !routing.AllSendReads(&t.Snapshot, s.Addr):
		return model.RefuseServer(s.Addr, "readers", "%s gets no reads yet", s.Addr).Advising("see `remora status`")
	}
	return nil
}

func (t *decider) commit() Action {
	return Action{Change: &model.OperationChange{Operation: t.op}}
}

func (t *decider) enter(phase model.Phase) Action {
	t.task.Phase, t.task.Since, t.task.Goal = phase, t.now, gtid.Set{}
	return t.commit()
}

// awaitCatchUp waits for the replica of the task. A rolling restart may slow down writes for it,
// because it would otherwise never reach its switchover.
func (t *decider) awaitCatchUp(behind *reason.Reason) Action {
	a := t.await("wait, or find out why the replica is slow", fmt.Sprintf("%s to catch up: %s", t.server.Addr, behind))
	mayThrottle := t.op.Kind == model.RollingRestart && !t.op.IsCancelling && decision.MayThrottle(t.Cluster, t.op.Throttle)
	if a.Change != nil || !mayThrottle || !t.isLimitedByItsApplier() {
		return a
	}
	p, no := decision.PrepareTarget(t.Cluster, t.server, &model.Request{ID: t.op.ID, Throttle: true})
	if no != nil {
		return t.fail(no)
	}
	if p != nil {
		a.Preparation, a.Activity = p, fmt.Sprintf("writes %s while %s", p.DescribeWrites(), p.Message)
	}
	return a
}

// isLimitedByItsApplier reports whether slower writes can help the replica of the task. They do not
// while it fetches what it has missed, or applies one large transaction.
func (t *decider) isLimitedByItsApplier() bool {
	s := t.server
	if s.IsDelayed() || s.ApplyTime().IsStalled() || t.CountMissing(s.Received, t.task.Goal) > 0 {
		return false
	}
	isStarted := t.Preparation != nil && t.Preparation.Request == t.op.ID
	return isStarted || s.ApplyTime().IsMeasured
}

// await waits for something that takes time, until the timeout of the phase.
func (t *decider) await(remedy, what string) Action {
	if t.now.Sub(t.task.Since) > t.op.Timeout.D() {
		return t.fail(model.RefuseServer(t.task.Server, "timeout", "Remora waited %s for %s", t.op.Timeout, what).
			Advising("%s", remedy))
	}
	return Action{Activity: fmt.Sprintf("waiting for %s%s", what, phrase.When(t.op.IsCancelling, "; cancel again to stop waiting"))}
}

// blocked waits a moment for the end of a problem, such as missing readings after an election.
func (t *decider) blocked(no *model.Refusal) Action { return t.blockedUntil(t.fail, no) }

// blockedUntil is blocked with another end.
func (t *decider) blockedUntil(end func(*model.Refusal) Action, no *model.Refusal) Action {
	switch lasts := t.now.Sub(cmp.Or(t.op.Progress.BlockedSince, t.now)); {
	case lasts > patience:
		return end(no)
	case lasts < proofTime: // readings of different ages can look like a problem
		return Action{Activity: "checking the servers again", IsBlocked: true}
	}
	return Action{Activity: no.Message + phrase.When(no.Remedy != "", "; if that lasts, %s", no.Remedy), IsBlocked: true}
}

// giveUp is fail for a cause that would also stop a resumed operation. Its remedy is another one.
func (t *decider) giveUp(no *model.Refusal) Action {
	t.op.State, t.op.Message, t.op.Remedy = model.OperationFailed, no.Message, no.Remedy
	return t.commit()
}

func (t *decider) fail(no *model.Refusal) Action {
	t.op.State, t.op.Message = model.OperationFailed, no.Message
	t.op.Remedy = fmt.Sprintf("%s. Then %s", no.Remedy, resumeCommand(&t.op))
	if t.task != nil && t.task.Phase == model.PhaseDraining {
		return t.withdraw()
	}
	return t.commit()
}

// canWithdraw reports whether the current task has not stopped its server, and runs no switchover.
func (t *decider) canWithdraw() bool {
	if t.task == nil {
		return false
	}
	if t.task.Phase == model.PhaseSwitching && t.Intent == nil {
		return t.server == t.Primary || t.op.Kind == model.RollingRestart
	}
	return t.task.Phase == model.PhaseDraining
}
