package operation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// A rebuild copies the upstream to one server of a standby, while the others keep their data and
// serve reads. That server becomes the top server. When it follows the upstream, the others get a
// copy of it. So the data cross the link only once, and the site always has one complete copy.

// planRebuild puts the next top server first, and each other server before its source.
func planRebuild(c *assess.Cluster, op *model.Operation) *model.Refusal {
	if no := repair.RefuseRebuild(c, op.AllowDataLoss); no != nil {
		return no
	}
	source, _ := c.UpstreamSource()
	donor := cmp.Or(op.Donor, source.Addr)
	if no := refuseDonor(c, donor); no != nil {
		return no
	}
	servers := slices.SortedStableFunc(slices.Values(c.Servers), func(a, b *assess.Server) int {
		return cmp.Or(assess.FalseFirst(a == c.Primary, b == c.Primary), len(c.Between(b))-len(c.Between(a)))
	})
	top, _ := xslices.Find(servers, func(s *assess.Server) bool { return s == c.Primary || mayBecomeTop(c, s) })
	op.Tasks = []model.Task{{Server: top.Addr, Phase: model.PhaseWaiting, Donor: donor}}
	op.Warnings = rebuildWarnings(c, top)
	for _, s := range servers {
		switch {
		case c.OperationOn(s.Addr) != nil:
			return refuseConflict(c.OperationOn(s.Addr))
		case s == top:
			continue
		case !s.Fresh() || s.MultiSource() || s.IsDelayed():
			op.Warnings = append(op.Warnings, fmt.Sprintf("%s is unavailable, is delayed or has several sources. It keeps its data, "+
				"and gets no reads until you run `remora server rejoin %s %s --clone%s`.", s.Addr, op.Cluster, s.Addr.ShellWord(),
				phrase.When(!s.Fresh(), " --allow-data-loss")))
		default:
			op.Tasks = append(op.Tasks, model.Task{Server: s.Addr, Phase: model.PhaseWaiting, Donor: top.Addr})
		}
	}
	return nil
}

// refuseDonor accepts a replica of the upstream only if the fleet there knows it to be complete.
func refuseDonor(c *assess.Cluster, donor topology.Addr) *model.Refusal {
	source, _ := c.UpstreamSource()
	isDonor := func(r model.UpstreamReading) bool { return r.Addr == donor }
	switch other := c.OtherSite(); {
	case donor == source.Addr:
		return nil
	case !slices.ContainsFunc(c.ReadableUpstream(), isDonor):
		return model.RefuseServer(donor, "donor", "%s is no readable server of the upstream", donor).
			Advising("choose a server of upstream.addresses")
	case other == nil || !slices.Contains(other.Donors, donor):
		return model.RefuseServer(donor, "donor", "no fleet of the upstream reports that %s has all rows", donor).
			Advising("choose another server, or omit --from")
	}
	return nil
}

func mayBecomeTop(c *assess.Cluster, s *assess.Server) bool {
	isAvailable := s.Fresh() && c.Downtime(s.Addr) == nil
	isPlain := isAvailable && !s.MultiSource() && !s.IsDelayed() && c.DescribeOwnFilters(s) == nil
	return isPlain && s.LogsReplicated && c.Policy.Server(s.Addr).Promotion != policy.MustNot
}

func rebuildWarnings(c *assess.Cluster, top *assess.Server) []string {
	list := []string{fmt.Sprintf("This deletes all data of these servers. %s becomes the top server.", top.Addr)}
	if top == c.Primary {
		list = append(list, "No replica can take that role, so reads can fail during the first copy, "+
			"and a takeover is impossible meanwhile.")
	}
	if needed := c.NeededAcknowledgers(); needed > 0 && len(c.Acknowledgers(c.PrimaryAddr)) <= needed {
		list = append(list, fmt.Sprintf("During the first copy, %s may stop applying, because too few replicas "+
			"acknowledge its commits.", c.PrimaryAddr))
	}
	if saved := c.SavingsOf(c.PrimaryAddr, c.OnlyAtThisSite()); saved.HasFiles() {
		list = append(list, fmt.Sprintf("The transactions that the upstream lacks are %s.", saved))
	}
	if why := repair.WhySiteHasLastCopy(c); why != nil {
		list = append(list, fmt.Sprintf("--allow-data-loss gives up data, because %s.", why))
	}
	return list
}

