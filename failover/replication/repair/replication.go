package repair

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// restartStep starts replication on a replica with the right source that stopped without an error,
// or at a temporary one.
func restartStep(c *assess.Cluster, i *assess.Server) (model.Step, bool) {
	src := i.Channel()
	if src == nil || !src.IsStopped() {
		return model.Step{}, false
	}
	stops := src.Stops
	step := model.Step{Kind: model.StartReplica, Target: i.Addr, Source: src.Addr,
		SemiSync: c.ReplicaSemiSync(i)}
	switch why := WhyNotRestart(c, i, src); {
	case why != nil:
		return model.Step{}, false
	case i.IsInterrupted(src):
		step.Reason = describeInterruption(i)
	case len(stops) == 0:
		step.Reason = fmt.Sprintf("replication on %s stopped without an error", i.Addr)
	default:
		step.Reason = fmt.Sprintf("replication on %s stopped with %s, which may be temporary", i.Addr, stops[0])
	}
	if src.LacksGTID {
		step.Kind, step.Source = model.Repoint, c.SourceOf(i.Addr) // GTID was disabled to apply the relay log
	}
	if assess.RemedyOf(stops) == assess.RefetchIt {
		step.Kind, step.Source = model.Repoint, c.SourceOf(i.Addr)
		step.Reason = fmt.Sprintf("replication on %s stopped with %s; the transactions can be fetched again from the "+
			"source", i.Addr, stops[0])
	}
	if hasOldPosition(c, i) {
		step.Kind, step.Source, step.Until = model.Repoint, c.PrimaryAddr, i.Executed.Set()
		step.Reason = fmt.Sprintf("gtid_slave_pos on %s is older than its own binary log", i.Addr)
	}
	return step, true
}

// hasOldPosition reports whether the primary has refused a replica only for a position from before
// its time as a primary. The replica can continue after what it has executed.
func hasOldPosition(c *assess.Cluster, i *assess.Server) bool {
	x := i.ChannelTo(c.PrimaryAddr)
	if x == nil || !x.HasOldPosition || !c.Primary.Fresh() {
		return false
	}
	return i.Errant.Empty() && i.Below(c.Primary).IsContained()
}

func describeInterruption(i *assess.Server) string {
	return fmt.Sprintf("Remora stopped replication on %s for a change that it did not complete", i.Addr)
}

// Resume ends a stop that an interrupted step has left on a replica that Remora does not start
// otherwise, because it has several sources.
func Resume(c *assess.Cluster, i *assess.Server) (model.Step, bool) {
	x := i.InterruptedChannel()
	if x == nil || !i.Fresh() || c.Downtime(i.Addr) != nil {
		return model.Step{}, false
	}
	return model.Step{Kind: model.StartReplica, Target: i.Addr, Source: x.Addr, Reason: describeInterruption(i)},
		c.Server(x.Source).Fresh()
}

// reconnectStep restarts the IO thread of a replica that waits in vain for its source. The SQL
// thread must be running, because otherwise MariaDB would discard the relay log.
func reconnectStep(c *assess.Cluster, i *assess.Server) (model.Step, bool) {
	src, why := i.Channel(), whyReconnect(c, i)
	if why == nil || src.SQL != topology.ThreadYes || !c.Policy.Repair.BrokenReplication {
		return model.Step{}, false
	}
	if WhyNotRestart(c, i, src) != nil || c.WouldDisconnect(i, c.SourceOf(i.Addr)) != nil {
		return model.Step{}, false
	}
	return model.Step{Kind: model.StartReplica, Target: i.Addr, Source: src.Addr, Reconnect: true,
		SemiSync: c.ReplicaSemiSync(i), Reason: why.String()}, true
}

func whyReconnect(c *assess.Cluster, i *assess.Server) *reason.Reason {
	switch {
	case c.HasLostConnection(i):
		return reason.Newf("%s is waiting on a replication connection that its source has closed", i.Addr)
	case c.KeepsConnecting(i, i.Channel()):
		return reason.Newf("%s is still connecting to its source, although the sidecars can reach that server", i.Addr)
	}
	return nil
}

