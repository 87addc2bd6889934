package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Patience is how long the optional steps of a recovery are tried. Then the recovery continues and
// leaves them to [Repairs].
const Patience = 30 * time.Second

// Remaining returns the remaining steps of the open intent; nil if none is open. It finds them by
// comparing the snapshot with the intent. Execute only the first stage. Then read the servers again
// and call Remaining again. The later stages are a forecast for operators, and can change.
//
// The point of no return is passed when the new primary (To) is writable and has no source. Before
// that, a switchover is rolled back if its deadline has passed or if To cannot be promoted any
// more. After that, it is always completed. If the old primary dies during a switchover, see
// [planner.continuesWithout].
func Remaining(c *failover.Case) []failover.Stage { return RemainingStages(facts.FactsOf(c)) }

// RemainingStages is [Remaining] for facts that are already computed.
func RemainingStages(f *facts.Facts) []failover.Stage {
	if f.Case.Intent == nil {
		return nil
	}
	p := &Planner{Facts: f, In: f.Case.Intent}
	switch chosen := facts.OperatorsChoice(f); {
	case f.Routed():
		p.target = p.In.To
		p.afterRoute()
	case chosen != nil && chosen.Primary == p.In.From:
		p.target = p.In.To
		p.rollBack(chosen.String())
	case chosen != nil && chosen.Primary != p.In.To:
		p.add(failover.Step{Act: failover.Retarget, Target: chosen.Primary, Reason: chosen.String()})
	case p.In.Kind == failover.KindFailover || p.hasFailed() && p.continuesWithout():
		if p.In.Regroups() {
			why := fmt.Sprintf("%s has failed, so all proxies must stop sending it writes", p.In.From)
			p.add(failover.Step{Act: failover.HoldWrites, Target: p.In.From, Reason: why})
		}
		p.takeOver = true
		p.failover()
	default:
		p.switchover()
	}
	return p.stages
}

// Planner builds the stages of one intent.
type Planner struct {
	*facts.Facts
	In     *failover.Intent
	target topology.Addr // the new primary: in.To, or its replacement
	// takeOver says that From is dead or given up. So To cannot receive more transactions from it.
	takeOver bool
	stages   []failover.Stage
}

func (p *Planner) add(steps ...failover.Step) {
	if len(steps) > 0 {
		p.stages = append(p.stages, failover.Stage(steps))
	}
}

// planned says that an earlier stage contains this act already.
func (p *Planner) planned(do failover.Act, target topology.Addr) bool {
	for _, stage := range p.stages {
		for _, step := range stage {
			if step.Act == do && step.Target == target {
				return true
			}
		}
	}
	return false
}

// Passed says that the point of no return is passed: To accepts writes. If a majority says that To
// is down, it never had a client, because its route is not committed. It is given up, and [Repairs]
// closes it when it returns.
func (p *Planner) Passed() bool {
	to := p.Snapshot.Instance(p.In.To)
	return !p.In.Regroups() && to != nil && to.Reach != topology.Down && to.State.Writable() && !to.State.IsReplica()
}

