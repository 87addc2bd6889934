package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Apply executes the command at an index of the Raft log. It is the only way to change a state. The
// same state, index and command always give the same new state and result. A refused command
// changes only Index and Recent, unless it is the first one after a legacy log. Do not change the
// command afterwards, because the state uses parts of it.
func (s *State) Apply(index uint64, cmd Command) Result {
	if index <= s.Index {
		return refuse(RuleCommand, "cannot apply command %q at index %d: index %d was already applied", cmd.ID,
			index, s.Index)
	}
	s.Index = index
	if cmd.ID == "" {
		return refuse(RuleCommand, "cannot apply a command without an ID")
	}
	for _, a := range s.Recent {
		if a.ID == cmd.ID {
			return a.Result
		}
	}
	s.followLegacy(cmd)
	result := s.execute(index, cmd)
	s.Recent = keepNewest(KeptCommands, s.Recent, Answer{ID: cmd.ID, Result: result})
	return result
}

func (s *State) execute(index uint64, cmd Command) Result {
	op, action, err := cmd.operation()
	if err != nil {
		return refuse(RuleCommand, "%v", err)
	}
	var result Result
	if e := (entry{epoch: s.Base + index, at: cmd.At, by: cmd.By}); s.IsLegacy {
		result = s.runLegacy(op, cmd.Legacy, e)
	} else {
		result = s.run(op, e)
	}
	if result.IsRefused() {
		result.Refused = "cannot " + action + ": " + result.Refused
	}
	return result
}

// operation changes the state. If it refuses, it must leave the state unchanged.
type operation interface {
	apply(s *State, e entry) Result
}

// clusterOperation changes a copy of one existing cluster. The copy is stored unless it refuses.
type clusterOperation interface {
	cluster() string
	change(s *State, c *Cluster, e entry) Result
}

// intentOperation is a clusterOperation that requires an open intent with a certain ID.
type intentOperation interface{ intent() string }

func (s *State) run(op any, e entry) Result {
	x, ok := op.(clusterOperation)
	if !ok {
		return op.(operation).apply(s, e)
	}
	return s.change(x.cluster(), func(c *Cluster) Result {
		if op, ok := op.(intentOperation); ok && !c.isRunning(op.intent()) {
			return c.refuseNotRunning(op.intent())
		}
		return x.change(s, c, e)
	})
}

// change calls do with a copy of a cluster, and stores the copy unless do refuses.
func (s *State) change(name string, do func(*Cluster) Result) Result {
	c, exists := s.Clusters[name]
	if !exists {
		return refuse(RuleUnknown, "cluster %q does not exist (clusters: %s)", name, list(s.ClusterNames()))
	}
	result := do(&c)
	if result.IsRefused() {
		return result
	}
	if len(c.Servers) == 0 && c.Route.Epoch == 0 { // its last server was removed
		delete(s.Clusters, c.Name)
	} else {
		s.Clusters[c.Name] = c
	}
	return result
}

func (c Cluster) refuseUnknown(a topology.Addr) Result {
	return refuse(RuleUnknown, "%s is not a server of cluster %s (servers: %s)", orNone(a), c.Name,
		topology.JoinAddrs(c.Servers))
}

func (c Cluster) isRunning(id string) bool { return c.Intent != nil && c.Intent.ID == id }

func (c Cluster) refuseNotRunning(id string) Result {
	return refuse(RuleIntentClosed, "recovery %q is not running in cluster %s", id, c.Name)
}

func (c Cluster) refuseRunning() Result {
	in := c.Intent
	return refuse(RuleIntentOpen, "%s %s from %s to %s is still running", in.Kind, in.ID, in.From, in.To)
}

func (c Cluster) refuseRouted() Result {
	return refuse(RuleRouted, "%s is already recorded as the new primary (epoch %d)", c.Route.Writer, c.Route.Epoch)
}

func (c Cluster) refuseStale(expect uint64) Result {
	return refuse(RuleStale, "the decision is out of date; it was based on epoch %d, "+
		"but cluster %s is now at epoch %d with primary %s",
		expect, c.Name, c.Route.Epoch, orNone(c.Route.Writer))
}

func refuseEnded(r *model.Recovery) Result {
	return refuse(RuleDone, "recovery %s already ended at %s (result: %s, primary: %s)", r.Intent.ID,
		formatTime(r.EndedAt), r.Outcome, r.To)
}

// filtered returns a copy of a list without some elements, or nil if none remains.
func filtered[T any](list []T, drop func(T) bool) []T {
	return append([]T(nil), slices.DeleteFunc(slices.Clone(list), drop)...)
}
