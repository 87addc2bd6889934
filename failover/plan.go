package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// patience is how long the optional steps of a recovery are tried. Then the recovery continues and
// leaves them to [Repairs].
const patience = 30 * time.Second

// Remaining returns the remaining steps of the open intent; nil if none is open. It finds them by
// comparing the snapshot with the intent. Execute only the first stage. Then read the servers again
// and call Remaining again. The later stages are a forecast for operators, and can change.
//
// The point of no return is passed when the new primary (To) is writable and has no source. Before
// that, a switchover is rolled back if its deadline has passed or if To cannot be promoted any
// more. After that, it is always completed. If the old primary dies during a switchover, see
// [planner.continuesWithout].
func Remaining(c *Case) []Stage { return remainingStages(factsOf(c)) }

func remainingStages(f *facts) []Stage {
	if f.Case.Intent == nil {
		return nil
	}
	p := &planner{facts: f, in: f.Case.Intent}
	switch {
	case f.routed():
		p.target = p.in.To
		p.afterRoute()
	case p.in.Kind == KindFailover || f.dead(p.in.From) && p.continuesWithout():
		if p.in.Regroups() {
			why := fmt.Sprintf("%s died, and no proxy may send it writes any more", p.in.From)
			p.add(Step{Act: HoldWrites, Target: p.in.From, Reason: why})
		}
		p.takeOver = true
		p.failover()
	default:
		p.switchover()
	}
	return p.stages
}

