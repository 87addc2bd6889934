// Package moves decides how Remora moves, stops, starts, detaches and attaches replicas for an
// operator.
//
// Like the plan of a recovery, the steps are computed from the observed state. So the next leader
// can continue a move after any step.
package moves

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// Plan checks a list of moves, each in the tree that the earlier ones leave. It returns the list
// with the addresses under which Remora knows the instances, and a forecast of the steps.
func Plan(c *failover.Case, asked []failover.Move) (list failover.MoveList, steps []failover.Step,
	_ *failover.Refusal) {
	next, seen := *c, map[topology.Addr]bool{}
	next.Snapshot.Instances = slices.Clone(c.Snapshot.Instances)
	for _, m := range asked {
		m.Instance = next.Snapshot.Resolve(m.Instance)
		if m.Source != "" {
			m.Source = next.Snapshot.Resolve(m.Source)
		}
		own, refusal := Remaining(&next, m)
		if refusal != nil {
			return list, nil, refusal
		}
		if !seen[m.Instance] && facts.Replicates(c.Snapshot.Instance(m.Instance)) {
			list.Replicating = append(list.Replicating, m.Instance)
		}
		seen[m.Instance], list.Moves, steps = true, append(list.Moves, m), append(steps, own...)
		project(&next, m)
	}
	return list, steps, nil
}

// project changes a case as a move would change the cluster.
func project(c *failover.Case, m failover.Move) {
	f := facts.FactsOf(c)
	i := c.Snapshot.Instance(m.Instance)
	st, source := *i.State, sourceOf(f, m)
	src := *cmp.Or(st.Source(), &topology.Source{GTID: true})
	src.Addr, src.SourceID, src.Silence, src.IO, src.SQL = source, "", nil, topology.ThreadYes, topology.ThreadYes
	src.Lag = cmp.Or(src.Lag, new(topology.Duration))
	if m.Action == failover.MoveStop {
		src.Addr, src.IO, src.SQL = f.Snapshot.SourceOf(i.Addr), topology.ThreadNo, topology.ThreadNo
	}
	if st.Sources = []topology.Source{src}; m.Action == failover.MoveDetach {
		st.Sources = nil
	}
	i.State = &st
	c.Records = c.Records.With(i.Addr, func(r *failover.Record) {
		r.Manual = failover.ManualState{Action: m.Action, Source: source}
	})
}

// sourceOf returns the source that a replica has after a move; for detach, the one before it.
func sourceOf(f *facts.Facts, m failover.Move) topology.Addr {
	if m.Source != "" {
		return m.Source
	}
	last := cmp.Or(f.Snapshot.SourceOf(m.Instance), f.Manual(m.Instance).Source)
	// The primary may have changed while the replica was stopped or detached. A source that is only
	// slow to answer stays the source.
	if f.Snapshot.State(last) != nil && !f.Dead(last) && f.Snapshot.ReplicatesFrom(last, f.PrimaryAddr) {
		return last
	}
	return f.PrimaryAddr
}

// Remaining returns the steps that remain of a move, or why it is not possible. Only the first step
// is certain. There are none if the move is done.
func Remaining(c *failover.Case, m failover.Move) ([]failover.Step, *failover.Refusal) {
	f := facts.FactsOf(c)
	if refusal := refuseReplica(f, m); refusal != nil {
		return nil, refusal
	}
	i := f.Snapshot.Instance(m.Instance)
	src := i.State.Source()
	switch m.Action {
	case failover.MoveStop:
		if src.IO == topology.ThreadNo && src.SQL == topology.ThreadNo {
			return copyRelayLog(f, i), nil
		}
		return []failover.Step{stop(i)}, refuseLastAcknowledger(f, i)
	case failover.MoveDetach:
		return detach(f, i)
	default:
		return follow(f, i, sourceOf(f, m))
	}
}

func stop(i *topology.Instance) failover.Step {
	return failover.Step{Act: failover.StopReplica, Target: i.Addr, Reason: fmt.Sprintf("%s stops replicating", i.Addr)}
}

// acknowledges says that a replica may have the only copy of acknowledged transactions apart from
// the primary.
func acknowledges(f *facts.Facts, i *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
	return src != nil && src.SQL == topology.ThreadYes && !facts.Delayed(i.State) && i.State.SemiSync.ReplicaEnabled &&
		(f.Primary.State.SemiSync.SourceEnabled || f.Policy.Durability == policy.SemiSync)
}

// margin is the time that a step gets in addition to the lag that the policy permits.
const margin = policy.Duration(10 * time.Second)

// copyRelayLog waits until other replicas have the transactions that a stopped replica may have
// acknowledged and has not applied. A new source deletes them, and on MariaDB a start too.
func copyRelayLog(f *facts.Facts, i *topology.Instance) (steps []failover.Step) {
	src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
	if src == nil || !i.State.SemiSync.ReplicaEnabled || i.State.HasApplied(src.Received) {
		return nil
	}
	needed := f.WaitCount(f.Primary)
	for _, o := range otherAcknowledgers(f, i) {
		if o.State.Received().Contains(src.Received) {
			needed--
			continue
		}
		steps = append(steps, failover.Step{Act: failover.CatchUp, Target: o.Addr, Until: src.Received,
			Wait: f.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply the transactions that %s has "+
				"acknowledged", o.Addr, i.Addr)})
	}
	return steps[:max(0, min(needed, len(steps)))]
}

