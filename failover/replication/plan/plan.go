package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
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
// [planner.continuesAsFailover].
func Remaining(c *assess.Cluster) []model.Stage {
	if c.Intent == nil {
		return nil
	}
	p := NewPlanner(c)
	switch chosen := c.OperatorsChoice(); {
	case c.IsNewRouteCommitted():
		p.target = p.In.To
		p.afterRoute()
	case chosen != nil && chosen.Primary == p.In.From:
		p.target = p.In.To
		p.rollBack(chosen.String())
	case chosen != nil && (chosen.Primary != p.In.To || p.In.IsReversed()):
		p.add(model.Step{Kind: model.Retarget, Target: chosen.Primary, Reason: chosen.String()})
	case p.In.Reopening == model.ReopeningStarted:
		p.reopenOldPrimary()
	case p.In.CancelledBy != "":
		p.cancel()
	case p.In.Kind == model.KindFailover || (p.hasFailed() && p.continuesAsFailover()):
		if p.In.Regroups() {
			why := fmt.Sprintf("%s has failed, so all proxies must stop sending it writes", p.In.From)
			p.add(model.Step{Kind: model.HoldWrites, Target: p.In.From, Reason: why})
		}
		p.replacesFailedPrimary = true
		p.failover()
		p.reopenIfStalled()
	default:
		p.switchover()
	}
	p.planSyncing()
	p.closeReplicas()
	return p.guarded()
}

// Planner builds the stages of one intent.
type Planner struct {
	*assess.Cluster
	In     *model.Intent
	target topology.Addr // the new primary: in.To, or its replacement
	// replacesFailedPrimary is true if From is dead or given up. So To cannot receive more
	// transactions from it.
	replacesFailedPrimary bool
	isRollingBack         bool
	stages                []model.Stage
	by                    positioning
}

// NewPlanner returns a planner without stages for the open intent.
func NewPlanner(c *assess.Cluster) *Planner {
	p := &Planner{Cluster: c, In: c.Intent}
	p.by = byPosition{p}
	if c.UsesGTID {
		p.by = byGTID{p}
	}
	return p
}

// positioning is how a replica finds its place in the binary log of another server: [byGTID] or
// [byPosition].
type positioning interface {
	// usesGTID reports whether the replicas use GTID positioning, and so can be moved at any time.
	// Otherwise they can be moved only at the anchor.
	usesGTID() bool
	// gather lets the target of a failover apply all that it can get.
	gather(ch *promotion.Choice)
	// handOver closes the old primary and lets the target apply its last transaction.
	handOver(from, to *assess.Server, wait policy.Duration)
	// follow returns the step that moves a server to the target; false if that is impossible.
	follow(s *assess.Server) (model.Step, bool)
	// goBack returns the step with which a server follows the old primary again; false if none can.
	goBack(s *assess.Server) (model.Step, bool)
}

func (p *Planner) add(steps ...model.Step) {
	if len(steps) > 0 {
		p.stages = append(p.stages, model.Stage(steps))
	}
}

// planned reports whether an earlier stage contains this step already.
func (p *Planner) planned(do model.StepKind, target topology.Addr) bool {
	for _, stage := range p.stages {
		for _, step := range stage {
			if step.Kind == do && step.Target == target {
				return true
			}
		}
	}
	return false
}

// IsPastPointOfNoReturn reports whether the target is writable and has no source. If a majority
// says that it is down, it never had a client, because its route is not committed. It is given up,
// and a repair makes it read-only when it returns.
func (p *Planner) IsPastPointOfNoReturn() bool {
	to := p.Server(p.In.To)
	if p.In.Regroups() || to == nil || to.Reach == topology.Down {
		return false
	}
	return to.IsWritableOrTop() && !to.IsReplica()
}

