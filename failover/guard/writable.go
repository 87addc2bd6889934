package guard

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Cause is why a server is to become writable. Except in a promotion, that server is the primary.
type Cause int

// The causes.
const (
	Promotion       Cause = iota // a recovery opens its target
	Reopening                    // a failover returns to its old primary by itself
	Cancellation                 // an operator makes it return
	Rollback                     // a recovery undoes its own closing of the old primary
	RestartRollback              // the same after that server has restarted
	Repair
	Command
	CommandWithLoss // `set-writable --allow-data-loss`
	SiteSwitch
	Takeover
)

// conditions lists what keeps a server read-only, with the causes to which that applies. Every
// other cause skips the condition. The first refusal is reported.
//
// The other conditions concern a candidate, the order of steps, or the moment of the execution.
// These functions have them:
//
//   - Promotion needs a candidate that no rule forbids, and that has each acknowledged transaction:
//     failover/replication/promotion/choice.go, Choose.
//   - Promotion in a failover follows the fence of the proxies, or the durability fence:
//     failover/replication/plan/durability.go, proxiesToAwait.
//   - Promotion in a switchover follows the last transaction of the read-only old primary:
//     failover/replication/plan/switchover.go, handOver.
//   - Reopening needs a delayed failover, and no other reopening shortly before:
//     failover/replication/plan/reopen.go, reopenIfStalled.
//   - Reopening and Cancellation follow the return of the replicas, and a test write:
//     failover/replication/plan/reopen.go, reopenOldPrimary.
//   - Rollback and RestartRollback need an old primary that was read, and has lost nothing:
//     failover/replication/plan/rollback.go, reopen.
//   - Repair needs a cluster that is neither paused nor observed:
//     failover/replication/repair/replication.go, openPrimary.
//   - Command needs new readings of all servers, and an unchanged route:
//     sidecar/leader/writable.go, trySetWritable.
//   - SiteSwitch needs a standby that follows its upstream closely:
//     failover/operation/site.go, RefuseActivation.
//   - Takeover needs an operator who accepts each risk: failover/operation/site.go, planTakeover.
//   - SiteSwitch and Takeover follow the end of the relay log: failover/standby/steps.go, open.
//   - Each cause needs a server whose syncing is not relaxed:
//     sidecar/leader/runner/executor.go, perform.
var conditions = []struct {
	refuse func(*assess.Cluster) *model.Refusal
	causes []Cause
}{
	{refuseReversed, []Cause{Promotion}},
	{refuseWithoutNeed, []Cause{Command, CommandWithLoss}},
	{refuseDuringSiteSwitch, []Cause{Repair, Command, CommandWithLoss}},
	{refuseByPolicy, []Cause{Reopening, RestartRollback, Repair}},
	{refuseSetOnPurpose, []Cause{Repair}},
	{refuseOverruling, []Cause{Reopening}},
	{refuseWithoutRoute, []Cause{Repair, Command, CommandWithLoss}},
	{refuseInDowntime, []Cause{Reopening, RestartRollback, Repair}},
	{refuseUnread, []Cause{Reopening, Cancellation, Command, CommandWithLoss}},
	{refuseAnySource, []Cause{Repair}},
	{refuseSourceOutsideOfRing, []Cause{Command, CommandWithLoss}},
	{refuseUnfitForReturn, []Cause{Reopening, Cancellation}},
	{refuseSecondWriter, []Cause{Command, CommandWithLoss}},
	{refuseIfOthersHaveMore, []Cause{Reopening, Cancellation, RestartRollback, Repair, Command, SiteSwitch}},
	{refuseIfCommitsWouldWait, []Cause{Reopening, Cancellation}},
}

// RefuseWritable returns why the state of a cluster forbids making a server writable; nil if it
// does not.
func RefuseWritable(c *assess.Cluster, cause Cause) *model.Refusal {
	for _, x := range conditions {
		if !slices.Contains(x.causes, cause) {
			continue
		}
		if no := x.refuse(c); no != nil {
			return no
		}
	}
	return nil
}

// MakeWritable returns the step that makes the primary writable, and the refusal of
// [RefuseWritable]. No other function builds that step. A caller must drop a refused step: [Check]
// does not know its cause.
func MakeWritable(c *assess.Cluster, cause Cause, why string) (model.Step, *model.Refusal) {
	step := model.Step{Kind: model.SetWritable, Target: c.PrimaryAddr, Reason: why}
	// A recovery may open an old primary as it was before, which can be without the plugin.
	wasOpenWithout := c.Intent != nil && c.Primary.WasRead() && c.Primary.Commits.HasNoPlugin
	if c.Policy.Durability == policy.SemiSync && !wasOpenWithout {
		n := c.WaitCount(c.Primary)
		if c.MayRunAlone(c.Primary) {
			n = c.Lowered().Limit(n)
		}
		step.SemiSync = c.WaitingFor(n)
	}
	return step, RefuseWritable(c, cause)
}

const seeStatus = "see `remora status`"

