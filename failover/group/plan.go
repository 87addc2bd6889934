package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// balancerTime is how long a load balancer gets to follow a pause. It does not report that.
const balancerTime = time.Second

// planner builds the stages of the open intent, one step each.
type planner struct {
	*assess.Cluster
	in     *model.Intent
	stages []model.Stage
}

// Remaining returns the remaining steps of the open intent; nil if none is open. Execute only the
// first one. The steps change nothing that a reading could show, so a new leader repeats them.
func Remaining(c *assess.Cluster) []model.Stage {
	if c.Intent == nil {
		return nil
	}
	p := &planner{Cluster: c, in: c.Intent}
	if !c.IsNewRouteCommitted() {
		to, why := p.target()
		switch {
		case to == "":
			p.add(model.Step{Kind: model.RollBack, Target: p.in.From}, "%s", why)
			return p.stages
		case to != p.in.To:
			p.add(model.Step{Kind: model.Retarget, Target: to}, "%s", why)
		}
		p.leaveOldWriter()
		p.openNewWriter(to)
	}
	p.add(model.Step{Kind: model.Conclude, Target: p.in.To}, "the %s is complete", p.in.Kind)
	return p.stages
}

func (p *planner) add(step model.Step, format string, args ...any) {
	step.Reason = fmt.Sprintf(format, args...)
	if !slices.Contains(p.DoneSteps, step.String()) {
		step, _ = guard.Check(p.Cluster, step, guard.Consent{}) // it refuses none of these steps
		p.stages = append(p.stages, model.Stage{step})
	}
}

// HasPassed says that the open recovery can no longer be cancelled. Remora cannot undo an election.
func HasPassed(c *assess.Cluster) bool {
	return c.IsNewRouteCommitted() || (elects(c) && elected(c) != c.Primary) || c.Membership().FollowsElection(c.Intent)
}

// DescribeCancel says what happens to writes if the open recovery is cancelled now. It always ends.
func DescribeCancel(c *assess.Cluster) (effect string, ends bool) {
	if why := c.Membership().WhyNoWriter(c.Primary); why != nil {
		return fmt.Sprintf("%s stays the writer, although it %s", c.PrimaryAddr, why), true
	}
	return fmt.Sprintf("writes continue on %s", c.PrimaryAddr), true
}

// asksForElection says that Group Replication would not elect the target on its own.
func (p *planner) asksForElection() bool {
	return elects(p.Cluster) && !p.Membership().FollowsElection(p.in)
}

// target returns the member that becomes the writer, and why it is not that of the intent. It is
// empty for a rollback, which is always safe: the old writer was never closed.
func (p *planner) target() (_ topology.Addr, why string) {
	to, chosen := p.Server(p.in.To), elected(p.Cluster)
	isSwitchover := p.in.Kind == model.KindSwitchover
	switch {
	case p.in.CancelledBy != "":
		return "", fmt.Sprintf("the %s %s", p.in.Kind, p.in.DescribeState())
	case p.accepts(chosen):
		return chosen.Addr, fmt.Sprintf("the group has elected %s", chosen.Addr)
	case isSwitchover && !p.Snapshot.TakenAt.Before(p.Activity().SwitchoverDeadline()):
		return "", fmt.Sprintf("not done within %s", phrase.Duration(p.in.Deadline.Sub(p.in.At)))
	case p.Membership().FollowsElection(p.in) && chosen == p.Primary && p.Membership().WhyNotInMajority(chosen) == nil &&
		chosen.ReadAt.After(p.Activity().RecoveryStart()):
		return "", fmt.Sprintf("%s is still the primary of the group", p.in.From)
	case p.keepsFailing(p.in.To) && !p.Membership().FollowsElection(p.in):
		return p.nextTarget(), fmt.Sprintf("a step on %s keeps failing", p.in.To)
	case to != nil && !to.Fresh() && to.Reach != topology.Down: // a new leader has not read it yet
		return to.Addr, ""
	}
	list := candidates(p.Cluster, model.KindFailover, true)
	if _, refusals := choose(p.Cluster, list, p.in.To); len(refusals) == 0 {
		return p.in.To, ""
	} else if why = refusals[0].Message; isSwitchover {
		return "", why
	}
	next, _ := choose(p.Cluster, candidates(p.Cluster, model.KindFailover, false), "")
	return next, why
}

// accepts says that the group has elected a new primary, and that no operator insists on another
// one.
func (p *planner) accepts(chosen *assess.Server) bool {
	if chosen == nil || chosen == p.Primary || p.IsDead(chosen.Addr) {
		return false
	}
	operatorInsists := p.in.Forced && p.in.Chosen && p.in.Kind != model.KindSwitchover
	return chosen.Addr == p.in.To || !operatorInsists
}

