package repair

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// PlanWritable returns the step with which an operator makes the read-only primary writable, or a
// refusal. The policy, a pause and a downtime do not matter. With allowsLoss, neither do servers
// that may have more transactions, or that cannot be read.
func PlanWritable(c *assess.Cluster, allowsLoss bool) (model.Step, *model.Refusal) {
	if no := cmp.Or(refuseWritable(c), refuseSecondWriter(c)); no != nil {
		return model.Step{}, no
	}
	step := model.Step{Kind: model.SetWritable, Target: c.PrimaryAddr, SemiSync: semiSyncOfPrimary(c),
		Reason: "no other server is writable, and none has transactions that the primary may have lost"}
	if why := c.Writability().WhyOthersKeepItReadOnly(); why != nil {
		step.Reason = "an operator accepts that " + why.String()
		if !allowsLoss {
			return model.Step{}, &model.Refusal{Rule: "last_copy", Subject: c.PrimaryAddr, Message: why.String(),
				Remedy: "follow the next step of `remora status`. To continue without these transactions, add --allow-data-loss"}
		}
	}
	return guard.Check(c, step, guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: allowsLoss})
}

func refuseWritable(c *assess.Cluster) *model.Refusal {
	no := func(rule, remedy, format string, args ...any) *model.Refusal {
		return &model.Refusal{Rule: rule, Subject: c.PrimaryAddr, Message: fmt.Sprintf(format, args...), Remedy: remedy}
	}
	const seeStatus = "see `remora status`"
	switch {
	case c.Observed:
		return new(c.Activity().RefuseObserved())
	case c.Intent != nil:
		return no("open_intent", "wait for the running recovery to finish", "%s %s is running", c.Intent.Kind, c.Intent.ID)
	case c.Sites().IsChangingRole() || c.Site.State == model.SiteStandby:
		return no("site", "see `remora site --help`", "the state of this site is %s", c.Site.State)
	case c.PrimaryAddr == "" || c.Snapshot.Route.Mode != topology.Open:
		return no("route", seeStatus, "the proxies have no primary to send writes to")
	case !c.Primary.Fresh():
		return no("stale", seeStatus, "primary %s is unavailable (%s)", c.PrimaryAddr, c.Probes().WhyUnreadable(c.PrimaryAddr))
	case c.Primary.TakesChanges():
		return no("target", seeStatus, "primary %s is already writable", c.PrimaryAddr)
	case c.Primary.IsReplica() && c.RingPartner() == nil:
		return no("sources", "if it is the primary, run `STOP REPLICA; RESET REPLICA ALL` on it first",
			"%s replicates from %s", c.PrimaryAddr, c.SourceOf(c.PrimaryAddr))
	}
	return nil
}

func refuseSecondWriter(c *assess.Cluster) *model.Refusal {
	i, ok := xslices.Find(c.Others(), func(i *assess.Server) bool { return i.Reach != topology.Down && i.TakesChanges() })
	if !ok {
		return nil
	}
	return &model.Refusal{Rule: "writable", Subject: i.Addr, Remedy: "make it read-only first, or stop it",
		Message: fmt.Sprintf("%s accepted writes when Remora last read it", i.Addr)}
}

// semiSyncOfPrimary returns what the primary needs before it accepts writes; nil under async.
func semiSyncOfPrimary(c *assess.Cluster) *model.SemiSyncPlan {
	if c.Policy.Durability != policy.SemiSync {
		return nil
	}
	return c.SemiSync().SourceSemiSync(c.SemiSync().WaitCount(c.Primary))
}