func keepReadOnly(c *assess.Cluster, rule, remedy string, why *reason.Reason) *model.Refusal {
	if why == nil {
		return nil
	}
	return &model.Refusal{Rule: rule, Subject: c.PrimaryAddr, Message: why.String(), Remedy: remedy}
}

func refuseReversed(c *assess.Cluster) *model.Refusal {
	if in := c.Intent; in != nil && in.IsReversed() {
		return keepReadOnly(c, "open_intent", seeStatus, reason.Newf("%s %s %s", in.Kind, in.ID, in.DescribeState()))
	}
	return nil
}

// refuseWithoutNeed returns the reason why the command does not apply in the present state.
func refuseWithoutNeed(c *assess.Cluster) *model.Refusal {
	switch {
	case c.Observed:
		return new(c.RefuseObserved())
	case c.Intent != nil:
		return model.RefuseServer(c.PrimaryAddr, "open_intent", "%s %s is in progress", c.Intent.Kind, c.Intent.ID).
			Advising("wait for the running recovery to finish")
	case c.Site.State == model.SiteStandby:
		return model.RefuseServer(c.PrimaryAddr, "site", "the state of this site is %s", c.Site.State).
			Advising("see `remora site --help`")
	case c.Primary.Fresh() && c.Primary.IsWritableOrTop():
		return model.RefuseServer(c.PrimaryAddr, "target", "primary %s is already writable", c.PrimaryAddr).Advising(seeStatus)
	}
	return nil
}

func refuseDuringSiteSwitch(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, "site", "see `remora site --help`",
		reason.If(c.IsChangingRole(), "the state of this site is %s", c.Site.State))
}

func refuseByPolicy(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleManual, seeStatus,
		reason.If(c.Policy.Repair.ReadOnlyPrimary == policy.ReadOnlyNever,
			"`repair.read_only_primary` is set to `never` in the policy"))
}

func refuseSetOnPurpose(c *assess.Cluster) *model.Refusal {
	if c.Policy.Repair.ReadOnlyPrimary != policy.ReadOnlyRestarted {
		return nil
	}
	return keepReadOnly(c, model.RuleManual, seeStatus, c.WhyReadOnlyOnPurpose())
}

// refuseOverruling keeps the choice of a person, and the decision to replace a running primary.
func refuseOverruling(c *assess.Cluster) *model.Refusal {
	in := c.Intent
	return keepReadOnly(c, model.RuleTarget, seeStatus,
		reason.If(in.Chosen || !in.WasDead, "%s %s was started to make %s the primary", in.Kind, in.ID, in.To))
}

func refuseWithoutRoute(c *assess.Cluster) *model.Refusal {
	if c.PrimaryAddr == "" {
		return keepReadOnly(c, "route", seeStatus, reason.New("the proxies have no primary to send writes to"))
	}
	mode := c.Snapshot.Route.Mode
	return keepReadOnly(c, "route", seeStatus, reason.If(mode != topology.Open, "its route is %s", mode))
}

func refuseInDowntime(c *assess.Cluster) *model.Refusal {
	if c.Downtime(c.PrimaryAddr) == nil {
		return nil
	}
	return keepReadOnly(c, model.RulePrimaryDowntime, seeStatus, c.DescribeDowntime(c.PrimaryAddr))
}

func refuseUnread(c *assess.Cluster) *model.Refusal {
	if c.Primary.Fresh() {
		return nil
	}
	return keepReadOnly(c, model.RuleStale, seeStatus,
		reason.Newf("%s is unavailable (%s)", c.PrimaryAddr, c.WhyUnreadable(c.PrimaryAddr)))
}

func refuseAnySource(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleSources, seeStatus,
		reason.If(c.Primary.IsReplica(), "it replicates from %s", c.SourceOf(c.PrimaryAddr)))
}

func refuseSourceOutsideOfRing(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleSources, "if it is the primary, run `STOP REPLICA; RESET REPLICA ALL` on it first",
		reason.If(c.Primary.IsReplica() && c.RingPartner() == nil, "%s replicates from %s", c.PrimaryAddr, c.SourceOf(c.PrimaryAddr)))
}

func refuseUnfitForReturn(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleWrites, seeStatus, c.WhyUnfitForReturn())
}

func refuseSecondWriter(c *assess.Cluster) *model.Refusal {
	s, ok := xslices.Find(c.Others(), func(s *assess.Server) bool { return s.Reach != topology.Down && s.IsWritableOrTop() })
	if !ok {
		return nil
	}
	return model.RefuseServer(s.Addr, "writable", "%s accepted writes when Remora last read it", s.Addr).
		Advising("make it read-only first, or stop it")
}

func refuseIfOthersHaveMore(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleLastCopy,
		"follow the next step of `remora status`. To continue without these transactions, add --allow-data-loss",
		c.WhyOthersKeepItReadOnly())
}

func refuseIfCommitsWouldWait(c *assess.Cluster) *model.Refusal {
	return keepReadOnly(c, model.RuleAcknowledgements, seeStatus, c.WhyCommitsWouldWait())
}