// unfencedProxies names the proxies that may still send writes to From.
func (p *Planner) unfencedProxies() []string {
	var nodes []string
	for _, x := range p.Snapshot.Proxies {
		if !x.Satisfies(p.In.Epoch) && !x.IsOpenedTo(p.In.To) && (p.replacesFailedPrimary || !x.IsSilentAgent()) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// promote opens the target unless it is open as planned. Before this, the plan has closed From: at
// every proxy, at the server, or by the durability fence. A wait for the proxies that only the
// route needs runs at the same time.
func (p *Planner) promote(proxyWait ...model.Step) {
	to := p.Server(p.target)
	plan := p.primarySemiSync(to)
	isOpen := p.target == p.In.To && to.Fresh() && p.IsPastPointOfNoReturn()
	if isOpen && to.Unmet(plan) == nil && !p.FirstSeen.Unpromoted {
		return
	}
	why := fmt.Sprintf("%s takes over from %s", p.target, p.In.From)
	if len(proxyWait) == 0 {
		why += p.describeUnfenced()
	}
	if len(p.Snapshot.Proxies) == 0 && p.Policy.Durability == policy.SemiSync && !p.Primary.Fresh() &&
		p.WhyMayCommit() != nil {
		why += fmt.Sprintf(". There is no proxy to block client access to %s. The old primary could still commit writes, because %s",
			p.In.From, p.WhyMayCommit())
	}
	step := model.Step{Kind: model.Promote, Target: p.target, SemiSync: plan, Events: eventsOf(p, p.In.From),
		EventsOf: p.In.From, Settings: p.SyncingForPromotion(to), Reason: why}
	step.BlocksWrites = p.replacesFailedPrimary && p.FailedPromotion(p.target) != nil // no other server is fit
	p.add(slices.Concat(proxyWait, []model.Step{step}, p.followBeside(to))...)
}

// describeUnfenced returns sentences to append to the reason of a step that does not wait for all
// proxies; otherwise it is empty.
func (p *Planner) describeUnfenced() string {
	missing := p.unfencedProxies()
	return phrase.When(p.replacesFailedPrimary && len(missing) > 0 && !p.planned(model.FenceProxies, ""),
		". ProxySQL on %s has not confirmed that it stopped sending writes. The promotion is still safe, because %s has too few "+
			"semi-sync replicas left to commit transactions", phrase.List(missing), p.In.From)
}

// followBeside moves replicas while the target is being opened, in a switchover with durability:
// semi_sync. They acknowledge its first commit, and writes are held until both steps are done. A
// rollback moves them back, see [ReceiveAgain].
func (p *Planner) followBeside(to *assess.Server) []model.Step {
	if p.In.Kind != model.KindSwitchover || p.Policy.Durability != policy.SemiSync || !p.by.usesGTID() || !to.Fresh() {
		return nil
	}
	var steps []model.Step
	for _, step := range p.repoints(false) {
		if s := p.Server(step.Target); step.Kind == model.Repoint && step.Target != p.In.From &&
			(p.planned(model.CatchUp, p.target) || s.Below(to).IsCovered()) {
			steps = append(steps, step)
		}
	}
	return steps
}

// primarySemiSync is the semi-sync setting of the new primary; nil leaves it as it is. If the
// policy or an operator accepts that too few replicas follow it, it waits for as many as there are,
// so that it can commit. So does a primary with durability: async, which uses its own settings.
func (p *Planner) primarySemiSync(to *assess.Server) *model.SemiSyncPlan {
	others := p.countAcknowledgers(to)
	switch {
	case p.Policy.Durability != policy.SemiSync:
		return relievedSemiSync(to, others)
	case !p.allowsFewerAcknowledgers():
		return p.SourceSemiSync(p.WaitCount(to))
	case to.WasRead() && to.Commits.HasNoPlugin:
		return p.WaitingFor(0)
	}
	return p.WaitingFor(min(p.WaitCount(to), others))
}

func (p *Planner) allowsFewerAcknowledgers() bool {
	return p.In.Waived.AllowsFewerAcknowledgers() || p.MayRunAlone(p.Server(p.target))
}

// countAcknowledgers counts the replicas that will acknowledge the commits of the new primary.
func (p *Planner) countAcknowledgers(to *assess.Server) int {
	others := 0
	for _, s := range p.Servers {
		willUseSemiSync := s.CanAcknowledge() && (p.Policy.Durability == policy.SemiSync || s.IsSemiSyncReplica())
		if willUseSemiSync && p.willFollow(s, to) && !p.staysStopped(s) {
			others++
		}
	}
	return others
}

// relievedSemiSync disables semi-sync on a primary with durability: async that would wait for more
// replicas than there are.
func relievedSemiSync(to *assess.Server, others int) *model.SemiSyncPlan {
	if !to.WasRead() || !to.Commits.IsEnabled || others >= max(1, to.Commits.Required) {
		return nil
	}
	return to.WithoutWaiting()
}

// willFollow reports whether the recovery makes a server a replica of its target. A failover never
// relies on the old primary: it may answer although its disk hangs.
func (p *Planner) willFollow(s, to *assess.Server) bool {
	if !s.Fresh() || s.Addr == p.target || s.IsLeftAlone() {
		return false
	}
	stepsDown := s.Addr == p.In.From && !p.replacesFailedPrimary
	if !s.IsReplica() && !p.wasDetached(s) && !stepsDown {
		return false
	}
	if !to.Fresh() { // nothing is known against it
		return true
	}
	return p.mayFollow(s) && s.Below(to).Follows().Answer == assess.Yes && !p.isDuplicate(s)
}

// isDuplicate reports whether another replica with the same ID follows the target, or is moved
// instead.
func (p *Planner) isDuplicate(s *assess.Server) bool {
	first, _ := xslices.Find(p.Servers, func(o *assess.Server) bool {
		return o.Fresh() && o.Addr != p.target && o.SharesID(s) &&
			p.WouldDisconnect(o, p.target) == nil
	})
	return s.ID() != "" && first != s
}

// commit routes writes to the target. With durability: semi_sync it moves the replicas at the same
// time if the first commit would wait for one of them.
func (p *Planner) commit() {
	steps := []model.Step{{Kind: model.CommitRoute, Target: p.target,
		Reason: fmt.Sprintf("all proxies can now send writes to %s%s", p.target, p.describeUnfenced())}}
	if p.Policy.Durability == policy.SemiSync && !p.Server(p.target).HasEnoughAcknowledgers() {
		steps = append(steps, markAwaited(p, p.repoints(false))...)
	}
	p.add(steps...)
}

// afterRoute is what remains after the new primary is routed: the other replicas follow it, the
// delayed ones last. Then the recovery ends.
func (p *Planner) afterRoute() {
	since := p.FirstSeen.Route
	if since.IsZero() {
		since = p.Snapshot.Route.At
	}
	if begun := p.RecoveryStart(); since.Before(begun) {
		since = begun
	}
	patient := !p.IsNewRouteCommitted() || p.Snapshot.TakenAt.Before(since.Add(Patience))
	switch to := p.Server(p.In.To); {
	case p.IsNewRouteCommitted() && p.IsDead(p.In.To):
		p.add(model.Step{Kind: model.Conclude, Target: p.target,
			Reason: fmt.Sprintf("%s; the next failover will choose another primary", cutShort(p.In))})
		return
	case p.IsNewRouteCommitted() && !to.Fresh() && patient:
		// Check first whether the new primary is alive, so that its death still counts as part of this
		// recovery.
		p.add(model.Step{Kind: model.CatchUp, Target: p.In.To, Wait: policy.Duration(time.Second),
			OnlyWaits: true, Reason: fmt.Sprintf("%s is unavailable (%s) and may be dead", p.In.To, p.Reach(p.In.To).Describe())})
	}
	if patient {
		p.add(markAwaited(p, p.repoints(false))...)
		p.add(p.repoints(true)...)
	}
	p.add(model.Step{Kind: model.Conclude, Target: p.target, Reason: "the recovery is complete"})
}

// NewPrimaryDeath returns the error of a recovery whose new primary is already dead at its end;
// empty if it is not.
func NewPrimaryDeath(c *assess.Cluster) string {
	if c.Intent != nil && c.IsNewRouteCommitted() && c.IsDead(c.Intent.To) {
		return cutShort(c.Intent)
	}
	return ""
}

func cutShort(in *model.Intent) string {
	return fmt.Sprintf("%s died before the %s finished", in.To, in.Kind)
}

// repoints moves every replica that can follow the target and does not follow it yet. Other
// replicas stay where they are, and findings name them.
func (p *Planner) repoints(late bool) []model.Step {
	var steps []model.Step
	to := p.Server(p.target)
	for _, s := range p.Servers {
		if s.Addr == p.target || !s.Fresh() || s.IsDelayed() != late || !to.WasRead() {
			continue
		}
		dropped := len(p.ProxiesStillWritingTo(s)) == 0 || p.planned(model.FenceProxies, "")
		returns := dropped && (s.Addr != p.In.From || p.fromReturns(s))
		switch {
		case s.Addr == p.In.From && !s.IsFullyReadOnly() && !p.planned(model.SetReadOnly, s.Addr):
			steps = append(steps, p.setOldPrimaryReadOnly())
		case returns && p.needsMove(s) && !p.planned(model.Repoint, s.Addr):
			if step, may := p.by.follow(s); may {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

// fromReturns reports whether the old primary becomes a replica now: always after a switchover,
// after a failover if the policy allows it.
func (p *Planner) fromReturns(from *assess.Server) bool {
	return !from.IsGroupMember() && (p.In.Kind == model.KindSwitchover || p.Policy.Rejoin != policy.RejoinManual)
}

// needsMove reports whether a server must be moved to the target. These are the old primary, its
// replicas, and moved replicas whose replication did not start.
func (p *Planner) needsMove(s *assess.Server) bool {
	if s.IsLeftAlone() || p.staysStopped(s) {
		return false
	}
	if src := s.ChannelTo(p.target); src != nil {
		return p.needsRestart(s, src)
	}
	if s.Addr == p.In.From {
		return !p.ReplicatesFrom(s.Addr, p.target)
	}
	if p.movedTo(s) != "" || p.wasDetached(s) {
		return true // for an earlier target, which was replaced
	}
	if !s.IsReplica() || (p.ReplicatesFrom(s.Addr, p.target) && p.SourceOf(s.Addr) != p.In.From) {
		return false
	}
	source := p.SourceOf(s.Addr)
	known := p.Server(source)
	// The replicas of a living replica move with it.
	return source == p.In.From || (known != nil && (!known.Fresh() || !known.IsReplica()))
}

// needsRestart reports whether a replica has the target as its source, but must connect again.
func (p *Planner) needsRestart(s *assess.Server, src *assess.Channel) bool {
	plan := p.ReplicaSemiSync(s)
	lacksSemiSync := plan != nil && plan.Replica && !s.IsSemiSyncReplica()
	return src.IsIdle() || p.wasAheadOfTarget(s, src) || lacksSemiSync
}

// wasAheadOfTarget reports whether a replica stopped because the target had not logged its
// position, and the target has it now. Until the promotion, the target cannot have written another
// history.
func (p *Planner) wasAheadOfTarget(s *assess.Server, src *assess.Channel) bool {
	to := p.Server(p.target)
	isBeforePromotion := p.replacesFailedPrimary && !p.IsPastPointOfNoReturn() && !p.IsNewRouteCommitted()
	wasRefused := src.GTID && assess.RemedyOf(src.Stops) == assess.AwaitIt
	if !isBeforePromotion || !wasRefused || !to.Fresh() {
		return false
	}
	return to.HasApplied(s.Received) && s.Below(to).Follows().Answer == assess.Yes
}

// staysStopped reports whether the guard lets the recovery neither move nor start a replica.
func (p *Planner) staysStopped(s *assess.Server) bool {
	if !s.Record.Held.Any() {
		return false
	}
	_, no := p.check(p.repoint(s.Addr, p.target))
	return no != nil && no.Rule == model.RuleStoppedManually
}

// wasDetached reports whether a server has lost its source since the recovery began, or a failover
// relies on a former primary.
func (p *Planner) wasDetached(s *assess.Server) bool {
	wasReplica := slices.Contains(p.In.Replicas, s.Addr)
	if wasReplica && !s.IsReplica() && s.IsFullyReadOnly() {
		return true
	}
	return p.replacesFailedPrimary && p.Policy.Durability == policy.SemiSync && p.AwaitsRejoin(s)
}

// movedTo is the other replica under which a recovery has moved this one; empty if it has not.
func (p *Planner) movedTo(s *assess.Server) topology.Addr {
	if source := p.SourceOf(s.Addr); slices.Contains(p.In.Replicas, s.Addr) &&
		slices.Contains(p.In.Replicas, source) {
		return source
	}
	return ""
}

func (p *Planner) repoint(a, source topology.Addr) model.Step {
	return model.Step{
		Kind: model.Repoint, Target: a, Source: source, SemiSync: p.ReplicaSemiSync(p.Server(a)), Optional: true,
		Reason:         fmt.Sprintf("%s must replicate from the new primary", a),
		ChannelOptions: model.ChannelOptions{Model: p.ModelFor(p.Server(a), source)},
	}
}

// setOldPrimaryReadOnly sets the old primary read-only if it answers.
func (p *Planner) setOldPrimaryReadOnly() model.Step {
	return model.Step{Kind: model.SetReadOnly, Target: p.In.From, Optional: true,
		Reason: fmt.Sprintf("%s is up and still writable", p.In.From)}
}

func (p *Planner) isOldPrimaryWritable() bool {
	from := p.Server(p.In.From)
	return from.Fresh() && !from.IsFullyReadOnly()
}

// eventsOf lists the scheduled events of a server by its last reading; nil: unknown.
func eventsOf(p *Planner, a topology.Addr) *topology.Events {
	if s := p.Server(a); s != nil && s.Events != nil {
		return s.Events
	}
	if due := p.Record(a).EventsDue; due != nil { // it has only just become the primary
		return p.EventsBefore(due)
	}
	return nil
}

// mayFollow reports whether a replica can follow the target without losing anything. In the
// forecast of a switchover, or with a donor, the target will catch up first.
func (p *Planner) mayFollow(s *assess.Server) bool {
	to := p.Server(p.target)
	if s.Below(to).Follows().Answer == assess.No {
		return false
	}
	isSwitchover := !p.replacesFailedPrimary && !p.IsNewRouteCommitted() && !p.IsPastPointOfNoReturn()
	if isSwitchover || p.planned(model.CatchUp, p.target) {
		return true
	}
	return s.Below(to).IsCovered() && s.OnlyInRelayLog(to).Empty()
}
