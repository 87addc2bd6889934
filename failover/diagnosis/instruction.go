package diagnosis

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
)

// withRemedy returns the answer with an instruction.
func withRemedy(w failover.Writes, r facts.Instruction) failover.Writes {
	w.Remedy, w.Command = r.Text, r.Command
	return w
}
