package repair

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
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
		if step, isDue := endManagedSemiSync(c); isDue {
			return []model.Step{step}
		}
		return unblockAppliers(c)
	}
	isPrimaryInService := c.Primary.Fresh() && c.Primary.IsWritableOrTop() && !c.Primary.IsReplica() &&
		!c.Primary.IsGroupMember()
	if isPrimaryInService {
		for _, next := range []func(*assess.Cluster) (model.Step, bool){lowerWait, proveWait} {
			if step, isDue := next(c); isDue {
				return []model.Step{step}
			}
		}
	}
	if have := c.Unacknowledged(); len(have) > 0 {
		return []model.Step{{Kind: model.ReleaseCommits, Target: c.PrimaryAddr, Until: c.Primary.Executed.Set(),
			Reason: fmt.Sprintf("commits on primary %s are waiting for acknowledgements, but the transactions are already on %s",
				c.PrimaryAddr, topology.JoinAddrs(have))}}
	}
	if !c.Policy.SemiSync.Manage || !isPrimaryInService {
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
				Reason: fmt.Sprintf("replica %s is not applying transactions: it is also configured as a semi-sync source, "+
					"so its SQL thread waits for acknowledgements", r.Addr)}}
		}
	}
	return nil
}

// sourceAdjustment is the new semi-sync setting of the primary with the reason; nil if it stays. If
// too few replicas are ready, `semi_sync.blocked` decides: `wait` turns semi-sync on nevertheless,
// and `degrade` raises the wait count with each replica that returns.
func sourceAdjustment(c *assess.Cluster) (*model.SemiSyncPlan, string) {
	want, ready := c.WaitCount(c.Primary), len(c.Acknowledgers(c.PrimaryAddr))
	s := c.Primary.Commits
	switch {
	case !s.IsEnabled && c.IsFirstCatchUp(want) && (c.Degrades() || c.Lowered() == nil):
		return nil, ""
	case s.InForce() < want && c.Degrades() && c.Primary.WhyNeverAlone() == nil:
		return raiseWait(c)
	case s.InForce() >= want || (ready >= want && !isBlocked(c)):
		plan := c.SourceSemiSync(want)
		return plan, fmt.Sprintf("settings on primary %s do not match the policy: %s. Currently, %s",
			c.PrimaryAddr, c.Primary.Unmet(plan), readyWords(ready))
	case c.Primary.IsTopServer: // no client commits there, and its applier would wait
		return nil, ""
	case (!s.IsEnabled || c.Lowered() != nil) && !mayLackAcknowledgers(c):
		return c.SourceSemiSync(want), fmt.Sprintf("commits on primary %s wait for too few replicas. Remora is changing that "+
			"even though commits may block, as the policy requires. Currently, %s", c.PrimaryAddr, readyWords(ready))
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

// The findings about commits that wait, and that would wait. `degrade` counts their time.
const (
	BlockedCode   = "PrimarySemiSyncBlocked"
	WillBlockCode = "NotEnoughValidSemiSyncReplicasStructureWarning"
)

// BlockedResolution describes what Remora will do about blocked commits.
func BlockedResolution(c *assess.Cluster) string {
	switch {
	case c.Policy.Durability != policy.SemiSync:
		return "the policy does not require semi-sync. Start the replicas, or disable semi-sync on the primary with " +
			"`SET GLOBAL rpl_semi_sync_source_enabled=0` (on MariaDB, the variable is rpl_semi_sync_master_enabled)"
	case !c.Policy.SemiSync.Manage, c.Observed:
		return "Remora does not manage semi-sync in this cluster. Start the replicas with semi-sync to unblock the commits"
	case c.Degrades():
		return describeLowering(c)
	}
	return fmt.Sprintf("writes will wait until the replicas return, because `semi_sync.blocked` is set to `wait`%s",
		phrase.When(c.Traits.ConfirmsOnShutdown,
			". Do not shut down the primary: during a shutdown, it would report the waiting commits as successful"))
}

// WhySemiSyncDiffers returns the reason why a replica does not acknowledge what it receives, or
// waits for acknowledgements itself; nil if its settings match the policy.
func WhySemiSyncDiffers(c *assess.Cluster, r *assess.Server) *reason.Reason {
	if !r.Fresh() || r.IsGroupMember() || (r.Record.Cloning != nil && !r.Receives(c.PrimaryAddr)) {
		return nil
	}
	plan := c.ReplicaSemiSync(r)
	if unmet := r.Unmet(plan); unmet != nil && r.IsDelayed() {
		return reason.Newf("settings on replica %s do not match the policy: %s. If this delayed replica is the only one to "+
			"acknowledge a transaction, a failover must wait until the replication delay has passed", r.Addr, unmet)
	} else if unmet != nil {
		return reason.Newf("settings on replica %s do not match the policy: %s", r.Addr, unmet)
	}
	shouldAcknowledge := plan != nil && plan.Replica
	primaryWaits := c.Primary.Fresh() && c.Primary.Commits.IsEnabled
	if shouldAcknowledge && primaryWaits && r.Acknowledges(c.PrimaryAddr).Reason == assess.Inactive {
		return reason.Newf("replica %s is not acknowledging transactions, because it connected before semi-sync was enabled", r.Addr)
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
	return fmt.Sprintf("%s to acknowledge commits", phrase.Plural(n, "replica is ready", "replicas are ready"))
}

func isBlocked(c *assess.Cluster) bool { return c.Primary.CanCommit().Reason == assess.Blocked }

// StalledResolution describes what Remora will do about commits that wait although enough replicas
// are connected. The next transaction would release them, but Remora writes none: the server may no
// longer be the primary. Without semi-sync, commits would be confirmed that no replica has.
func StalledResolution(c *assess.Cluster) string {
	have := c.Unacknowledged()
	behind := slices.DeleteFunc(c.ReplicasReceivingBacklog(), (*assess.Server).IsTainted)
	if len(have) == 0 && len(behind) > 0 {
		return fmt.Sprintf("Too few replicas have received the transactions. The primary is still sending its binary "+
			"log to %s", topology.JoinAddrs(assess.Addrs(behind)))
	}
	if len(have) == 0 {
		return "Too few replicas have received the transactions. Check whether the replicas can write their relay logs, " +
			"and whether a large transaction is in progress"
	}
	return fmt.Sprintf("The transactions are already on %s%s", topology.JoinAddrs(have), phrase.When(c.RefuseInactive() == nil &&
		c.Policy.Durability == policy.SemiSync, ", so Remora is unblocking the waiting commits"))
}