// rebuilding continues a rebuild.
func (t *decider) rebuilding() Action {
	n := slices.IndexFunc(t.op.Tasks, func(x model.Task) bool { return x.Phase != model.PhaseDone })
	if n < 0 {
		return t.begin()
	}
	t.task, t.server = &t.op.Tasks[n], t.Server(t.op.Tasks[n].Server)
	switch isTop := n == 0; {
	case t.server == nil && isTop:
		return t.giveUp(model.RefuseServer(t.task.Server, "target", "%s is not a server of the cluster", t.task.Server).
			Advising("start a new rebuild, or add it again"))
	case t.server == nil: // an operator has removed it
		return t.enter(model.PhaseDone)
	case t.task.Phase == model.PhaseWaiting && isTop:
		return t.copyUpstream()
	case t.task.Phase == model.PhaseWaiting:
		return t.copyTop()
	case t.task.Phase == model.PhaseStarting:
		return t.afterCopy(isTop)
	case isTop:
		return t.followingUpstream()
	}
	return phases[t.task.Phase](t)
}

func (t *decider) copyUpstream() Action {
	if no := repair.RefuseRebuild(t.Cluster, t.op.AllowDataLoss); no != nil {
		return t.blocked(no)
	}
	source, _ := t.UpstreamSource()
	t.task.Donor = cmp.Or(t.op.Donor, source.Addr)
	if no := refuseDonor(t.Cluster, t.task.Donor); no != nil {
		return t.blocked(no)
	}
	return t.copy()
}

func (t *decider) copyTop() Action {
	switch {
	case t.server.Record.Cloning == nil: // it has got a copy meanwhile
		return t.enter(model.PhaseAttaching)
	case !t.Primary.Fresh():
		return t.blocked(model.RefuseServer(t.PrimaryAddr, "primary", "%s is unavailable", t.PrimaryAddr).Advising("start it"))
	case t.hasUncheckedData() && !t.op.AllowDataLoss:
		return t.blockedUntil(t.giveUp, model.RefuseServer(t.server.Addr, "last_copy",
			"%s has data that the rebuild has not checked", t.server.Addr).
			Advising("back it up, cancel this rebuild, and rejoin the remaining servers with --clone"))
	}
	t.task.Donor = t.PrimaryAddr
	return t.copy()
}

// hasUncheckedData reports whether the server of the task was unavailable during the checks, or has
// been written since.
func (t *decider) hasUncheckedData() bool {
	known := t.Primary.Executed.Set().Union(t.Site.Reverted)
	return t.server.Fresh() && (t.server.Record.Cloning.HasUncheckedData() || !known.Contains(t.server.Executed.Set()))
}

// copy replaces the data of the server of the task. Its replicas must not follow it meanwhile.
func (t *decider) copy() Action {
	s := t.server
	if !s.Fresh() {
		return t.blocked(model.RefuseServer(s.Addr, "stale", "%s is unavailable (%s)", s.Addr, s.Reach.Describe()).
			Advising("start the server"))
	}
	var steps []model.Step
	for _, r := range xslices.Filter(t.ReplicasOf(s.Addr), (*assess.Server).Fresh) {
		steps = append(steps, model.Step{Kind: model.StopReceiving, Target: r.Addr, Source: r.ChannelTo(s.Addr).Addr})
	}
	steps = append(steps, model.Step{Kind: model.SetReadOnly, Target: s.Addr},
		model.Step{Kind: model.Clone, Target: s.Addr, Source: t.task.Donor, Wait: t.op.Timeout})
	a := t.run(steps)
	if a.HasWork() {
		a.Change = t.enter(model.PhaseCopying).Change
	}
	return a
}