// WhyNotRestart returns the reason why stopped replication is not started; nil if it is. On MariaDB
// a start discards the relay log if both threads are stopped, so the source must be healthy and
// have its content.
func WhyNotRestart(c *assess.Cluster, i *assess.Server, src *assess.Channel) *reason.Reason {
	stops := src.Stops
	source := c.Server(c.SourceOf(i.Addr))
	switch {
	case c.Downtime(i.Addr) != nil:
		return c.DescribeDowntime(i.Addr)
	case i.Record.Manual.IsHold():
		return reason.New("an operator used a Remora command to stop replication")
	case i.MultiSource() && !i.IsInterrupted(src):
		return reason.New("the replica has several sources, and Remora does not reconfigure multi-source replicas")
	case NeedsRepairByHand(c, i, stops):
		return reason.New("restarting replication would either fail with the same error or hide a data inconsistency")
	case i.IsInterrupted(src),
		src.IsStoppedManually() && (stoppedByRecovery(c, i) || i.Record.Manual.Action == model.MoveStart):
		return whyNotFollow(c, i, source)
	case src.IsStoppedManually() && c.Policy.Repair.Stopped != policy.StoppedStart:
		return reason.New(describeLeftStopped(c, i))
	case src.IsStoppedManually() && stoppedFor(c, i) < c.Policy.Repair.Grace.D():
		return reason.New(describeGrace(c))
	case len(stops) > 0 && !c.Policy.Repair.BrokenReplication:
		return reason.New("repair.broken_replication is disabled in the policy")
	case !src.GTID && assess.RemedyOf(stops) == assess.RefetchIt:
		return reason.New("the relay log must be fetched again, and Remora cannot do that without GTID")
	case src.LacksGTID:
		return reason.New("the replica does not use GTID positioning")
	}
	return whyNotFollow(c, i, source)
}

// describeLeftStopped explains why replication that stopped without an error is not started.
func describeLeftStopped(c *assess.Cluster, i *assess.Server) string {
	if c.LeftBehind(i.Addr, c.SourceOf(i.Addr)) {
		return "the last failover or switchover could not repoint this replica to the primary"
	}
	return "it was stopped manually and will stay stopped, because `repair.stopped` is set to `leave`"
}

// describeGrace describes when Remora starts replication that somebody stopped a moment ago.
func describeGrace(c *assess.Cluster) string {
	if r := c.RefuseInactive(); r != nil {
		return "it was stopped manually; " + r.Message
	}
	return fmt.Sprintf("it was stopped manually, so Remora waits for a grace period of %s before restarting it",
		c.Policy.Repair.Grace)
}

// whyNotFollow returns the reason why a replica cannot continue to replicate from its source; nil
// if it can.
func whyNotFollow(c *assess.Cluster, i, source *assess.Server) *reason.Reason {
	switch {
	case !c.ReplicatesFrom(i.Addr, c.PrimaryAddr):
		return reason.Newf("the replica's source does not replicate from primary %s", c.PrimaryAddr)
	case !source.Fresh():
		return reason.Newf("its source %s is unavailable", i.Channel().Addr)
	case !i.Below(source).Ahead().Empty():
		return reason.Newf("the replica received transactions that its source %s does not have", source.Addr)
	case i.Below(source).Follows().Answer == assess.No:
		return i.Below(source).Follows().WhyNot()
	case i.Channel().IO == topology.ThreadNo:
		return c.WouldDisconnect(i, source.Addr)
	}
	return nil
}

// stoppedByRecovery reports whether a recovery stopped a replica and could not start it again.
func stoppedByRecovery(c *assess.Cluster, i *assess.Server) bool {
	return c.UsesGTID && i.Record.StoppedBy != ""
}

