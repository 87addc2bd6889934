package repair

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// semiSyncRepairs configure semi-sync as the policy wants. Replicas come first, one at a time
// because each reconnects, and then the primary.
func semiSyncRepairs(c *assess.Cluster) []model.Step {
	if c.Policy.Durability != policy.SemiSync {
		return unblockAppliers(c)
	}
	if have := c.Unacknowledged(); len(have) > 0 {
		return []model.Step{{Kind: model.ReleaseCommits, Target: c.PrimaryAddr, Until: c.Primary.Executed.Set(),
			Reason: say.AcknowledgementsLost(c.PrimaryAddr, topology.JoinAddrs(have))}}
	}
	isPrimaryInService := c.Primary.Fresh() && c.Primary.IsWritableOrTop() && !c.Primary.IsReplica()
	if !c.Policy.SemiSync.Manage || !isPrimaryInService || c.Primary.IsGroupMember() {
		return nil
	}
	if !c.Primary.Commits.IsEnabled && hasLostConnection(c) {
		return nil // the same could happen to the next replica
	}
	for _, r := range c.DirectReplicas {
		if why := WhySemiSyncDiffers(c, r); why != nil && mayChangeSemiSync(c, r) {
			return []model.Step{{Kind: model.SetSemiSync, Target: r.Addr, SemiSync: c.ReplicaSemiSync(r),
				Reason: why.String()}}
		}
	}
	if c.Primary.Commits.HasNoPlugin {
		return nil // the plugin is missing: see PolicyMismatch
	}
	plan, why := sourceAdjustment(c)
	if c.Primary.Unmet(plan) == nil {
		return nil
	}
	return []model.Step{{Kind: model.SetSemiSync, Target: c.PrimaryAddr, SemiSync: plan, Reason: why}}
}

// hasLostConnection reports whether a replica did not connect again after a change of semi-sync.
func hasLostConnection(c *assess.Cluster) bool {
	return slices.ContainsFunc(c.DirectReplicas, func(r *assess.Server) bool {
		return r.Fresh() && !r.Receives(c.PrimaryAddr) && c.LastTry(model.Step{Kind: model.SetSemiSync, Target: r.Addr,
			SemiSync: c.ReplicaSemiSync(r)}).Failed()
	})
}

// unblockAppliers disables the wait for acknowledgements on replicas, because it can block their
// applier.
func unblockAppliers(c *assess.Cluster) []model.Step {
	for _, r := range c.DirectReplicas {
		plan := c.ReplicaSemiSync(r)
		if r.Fresh() && r.Unmet(plan) != nil && r.Commits.Waiting > 0 && c.Downtime(r.Addr) == nil {
			return []model.Step{{Kind: model.SetSemiSync, Target: r.Addr, SemiSync: plan,
				Reason: say.ApplierWaitsForAcknowledgement(r.Addr)}}
		}
	}
	return nil
}

// sourceAdjustment is the new semi-sync setting of the primary with the reason; nil if it stays. If
// enough replicas are ready, commits wait for as many as the policy wants. Otherwise
// `semi_sync.blocked` decides: `wait` never lowers the number, and `degrade` lowers it after
// commits were blocked for its patience, and raises it with each replica that returns.
func sourceAdjustment(c *assess.Cluster) (*model.SemiSyncPlan, string) {
	have, want, ready := 0, c.WaitCount(c.Primary), len(c.Acknowledgers(c.PrimaryAddr))
	s := c.Primary.Commits
	if s.IsEnabled {
		have = s.Required
	}
	attached := min(ready, s.Clients)
	switch {
	case !s.IsEnabled && c.IsFirstCatchUp(want):
		return nil, ""
	case ready >= want && !isBlocked(c):
		plan := c.SourceSemiSync(want)
		return plan, say.PrimarySettingsDiffer(c.PrimaryAddr, c.Primary.Unmet(plan), readyWords(ready))
	case c.Primary.IsTopServer && !s.IsEnabled: // no client commits there, and its applier would wait
		return nil, ""
	case c.Policy.SemiSync.Blocked != policy.BlockedDegrade && !s.IsEnabled && !mayLackAcknowledgers(c):
		return c.SourceSemiSync(want), say.EnablingDespiteBlocking(c.PrimaryAddr, readyWords(ready))
	case c.Policy.SemiSync.Blocked != policy.BlockedDegrade:
		return nil, ""
	case isBlocked(c) && attached < have &&
		lastsFor(c, BlockedCode, c.PrimaryAddr) >= c.Policy.SemiSync.DegradeAfter.D():
		change := cmp.Or(say.LoweringWaitCount.When(attached > 0, attached),
			say.DisablingSemiSync)
		why := say.Degrading(c.PrimaryAddr, c.Policy.SemiSync.DegradeAfter, change)
		if attached == 0 {
			return &model.SemiSyncPlan{}, why
		}
		return c.SourceSemiSync(attached), why
	case have < ready && ready < want:
		return c.SourceSemiSync(ready),
			say.WaitCountCanRise(c.PrimaryAddr, have, readyWords(ready))
	}
	return nil, ""
}

