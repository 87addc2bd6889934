// Package operation decides how long operations proceed: adding, rejoining, draining and undraining
// a server, moving replicas, a rolling restart, and a scheduled switchover.
//
// [Plan] checks an order and returns the record for the ledger. [Next] computes the next action
// from that record and the assessment. [After] applies the result of an action, and [Control] an
// operator's pause, resume or cancel. No function keeps any state, so a new leader continues where
// the last one stopped.
//
// An operation has one phase for each server. One goroutine of the leader for each operation
// commits the new phase, and then does its work (sidecar/leader/operations.go):
//
//   - A new leader continues from the record. If it finds a phase whose work the old leader had
//     begun, the result is unknown: it repeats MySQL's CLONE, but never a user's command.
//   - Each change names the version of the record that it replaces. So a pause, a cancellation or a
//     recovery in between makes the leader decide again.
//   - An operation never holds the turn of the control loop, so it cannot delay a failover.
//   - A drain is a downtime without an end. After it, the usual rules decide about reads and
//     semi-sync.
package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// StartWindow is how long after its time a scheduled operation may still start.
	StartWindow = 10 * time.Minute
	// defaultTimeout allows for a start that upgrades the data dictionary.
	defaultTimeout = time.Hour
)

// Plan returns the record of a new operation, or why it cannot run in the present state. For an
// addition, the assessment must already contain the server, see [WithNewServer].
func Plan(c *assess.Cluster, order model.Order, now time.Time) (model.Operation, *model.Refusal) {
	for _, a := range []*topology.Addr{&order.Server, &order.To, &order.Donor} {
		if *a != "" {
			*a = c.Resolve(*a)
		}
	}
	op := model.Operation{Cluster: c.Snapshot.Cluster, Order: order, State: model.OperationRunning, StartedAt: now}
	op.Timeout = cmp.Or(op.Timeout, policy.Duration(defaultTimeout))
	if op.IsRejoin() || op.Kind == model.SiteRebuild {
		op.Timeout = cmp.Or(order.Timeout, c.Policy.Clone.Timeout)
	}
	if !order.StartAt.IsZero() {
		op.State, op.StartedAt = model.OperationScheduled, time.Time{}
	}
	if other := c.Operations.Conflict(&op); other != nil {
		return op, refuseConflict(other)
	}
	return op, planTasks(c, &op)
}

func refuseConflict(other *model.Operation) *model.Refusal {
	return model.RefuseServer(other.Server, "busy", "%s is %s (operation %s)%s", other, other.State, other.ID,
		phrase.Colon(other.Progress.String())).Advising("wait for its end, or run `remora operation cancel %s`", other.ID)
}

// planTasks sets the tasks and the warnings of an operation that has not started.
func planTasks(c *assess.Cluster, op *model.Operation) *model.Refusal {
	op.Tasks = []model.Task{{Server: cmp.Or(op.Server, c.PrimaryAddr), Phase: model.PhaseWaiting}}
	s := c.Server(op.Tasks[0].Server)
	switch {
	case op.Kind == model.MoveReplicas:
		return planMoves(c, op)
	case c.Observed:
		return new(c.RefuseObserved())
	case c.PrimaryAddr == "":
		return model.Refuse("route", "the primary is not known yet").Advising("check `remora status`")
	case op.IsRejoin():
		steps, no := planRejoin(c, op)
		if step, ok := xslices.Find(steps, isClone); ok {
			op.Tasks[0].Donor = step.Source
		}
		return no
	case op.Kind == model.SiteRebuild:
		return planRebuild(c, op)
	case s == nil:
		return model.RefuseServer(op.Server, "target", "%s is not a server of cluster %s", op.Tasks[0].Server, op.Cluster).
			Advising("choose a server that `remora topology` lists")
	case op.Kind == model.RollingRestart:
		return planRestarts(c, op)
	case op.Kind == model.ScheduledSwitchover:
		return refuseSwitchover(c, op)
	case op.Kind == model.DrainServer:
		op.Warnings = warnings(c, []*assess.Server{s})
		if no := refuseDrain(c, s); no != nil || s != c.Primary {
			return no
		}
		op.Warnings = append(op.Warnings, fmt.Sprintf("%s is the primary, so Remora switches over first.", s.Addr))
		return refuseSwitchover(c, op)
	}
	return nil
}

