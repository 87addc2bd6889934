package assess

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// IsMoving says that an operator's move is changing an instance.
func (c *Cluster) IsMoving(a topology.Addr) bool {
	m := c.Moves.Current()
	return m != nil && m.Instance == a
}

// DescribeHold says that an operator has stopped or detached a replica; nil if not.
func (c *Cluster) DescribeHold(a topology.Addr) *reason.Reason {
	m, done, undo := c.Record(a).Manual, "stopped", "remora replica start"
	if m.Action == model.MoveDetach {
		done, undo = "detached", "remora replica attach"
	}
	return reason.If(m.IsHold(), "the replica was %s%s and will not replicate until you run `%s %s`",
		done, phrase.When(m.By != "", " by %s", m.By), undo, a.ShellWord())
}

// After assesses the cluster as a move would leave it. For a detach, `source` is the one before it.
func (c *Cluster) After(m model.Move, source topology.Addr) *Cluster {
	st := *c.stateOf(m.Instance)
	src := *cmp.Or(st.Source(), &topology.Source{GTID: true})
	src.Addr, src.SourceID, src.Silence, src.IO, src.SQL = source, "", nil, topology.ThreadYes, topology.ThreadYes
	src.Lag = cmp.Or(src.Lag, new(topology.Duration))
	if m.Action == model.MoveStop {
		src.Addr, src.IO, src.SQL = c.SourceOf(m.Instance), topology.ThreadNo, topology.ThreadNo
	}
	st.Sources = []topology.Source{src}
	if m.Action == model.MoveDetach {
		st.Sources = nil
	}
	st.SemiSync.ReplicaActive = st.SemiSync.ReplicaEnabled
	return c.With(func(x *model.Case) {
		x.Snapshot.Instances = slices.Clone(x.Snapshot.Instances)
		x.Snapshot.Instance(m.Instance).State = &st
		x.Records = x.Records.With(m.Instance, func(r *model.Record) {
			r.Manual = model.ManualState{Action: m.Action, Source: source}
		})
	})
}