// mayLackAcknowledgers reports whether an operator has accepted at the promotion that commits wait
// for fewer replicas, until enough have returned.
func mayLackAcknowledgers(c *assess.Cluster) bool {
	return c.Promotion() != nil && c.Promotion().Waived.AllowsFewerAcknowledgers()
}

// isNeeded reports whether a delayed replica still acknowledges, and commits would be blocked
// without it.
func isNeeded(c *assess.Cluster, r *assess.Server) bool {
	return r.IsDelayed() && r.IsSemiSyncReplica() && lacksAcknowledgers(c)
}

// BlockedCode is the finding that must last for semi_sync.degrade_after before `degrade` takes
// effect.
const BlockedCode = "PrimarySemiSyncBlocked"

// BlockedResolution describes what Remora will do about blocked commits.
func BlockedResolution(c *assess.Cluster) string {
	rest := c.Policy.SemiSync.DegradeAfter.D() - lastsFor(c, BlockedCode, c.PrimaryAddr)
	switch {
	case c.Policy.Durability != policy.SemiSync:
		return say.BlockedWithoutPolicy
	case !c.Policy.SemiSync.Manage:
		return say.BlockedUnmanaged
	case c.Policy.SemiSync.Blocked == policy.BlockedWait:
		return say.BlockedUntilReplicasReturn(say.DoNotShutDown.When(c.Traits.ConfirmsOnShutdown))
	case c.RefuseInactive() != nil:
		return say.WillNotDegrade(c.RefuseInactive().Message)
	case rest > 0:
		return say.DegradesIn(phrase.Duration(rest))
	default:
		return say.DegradesNow
	}
}

// WhySemiSyncDiffers returns the reason why a replica does not acknowledge what it receives, or
// waits for acknowledgements itself; nil if its settings match the policy.
func WhySemiSyncDiffers(c *assess.Cluster, r *assess.Server) *reason.Reason {
	if !r.Fresh() || r.IsGroupMember() || (r.Record.Cloning != nil && !r.Receives(c.PrimaryAddr)) {
		return nil
	}
	plan := c.ReplicaSemiSync(r)
	if unmet := r.Unmet(plan); unmet != nil && r.IsDelayed() {
		return say.DelayedReplicaSettingsDiffer.Reason(r.Addr, unmet)
	} else if unmet != nil {
		return say.ReplicaSettingsDiffer.Reason(r.Addr, unmet)
	}
	shouldAcknowledge := plan != nil && plan.Replica
	primaryWaits := c.Primary.Fresh() && c.Primary.Commits.IsEnabled
	if shouldAcknowledge && primaryWaits && r.Acknowledges(c.PrimaryAddr).Reason == assess.Inactive {
		return say.ConnectedBeforeSemiSync.Reason(r.Addr)
	}
	return nil
}

// mayChangeSemiSync reports whether neither commits nor the durability fence depend on the present
// setting of a replica.
func mayChangeSemiSync(c *assess.Cluster, r *assess.Server) bool {
	if !mayReconnect(c, r) && !waitsAsSource(c, r) {
		return false
	}
	return !isNeeded(c, r) && len(c.ProxiesStillWritingTo(r)) == 0
}

// mayReconnect reports whether a replica can do without its source for a moment. One that lags is
// left alone only while enough others acknowledge: its lag does not delay its acknowledgements.
func mayReconnect(c *assess.Cluster, r *assess.Server) bool {
	src := r.ChannelTo(c.PrimaryAddr)
	if !r.Receives(c.PrimaryAddr) || src.SQL != topology.ThreadYes || c.Downtime(r.Addr) != nil {
		return false
	}
	lag, known := r.TimeToCatchUp()
	isCurrent := known && lag <= c.Policy.Lag.Max.D()
	return (isCurrent || lacksAcknowledgers(c)) && c.WouldDisconnect(r, c.PrimaryAddr) == nil
}

func lacksAcknowledgers(c *assess.Cluster) bool {
	return len(c.Acknowledgers(c.PrimaryAddr)) < c.WaitCount(c.Primary)
}

// waitsAsSource reports whether the only wrong setting of a replica is that it waits for
// acknowledgements itself. That can block its applier, and can be changed without a new connection.
func waitsAsSource(c *assess.Cluster, r *assess.Server) bool {
	plan := c.ReplicaSemiSync(r)
	return c.Downtime(r.Addr) == nil && r.Commits.IsEnabled && plan != nil && !r.MustReconnectFor(plan)
}

func readyWords(n int) string {
	return say.ReadyToAcknowledge(phrase.Plural(n, "replica is ready", "replicas are ready"))
}

func isBlocked(c *assess.Cluster) bool { return c.Primary.CanCommit().Reason == assess.Blocked }

// StalledResolution describes what Remora will do about commits that wait although enough replicas
// are connected. The next transaction would release them, but Remora writes none: the server may no
// longer be the primary. Without semi-sync, commits would be confirmed that no replica has.
func StalledResolution(c *assess.Cluster) string {
	have := c.Unacknowledged()
	if len(have) == 0 {
		return say.TooFewReceived
	}
	return say.AlreadyReceived(topology.JoinAddrs(have), say.Unblocking.When(c.RefuseInactive() == nil &&
		c.Policy.Durability == policy.SemiSync))
}
