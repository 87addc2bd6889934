package diagnosis

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
)

// state computes the state of a cluster from its findings and whether clients can write.
func StateOf(f *facts.Facts, findings []failover.Finding, possible failover.Possible) failover.State {
	switch in := f.Case.Intent; {
	case in != nil && in.Kind == failover.KindSwitchover:
		return failover.StateSwitchingOver
	case in != nil:
		return failover.StateFailingOver
	case f.PrimaryAddr == "":
		return failover.StateUnadopted
	case f.Dead(f.PrimaryAddr):
		return failover.StateWriterDown
	}
	needsWork := func(x failover.Finding) bool { return x.Priority < Advice }
	switch {
	case possible == failover.WritesImpossible:
		return failover.StateWritesBlocked
	case possible == failover.WritesUnknown:
		return failover.StateUnknown
	case possible == failover.WritesPartly, slices.ContainsFunc(findings, needsWork):
		return failover.StateDegraded
	}
	return failover.StateHealthy
}