// handOver stops a replica, and waits until other instances have everything that it has executed.
// A replica that acknowledges first applies its relay log, which a change of the source deletes.
func handOver(f *facts.Facts, i *topology.Instance, others ...*topology.Instance) (steps []failover.Step) {
	src := i.State.Source()
	switch isRunning := src != nil && (src.IO != topology.ThreadNo ||
		src.SQL == topology.ThreadYes && !i.State.HasApplied(src.Received)); {
	case isRunning && acknowledges(f, i):
		steps = append(steps, failover.Step{Act: failover.Drain, Target: i.Addr, Wait: f.Policy.Lag.Max + margin,
			Reason: fmt.Sprintf("%s must stop its IO thread and apply the transactions that it has acknowledged", i.Addr)})
	case isRunning:
		steps = append(steps, stop(i))
	default:
		steps = copyRelayLog(f, i)
	}
	for _, o := range others {
		if len(steps) > 0 || !o.State.HasApplied(i.State.Executed) {
			steps = append(steps, failover.Step{Act: failover.CatchUp, Target: o.Addr, Until: i.State.Executed,
				Wait: f.Policy.Lag.Max + margin, Reason: fmt.Sprintf("%s must apply all transactions that %s has "+
					"executed", o.Addr, i.Addr)})
		}
	}
	return steps
}

func detach(f *facts.Facts, i *topology.Instance) ([]failover.Step, *failover.Refusal) {
	if !i.State.IsReplica() {
		return nil, nil
	}
	if below := f.ReplicasOf(i.Addr); len(below) > 0 {
		return nil, refuse("replicas", i.Addr, fmt.Sprintf("run `remora relocate --replicas-of %s --below %s` first",
			i.Addr.ShellWord(), f.PrimaryAddr.ShellWord()), "%s replicates from %s", below[0].Addr, i.Addr)
	}
	var others []*topology.Instance
	if acknowledges(f, i) {
		others = otherAcknowledgers(f, i)
		others = others[:min(len(others), f.WaitCount(f.Primary))]
	}
	return append(handOver(f, i, others...), failover.Step{Act: failover.Detach, Target: i.Addr,
			Reason: fmt.Sprintf("%s will no longer have a replication source and will stay read-only", i.Addr)}),
		cmp.Or(refuseLastAcknowledger(f, i), refuseDetach(f, i), refuseLag(f, i, acknowledges(f, i)))
}

// follow returns the steps after which an instance replicates from a source.
func follow(f *facts.Facts, i *topology.Instance, source topology.Addr) ([]failover.Step, *failover.Refusal) {
	src, old := i.State.Source(), f.Snapshot.SourceOf(i.Addr)
	if old == source && facts.Replicates(i) {
		return nil, nil
	}
	if refusal := refuseSource(f, i, source); refusal != nil {
		return nil, refusal
	}
	step := failover.Step{Act: failover.Repoint, Target: i.Addr, Source: source, SemiSync: facts.ReplicaSemiSync(f, i),
		Model: facts.ModelFor(f, i, source), Reason: fmt.Sprintf("%s replicates from %s", i.Addr, source)}
	if old == source && src.GTID {
		step.Act, step.Source = failover.StartReplica, src.Addr
		return []failover.Step{step}, nil
	}
	if src != nil && f.Snapshot.Instance(old).Fresh() && !f.Manual(i.Addr).IsHold() {
		step.Undo = src.Addr
	}
	isAbove := f.Snapshot.ReplicatesFrom(i.Addr, source) && !f.Snapshot.ReplicatesFrom(f.PrimaryAddr, source)
	if source == f.PrimaryAddr || isAbove { // it has everything
		return []failover.Step{step}, nil
	}
	to := f.Snapshot.Instance(source)
	isBehind := facts.Replicates(i) || !to.State.HasApplied(i.State.Executed)
	return append(handOver(f, i, to), step),
		cmp.Or(refuseLastAcknowledger(f, i), refuseLag(f, i, acknowledges(f, i)), refuseLag(f, to, isBehind))
}

func otherAcknowledgers(f *facts.Facts, i *topology.Instance) []*topology.Instance {
	return slices.DeleteFunc(repair.Acknowledgers(f), func(o *topology.Instance) bool {
		return o == i || !facts.Replicates(o) || repair.SilentAcknowledger(f, o)
	})
}

// EndedStates returns the instances whose manual state no longer applies, because they replicate.
func EndedStates(c *failover.Case) (list []topology.Addr) {
	for _, r := range c.Records {
		a := c.Snapshot.Resolve(r.Addr)
		if r.Manual.Action != "" && r.Manual.Action != failover.MoveRelocate && c.Moves.Current() == nil &&
			facts.Replicates(c.Snapshot.Instance(a)) {
			list = append(list, a)
		}
	}
	return list
}
