package facts

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// IsMoving says that an operator's move is changing an instance.
func (f *Facts) IsMoving(a topology.Addr) bool {
	m := f.Case.Moves.Current()
	return m != nil && m.Instance == a
}

// Manual returns what the last move of an instance has left; the zero value if nothing applies.
func (f *Facts) Manual(a topology.Addr) failover.ManualState { return f.Record(a).Manual }

// DescribeHold says that an operator has stopped or detached a replica; empty if not.
func DescribeHold(f *Facts, a topology.Addr) string {
	m, done, undo := f.Manual(a), "stopped", "remora replica start"
	if m.Action == failover.MoveDetach {
		done, undo = "detached", "remora replica attach"
	}
	return phrase.When(m.IsHold(), "%s", fmt.Sprintf("the replica was %s%s and will not replicate until you run `%s %s`",
		done, phrase.When(m.By != "", " by %s", m.By), undo, a.ShellWord()))
}

// Replicates says that both replication threads of an instance are running.
func Replicates(i *topology.Instance) bool {
	if !i.Fresh() {
		return false
	}
	src := i.State.Source()
	return src != nil && src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes
}
