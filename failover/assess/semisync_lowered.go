package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// Lowered returns the record of a primary that may have confirmed commits with fewer
// acknowledgements than the policy asks for; nil if there is none.
func (c *Cluster) Lowered() *model.LoweredWait {
	if c.Policy.Durability != policy.SemiSync {
		return nil
	}
	return c.Record(c.PrimaryAddr).Lowered
}

// WhyAlone is the only answer to whether confirmed commits may exist only on the primary; nil if
// they cannot.
func (c *Cluster) WhyAlone() *reason.Reason {
	if !c.Lowered().IsAlone() {
		return nil
	}
	return reason.Newf("primary %s has been alone since %s UTC, so its commits since then may exist only there",
		c.PrimaryAddr, c.Lowered().Since.UTC().Format(time.DateTime))
}

// Degrades reports whether the policy lets Remora lower the wait of commits.
func (c *Cluster) Degrades() bool {
	p := c.Policy
	return p.Durability == policy.SemiSync && p.SemiSync.Manage && p.SemiSync.Blocked == policy.BlockedDegrade
}

// degradesWithoutRecord reports whether Remora may have lowered the wait at any time, because the
// data format of the fleet cannot record that.
func (c *Cluster) degradesWithoutRecord() bool { return c.Degrades() && c.LacksLonePrimary }

// MayRunAlone reports whether a server can be the primary with fewer replicas than the policy asks
// for, without a person.
func (c *Cluster) MayRunAlone(s *Server) bool {
	return c.Degrades() && !c.LacksLonePrimary && s.WasRead() && s.WhyNeverAlone() == nil
}

// WhyNeverAlone returns the reason why a crash would remove commits that a server has confirmed
// without a replica; nil if it would not.
func (s *Server) WhyNeverAlone() *reason.Reason {
	const effect = "so its crash recovery drops commits that no replica has acknowledged"
	if s.state.SemiSync.StartsAsReplica {
		return reason.Newf("%s has started with init-rpl-role=SLAVE, %s", s.Addr, effect)
	}
	isReplicaAtStart := slices.ContainsFunc(condition.SemiSyncReplica, func(name string) bool {
		return slices.Contains(s.Record.UnsafeStart.Variables, name)
	})
	return reason.If(isReplicaAtStart && s.state.TruncatesAsSemiSyncReplica(),
		"%s has started with rpl_semi_sync_slave_enabled, %s in version %s", s.Addr, effect, s.Version)
}

// AdviseDegrade is the remedy of each refusal for too few replicas, besides a further replica.
func (c *Cluster) AdviseDegrade() string {
	switch {
	case c.Policy.Durability != policy.SemiSync:
		return "otherwise turn semi-sync off on the primary"
	case !c.Policy.SemiSync.Manage:
		return "to let the primary work alone while no replica is left, set `semi_sync: {manage: true, blocked: degrade}` " +
			"in the policy"
	case !c.Degrades():
		return "to let the primary work alone while no replica is left, run `remora config set " + c.Snapshot.Cluster +
			" semi_sync.blocked degrade`"
	case c.LacksLonePrimary:
		return "to let `degrade` do without that replica, run `remora fleet upgrade`"
	}
	for _, s := range c.Servers {
		if s.WasRead() && s.WhyNeverAlone() != nil {
			return "otherwise remove this option and restart the server: " + s.WhyNeverAlone().String()
		}
	}
	return "`degrade` needs one working replica, and a cluster that is not paused"
}

// IndispensableAcknowledgers returns how many replicas must acknowledge, so that writes continue.
// Each command that takes a replica away asks this.
func (c *Cluster) IndispensableAcknowledgers() int {
	endsByItself := c.Policy.Durability != policy.SemiSync && !c.Primary.Commits.WaitForever
	if endsByItself || (c.MayRunAlone(c.Primary) && c.RefuseInactive() == nil) {
		return 0
	}
	return c.NeededAcknowledgers()
}

// InForce returns for how many replicas the commits wait now.
func (x Commits) InForce() int {
	if !x.IsEnabled {
		return 0
	}
	return max(1, x.Required)
}

// IsLeaving reports whether a command has taken a server out of service, or is about to.
func (s *Server) IsLeaving() bool {
	d := s.cluster.Downtime(s.Addr)
	return (d != nil && d.IsDrain()) || s.Record.Manual.IsSuspended()
}

// StayingAcknowledgers returns the acknowledging replicas of the primary that stay in service.
func (c *Cluster) StayingAcknowledgers() []*Server {
	return slices.DeleteFunc(c.Acknowledgers(c.PrimaryAddr), (*Server).IsLeaving)
}

// CloseAcknowledgers returns those of [Cluster.StayingAcknowledgers] that have received nearly
// everything, so that a commit would not wait long for them.
func (c *Cluster) CloseAcknowledgers() []*Server {
	return xslices.Filter(c.StayingAcknowledgers(), c.hasCaughtUpOnce)
}

// updateLowered records a primary that is alone without a step of Remora, as before its adoption.
// It raises or ends the record when enough replicas have all commits before the proof.
func (c *Cluster) updateLowered(r *model.Record) {
	if !c.Primary.Fresh() || c.Intent != nil || c.LacksLonePrimary || c.primaryReading() == nil {
		return
	}
	x, inForce := r.Lowered, c.Primary.Commits.InForce()
	switch {
	case c.Policy.Durability != policy.SemiSync || c.Observed:
		r.Lowered = nil
	case !x.IsAlone() && inForce == 0 && c.Primary.Writable() && c.Degrades():
		r.Lowered = x.To(0, c.Snapshot.TakenAt, 0)
	case x == nil:
	case x.WaitCount >= c.WaitCount(c.Primary): // the policy asks for no more
		r.Lowered = nil
	case x.Proof == nil:
	case inForce < x.Proof.WaitCount || c.Primary.Restarted:
		r.Lowered = x.To(x.WaitCount, x.Since, x.Epoch)
	case c.countHolders(&model.Bound{Set: c.boundOf(c.Primary.state, x.Proof.Before)}) < x.Proof.WaitCount:
	case x.Proof.WaitCount >= c.WaitCount(c.Primary):
		r.Lowered = nil
	default:
		r.Lowered = &model.LoweredWait{WaitCount: x.Proof.WaitCount, Since: x.Since, Epoch: x.Epoch}
	}
}

// updateManagedSemiSync remembers that the semi-sync of the primary is Remora's, so that Remora can
// turn it off after a change of the policy.
func (c *Cluster) updateManagedSemiSync(r *model.Record) {
	switch {
	case c.Observed:
		r.HasManagedSemiSync = false
	case c.Policy.Durability == policy.SemiSync:
		r.HasManagedSemiSync = r.HasManagedSemiSync || c.Policy.SemiSync.Manage || c.Promotion() != nil
	case c.Primary.Fresh() && !c.Primary.Commits.IsEnabled:
		r.HasManagedSemiSync = false
	}
}
