package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// repairPasswordOrHeartbeatPeriod repoints a replica to its present source, which sets the
// heartbeat period of the policy and the current password. Only one replica at a time reconnects,
// and none that commits wait for, unless the primary may run alone.
func repairPasswordOrHeartbeatPeriod(c *assess.Cluster) []model.Step {
	if !c.Primary.Fresh() || !c.Primary.IsWritableOrTop() ||
		c.Primary.IsReplica() {
		return nil
	}
	for _, r := range c.DirectReplicas {
		var why *reason.Reason
		needsPassword := hasOldPassword(c, r) && isNewPasswordAccepted(c)
		if needsPassword {
			why = reason.Newf("replica %s still has the old replication password", r.Addr)
		} else if c.Policy.Repair.HeartbeatPeriod {
			why = WrongChannelTimes(c, r)
		}
		step := model.Step{
			Kind: model.Repoint, Target: r.Addr, Source: r.ChannelTo(c.PrimaryAddr).Addr,
			SemiSync: c.ReplicaSemiSync(r), Reason: why.String(),
			ChannelOptions: model.ChannelOptions{NewPassword: needsPassword},
		}
		if why != nil && canBeRepointed(c, r) && !IsExhausted(c, step) {
			return []model.Step{step}
		}
	}
	return indirectPasswordRepair(c)
}

// indirectPasswordRepair gives the current password to one replica of an intermediate source. That
// source must be up to date, so that it has the changed account.
func indirectPasswordRepair(c *assess.Cluster) []model.Step {
	for _, r := range c.Servers {
		a, source := r.Addr, c.Server(c.SourceOf(r.Addr))
		if !hasOldPassword(c, r) || !r.Fresh() {
			continue
		}
		if !source.Fresh() || source == c.Primary || hasOldPassword(c, source) {
			continue
		}
		src := r.Channel()
		step := model.Step{
			Kind: model.Repoint, Target: a, Source: src.Addr,
			Reason:         fmt.Sprintf("replica %s still has the old replication password", a),
			ChannelOptions: model.ChannelOptions{NewPassword: true},
		}
		if isRepointHarmless(c, r) && isNewPasswordAccepted(c) && !IsExhausted(c, step) {
			return []model.Step{step}
		}
	}
	return nil
}

// isNewPasswordAccepted reports whether no replica with the new password gets "access denied".
// Otherwise that password would break the next replica too.
func isNewPasswordAccepted(c *assess.Cluster) bool {
	return !slices.ContainsFunc(c.Servers, func(r *assess.Server) bool {
		return r.Fresh() && !hasOldPassword(c, r) &&
			slices.ContainsFunc(r.Channels, func(src *assess.Channel) bool {
				return src.IOErrno == topology.AccessDenied && c.Server(src.Source) != nil
			})
	})
}

// WrongChannelTimes returns a reason if a replica gets no replication heartbeats, gets them less
// often than the policy requires, or soon gives up connecting. It is nil if these are correct or
// unknown.
func WrongChannelTimes(c *assess.Cluster, r *assess.Server) *reason.Reason {
	src, want := r.ChannelTo(c.PrimaryAddr), c.Policy.Detection.HeartbeatPeriod
	if !r.Fresh() || r.IsGroupMember() {
		return nil
	}
	switch {
	case src.HeartbeatPeriod.D() >= want.D()+time.Millisecond: // the precision of the servers
		return reason.Newf("replica %s has a heartbeat period of %s instead of %s, so Remora will be slower to detect a "+
			"frozen primary", r.Addr, src.HeartbeatPeriod, want)
	case src.HeartbeatPeriod == 0 && r.Traits.ReportsHeartbeatPeriod:
		return reason.Newf("replica %s has heartbeats disabled, but the policy requires a heartbeat every %s. Without them, "+
			"Remora detects a frozen primary only when the IO thread times out", r.Addr, want)
	case src.GivesUp:
		return reason.Newf("replica %s stops replication after a few failed attempts to connect (SOURCE_RETRY_COUNT)", r.Addr)
	}
	return nil
}

// CanRepairChannelTimes reports whether Remora will correct what [WrongChannelTimes] finds, as soon
// as the replica has no lag.
func CanRepairChannelTimes(c *assess.Cluster, r *assess.Server) bool {
	isDirect := slices.Contains(c.DirectReplicas, r) && r.Replicates() && r.ChannelTo(c.PrimaryAddr).GTID
	isHarmless := r.MayBeMoved() && (!r.IsDelayed() || !r.Traits.DropsRelayLog)
	return c.Policy.Repair.HeartbeatPeriod && isDirect && isHarmless && WrongChannelTimes(c, r) != nil
}

// keepsUp is the maximum lag of a replica that is reconnected only to change a setting.
const keepsUp = time.Second

// canBeRepointed reports whether a repoint to the present source is harmless: the replica uses GTID
// and does not lag, no commit needs its acknowledgement, and its relay log is kept or quickly
// fetched again. On MariaDB that excludes delayed replicas.
func canBeRepointed(c *assess.Cluster, r *assess.Server) bool {
	src := r.ChannelTo(c.PrimaryAddr)
	lag, known := r.TimeToCatchUp()
	needed := c.Policy.Durability == policy.SemiSync && !c.MayRunAlone(c.Primary) &&
		len(c.Acknowledgers(c.PrimaryAddr)) <= c.WaitCount(c.Primary)
	if needed || !r.MayBeMoved() || c.ActiveRejoin(r.Addr) != nil {
		return false
	}
	if !src.GTID || !mayReconnect(c, r) {
		return false
	}
	losesDelayedEvents := r.IsDelayed() && r.Traits.DropsRelayLog
	return known && lag <= keepsUp && !losesDelayedEvents
}

// hasOldPassword reports whether a replica needs the current replication password, and may get it.
func hasOldPassword(c *assess.Cluster, r *assess.Server) bool {
	return r.Record.HasOldPassword && !slices.Contains(c.Untrusted, r.Addr)
}

// isRepointHarmless reports whether a replica is in service and so current that it can do without
// its relay log.
func isRepointHarmless(c *assess.Cluster, r *assess.Server) bool {
	if r.IsLeftAlone() || c.Downtime(r.Addr) != nil || c.ActiveRejoin(r.Addr) != nil {
		return false
	}
	src := r.Channel()
	if !src.GTID || !src.Runs() || !r.Receives(src.Source) {
		return false
	}
	lag, known := r.TimeToCatchUp()
	return known && lag <= keepsUp && src.Delay == 0
}
