// Package moves decides how Remora moves, stops, starts, detaches and attaches replicas for an
// operator.
//
// Like the plan of a recovery, the steps are computed from the observed state. So the next leader
// can continue a move after any step.
package moves

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Plan checks a list of moves, each in the tree that the earlier ones leave. It returns the list
// with the addresses under which Remora knows the servers, and a forecast of the steps.
func Plan(c *assess.Cluster, asked []model.Move) (list []model.Move, steps []model.Step, _ *model.Refusal) {
	for _, m := range asked {
		m.Server = c.Resolve(m.Server)
		if m.Source != "" {
			m.Source = c.Resolve(m.Source)
		}
		own, refusal := Remaining(c, m)
		if refusal != nil {
			return nil, nil, refusal
		}
		list, steps = append(list, m), append(steps, own...)
		c = c.After(m, sourceOf(c, m))
	}
	return list, steps, nil
}

// sourceOf returns the source that a replica has after a move; for detach, the one before it.
func sourceOf(c *assess.Cluster, m model.Move) topology.Addr {
	if m.Source != "" {
		return m.Source
	}
	last := cmp.Or(c.SourceOf(m.Server), c.Record(m.Server).Manual.Source)
	// The primary may have changed while the replica was stopped or detached. A source that is only
	// slow to answer stays the source.
	if c.Server(last).WasRead() && !c.IsDead(last) && c.ReplicatesFrom(last, c.PrimaryAddr) {
		return last
	}
	return c.PrimaryAddr
}

// Remaining returns the steps that remain of a move, or why it is not possible. Only the first step
// is certain. There are none if the move is done.
func Remaining(c *assess.Cluster, m model.Move) ([]model.Step, *model.Refusal) {
	steps, refusal := stepsOf(c, m)
	if refusal != nil {
		return nil, refusal
	}
	return guard.CheckAll(c, steps, guard.Consent{IsPromotionOrCommand: true})
}

func stepsOf(c *assess.Cluster, m model.Move) ([]model.Step, *model.Refusal) {
	if refusal := refuseReplica(c, m); refusal != nil {
		return nil, refusal
	}
	i := c.Server(m.Server)
	src := i.Channel()
	switch m.Action {
	case model.MoveStop:
		if src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo {
			return copyRelayLog(c, i), nil
		}
		return []model.Step{stop(i)}, refuseLastAcknowledger(c, i)
	case model.MoveDetach:
		return detach(c, i)
	default:
		return follow(c, i, sourceOf(c, m))
	}
}

func stop(i *assess.Server) model.Step {
	return model.Step{Kind: model.StopReplica, Target: i.Addr, Reason: fmt.Sprintf("%s stops replicating", i.Addr)}
}

// acknowledges reports whether a replica may have the only copy of acknowledged transactions apart
// from the primary.
func acknowledges(c *assess.Cluster, i *assess.Server) bool {
	src := i.ChannelTo(c.PrimaryAddr)
	if src == nil || src.SQL != topology.ThreadYes || i.IsDelayed() {
		return false
	}
	if !i.IsSemiSyncReplica() {
		return false
	}
	return c.Primary.Commits.IsEnabled || c.Policy.Durability == policy.SemiSync
}

// margin is the time that a step gets in addition to the lag that the policy permits.
const margin = policy.Duration(10 * time.Second)

// copyRelayLog waits until other replicas have the transactions that a stopped replica may have
// acknowledged and has not applied. A new source deletes them, and on MariaDB a start too.
func copyRelayLog(c *assess.Cluster, i *assess.Server) (steps []model.Step) {
	src := i.ChannelTo(c.PrimaryAddr)
	if src == nil || !i.IsSemiSyncReplica() || i.HasApplied(src.Received) {
		return nil
	}
	needed := c.WaitCount(c.Primary)
	for _, o := range otherAcknowledgers(c, i) {
		if o.Received.Contains(src.Received) == assess.Yes {
			needed--
			continue
		}
		steps = append(steps, model.Step{Kind: model.CatchUp, Target: o.Addr, Until: src.Received.Set(),
			Wait: c.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply the transactions that %s has "+
				"acknowledged", o.Addr, i.Addr)})
	}
	return steps[:max(0, min(needed, len(steps)))]
}