// keepsFailing says that a step on a server has failed three times in a row.
func (p *planner) keepsFailing(a topology.Addr) bool {
	return slices.ContainsFunc(p.StepAttempts, func(t model.RepairAttempt) bool {
		return t.Server == a && t.Count >= 3
	})
}

// nextTarget replaces a target that keeps failing. It is empty if only the old writer is better.
func (p *planner) nextTarget() topology.Addr {
	for _, x := range candidates(p.Cluster, model.KindFailover, false) {
		if x.Eligible && !p.keepsFailing(x.Addr) && p.in.Kind == model.KindFailover {
			return x.Addr
		}
	}
	if p.Membership().WhyNoWriter(p.Primary) == nil {
		return ""
	}
	return p.in.To
}

// nodes names the matching proxies, except those that already send their writes to the target.
func (p *planner) nodes(matches func(topology.Proxy) bool) (names []string) {
	for _, x := range p.Snapshot.Proxies {
		if matches(x) && !x.IsOpenedTo(p.in.To) {
			names = append(names, x.Node)
		}
	}
	return names
}

// leaveOldWriter makes sure that no client writes to the old writer any more. Group Replication
// does that itself, so only a switchover waits there, to spare clients the errors.
func (p *planner) leaveOldWriter() {
	from, isSwitchover := p.in.From, p.in.Kind == model.KindSwitchover
	if elects(p.Cluster) && !isSwitchover {
		return
	}
	closing := model.Step{Kind: model.FenceProxies, Mode: p.in.Mode()}
	if behind := p.nodes(func(x topology.Proxy) bool { return !x.Satisfies(p.in.Epoch) }); len(behind) > 0 {
		p.add(closing, "ProxySQL on %s must first stop sending writes to %s", phrase.List(behind), from)
	}
	if !p.Primary.Fresh() {
		p.fenceSessions()
		return
	}
	hasBalancers := !p.NeedsProxy || len(p.Snapshot.Publications)+len(p.Snapshot.Files) > 0
	if hasBalancers && !elects(p.Cluster) && p.Snapshot.TakenAt.Sub(p.Activity().RecoveryStart()) < balancerTime {
		p.add(closing, "load balancers must first stop sending connections to %s", from)
	}
	if isSwitchover {
		left := p.Activity().RecoveryStart().Add(p.Policy.Switchover.GracePeriod.D()).Sub(p.Snapshot.TakenAt)
		p.add(model.Step{Kind: model.AwaitTransactions, Target: from, Wait: p.timeLeft(),
			GracePeriod: policy.Duration(max(left, time.Millisecond)), ProxiesAreIdle: len(p.busyProxies()) == 0 && !hasBalancers},
			"open transactions on %s may end first", from)
	}
	if hasBalancers && p.Membership().WhyNotInMajority(p.Primary) == nil && !p.keepsFailing(from) {
		p.add(model.Step{Kind: model.EndClients, Target: from},
			"the clients of load balancers must connect to the new writer")
	}
	p.fenceSessions()
}

func (p *planner) busyProxies() []string {
	return p.nodes(func(x topology.Proxy) bool {
		return !x.RoutesNothing() && !x.LeaseExpired && (!x.IsWriterIdle || x.Epoch < p.in.Epoch)
	})
}

// fenceSessions ends the sessions that a pause lets keep their connection. Galera would accept
// their writes, and Group Replication may wait for them.
func (p *planner) fenceSessions() {
	if nodes := p.busyProxies(); len(nodes) > 0 && p.in.Mode() == topology.Paused {
		p.add(model.Step{Kind: model.FenceWrites, Target: p.in.From},
			"sessions on %s may still have a connection to %s", phrase.List(nodes), p.in.From)
	}
}

// timeLeft is the time limit for a step of a switchover; zero in a failover.
func (p *planner) timeLeft() policy.Duration {
	if p.in.Kind != model.KindSwitchover {
		return 0
	}
	return policy.Duration(max(p.Activity().SwitchoverDeadline().Sub(p.Snapshot.TakenAt), time.Second))
}

// electionTime is how long a planned election may take before Remora ends the sessions that delay
// it.
const electionTime = policy.Duration(2 * time.Second)

// elect asks for an election. MySQL 8.4.2 waits without limit for an idle session with a temporary
// table, and rejects all queries meanwhile.
func (p *planner) elect(to topology.Addr) {
	n := len(p.stages)
	p.add(model.Step{Kind: model.ElectPrimary, Target: to, Wait: p.timeLeft()}, "the group must elect %s", to)
	if len(p.stages) > n && elected(p.Cluster) == p.Primary && p.Primary.Fresh() {
		p.add(model.Step{Kind: model.EndClients, Target: p.in.From, GracePeriod: electionTime},
			"only if they delay the election for %s", phrase.Duration(electionTime.D()))
		p.stages = append(p.stages[:n], slices.Concat(p.stages[n:]...))
	}
}

