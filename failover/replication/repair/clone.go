package repair

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

// This file decides which servers Remora rebuilds by itself under `rejoin: clone`.

// autoClone returns the clone of a server that has data, but cannot replicate with them. The guard
// refuses it while the server may have the last copy of something.
func autoClone(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	if !mayRebuild(c, s) || s.IsEmpty() || !needsClone(c, s) {
		return model.Step{}, false
	}
	hasOutsideSource := s.IsReplica() && c.Server(c.SourceOf(s.Addr)) == nil
	if hasOutsideSource || !s.IsFullyReadOnly() {
		return model.Step{}, false
	}
	return cloneStep(c, s, ""), true
}

// emptyServerClones returns the clones of the empty members. Each becomes the operation of
// `remora server add`, which examines the server again, and never deletes a table.
func emptyServerClones(c *assess.Cluster) (steps []model.Step) {
	for _, s := range c.Others() {
		if s.IsEmpty() && mayRebuild(c, s) && !c.IsRewritingHistory() {
			steps = append(steps, model.Step{Kind: model.Clone, Target: s.Addr, Source: donorFor(c, s),
				Wait: c.Policy.Clone.Timeout, Reason: fmt.Sprintf("%s is empty", s.Addr)})
		}
	}
	return steps
}

// mayRebuild reports whether the policy allows a clone to a server, nobody has another use for that
// server, and its donor is not doubted.
func mayRebuild(c *assess.Cluster, s *assess.Server) bool {
	if c.Policy.Rejoin != policy.RejoinClone || !c.Primary.Fresh() || refuseCloneFromPrimary(c, s) != nil {
		return false
	}
	awaitsOperator := s.Record.Cloning != nil && s.Record.Cloning.AwaitsOperator
	if awaitsOperator || c.ActiveRejoin(s.Addr) != nil {
		return false
	}
	isStoppedByPerson := s.Record.Held.Any() || s.Record.Manual.IsSuspended()
	if isStoppedByPerson || s.IsDelayed() || c.Downtime(s.Addr) != nil {
		return false
	}
	return len(c.ReplicasOf(s.Addr)) == 0 && c.WhyDoubted(c.Server(donorFor(c, s))) == nil
}

// needsClone reports whether a clone was interrupted, the primary has purged what the server needs,
// or no automatic revert lets it rejoin.
func needsClone(c *assess.Cluster, s *assess.Server) bool {
	if s.Record.Cloning != nil {
		return true
	}
	extra := c.ExtraOf(s)
	if extra.Empty() {
		return needsPurgedLogs(c, s) && !isOnlySpareCopy(c, s)
	}
	return !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) && !IsRevertedAutomatically(c, s, extra)
}

// needsPurgedLogs reports whether the primary cannot send the next transaction to a server. A
// replica counts only after the primary has refused it, because a reading can be old.
func needsPurgedLogs(c *assess.Cluster, s *assess.Server) bool {
	if !s.IsReplica() {
		return s.Below(c.Primary).Follows().Reason == assess.Purged
	}
	x := s.ChannelTo(c.PrimaryAddr)
	return x != nil && x.NeedsPurgedLogs() && !hasOldPosition(c, s)
}

// isOnlySpareCopy reports whether a server may have acknowledged commits that no other replica has.
// The primary has them, so a clone loses nothing. But a person chooses when to be without a spare.
func isOnlySpareCopy(c *assess.Cluster, s *assess.Server) bool {
	hasThem := func(o *assess.Server) bool {
		return o != s && o.Fresh() && o.Received.Contains(s.Received) == assess.Yes
	}
	return s.Record.Acks.May && !slices.ContainsFunc(c.DirectReplicas, hasThem)
}

// mayBeEmpty reports whether the policy would rebuild a server without GTIDs if it has no tables,
// and no test has found one. The binary logs of the primary need not contain its first data.
func mayBeEmpty(c *assess.Cluster, s *assess.Server) bool {
	if c.Policy.Rejoin != policy.RejoinClone || !s.Executed.Empty() || c.Primary.Executed.Empty() {
		return false
	}
	t := c.RecentTest(s.Addr)
	return t == nil || t.HasTables == nil || !*t.HasTables
}

// withOneClone keeps at most one clone. It keeps none while another server is being copied, or
// after a copy has failed: the same cause would destroy one server after the other.
func withOneClone(c *assess.Cluster, steps []model.Step) (list []model.Step) {
	isBusy := slices.ContainsFunc(c.Operations, func(op model.Operation) bool {
		return op.Clone && (op.IsOpen() || op.State == model.OperationFailed)
	})
	isBusy = isBusy || slices.ContainsFunc(c.Servers, func(s *assess.Server) bool {
		return s.Record.Cloning != nil && s.Record.Cloning.AwaitsOperator
	})
	for _, step := range steps {
		if step.Kind == model.Clone && isBusy {
			continue
		}
		isBusy = isBusy || step.Kind == model.Clone
		list = append(list, step)
	}
	return list
}