// run lets the guard check steps. [repair.RefuseRebuild] has already looked for the last copy of
// data, in the whole site.
func (t *decider) run(steps []model.Step) Action {
	for n := range steps {
		steps[n].Reason = "the site is being rebuilt"
	}
	steps, no := guard.CheckAll(t.Cluster, steps, guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: true})
	if no != nil {
		return t.blocked(no)
	}
	return Action{Activity: steps[0].String(), Steps: steps, Primary: t.PrimaryAddr}
}

// afterCopy removes the channels that a copy has inherited from its donor.
func (t *decider) afterCopy(isTop bool) Action {
	s := t.server
	switch {
	case !s.Fresh() || s.ReadAt.Before(t.LocalTime(t.task.Since)):
		return t.await("start the server", fmt.Sprintf("%s to start", s.Addr))
	case !s.IsReadOnly() || s.UpstreamChannel() != nil:
		return t.run([]model.Step{{Kind: model.SetReadOnly, Target: s.Addr}})
	case !isTop:
		return t.enter(model.PhaseAttaching)
	case s.IsReplica():
		return t.run([]model.Step{{Kind: model.Detach, Target: s.Addr}})
	case s.Commits.IsEnabled: // its applier would wait for a replica
		return t.run([]model.Step{{Kind: model.SetSemiSync, Target: s.Addr, SemiSync: &model.SemiSyncPlan{}}})
	}
	return t.becomeTop()
}

// becomeTop repeats the checks, because the upstream may have lost transactions during the copy.
func (t *decider) becomeTop() Action {
	if no := repair.RefuseRebuild(t.Cluster, t.op.AllowDataLoss); no != nil {
		return t.blocked(no)
	}
	if other := cmp.Or(t.OpenOperation(model.RejoinServer), t.OpenOperation(model.AddServer)); other != nil {
		return t.blocked(refuseConflict(other)) // it copies old data, which would then count as new
	}
	s := t.server
	source, _ := t.UpstreamSource()
	if s.Executed.Empty() || !s.Executed.Set().SubtractLinear(source.Executed).Empty() {
		return t.blockedUntil(t.giveUp, model.RefuseServer(s.Addr, "divergent", "after the copy, %s does not have the history of %s",
			s.Addr, source.Addr).
			Advising("start a new rebuild. Unless the upstream has failed over meanwhile, first check the clone command and the donor"))
	}
	top := &model.NewTopServer{Server: s.Addr, Dropped: t.RemovedFrom(s)}
	for _, o := range t.Servers {
		wasChecked := slices.ContainsFunc(t.op.Tasks, func(x model.Task) bool { return x.Server == o.Addr })
		if o.Fresh() {
			top.Dropped = top.Dropped.Union(o.Received.Set().Subtract(s.Executed.Set()))
		} else if !wasChecked {
			top.Unchecked = append(top.Unchecked, o.Addr)
		}
	}
	a := t.enter(model.PhaseCatchingUp)
	t.task.Goal, a.Change.Top = source.Executed, top
	return a
}

// followingUpstream waits until the new top server has all that the old one may have had.
func (t *decider) followingUpstream() Action {
	source, _ := t.UpstreamSource()
	x := t.Primary.UpstreamChannel()
	switch {
	case !t.IsStandby():
		return t.giveUp(model.Refuse("site", "this site has taken over before %s had caught up", t.task.Server).
			Advising("rejoin the other servers with --clone, when you no longer need their data"))
	case source == nil || x == nil || !x.Runs():
		return t.blocked(model.RefuseServer(t.PrimaryAddr, "stopped", "%s does not follow the upstream yet", t.PrimaryAddr).
			Advising("see `remora status`"))
	case t.task.Goal.Empty():
		t.task.Goal = source.Executed
		return t.commit()
	case !t.Primary.Executed.Has(t.task.Goal):
		return t.await("find out why it is slow", fmt.Sprintf("%s to catch up with the upstream", t.PrimaryAddr))
	}
	return t.enter(model.PhaseDone)
}