func (p *planner) openNewWriter(to topology.Addr) {
	if p.asksForElection() && elected(p.Cluster) != p.Server(to) {
		p.elect(to)
	}
	await := model.Step{Kind: model.AwaitMember, Target: to, Source: p.in.From, Wait: p.timeLeft()}
	if p.Primary != nil {
		await.SourceID = p.Primary.ID()
	}
	p.add(await, "waiting until the group can commit, and %s has applied its queue", to)
	p.add(model.Step{Kind: model.CommitRoute, Target: to}, "all proxies can now send writes to %s", to)
}

// newSource returns the member to which a replica moves, or why there is none. Both are empty if
// its source works.
func newSource(c *assess.Cluster, r *assess.Server) (_ *assess.Server, why *reason.Reason) {
	x := r.Channel()
	old := c.Server(c.SourceOf(r.Addr))
	if c.IsMember(r) || !r.Fresh() || !c.IsMember(old) {
		return nil, nil
	}
	hasLeftGroup := old.Fresh() && c.Membership().WhyNotInMajority(old) != nil
	if !c.IsDead(old.Addr) && !hasLeftGroup {
		return nil, nil
	}
	switch {
	case r.MultiSource():
		return nil, reason.New("it has several sources")
	case x.ChoosesSource:
		return nil, reason.New("it chooses its source itself (SOURCE_CONNECTION_AUTO_FAILOVER)")
	case !x.GTID:
		return nil, reason.New("it does not use GTIDs, and positions differ between members")
	case !c.Policy.Repair.Orphans || c.Downtime(r.Addr) != nil || r.Record.Manual.IsHold():
		return nil, reason.New("repair.orphans is off, or an operator has taken it out of service")
	}
	return safeSource(c, r, old)
}

// safeSource returns a synced member that a replica can follow, or why there is none. It prefers
// members other than the writer.
func safeSource(c *assess.Cluster, r, old *assess.Server) (_ *assess.Server, why *reason.Reason) {
	why = reason.New("no member is synced")
	for _, s := range slices.SortedStableFunc(slices.Values(c.Membership().Members()), func(a, b *assess.Server) int {
		return assess.FalseFirst(a == c.Primary, b == c.Primary)
	}) {
		switch {
		case c.Membership().WhyNotSynced(s) != nil || c.Downtime(s.Addr) != nil:
		case !s.Member().SharesGTIDs || (old.Member() != nil && !old.Member().SharesGTIDs):
			why = reason.New("the members give a transaction different GTIDs; set wsrep_gtid_mode = ON on all")
		case !s.LogsReplicated:
			why = reason.Newf("%s does not log the transactions of other members", s.Addr)
		case !r.Below(s).IsContained():
			why = reason.Newf("it has transactions that %s lacks", s.Addr)
		case r.Below(s).Follows().Answer == assess.No:
			why = r.Below(s).Follows().WhyNot()
		default:
			return s, nil
		}
	}
	return nil, why
}

// move returns the step that gives a replica another source, or why there is none.
func move(c *assess.Cluster, r *assess.Server) (_ *model.Step, why *reason.Reason) {
	source, why := newSource(c, r)
	if source == nil {
		return nil, why
	}
	old := c.Server(c.SourceOf(r.Addr))
	step, no := guard.Check(c, model.Step{Kind: model.Repoint, Target: r.Addr, Source: source.Addr,
		Reason: fmt.Sprintf("its source %s %s", old.Addr, c.Membership().WhyNotInMajority(old))}, guard.Consent{})
	switch {
	case no != nil:
		return nil, reason.New(no.Message)
	case c.Activity().RefuseInactive() != nil:
		return nil, reason.New(c.Activity().RefuseInactive().Message)
	case repair.IsExhausted(c, step):
		return nil, reason.New("the last attempts have failed" + phrase.Colon(c.Activity().LastTry(step).Error))
	}
	return &step, nil
}

// resume returns the step that starts a replica after an interrupted move; nil if there is none.
func resume(c *assess.Cluster, r *assess.Server) *model.Step {
	step, wanted := repair.Resume(c, r)
	if !wanted || c.Activity().RefuseInactive() != nil || c.Membership().WhyNotInMajority(c.Server(c.Resolve(step.Source))) != nil {
		return nil
	}
	step, no := guard.Check(c, step, guard.Consent{})
	if no != nil || repair.IsExhausted(c, step) {
		return nil
	}
	return &step
}

// Repairs moves the asynchronous replicas of members that are dead or outside of the majority. It
// reconnects those that wait in vain for a member.
func Repairs(c *assess.Cluster) (steps []model.Step) {
	if c.Intent != nil || c.PrimaryAddr == "" {
		return nil
	}
	for _, r := range c.Servers {
		step, _ := move(c, r)
		if step == nil {
			step = resume(c, r)
		}
		if step != nil {
			steps = append(steps, *step)
		} else {
			steps = append(steps, repair.Reconnect(c, r)...)
		}
	}
	return steps
}