func isClone(s model.Step) bool { return s.Kind == model.Clone }

// planRestarts puts each replica before its source, because an older server may be unable to follow
// a newer one.
func planRestarts(c *assess.Cluster, op *model.Operation) *model.Refusal {
	servers := slices.SortedStableFunc(slices.Values(c.Servers), func(a, b *assess.Server) int {
		return cmp.Or(assess.FalseFirst(a == c.Primary, b == c.Primary), len(c.Between(b))-len(c.Between(a)),
			assess.FalseFirst(!a.IsDelayed(), !b.IsDelayed()), assess.FalseFirst(a.Addr == op.To, b.Addr == op.To))
	})
	if no := refuseUnhealthy(c, op, nil); no != nil {
		return no
	}
	isDue := func(s *assess.Server) bool { return op.Series == "" || s.Series != op.Series }
	op.Tasks, op.Warnings = nil, warnings(c, xslices.Filter(servers, isDue))
	for _, s := range servers {
		t := model.Task{Server: s.Addr, Phase: model.PhaseWaiting, Series: s.Series}
		if !isDue(s) {
			t.Phase = model.PhaseDone
		} else if no := refuseDrain(c, s); no != nil {
			return no
		} else if s == c.Primary {
			// The versions of the replicas will have changed by then.
			if no := refuseSwitchover(c, op); no != nil && no.Rule != model.RuleVersion && no.Rule != model.RuleOlder {
				return no
			}
		}
		if no := refusePreflightProblems(c, s); no != nil && isDue(s) {
			op.Warnings = append(op.Warnings, fmt.Sprintf("The operation will stop after %s, unless the command corrects this: %s",
				s.Addr, phrase.Sentence(no.Message)))
		}
		op.Tasks = append(op.Tasks, t)
	}
	if op.To == "" && len(c.Preferred()) == 1 && c.Preferred()[0] == c.Primary {
		op.Warnings = append(op.Warnings, fmt.Sprintf("At the end, a second switchover returns to %s, which the policy prefers.",
			c.PrimaryAddr))
	}
	return nil
}

// planRejoin returns the steps that replace the data of a server, or else the one that attaches it.
func planRejoin(c *assess.Cluster, op *model.Operation) ([]model.Step, *model.Refusal) {
	c = without(c, op)
	if op.IsAutomatic && op.Kind == model.RejoinServer {
		steps := xslices.Filter(repair.WantedRepairs(c), func(s model.Step) bool {
			return isClone(s) && s.Target == op.Server
		})
		if len(steps) == 0 {
			return nil, model.RefuseServer(op.Server, "request", "the policy no longer asks for a copy").Advising("check `remora status`")
		}
		return steps, nil
	}
	isNew := op.Kind == model.AddServer && op.Clone // the request has checked its data
	steps, no := repair.PlanRejoin(c, model.RejoinRequest{Server: op.Server, Discard: op.Discard, Clone: op.Clone,
		Restored: op.Restored, AllowDataLoss: op.AllowDataLoss || isNew, Donor: op.Donor})
	if isNew {
		steps = xslices.Filter(steps, isClone)
	}
	if isNew && no != nil && no.Rule == model.RuleCloneCommand {
		no.Remedy = "define the command, and run `remora config reload` and `remora config apply`; " +
			"see docs/operate/servers.md#copy-a-server"
	}
	return steps, no
}

// RefuseAfterSaving checks a rejoin again before it reverts or replaces data. Saving can take
// minutes, in which the primary may fail, or the server may get more transactions.
func RefuseAfterSaving(c *assess.Cluster, op *model.Operation, saved model.Step) *model.Refusal {
	steps, no := planRejoin(c, op)
	if no != nil {
		return no
	}
	if (op.Clone && op.AllowDataLoss) || (len(steps) > 0 && steps[0].Until.Equal(saved.Until)) {
		return nil
	}
	return model.RefuseServer(op.Server, "last_copy", "the errant transactions of %s changed while Remora saved them", op.Server).
		Advising("find out what writes to it")
}

