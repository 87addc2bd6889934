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
	s := c.Server(m.Server)
	src := s.Channel()
	switch m.Action {
	case model.MoveStop:
		if src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo {
			return copyRelayLog(c, s), nil
		}
		return []model.Step{stop(s)}, refuseLastAcknowledger(c, s)
	case model.MoveDetach:
		return detach(c, s)
	default:
		return follow(c, s, sourceOf(c, m))
	}
}

func stop(s *assess.Server) model.Step {
	return model.Step{Kind: model.StopReplica, Target: s.Addr, Reason: fmt.Sprintf("%s stops replicating", s.Addr)}
}

// acknowledges reports whether a replica may have the only copy of acknowledged transactions apart
// from the primary.
func acknowledges(c *assess.Cluster, s *assess.Server) bool {
	src := s.ChannelTo(c.PrimaryAddr)
	if src == nil || src.SQL != topology.ThreadYes || s.IsDelayed() {
		return false
	}
	if !s.IsSemiSyncReplica() {
		return false
	}
	return c.Primary.Commits.IsEnabled || c.Policy.Durability == policy.SemiSync
}

// margin is the time that a step gets in addition to the lag that the policy permits.
const margin = policy.Duration(10 * time.Second)

// copyRelayLog waits until other replicas have the transactions that a stopped replica may have
// acknowledged and has not applied. A new source deletes them, and on MariaDB a start too.
func copyRelayLog(c *assess.Cluster, s *assess.Server) (steps []model.Step) {
	src := s.ChannelTo(c.PrimaryAddr)
	if src == nil || !s.IsSemiSyncReplica() || s.HasApplied(src.Received) {
		return nil
	}
	needed := c.WaitCount(c.Primary)
	for _, o := range otherAcknowledgers(c, s) {
		if o.Received.Contains(src.Received) == assess.Yes {
			needed--
			continue
		}
		steps = append(steps, model.Step{Kind: model.CatchUp, Target: o.Addr, Until: src.Received.Set(),
			Wait: c.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply the transactions that %s has acknowledged",
				o.Addr, s.Addr)})
	}
	return steps[:max(0, min(needed, len(steps)))]
}

// handOver stops a replica, and waits until other servers have everything that it has executed.
// A replica that acknowledges first applies its relay log, which a change of the source deletes.
func handOver(c *assess.Cluster, s *assess.Server, others ...*assess.Server) (steps []model.Step) {
	src := s.Channel()
	switch isRunning := src != nil && (src.IO != topology.ThreadNo ||
		(src.SQL == topology.ThreadYes && !s.HasApplied(src.Received))); {
	case isRunning && acknowledges(c, s):
		steps = append(steps, model.Step{Kind: model.ApplyRelayLog, Target: s.Addr, Wait: c.Policy.Lag.Max + margin,
			Reason: fmt.Sprintf("%s must stop its IO thread and apply the transactions that it has acknowledged", s.Addr)})
	case isRunning:
		steps = append(steps, stop(s))
	default:
		steps = copyRelayLog(c, s)
	}
	for _, o := range others {
		if len(steps) > 0 || !o.HasApplied(s.Executed) {
			steps = append(steps, model.Step{Kind: model.CatchUp, Target: o.Addr, Until: s.Executed.Set(),
				Wait: c.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply all transactions that %s has executed", o.Addr, s.Addr)})
		}
	}
	return steps
}

func detach(c *assess.Cluster, s *assess.Server) ([]model.Step, *model.Refusal) {
	if !s.IsReplica() {
		return nil, nil
	}
	if below := c.ReplicasOf(s.Addr); len(below) > 0 {
		return nil, model.RefuseServer(s.Addr, "replicas", "%s replicates from %s", below[0].Addr, s.Addr).
			Advising("run `remora replica relocate --replicas-of %s --below %s` first", s.Addr.ShellWord(), c.PrimaryAddr.ShellWord())
	}
	var others []*assess.Server
	if acknowledges(c, s) {
		others = otherAcknowledgers(c, s)
		others = others[:min(len(others), c.WaitCount(c.Primary))]
	}
	return append(handOver(c, s, others...), model.Step{Kind: model.Detach, Target: s.Addr,
			Reason: fmt.Sprintf("%s will no longer have a replication source and will stay read-only", s.Addr)}),
		cmp.Or(refuseLastAcknowledger(c, s), refuseDetach(c, s), refuseLag(c, s, acknowledges(c, s)))
}

// follow returns the steps after which a server replicates from a source.
func follow(c *assess.Cluster, s *assess.Server, source topology.Addr) ([]model.Step, *model.Refusal) {
	src, old := s.Channel(), c.SourceOf(s.Addr)
	if old == source && s.Replicates() {
		return nil, nil
	}
	if refusal := refuseSource(c, s, source); refusal != nil {
		return nil, refusal
	}
	step := model.Step{
		Kind: model.Repoint, Target: s.Addr, Source: source, SemiSync: c.ReplicaSemiSync(s),
		Reason:         fmt.Sprintf("%s replicates from %s", s.Addr, source),
		ChannelOptions: model.ChannelOptions{Model: c.ModelFor(s, source)},
	}
	if old == source && src.GTID {
		step.Kind, step.Source = model.StartReplica, src.Addr
		return []model.Step{step}, nil
	}
	if src != nil && c.Server(old).Fresh() && !s.Record.Manual.IsSuspended() {
		step.ReturnsTo = src.Addr
	}
	isAbove := c.ReplicatesFrom(s.Addr, source) && !c.ReplicatesFrom(c.PrimaryAddr, source)
	if source == c.PrimaryAddr || isAbove { // it has everything
		return []model.Step{step}, nil
	}
	to := c.Server(source)
	isBehind := s.Replicates() || !to.HasApplied(s.Executed)
	return append(handOver(c, s, to), step),
		cmp.Or(refuseLastAcknowledger(c, s), refuseLag(c, s, acknowledges(c, s)), refuseLag(c, to, isBehind))
}

func otherAcknowledgers(c *assess.Cluster, s *assess.Server) []*assess.Server {
	return xslices.Filter(c.Acknowledgers(c.PrimaryAddr), func(o *assess.Server) bool { return o != s && o.Replicates() })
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
