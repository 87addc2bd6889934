package explain

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// Examine returns all results for an input: findings, decision, the steps of the open or proposed
// intent, and repairs. The decision is made without the findings, and gets its texts afterwards.
func Examine(c *assess.Cluster) model.Examination {
	v := model.Examination{Cluster: c.Snapshot.Cluster, Decision: decision.Decide(c), Repairs: repair.Repairs(c),
		Findings: diagnosis.Analyze(c)}
	v.Writes, v.Blockers = diagnosis.ClientWrites(c), diagnosis.HeldBack(c)
	v.Site, v.Return = diagnosis.DescribeSite(c), describeReturn(c)
	if c.Lowered().IsAlone() {
		v.AloneSince = c.Lowered().Since
	}
	v.Readiness = decision.Readiness(c, v.Blockers)
	catalogue.CompleteRefusals(v.Cluster, v.Readiness.Obstacles)
	v.State = diagnosis.StateOf(c, &v)
	v.Blockers = append(xslices.Filter(v.Blockers, decision.IsIntended), v.Readiness.Obstacles...)
	v.Warnings = diagnosis.Warnings(c, &v)
	addAdvice(c, &v)
	describeDecision(c, &v)
	v.Suppressed = decision.Suppressed(c, v.Repairs)
	if v.Decision.Intent == nil {
		v.Plan = plan.Remaining(c)
		return v
	}
	v.Plan = decision.Forecast(c, *v.Decision.Intent)
	return v
}

// describeReturn says whether a switchover to the preferred server would be accepted now.
func describeReturn(c *assess.Cluster) string {
	s := c.PreferredToPrimary()
	isSteady := c.Intent == nil && c.Primary.Fresh()
	if s == nil || !isSteady || c.Observed || c.IsStandby() {
		return ""
	}
	command := fmt.Sprintf("`remora switchover %s --to %s`", c.Snapshot.Cluster, s.Addr.ShellWord())
	d := decision.Decide(c.With(func(x *model.Input) { x.Request = &model.Request{Kind: model.KindSwitchover, To: s.Addr} }))
	if d.Intent == nil && len(d.Refusals) > 0 {
		return fmt.Sprintf("The policy prefers %s as the primary, but %s. When that is solved, run %s.", s.Addr,
			d.Refusals[0].Message, command)
	}
	return fmt.Sprintf("The policy prefers %s as the primary. To switch to it, run %s.", s.Addr, command)
}

// describeDecision adds the titles, the commands and the effects of the catalogue to a decision.
func describeDecision(c *assess.Cluster, v *model.Examination) {
	d := &v.Decision
	catalogue.CompleteRefusals(v.Cluster, d.Refusals)
	for _, x := range d.Candidates {
		catalogue.CompleteRefusals(v.Cluster, x.Refusals)
	}
	if d.Intent != nil {
		catalogue.DescribeOverridden(v.Cluster, d.Intent.To, d.Overridden)
	}
	if d.IsIdle {
		describeIdle(c, v)
	}
}

// describeIdle describes a cluster that needs no recovery.
func describeIdle(c *assess.Cluster, v *model.Examination) {
	under, running := countReplicating(c)
	replicate := "is replicating"
	if running != 1 {
		replicate = "are replicating"
	}
	d, w := &v.Decision, v.Writes
	d.Message = fmt.Sprintf("%s: %s is the primary (epoch %d); %d of %s %s", c.Snapshot.Cluster, c.PrimaryAddr,
		c.Snapshot.Route.Epoch, running, phrase.Count(under, "replica"), replicate)
	switch {
	case !w.Possible.IsNormal():
		d.Message += "; " + w.String()
	case len(v.Findings) > 0 && v.Findings[0].Priority < diagnosis.Advice:
		d.Message += "; " + v.Findings[0].Message
	}
	if len(v.Repairs) > 0 {
		d.Activity = "repairing: " + model.Stage(v.Repairs).String()
	} else if d.Wait {
		d.Activity = "Remora starts no failover until it can confirm the failure"
	} else if c.Preparation != nil {
		d.Activity = fmt.Sprintf("letting %s catch up%s", c.Preparation.Target, phrase.When(c.Preparation.IsThrottled,
			", and slowing down writes for that"))
	}
	switch {
	case d.Activity != "":
		d.Message += "; " + d.Activity
	case w.Possible.IsNormal():
		d.Message += "; nothing to do"
	}
}

// countReplicating counts the replicas that follow the primary, and those of them that are running.
func countReplicating(c *assess.Cluster) (under, running int) {
	for _, s := range c.Servers {
		if s.Addr == c.PrimaryAddr || !s.IsReplica() || !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
			continue
		}
		under++
		if s.Replicates() {
			running++
		}
	}
	return under, running
}

// DirectWrites returns the primary of a cluster that one host has read, and whether the clients of
// that host can write.
func DirectWrites(c *assess.Cluster) (primary topology.Addr, w model.Writes) {
	if c.IsStandby() {
		primary, w = c.Snapshot.Route.Writer, diagnosis.LocalWrites(c)
	} else {
		primary, w = diagnosis.DirectWrites(c)
	}
	w.Actions = advice.DescribeIn(c.Pods, c.Snapshot.Cluster, c.Traits.Client, w.Actions...)
	return primary, w.At(c.Snapshot.TakenAt)
}
