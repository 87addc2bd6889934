package repair

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// restartStep starts replication on a replica with the right source that stopped without an error,
// or at a temporary one.
func restartStep(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	src := s.Channel()
	if src == nil || !src.IsStopped() {
		return model.Step{}, false
	}
	stops := src.Stops
	step := model.Step{Kind: model.StartReplica, Target: s.Addr, Source: src.Addr,
		SemiSync: c.ReplicaSemiSync(s)}
	switch why := WhyNotRestart(c, s, src); {
	case why != nil:
		return model.Step{}, false
	case s.IsInterrupted(src):
		step.Reason = describeInterruption(s)
	case len(stops) == 0:
		step.Reason = fmt.Sprintf("replication on %s stopped without an error", s.Addr)
	case s.StoppedAtUnknownError():
		step.Reason = fmt.Sprintf("the applier of %s has stopped with %s, whose cause may be gone", s.Addr, stops[0])
	default:
		step.Reason = fmt.Sprintf("replication on %s stopped with %s, which may be temporary", s.Addr, stops[0])
	}
	if src.LacksGTID {
		step.Kind, step.Source = model.Repoint, c.SourceOf(s.Addr) // GTID was disabled to apply the relay log
	}
	if assess.RemedyOf(stops) == assess.RefetchIt {
		step.Kind, step.Source = model.Repoint, c.SourceOf(s.Addr)
		step.Reason = fmt.Sprintf("replication on %s stopped with %s; the transactions can be fetched again from the source",
			s.Addr, stops[0])
	}
	if hasOldPosition(c, s) {
		step.Kind, step.Source, step.Until = model.Repoint, c.PrimaryAddr, s.Executed.Set()
		step.Reason = fmt.Sprintf("gtid_slave_pos on %s is older than its own binary log", s.Addr)
	}
	return step, true
}

// hasOldPosition reports whether the primary has refused a replica only for a position from before
// its time as a primary. The replica can continue after what it has executed.
func hasOldPosition(c *assess.Cluster, s *assess.Server) bool {
	x := s.ChannelTo(c.PrimaryAddr)
	if x == nil || !x.HasOldPosition || !c.Primary.Fresh() {
		return false
	}
	return s.Errant.Empty() && s.Below(c.Primary).IsContained()
}

func describeInterruption(s *assess.Server) string {
	return fmt.Sprintf("Remora stopped replication on %s for a change that it did not complete", s.Addr)
}

// Resume ends a stop that an interrupted step has left on a replica that Remora does not start
// otherwise, because it has several sources.
func Resume(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	x := s.InterruptedChannel()
	if x == nil || !s.Fresh() || c.Downtime(s.Addr) != nil {
		return model.Step{}, false
	}
	return model.Step{Kind: model.StartReplica, Target: s.Addr, Source: x.Addr, Reason: describeInterruption(s)},
		c.Server(x.Source).Fresh()
}

// reconnectStep restarts the IO thread of a replica that waits in vain for its source. The SQL
// thread must be running, because otherwise MariaDB would discard the relay log.
func reconnectStep(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	src, why := s.Channel(), whyReconnect(c, s)
	if why == nil || src.SQL != topology.ThreadYes || !c.Policy.Repair.BrokenReplication {
		return model.Step{}, false
	}
	if WhyNotRestart(c, s, src) != nil || c.WouldDisconnect(s, c.SourceOf(s.Addr)) != nil {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.StartReplica, Target: s.Addr, Source: src.Addr, SemiSync: c.ReplicaSemiSync(s),
		Reason:         why.String(),
		ChannelOptions: model.ChannelOptions{Reconnect: true},
	}, true
}

// withOneReconnect leaves only the first of the reconnects that are due for silent replicas. That
// one may be enough, and each costs the primary a new dump thread.
func withOneReconnect(c *assess.Cluster, steps []model.Step) []model.Step {
	hasOne := false
	return slices.DeleteFunc(steps, func(s model.Step) bool {
		if !s.Reconnect || !c.NeedsReconnect(c.Server(s.Target)) || !Due(c, s) {
			return false
		}
		isSecond := hasOne
		hasOne = true
		return isSecond
	})
}

func whyReconnect(c *assess.Cluster, s *assess.Server) *reason.Reason {
	switch {
	case c.NeedsReconnect(s):
		return reason.Newf("%s has received nothing from its source for %s", s.Addr, phrase.Duration(s.SilentFor().D()))
	case c.KeepsConnecting(s, s.Channel()):
		return reason.Newf("%s is still connecting to its source, although the sidecars can reach that server", s.Addr)
	}
	return nil
}

// WhyNotRestart returns the reason why stopped replication is not started; nil if it is. On MariaDB
// a start discards the relay log if both threads are stopped, so the source must be healthy and
// have its content.
func WhyNotRestart(c *assess.Cluster, s *assess.Server, src *assess.Channel) *reason.Reason {
	stops := src.Stops
	source := c.Server(c.SourceOf(s.Addr))
	switch {
	case c.Downtime(s.Addr) != nil:
		return c.DescribeDowntime(s.Addr)
	case s.Record.Manual.IsSuspended():
		return reason.New("an operator used a Remora command to stop replication")
	case s.MultiSource() && !s.IsInterrupted(src):
		return reason.New("the replica has several sources, and Remora does not reconfigure multi-source replicas")
	case NeedsRepairByHand(c, s, stops):
		return reason.New("restarting replication would either fail with the same error or hide a data inconsistency")
	case s.IsInterrupted(src),
		src.IsStoppedManually() && (stoppedByRecovery(c, s) || s.Record.Manual.Action == model.MoveStart):
		return whyNotFollow(c, s, source)
	case src.IsStoppedManually() && c.Policy.Repair.Stopped != policy.StoppedStart:
		return reason.New(describeLeftStopped(c, s))
	case src.IsStoppedManually() && stoppedFor(c, s) < c.Policy.Repair.Grace.D():
		return reason.New(describeGrace(c))
	case len(stops) > 0 && !c.Policy.Repair.BrokenReplication:
		return reason.New("repair.broken_replication is disabled in the policy")
	case !src.GTID && assess.RemedyOf(stops) == assess.RefetchIt:
		return reason.New("the relay log must be fetched again, and Remora cannot do that without GTID")
	case src.LacksGTID:
		return reason.New("the replica does not use GTID positioning")
	}
	return whyNotFollow(c, s, source)
}