// RefuseClone is the last check before the clone of a rejoin. It refuses unless the assessment has
// the comparison of the tables.
func RefuseClone(c *assess.Cluster, op *model.Operation, clone model.Step) *model.Refusal {
	if s := c.Server(clone.Target); !s.Fresh() {
		return model.RefuseServer(clone.Target, "stale", "%s is unavailable (%s)", clone.Target, c.Reach(clone.Target).Describe()).
			Advising("start the server")
	}
	_, no := guard.Check(c, clone, guard.Consent{IsPromotionOrCommand: !op.IsAutomatic, AcceptsLoss: op.AllowDataLoss})
	return no
}

// without assesses the cluster without an operation, which would otherwise refuse its own steps.
func without(c *assess.Cluster, op *model.Operation) *assess.Cluster {
	return c.With(func(x *model.Input) {
		x.Operations = xslices.Filter(x.Operations, func(o model.Operation) bool { return o.ID != op.ID })
	})
}

// refuseUnhealthy requires that all servers work, except for `next` if op has drained it. It also
// accepts a stop of replication on `next`, because an old primary may be unable to follow the
// upgraded one.
func refuseUnhealthy(c *assess.Cluster, op *model.Operation, next *assess.Server) *model.Refusal {
	if no := c.RefuseInactive(); no != nil {
		return no
	}
	for _, s := range c.Servers {
		d := c.Downtime(s.Addr)
		if s == next && isDrainOf(op, d) {
			continue
		}
		switch {
		case d != nil:
			return refuseDrained(c, s)
		case !s.Fresh():
			return model.RefuseServer(s.Addr, "stale", "%s is unavailable (%s)", s.Addr, s.Reach.Describe()).
				Advising("repair the cluster first; see `remora status`")
		case c.OperationOn(s.Addr) != nil:
			return refuseConflict(c.OperationOn(s.Addr))
		case s.IsTainted():
			return model.RefuseServer(s.Addr, "incomplete", "%s", s.Integrity.Message).
				Advising("repair the cluster first; see `remora status`")
		case s.IsGroupMember():
			return s.RefuseGroupMember()
		case s != c.Primary && s != next && (!s.Replicates() || !c.ReplicatesFrom(s.Addr, c.PrimaryAddr)):
			return model.RefuseServer(s.Addr, "stopped", "%s does not replicate from primary %s", s.Addr, c.PrimaryAddr).
				Advising("repair the cluster first; see `remora status`")
		}
	}
	return nil
}

// isDrainOf reports whether a downtime belongs to an operation, which may therefore end it.
func isDrainOf(op *model.Operation, d *model.Downtime) bool {
	return d != nil && d.IsDrain() && d.Operation == op.ID
}

func refuseDrained(c *assess.Cluster, s *assess.Server) *model.Refusal {
	return model.RefuseServer(s.Addr, "downtime", "%s is drained or in downtime", s.Addr).
		Advising("run `remora server undrain %s %s`", c.Snapshot.Cluster, s.Addr.ShellWord()).WithCommand()
}

// refuseDrain returns the reason why clients would get errors, or could not commit, without a
// server. For the primary, one of the replicas takes its place.
func refuseDrain(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if !c.Primary.Fresh() {
		return model.RefuseServer(c.PrimaryAddr, "primary", "primary %s is unavailable", c.PrimaryAddr).
			Advising("wait until the primary is reachable")
	}
	if have, want := c.SpareAcknowledgers(s), c.IndispensableAcknowledgers(); want > 0 && have < want {
		return model.RefuseServer(s.Addr, "acknowledgements",
			"each commit waits for %s, and without %s too few could acknowledge it", phrase.Count(want, "replica"), s.Addr).
			Advising("first add, start or undrain another semi-sync replica. %s", phrase.Capitalize(c.AdviseDegrade()))
	}
	readers := xslices.Filter(c.Servers, func(o *assess.Server) bool { return c.Snapshot.Route.Serves(o.Addr) })
	if c.Policy.Readers.Writer == policy.WriterNever && len(readers) > 0 && c.CountWithout(readers, s) < 1 {
		return model.RefuseServer(s.Addr, "readers", "without %s, no server would answer reads", s.Addr).
			Advising("first add another replica, or set readers.writer to `fallback` in the policy")
	}
	return nil
}

