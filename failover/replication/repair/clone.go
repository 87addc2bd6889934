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
func autoClone(c *assess.Cluster, i *assess.Server) (model.Step, bool) {
	if !mayRebuild(c, i) || i.IsEmpty() || !needsClone(c, i) {
		return model.Step{}, false
	}
	hasOutsideSource := i.IsReplica() && c.Server(c.SourceOf(i.Addr)) == nil
	if hasOutsideSource || !i.RefusesChanges() {
		return model.Step{}, false
	}
	return cloneStep(c, i, ""), true
}

// emptyServerClones returns the clones of the empty members. Each becomes the operation of
// `remora server add`, which examines the server again, and never deletes a table.
func emptyServerClones(c *assess.Cluster) (steps []model.Step) {
	for _, i := range c.Others() {
		if i.IsEmpty() && mayRebuild(c, i) && !c.IsRewritingHistory() {
			steps = append(steps, model.Step{Kind: model.Clone, Target: i.Addr, Source: donorFor(c, i),
				Wait: c.Policy.Clone.Timeout, Reason: fmt.Sprintf("%s is empty", i.Addr)})
		}
	}
	return steps
}

// mayRebuild reports whether the policy allows a clone to a server, and nobody has another use for
// that server.
func mayRebuild(c *assess.Cluster, i *assess.Server) bool {
	if c.Policy.Rejoin != policy.RejoinClone || !c.Primary.Fresh() || refuseCloneFromPrimary(c, i) != nil {
		return false
	}
	awaitsOperator := i.Record.Cloning != nil && i.Record.Cloning.AwaitsOperator
	if awaitsOperator || c.ActiveRejoin(i.Addr) != nil {
		return false
	}
	isStoppedByPerson := i.Record.Held.Any() || i.Record.Manual.IsHold()
	if isStoppedByPerson || i.IsDelayed() || c.Downtime(i.Addr) != nil {
		return false
	}
	return len(c.ReplicasOf(i.Addr)) == 0
}

// needsClone reports whether a clone was interrupted, the primary has purged what the server needs,
// or no automatic revert lets it rejoin.
func needsClone(c *assess.Cluster, i *assess.Server) bool {
	if i.Record.Cloning != nil {
		return true
	}
	extra := c.ExtraOf(i)
	if extra.Empty() {
		return needsPurgedLogs(c, i) && !isOnlyOtherCopy(c, i) && !mayHaveOwnData(c, i)
	}
	return !c.ReplicatesFrom(i.Addr, c.PrimaryAddr) && !IsRevertedAutomatically(c, i, extra)
}

// needsPurgedLogs reports whether the primary cannot send the next transaction to a server. A
// replica counts only after the primary has refused it, because a reading can be old.
func needsPurgedLogs(c *assess.Cluster, i *assess.Server) bool {
	if !i.IsReplica() {
		return i.Below(c.Primary).Follows().Reason == assess.Purged
	}
	x := i.ChannelTo(c.PrimaryAddr)
	return x != nil && x.NeedsPurgedLogs() && !hasOldPosition(c, i)
}

// isOnlyOtherCopy reports whether a server may have acknowledged commits that no other replica has.
func isOnlyOtherCopy(c *assess.Cluster, i *assess.Server) bool {
	hasThem := func(o *assess.Server) bool {
		return o != i && o.Fresh() && o.Received.Contains(i.Received) == assess.Yes
	}
	return i.Record.Acks.May && !slices.ContainsFunc(c.DirectReplicas, hasThem)
}

// mayHaveOwnData reports whether a server may have rows that the primary lacks although no GTID
// shows them: its filters can keep deleted rows, and a database can be written without a binary
// log.
func mayHaveOwnData(c *assess.Cluster, i *assess.Server) bool {
	test := c.RecentTest(i.Addr)
	if test == nil || len(test.Databases) == 0 || c.DescribeOwnFilters(i) != nil {
		return true
	}
	primary := c.RecentTest(c.PrimaryAddr)
	return primary == nil || slices.ContainsFunc(test.Databases, func(name string) bool {
		return !slices.Contains(primary.Databases, name)
	})
}

// mayBeEmpty reports whether the policy would rebuild a server without GTIDs if it has no tables,
// and no test has found one. The binary logs of the primary need not contain its first data.
func mayBeEmpty(c *assess.Cluster, i *assess.Server) bool {
	if c.Policy.Rejoin != policy.RejoinClone || !i.Executed.Empty() || c.Primary.Executed.Empty() {
		return false
	}
	t := c.RecentTest(i.Addr)
	return t == nil || t.HasTables == nil || !*t.HasTables
}

// withOneClone keeps at most one clone. It keeps none while another server is being copied, or
// after a copy has failed: the same cause would destroy one server after the other.
func withOneClone(c *assess.Cluster, steps []model.Step) (list []model.Step) {
	isBusy := slices.ContainsFunc(c.Operations, func(op model.Operation) bool {
		return op.Clone && (op.IsOpen() || op.State == model.OperationFailed)
	})
	isBusy = isBusy || slices.ContainsFunc(c.Servers, func(i *assess.Server) bool {
		return i.Record.Cloning != nil && i.Record.Cloning.AwaitsOperator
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