// describeLeftStopped explains why replication that stopped without an error is not started.
func describeLeftStopped(c *assess.Cluster, s *assess.Server) string {
	if c.LeftBehind(s.Addr, c.SourceOf(s.Addr)) {
		return "the last failover or switchover could not repoint this replica to the primary"
	}
	return "it was stopped manually and will stay stopped, because `repair.stopped` is set to `leave`"
}

// describeGrace describes when Remora starts replication that somebody stopped a moment ago.
func describeGrace(c *assess.Cluster) string {
	if r := c.RefuseInactive(); r != nil {
		return fmt.Sprintf("it was stopped manually; %s", r.Message)
	}
	return fmt.Sprintf("it was stopped manually, so Remora waits for a grace period of %s before restarting it",
		c.Policy.Repair.Grace)
}

// whyNotFollow returns the reason why a replica cannot continue to replicate from its source; nil
// if it can.
func whyNotFollow(c *assess.Cluster, s, source *assess.Server) *reason.Reason {
	switch {
	case !c.ReplicatesFrom(s.Addr, c.PrimaryAddr):
		return reason.Newf("the replica's source does not replicate from primary %s", c.PrimaryAddr)
	case !source.Fresh():
		return reason.Newf("its source %s is unavailable", s.Channel().Addr)
	case !s.Below(source).Ahead().Empty():
		return reason.Newf("the replica received transactions that its source %s does not have", source.Addr)
	case s.Below(source).Follows().Answer == assess.No:
		return s.Below(source).Follows().WhyNot()
	case s.Channel().IO == topology.ThreadNo:
		return c.WouldDisconnect(s, source.Addr)
	}
	return nil
}

// stoppedByRecovery reports whether a recovery stopped a replica and could not start it again.
func stoppedByRecovery(c *assess.Cluster, s *assess.Server) bool {
	return c.UsesGTID && s.Record.Undo.Has(model.StoppedInRecovery)
}

// stoppedFor returns how long replication has been stopped. If the old primary was dead for a
// while, the receiver has an error, although the recovery stopped it.
func stoppedFor(c *assess.Cluster, s *assess.Server) time.Duration {
	return max(lastsFor(c, "ReplicationStopped", s.Addr), lastsFor(c, "ReplicationBroken", s.Addr))
}

// NeedsRepairByHand reports whether errors stopped a replica and a start does not help. If the
// source was an intermediate primary that lacked the next transaction, the new source may have it.
// So may a primary that was still a replica at the time of the error.
func NeedsRepairByHand(c *assess.Cluster, s *assess.Server, stops []assess.Stop) bool {
	if len(stops) == 0 {
		return false
	}
	if s.StoppedAtUnknownError() && s.IsRetryHarmless() { // only an attempt shows whether it lasts
		return IsExhausted(c, model.Step{Kind: model.StartReplica, Target: s.Addr, Source: s.Channel().Addr})
	}
	remedy := assess.RemedyOf(stops)
	if remedy != assess.AwaitIt {
		return remedy == assess.ByHand
	}
	return c.SourceOf(s.Addr) == c.PrimaryAddr && !wasAheadOfPrimary(c, s) && !hasOldPosition(c, s)
}

// wasAheadOfPrimary reports whether a replica stopped during the last recovery, and the new primary
// has its position and all later transactions now.
func wasAheadOfPrimary(c *assess.Cluster, s *assess.Server) bool {
	if !stoppedByRecovery(c, s) || !c.Primary.Fresh() {
		return false
	}
	if !s.Below(c.Primary).CanMove() || c.HasLostTransactions(s) {
		return false
	}
	return !IsExhausted(c, model.Step{Kind: model.StartReplica, Target: s.Addr, Source: s.Channel().Addr})
}

// openPrimary makes a read-only routed writer writable again.
func openPrimary(c *assess.Cluster) (model.Step, bool) {
	if c.Primary.IsWritableOrTop() || c.RefuseInactive() != nil {
		return model.Step{}, false
	}
	step, no := guard.MakeWritable(c, guard.Repair, fmt.Sprintf("primary %s is read-only, although writes are routed to it. "+
		"No other server is writable, and no replica is ahead of the primary", c.PrimaryAddr))
	if step.SemiSync == nil && c.Primary.Restarted {
		step.Reason += ". The primary has restarted. If its host crashed, acknowledged transactions that were not flushed to " +
			"disk may be lost"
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
	hasFinalHistory := co.Fresh() && co.Channel().GTID && co.IsFullyReadOnly()
	if !hasFinalHistory || !co.Below(c.Primary).IsCovered() {
		return model.Step{}, false
	}
	return model.Step{
		Kind: model.Detach, Target: c.PrimaryAddr,
		Reason: fmt.Sprintf("primary %s replicates from its own replica %s, so accidental writes on that replica would "+
			"reach the primary", c.PrimaryAddr, co.Addr),
	}, true
}