// handOver stops a replica, and waits until other servers have everything that it has executed.
// A replica that acknowledges first applies its relay log, which a change of the source deletes.
func handOver(c *assess.Cluster, i *assess.Server, others ...*assess.Server) (steps []model.Step) {
	src := i.Channel()
	switch isRunning := src != nil && (src.IO != topology.ThreadNo ||
		(src.SQL == topology.ThreadYes && !i.HasApplied(src.Received))); {
	case isRunning && acknowledges(c, i):
		steps = append(steps, model.Step{Kind: model.ApplyRelayLog, Target: i.Addr, Wait: c.Policy.Lag.Max + margin,
			Reason: fmt.Sprintf("%s must stop its IO thread and apply the transactions that it has acknowledged", i.Addr)})
	case isRunning:
		steps = append(steps, stop(i))
	default:
		steps = copyRelayLog(c, i)
	}
	for _, o := range others {
		if len(steps) > 0 || !o.HasApplied(i.Executed) {
			steps = append(steps, model.Step{Kind: model.CatchUp, Target: o.Addr, Until: i.Executed.Set(),
				Wait: c.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply all transactions that %s has "+
					"executed", o.Addr, i.Addr)})
		}
	}
	return steps
}

func detach(c *assess.Cluster, i *assess.Server) ([]model.Step, *model.Refusal) {
	if !i.IsReplica() {
		return nil, nil
	}
	if below := c.ReplicasOf(i.Addr); len(below) > 0 {
		return nil, refuse("replicas", i.Addr, fmt.Sprintf("run `remora replica relocate --replicas-of %s --below %s` first",
			i.Addr.ShellWord(), c.PrimaryAddr.ShellWord()), "%s replicates from %s", below[0].Addr, i.Addr)
	}
	var others []*assess.Server
	if acknowledges(c, i) {
		others = otherAcknowledgers(c, i)
		others = others[:min(len(others), c.WaitCount(c.Primary))]
	}
	return append(handOver(c, i, others...), model.Step{Kind: model.Detach, Target: i.Addr,
			Reason: fmt.Sprintf("%s will no longer have a replication source and will stay read-only", i.Addr)}),
		cmp.Or(refuseLastAcknowledger(c, i), refuseDetach(c, i), refuseLag(c, i, acknowledges(c, i)))
}

// follow returns the steps after which a server replicates from a source.
func follow(c *assess.Cluster, i *assess.Server, source topology.Addr) ([]model.Step, *model.Refusal) {
	src, old := i.Channel(), c.SourceOf(i.Addr)
	if old == source && i.Replicates() {
		return nil, nil
	}
	if refusal := refuseSource(c, i, source); refusal != nil {
		return nil, refusal
	}
	step := model.Step{Kind: model.Repoint, Target: i.Addr, Source: source, SemiSync: c.ReplicaSemiSync(i),
		Model: c.ModelFor(i, source), Reason: fmt.Sprintf("%s replicates from %s", i.Addr, source)}
	if old == source && src.GTID {
		step.Kind, step.Source = model.StartReplica, src.Addr
		return []model.Step{step}, nil
	}
	if src != nil && c.Server(old).Fresh() && !i.Record.Manual.IsHold() {
		step.Undo = src.Addr
	}
	isAbove := c.ReplicatesFrom(i.Addr, source) && !c.ReplicatesFrom(c.PrimaryAddr, source)
	if source == c.PrimaryAddr || isAbove { // it has everything
		return []model.Step{step}, nil
	}
	to := c.Server(source)
	isBehind := i.Replicates() || !to.HasApplied(i.Executed)
	return append(handOver(c, i, to), step),
		cmp.Or(refuseLastAcknowledger(c, i), refuseLag(c, i, acknowledges(c, i)), refuseLag(c, to, isBehind))
}

func otherAcknowledgers(c *assess.Cluster, i *assess.Server) []*assess.Server {
	return xslices.Filter(c.Acknowledgers(c.PrimaryAddr), func(o *assess.Server) bool { return o != i && o.Replicates() })
}

// EndedStates returns the servers whose manual state no longer applies, because they replicate.
func EndedStates(c *assess.Cluster) (list []topology.Addr) {
	for _, r := range c.Records {
		a := c.Resolve(r.Addr)
		if r.Manual.Action != "" && r.Manual.Action != model.MoveRelocate && c.Operations.CurrentMove() == nil &&
			c.Server(a).Replicates() {
			list = append(list, a)
		}
	}
	return list
}