// missing names the proxies that may still send writes to From.
func (p *Planner) missing() []string {
	var nodes []string
	for _, x := range p.Snapshot.Proxies {
		if !x.Satisfies(p.In.Epoch) && !x.IsOpenedTo(p.In.To) && (p.takeOver || !x.IsSilentAgent()) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// promote opens the target unless it is open as planned. Before this, the plan has closed From: at
// every proxy, at the server, or by the durability fence. A wait for the proxies that only the
// route needs runs at the same time.
func (p *Planner) promote(proxyWait ...failover.Step) {
	to := p.Snapshot.Instance(p.target)
	plan := p.primarySemiSync(to)
	if p.target == p.In.To && to.Fresh() && p.Passed() && plan.Unmet(to.State) == "" && !p.Case.FirstSeen.Unpromoted {
		return
	}
	why := fmt.Sprintf("%s takes over from %s", p.target, p.In.From)
	if len(proxyWait) == 0 {
		why += p.describeUnfenced()
	}
	if len(p.Snapshot.Proxies) == 0 && p.Policy.Durability == policy.SemiSync && !p.Primary.Fresh() && mayCommit(p) != "" {
		why += fmt.Sprintf(". There is no proxy to block client access to %s. The old primary could still commit "+
			"writes, because %s", p.In.From, mayCommit(p))
	}
	step := failover.Step{Act: failover.Promote, Target: p.target, SemiSync: plan, Events: eventsOf(p, p.In.From),
		Reason: why}
	step.BlocksWrites = p.takeOver && facts.FailedPromotion(p.Facts, p.target) != nil // no other instance is fit
	p.add(slices.Concat(proxyWait, []failover.Step{step}, p.followBeside(to))...)
}

// describeUnfenced returns sentences to append to the reason of a step that does not wait for all
// proxies; otherwise it is empty.
func (p *Planner) describeUnfenced() string {
	missing := p.missing()
	return phrase.When(p.takeOver && len(missing) > 0 && !p.planned(failover.CloseProxies, ""),
		". ProxySQL on %s has not confirmed that it stopped sending writes. The promotion is still safe, because %s has "+
			"too few semi-sync replicas left to commit transactions", phrase.List(missing), p.In.From)
}

// followBeside moves replicas while the target is being opened, in a switchover with durability:
// semi_sync. They acknowledge its first commit, and writes are held until both steps are done. A
// rollback moves them back, see [ReceiveAgain].
func (p *Planner) followBeside(to *topology.Instance) []failover.Step {
	if p.In.Kind != failover.KindSwitchover || p.Policy.Durability != policy.SemiSync || !p.UsesGTID || !to.Fresh() {
		return nil
	}
	var steps []failover.Step
	for _, step := range p.repoints(false) {
		if i := p.Snapshot.Instance(step.Target); step.Act == failover.Repoint && step.Target != p.In.From &&
			(p.planned(failover.CatchUp, p.target) || p.Covers(to.State, i.State)) {
			steps = append(steps, step)
		}
	}
	return steps
}

// primarySemiSync is the semi-sync setting of the new primary; nil leaves it as it is. After a
// forced promotion without enough replicas, the primary waits for as many as there are, so that it
// can commit. So does a primary with durability: async, which uses its own settings.
func (p *Planner) primarySemiSync(to *topology.Instance) *failover.SemiSyncPlan {
	others := 0
	for _, i := range p.Members() {
		if p.willFollow(i, to) && facts.CanAcknowledge(i.State) &&
			(p.Policy.Durability == policy.SemiSync || i.State.SemiSync.ReplicaEnabled) {
			others++
		}
	}
	if p.Policy.Durability != policy.SemiSync {
		return relievedSemiSync(to, others)
	}
	n := p.WaitCount(to)
	if p.In.Forced {
		if n = min(n, others); n == 0 || to != nil && to.State != nil && to.State.SemiSync.NoSource {
			return &failover.SemiSyncPlan{}
		}
	}
	return facts.SourceSemiSync(p.Facts, n)
}

// relievedSemiSync disables semi-sync on a primary with durability: async that would wait for more
// replicas than there are.
func relievedSemiSync(to *topology.Instance, others int) *failover.SemiSyncPlan {
	if to == nil || to.State == nil || !to.State.SemiSync.SourceEnabled || others >= max(1, to.State.SemiSync.WaitCount) {
		return nil
	}
	return &failover.SemiSyncPlan{Replica: to.State.SemiSync.ReplicaEnabled}
}

// willFollow says that the recovery makes an instance a replica of its target. A failover never
// relies on the old primary: MySQL reports read_only even while that statement waits for a disk.
func (p *Planner) willFollow(i, to *topology.Instance) bool {
	attaches := i.Fresh() && i.Addr != p.target && !p.LeftAlone(i) &&
		(i.State.IsReplica() || p.wasDetached(i) || i.Addr == p.In.From && !p.takeOver)
	if attaches && to.Fresh() && p.UsesGTID {
		return p.mayFollow(to.State, i.State) && facts.WhyCannotFollow(p.Facts, to, i) == "" && !p.isDuplicate(i)
	}
	return attaches
}

// isDuplicate says that another replica with the same ID follows the target, or is moved instead.
func (p *Planner) isDuplicate(i *topology.Instance) bool {
	first, _ := xslices.Find(p.Members(), func(o *topology.Instance) bool {
		return o.Fresh() && o.Addr != p.target && o.State.ID() == i.State.ID() &&
			facts.WouldDisconnect(p.Facts, o, p.target) == ""
	})
	return i.State.ID() != "" && first != i
}

// commit routes writes to the target. With durability: semi_sync it moves the replicas at the same
// time if the first commit would wait for one of them.
func (p *Planner) commit() {
	steps := []failover.Step{{Act: failover.CommitRoute, Target: p.target,
		Reason: fmt.Sprintf("all proxies can now send writes to %s", p.target) + p.describeUnfenced()}}
	if p.Policy.Durability == policy.SemiSync && !facts.HasEnoughAcknowledgers(p.Snapshot.Instance(p.target)) {
		steps = append(steps, markAwaited(p, p.repoints(false))...)
	}
	p.add(steps...)
}

// afterRoute is what remains after the new primary is routed: the other replicas follow it, the
// delayed ones last. Then the recovery ends.
func (p *Planner) afterRoute() {
	since := p.Case.FirstSeen.Route
	if since.IsZero() {
		since = p.Snapshot.Route.At
	}
	if begun := p.RecoveryStart(); since.Before(begun) {
		since = begun
	}
	patient := !p.Routed() || p.Snapshot.TakenAt.Before(since.Add(Patience))
	switch to := p.Snapshot.Instance(p.In.To); {
	case p.Routed() && p.Dead(p.In.To):
		p.add(failover.Step{Act: failover.Conclude, Target: p.target,
			Reason: cutShort(p.In) + "; the next failover will choose another primary"})
		return
	case p.Routed() && !to.Fresh() && patient:
		// Check first whether the new primary is alive, so that its death still counts as part of this
		// recovery.
		p.add(failover.Step{Act: failover.CatchUp, Target: p.In.To, Wait: policy.Duration(time.Second),
			OnlyWaits: true, Reason: fmt.Sprintf("%s is unavailable (%s) and may be dead", p.In.To,
				p.Reach(p.In.To).Describe())})
	}
	if patient {
		p.add(markAwaited(p, p.repoints(false))...)
		p.add(p.repoints(true)...)
	}
	p.add(failover.Step{Act: failover.Conclude, Target: p.target, Reason: "the recovery is complete"})
}

// NewPrimaryDeath says at the end of a recovery that its new primary is already dead; empty if it
// is not. See [Recovery.NewPrimaryDeath].
func NewPrimaryDeath(c *failover.Case) string {
	if f := facts.FactsOf(c); c.Intent != nil && f.Routed() && f.Dead(c.Intent.To) {
		return cutShort(c.Intent)
	}
	return ""
}

func cutShort(in *failover.Intent) string {
	return fmt.Sprintf("%s died before the %s finished", in.To, in.Kind)
}

// repoints moves every replica that can follow the target and does not follow it yet. Other
// replicas stay where they are, and findings name them.
func (p *Planner) repoints(late bool) []failover.Step {
	var steps []failover.Step
	to := p.Snapshot.Instance(p.target)
	for _, i := range p.Members() {
		if i.Addr == p.target || !i.Fresh() || facts.Delayed(i.State) != late || to == nil || to.State == nil {
			continue
		}
		dropped := len(facts.ProxiesStillWritingTo(p.Facts, i)) == 0 || p.planned(failover.CloseProxies, "")
		returns := dropped && (i.Addr != p.In.From || p.fromReturns(i))
		switch {
		case i.Addr == p.In.From && !facts.IsFullyReadOnly(i.State) && !p.planned(failover.SetReadOnly, i.Addr):
			steps = append(steps, p.closeFrom())
		case returns && p.needsMove(i) && !p.planned(failover.Repoint, i.Addr):
			if step, may := p.follow(to.State, i); may {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

// mayFollow says that a replica can follow the target without losing anything. In the forecast of a
// switchover, or with a donor, the target will catch up first.
func (p *Planner) mayFollow(target, replica *topology.State) bool {
	if facts.RefusesRows(target, replica) || facts.SkipsOwnTransactions(target, replica) || facts.HasReusedGTIDs(replica) {
		return false
	}
	switchover := !p.takeOver && !p.Routed() && !p.Passed()
	return switchover || p.planned(failover.CatchUp, p.target) || p.Covers(target, replica)
}

// fromReturns says that the old primary becomes a replica now: always after a switchover, after a
// failover if the policy allows it.
func (p *Planner) fromReturns(from *topology.Instance) bool {
	return from.State.ManagedBy == "" && (p.In.Kind == failover.KindSwitchover || p.Policy.Rejoin != policy.RejoinManual)
}

// needsMove says that an instance must be moved to the target. These are the old primary, its
// replicas, and moved replicas whose replication did not start.
func (p *Planner) needsMove(i *topology.Instance) bool {
	if p.LeftAlone(i) || p.staysStopped(i) {
		return false
	}
	if src := p.Snapshot.ChannelTo(i, p.target); src != nil {
		return p.needsRestart(i, src)
	}
	if i.Addr == p.In.From {
		return !p.Snapshot.ReplicatesFrom(i.Addr, p.target)
	}
	if p.movedTo(i) != "" || p.wasDetached(i) {
		return true // for an earlier target, which was replaced
	}
	if !i.State.IsReplica() || p.Snapshot.ReplicatesFrom(i.Addr, p.target) && p.Snapshot.SourceOf(i.Addr) != p.In.From {
		return false
	}
	source := p.Snapshot.SourceOf(i.Addr)
	known := p.Snapshot.Instance(source)
	// The replicas of a living replica move with it.
	return source == p.In.From || known != nil && (!known.Fresh() || !known.State.IsReplica())
}

// needsRestart says that a replica has the target as its source, but must connect again.
func (p *Planner) needsRestart(i *topology.Instance, src *topology.Source) bool {
	idle := src.IO == topology.ThreadNo && src.IOError == "" && src.SQLError == ""
	plan := facts.ReplicaSemiSync(p.Facts, i)
	return idle || p.wasAheadOfTarget(i, src) || plan != nil && plan.Replica && !i.State.SemiSync.ReplicaEnabled
}

// wasAheadOfTarget says that a replica stopped because the target had not logged its position, and
// that the target has it now. Until the promotion, the target cannot have written another history.
func (p *Planner) wasAheadOfTarget(i *topology.Instance, src *topology.Source) bool {
	to := p.Snapshot.Instance(p.target)
	return p.takeOver && !p.Passed() && !p.Routed() && p.UsesGTID &&
		facts.RemedyOf(facts.StoppedBy(src)) == facts.AwaitIt && to.Fresh() &&
		to.State.HasApplied(i.State.Received()) && facts.WhyCannotFollow(p.Facts, to, i) == ""
}

// staysStopped says that an operator has stopped a replica, and that the target can commit without
// it.
func (p *Planner) staysStopped(i *topology.Instance) bool {
	if !p.Manual(i.Addr).IsHold() {
		return false
	}
	to := p.Snapshot.Instance(p.target)
	others := xslices.Filter(p.Members(), func(o *topology.Instance) bool {
		return !p.Manual(o.Addr).IsHold() && (o.Addr != p.In.From || !p.takeOver) && p.willFollow(o, to) &&
			facts.CanAcknowledge(o.State) && !facts.Delayed(o.State)
	})
	return p.Policy.Durability != policy.SemiSync || facts.Delayed(i.State) || len(others) >= p.WaitCount(to)
}

// wasDetached says that an instance has lost its source since the recovery began.
func (p *Planner) wasDetached(i *topology.Instance) bool {
	return slices.Contains(p.In.Replicas, i.Addr) && !i.State.IsReplica() && facts.IsFullyReadOnly(i.State)
}

// movedTo is the other replica under which a recovery has moved this one; empty if it has not.
func (p *Planner) movedTo(i *topology.Instance) topology.Addr {
	if source := p.Snapshot.SourceOf(i.Addr); slices.Contains(p.In.Replicas, i.Addr) &&
		slices.Contains(p.In.Replicas, source) {
		return source
	}
	return ""
}

func (p *Planner) repoint(a, source topology.Addr) failover.Step {
	return failover.Step{Act: failover.Repoint, Target: a, Source: source,
		SemiSync: facts.ReplicaSemiSync(p.Facts, p.Snapshot.Instance(a)),
		Model:    facts.ModelFor(p.Facts, p.Snapshot.Instance(a), source), Optional: true,
		Reason: fmt.Sprintf("%s must replicate from the new primary", a)}
}

// closeFrom sets the old primary read-only if it answers.
func (p *Planner) closeFrom() failover.Step {
	return failover.Step{Act: failover.SetReadOnly, Target: p.In.From, Optional: true,
		Reason: fmt.Sprintf("%s is up and still writable", p.In.From)}
}

func (p *Planner) fromOpen() bool {
	from := p.Snapshot.Instance(p.In.From)
	return from.Fresh() && !facts.IsFullyReadOnly(from.State)
}

// follow returns the step that makes an instance follow the target; false if that is impossible.
func (p *Planner) follow(target *topology.State, i *topology.Instance) (failover.Step, bool) {
	if !p.UsesGTID {
		return joinStep(p, i)
	}
	return p.repoint(i.Addr, p.target), p.mayFollow(target, i.State) && !p.isDuplicate(i)
}

// eventsOf lists the scheduled events of an instance by its last reading; nil: unknown.
func eventsOf(p *Planner, a topology.Addr) *topology.Events {
	if st := p.Snapshot.State(a); st != nil {
		return st.Events
	}
	return nil
}