// continuesWithout says that a switchover whose From is dead promotes To with what it has received:
// if that loses nothing, if an operator forced it, or if the policy would start a failover. A From
// that accepts no connections may be disconnected only for a moment. It has until the deadline to
// return with its last transactions.
func (p *planner) continuesWithout() bool {
	from, to := p.Snapshot.Instance(p.in.From), p.Snapshot.Instance(p.in.To)
	handedOver := p.usesGTID && isFullyReadOnly(from.State) && from.ReadAt.After(p.recoveryStart()) &&
		to.Fresh() && to.State.HasApplied(from.State.Executed)
	if p.Policy.Durability == policy.SemiSync || p.in.Forced || p.passed() || handedOver {
		return true
	}
	ended := slices.ContainsFunc(from.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
	return len(failoverGuards(p.facts)) == 0 && (ended || !p.Snapshot.TakenAt.Before(switchoverDeadline(p.facts)))
}

// planner builds the stages of one intent.
type planner struct {
	*facts
	in     *Intent
	target topology.Addr // the new primary: in.To, or its replacement
	// takeOver says that From is dead or given up. So To cannot receive more transactions from it.
	takeOver bool
	stages   []Stage
}

func (p *planner) add(steps ...Step) {
	if len(steps) > 0 {
		p.stages = append(p.stages, Stage(steps))
	}
}

// planned says that an earlier stage contains this act already.
func (p *planner) planned(do Act, target topology.Addr) bool {
	for _, stage := range p.stages {
		for _, step := range stage {
			if step.Act == do && step.Target == target {
				return true
			}
		}
	}
	return false
}

// passed says that the point of no return is passed: To accepts writes. If a majority says that To
// is down, it never had a client, because its route is not committed. It is given up, and [Repairs]
// closes it when it returns.
func (p *planner) passed() bool {
	to := p.Snapshot.Instance(p.in.To)
	return !p.in.Regroups() && to != nil && to.Reach != topology.Down && to.State.Writable() && !to.State.IsReplica()
}

// missing names the proxies that may still send writes to From.
func (p *planner) missing() []string {
	var nodes []string
	for _, x := range p.Snapshot.Proxies {
		if !x.Satisfies(p.in.Epoch) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// promote opens the target unless it is open as planned. Before this, the plan has closed From: at
// every proxy, at the server, or by the durability fence.
func (p *planner) promote() {
	to := p.Snapshot.Instance(p.target)
	plan := p.primarySemiSync(to)
	if p.target == p.in.To && to.Fresh() && p.passed() && plan.Unmet(to.State) == "" {
		return
	}
	why := fmt.Sprintf("%s takes over from %s", p.target, p.in.From)
	if missing := p.missing(); p.takeOver && len(missing) > 0 && !p.planned(CloseProxies, "") {
		why += fmt.Sprintf("; %s did not acknowledge, but too few replicas are left to %s for it to commit anything",
			phrase.List(missing), p.in.From)
	}
	step := Step{Act: Promote, Target: p.target, SemiSync: plan, Events: eventsOf(p, p.in.From), Reason: why}
	step.BlocksWrites = p.takeOver && failedPromotion(p.facts, p.target) != nil // no other instance is fit
	p.add(append([]Step{step}, p.followBeside(to)...)...)
}

// followBeside moves replicas while the target is being opened, in a switchover with durability:
// semi_sync. They acknowledge its first commit, and writes are held until both steps are done. A
// rollback moves them back, see [receiveAgain].
func (p *planner) followBeside(to *topology.Instance) []Step {
	if p.in.Kind != KindSwitchover || p.Policy.Durability != policy.SemiSync || !p.usesGTID ||
		!to.Fresh() {
		return nil
	}
	var steps []Step
	for _, step := range p.repoints(false) {
		if i := p.Snapshot.Instance(step.Target); step.Act == Repoint && step.Target != p.in.From &&
			(p.planned(CatchUp, p.target) || p.covers(to.State, i.State)) {
			steps = append(steps, step)
		}
	}
	return steps
}

// primarySemiSync is the semi-sync setting of the new primary; nil leaves it as it is. After a
// forced promotion without enough replicas, the primary waits for as many as there are, so that it
// can commit. So does a primary with durability: async, which uses its own settings.
func (p *planner) primarySemiSync(to *topology.Instance) *SemiSyncPlan {
	others := 0
	for _, i := range p.members() {
		if p.willFollow(i, to) && canAcknowledge(i.State) &&
			(p.Policy.Durability == policy.SemiSync || i.State.SemiSync.ReplicaEnabled) {
			others++
		}
	}
	if p.Policy.Durability != policy.SemiSync {
		return relievedSemiSync(to, others)
	}
	n := p.waitCount(to)
	if p.in.Forced {
		if n = min(n, others); n == 0 || to != nil && to.State != nil && to.State.SemiSync.NoSource {
			return &SemiSyncPlan{}
		}
	}
	return sourceSemiSync(p.facts, n)
}

// relievedSemiSync disables semi-sync on a primary with durability: async that would wait for more
// replicas than there are.
func relievedSemiSync(to *topology.Instance, others int) *SemiSyncPlan {
	if to == nil || to.State == nil || !to.State.SemiSync.SourceEnabled || others >= max(1, to.State.SemiSync.WaitCount) {
		return nil
	}
	return &SemiSyncPlan{Replica: to.State.SemiSync.ReplicaEnabled}
}

// canAcknowledge says that a replica can acknowledge once it receives. It needs the plugin. A
// delayed replica does not count, because others could not get its transactions before the delay is
// over.
func canAcknowledge(st *topology.State) bool { return !delayed(st) && !st.SemiSync.NoReplica }

// willFollow says that the recovery makes an instance a replica of its target.
func (p *planner) willFollow(i, to *topology.Instance) bool {
	attaches := i.Fresh() && i.Addr != p.target && !p.leftAlone(i) &&
		(i.State.IsReplica() || i.Addr == p.in.From && (!p.takeOver || isFullyReadOnly(i.State)))
	if attaches && to.Fresh() && p.usesGTID {
		return p.mayFollow(to.State, i.State) && whyCannotFollow(p.facts, to, i) == ""
	}
	return attaches
}

// sourceSemiSync is the setting of a primary that waits for n acknowledgements.
func sourceSemiSync(f *facts, n int) *SemiSyncPlan {
	plan := &SemiSyncPlan{Source: true, WaitCount: n}
	if f.Policy.SemiSync.Manage {
		plan.Timeout = policy.Duration(f.Policy.SemiSync.Timeout)
	}
	return plan
}

// replicaSemiSync is the semi-sync setting of a replica. A replica that cannot acknowledge, or has
// no complete data, does not. With durability: async, only a setting is changed that could stop
// replication: a replica must not wait for acknowledgements itself.
func replicaSemiSync(f *facts, i *topology.Instance) *SemiSyncPlan {
	if needsOwnTransactions(f, i) {
		return &SemiSyncPlan{Replica: true}
	}
	if f.Policy.Durability != policy.SemiSync {
		if i == nil || i.State == nil || !i.State.SemiSync.SourceEnabled {
			return nil
		}
		return &SemiSyncPlan{Replica: i.State.SemiSync.ReplicaEnabled}
	}
	return &SemiSyncPlan{Replica: i == nil || canAcknowledge(i.State) && f.unfinishedClone(i.Addr) == nil}
}

// commit routes writes to the target. With durability: semi_sync it moves the replicas at the same
// time, because the first commit waits for one of them.
func (p *planner) commit() {
	steps := []Step{{Act: CommitRoute, Target: p.target, Reason: fmt.Sprintf("every proxy may send writes to %s", p.target)}}
	if p.Policy.Durability == policy.SemiSync {
		steps = append(steps, p.repoints(false)...)
	}
	p.add(steps...)
}

// afterRoute is what remains after the new primary is routed: the other replicas follow it, the
// delayed ones last. Then the recovery ends.
func (p *planner) afterRoute() {
	since := p.Case.FirstSeen.Route
	if since.IsZero() {
		since = p.Snapshot.Route.At
	}
	if begun := p.recoveryStart(); since.Before(begun) {
		since = begun
	}
	patient := !p.routed() || p.Snapshot.TakenAt.Before(since.Add(patience))
	switch to := p.Snapshot.Instance(p.in.To); {
	case p.routed() && p.dead(p.in.To):
		p.add(Step{Act: Conclude, Target: p.target, Reason: cutShort(p.in) + "; the next recovery replaces it"})
		return
	case p.routed() && !to.Fresh() && patient:
		// Check first whether the new primary is alive, so that its death still counts as part of this
		// recovery.
		p.add(Step{Act: CatchUp, Target: p.in.To, Wait: policy.Duration(time.Second),
			OnlyWaits: true, Reason: fmt.Sprintf("%s cannot be read (%s), and may have died", p.in.To, p.reach(p.in.To))})
	}
	if patient {
		p.add(p.repoints(false)...)
		p.add(p.repoints(true)...)
	}
	p.add(Step{Act: Conclude, Target: p.target, Reason: "the recovery has ended"})
}

// NewPrimaryDeath says at the end of a recovery that its new primary is already dead; empty if it
// is not. See [Recovery.NewPrimaryDeath].
func NewPrimaryDeath(c *Case) string {
	if f := factsOf(c); c.Intent != nil && f.routed() && f.dead(c.Intent.To) {
		return cutShort(c.Intent)
	}
	return ""
}

func cutShort(in *Intent) string {
	return fmt.Sprintf("%s died before the %s had ended", in.To, in.Kind)
}

// repoints moves every replica that can follow the target and does not follow it yet. Other
// replicas stay where they are, and findings name them.
func (p *planner) repoints(late bool) []Step {
	var steps []Step
	to := p.Snapshot.Instance(p.target)
	for _, i := range p.members() {
		if i.Addr == p.target || !i.Fresh() || delayed(i.State) != late || to == nil || to.State == nil {
			continue
		}
		dropped := len(proxiesStillWritingTo(p.facts, i)) == 0 || p.planned(CloseProxies, "")
		returns := dropped && (i.Addr != p.in.From || p.fromReturns(i))
		switch {
		case i.Addr == p.in.From && !isFullyReadOnly(i.State) && !p.planned(SetReadOnly, i.Addr):
			steps = append(steps, p.closeFrom())
		case returns && p.needsMove(i) && !p.planned(Repoint, i.Addr):
			if step, may := p.follow(to.State, i); may {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

// mayFollow says that a replica can follow the target without losing anything. In the forecast of a
// switchover, or with a donor, the target will catch up first.
func (p *planner) mayFollow(target, replica *topology.State) bool {
	if refusesRows(target, replica) || skipsOwnTransactions(target, replica) || hasReusedGTIDs(replica) {
		return false
	}
	switchover := !p.takeOver && !p.routed() && !p.passed()
	return switchover || p.planned(CatchUp, p.target) || p.covers(target, replica)
}

// fromReturns says that the old primary becomes a replica now: always after a switchover, after a
// failover if the policy allows it.
func (p *planner) fromReturns(from *topology.Instance) bool {
	return from.State.ManagedBy == "" && (p.in.Kind == KindSwitchover || p.Policy.Rejoin != policy.RejoinManual)
}

// needsMove says that an instance must be moved to the target. These are the old primary, its
// replicas, and moved replicas whose replication did not start.
func (p *planner) needsMove(i *topology.Instance) bool {
	if p.leftAlone(i) {
		return false
	}
	if src := p.Snapshot.ChannelTo(i, p.target); src != nil {
		idle := src.IO == topology.ThreadNo && src.IOError == "" && src.SQLError == ""
		plan := replicaSemiSync(p.facts, i)
		return idle || plan != nil && plan.Replica && !i.State.SemiSync.ReplicaEnabled
	}
	if i.Addr == p.in.From {
		return !p.Snapshot.ReplicatesFrom(i.Addr, p.target)
	}
	if p.movedTo(i) != "" {
		return true // to an earlier target, which was replaced
	}
	if !i.State.IsReplica() || p.Snapshot.ReplicatesFrom(i.Addr, p.target) && p.Snapshot.SourceOf(i.Addr) != p.in.From {
		return false
	}
	source := p.Snapshot.SourceOf(i.Addr)
	known := p.Snapshot.Instance(source)
	// The replicas of a living replica move with it.
	return source == p.in.From || known != nil && (!known.Fresh() || !known.State.IsReplica())
}

// movedTo is the other replica under which a recovery has moved this one; empty if it has not.
func (p *planner) movedTo(i *topology.Instance) topology.Addr {
	if source := p.Snapshot.SourceOf(i.Addr); slices.Contains(p.in.Replicas, i.Addr) && slices.Contains(p.in.Replicas, source) {
		return source
	}
	return ""
}

func (p *planner) repoint(a, source topology.Addr) Step {
	return Step{Act: Repoint, Target: a, Source: source, SemiSync: replicaSemiSync(p.facts, p.Snapshot.Instance(a)),
		Model: modelFor(p.facts, p.Snapshot.Instance(a), source), Optional: true,
		Reason: fmt.Sprintf("%s follows the new primary", a)}
}

// modelFor returns another replica for a MySQL server that has no channel; empty if there is none.
func modelFor(f *facts, i *topology.Instance, source topology.Addr) topology.Addr {
	if i == nil || i.State == nil || i.State.IsReplica() || i.State.Flavor != "mysql" {
		return ""
	}
	for _, o := range f.members() {
		if o.Addr != source && o.Fresh() && o.State.IsReplica() && !o.State.IsUnmanaged() {
			return o.Addr
		}
	}
	return ""
}

// closeFrom sets the old primary read-only if it answers.
func (p *planner) closeFrom() Step {
	return Step{Act: SetReadOnly, Target: p.in.From, Optional: true,
		Reason: fmt.Sprintf("%s answers and accepts writes", p.in.From)}
}

func (p *planner) fromOpen() bool {
	from := p.Snapshot.Instance(p.in.From)
	return from.Fresh() && !isFullyReadOnly(from.State)
}

// follow returns the step that makes an instance follow the target; false if that is impossible.
func (p *planner) follow(target *topology.State, i *topology.Instance) (Step, bool) {
	if !p.usesGTID {
		return joinStep(p, i)
	}
	return p.repoint(i.Addr, p.target), p.mayFollow(target, i.State)
}