// haveOthersReceivedGoal reports whether enough of the other acknowledging replicas have received
// some transactions. Otherwise commits would wait for them after the stop of a server.
func haveOthersReceivedGoal(c *assess.Cluster, s *assess.Server, goal gtid.Set) bool {
	return c.CountWithout(xslices.Filter(c.Acknowledgers(c.PrimaryAddr), func(o *assess.Server) bool {
		return c.CountMissing(o.Received, goal) == 0
	}), s) >= awaitedAcknowledgers(c)
}

// awaitedAcknowledgers returns for how many replicas commits will wait when a drained server stops.
// Under `degrade`, a repair first lowers that number.
func awaitedAcknowledgers(c *assess.Cluster) int {
	if c.MayRunAlone(c.Primary) {
		return c.Primary.Commits.InForce()
	}
	return c.IndispensableAcknowledgers()
}

// warnings describes what is different while one of some servers is stopped.
func warnings(c *assess.Cluster, servers []*assess.Server) (list []string) {
	var needed []topology.Addr
	for _, s := range servers {
		if isNeededForFailover(c, s) {
			needed = append(needed, s.Addr)
		}
		if below := c.ReplicasOf(s.Addr); s != c.Primary && len(below) > 0 {
			list = append(list, fmt.Sprintf("While %s is stopped, its replicas get no transactions: %s.",
				s.Addr, topology.JoinAddrs(assess.Addrs(below))))
		}
	}
	if len(needed) > 0 {
		list = append(list, fmt.Sprintf("No automatic failover is possible while %s%s is stopped, because too few replicas remain.%s",
			phrase.When(len(needed) > 1, "one of "), topology.JoinAddrs(needed),
			phrase.When(c.MayRunAlone(c.Primary), " Meanwhile the primary is alone, and its commits exist only once.")))
	}
	return list
}

func switchoverRequest(op *model.Operation) *model.Request {
	return &model.Request{ID: op.Switchover, Kind: model.KindSwitchover, To: op.To, By: op.By, MayCatchUp: true,
		Throttle: op.Throttle, Timeout: op.SwitchoverTimeout,
		Reason: fmt.Sprintf("%s (operation %s)%s", op, op.ID, phrase.Colon(op.Reason))}
}

// refuseSwitchover is the dry run of the switchover of an operation.
func refuseSwitchover(c *assess.Cluster, op *model.Operation) *model.Refusal {
	r := switchoverRequest(op)
	r.ID = ""
	d := decision.Decide(c.With(func(x *model.Input) { x.Request = r }))
	switch {
	case d.Intent == nil && len(d.Refusals) > 0:
		return &d.Refusals[0]
	case d.Intent == nil || c.Intent != nil:
		return model.Refuse("open_intent", "%s", d.Message).Advising("check `remora status`")
	}
	if to := c.Server(d.Intent.To); to.IsOlderThan(c.Primary) {
		return model.RefuseServer(to.Addr, "older", "%s runs version %s, which is older than %s on primary %s", to.Addr, to.Version,
			c.Primary.Version, c.PrimaryAddr).Advising("upgrade that server first, or choose another one with --to")
	}
	return nil
}

func isNeededForFailover(c *assess.Cluster, s *assess.Server) bool {
	if !c.Primary.Fresh() {
		return false
	}
	if c.CountWithout(c.DirectReplicas, s) < 1 {
		return true
	}
	// The promoted replica no longer acknowledges, so one more is needed.
	return c.Policy.Durability == policy.SemiSync && c.SpareAcknowledgers(s) <= c.IndispensableAcknowledgers()
}