// stoppedFor returns how long replication has been stopped. If the old primary was dead for a
// while, the receiver has an error, although the recovery stopped it.
func stoppedFor(c *assess.Cluster, i *assess.Server) time.Duration {
	return max(lastsFor(c, "ReplicationStopped", i.Addr), lastsFor(c, "ReplicationBroken", i.Addr))
}

// NeedsRepairByHand reports whether errors stopped a replica and a start does not help. If the
// source was an intermediate primary that lacked the next transaction, the new source may have it.
// So may a primary that was still a replica at the time of the error.
func NeedsRepairByHand(c *assess.Cluster, i *assess.Server, stops []assess.Stop) bool {
	if len(stops) == 0 {
		return false
	}
	remedy := assess.RemedyOf(stops)
	if remedy != assess.AwaitIt {
		return remedy == assess.ByHand
	}
	return c.SourceOf(i.Addr) == c.PrimaryAddr && !wasAheadOfPrimary(c, i) && !hasOldPosition(c, i)
}

// wasAheadOfPrimary reports whether a replica stopped during the last recovery, and the new primary
// has its position and all later transactions now.
func wasAheadOfPrimary(c *assess.Cluster, i *assess.Server) bool {
	if !stoppedByRecovery(c, i) || !c.Primary.Fresh() {
		return false
	}
	if !i.Below(c.Primary).CanMove() || c.HasLostTransactions(i) {
		return false
	}
	return !IsExhausted(c, model.Step{Kind: model.StartReplica, Target: i.Addr, Source: i.Channel().Addr})
}

// openPrimary makes a read-only routed writer writable again.
func openPrimary(c *assess.Cluster) (model.Step, bool) {
	if c.Primary.TakesChanges() || c.RefuseInactive() != nil {
		return model.Step{}, false
	}
	step, no := guard.MakeWritable(c, guard.Repair, fmt.Sprintf("primary %s is read-only, although writes are routed "+
		"to it. No other server is writable, and no replica is ahead of the primary", c.PrimaryAddr))
	if step.SemiSync == nil && c.Primary.Restarted {
		step.Reason += ". The primary has restarted. If its host crashed, acknowledged transactions that were not flushed " +
			"to disk may be lost"
	}
	return step, no == nil
}

// WhyNotOpen returns the reason why a read-only writer stays read-only; nil if it becomes writable.
// A pause comes last, because its end does not remove the other reasons.
func WhyNotOpen(c *assess.Cluster) *reason.Reason {
	r := c.RefuseInactive()
	if r != nil && c.Observed {
		return reason.New(r.Message)
	}
	if r = cmp.Or(guard.RefuseWritable(c, guard.Repair), r); r == nil {
		return nil
	}
	return reason.New(r.Message)
}

// detachPrimary removes a source that the primary must not have.
func detachPrimary(c *assess.Cluster) (model.Step, bool) {
	if !c.HasSourceAgain() {
		return breakRing(c)
	}
	return model.Step{Kind: model.Detach, Target: c.PrimaryAddr, Reason: fmt.Sprintf(
		"primary %s has restarted with the source that its promotion had removed", c.PrimaryAddr)}, true
}

// breakRing ends replication of the primary from one of its own replicas, if that is read-only and
// has nothing that the primary lacks.
func breakRing(c *assess.Cluster) (model.Step, bool) {
	co := c.RingPartner()
	if c.Policy.Repair.Ring != policy.RingBreak || c.Primary.MultiSource() || c.Downtime(c.PrimaryAddr) != nil {
		return model.Step{}, false
	}
	hasFinalHistory := co.Fresh() && co.Channel().GTID && co.RefusesChanges()
	if !hasFinalHistory || !co.Below(c.Primary).IsCovered() {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.Detach, Target: c.PrimaryAddr,
		Reason: fmt.Sprintf(
			"primary %s replicates from its own replica %s, so accidental writes on that replica would reach the primary",
			c.PrimaryAddr, co.Addr),
	}, true
}
