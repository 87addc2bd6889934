package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
)

// keepSyncing makes the servers sync each commit after their start.
func keepSyncing(c *assess.Cluster) (steps []model.Step) {
	if !c.KeepsSettings || c.RefuseInactive() != nil {
		return nil
	}
	for _, s := range c.Servers {
		// Until the primary is open, its own values help to decide whether a crash has lost commits.
		if !s.Fresh() || (s == c.Primary && !s.IsWritableOrTop()) {
			continue
		}
		step := model.Step{Kind: model.RestoreSyncing, Target: s.Addr, Settings: c.KeptSyncing(s),
			Reason: assess.WhySyncing(s)}
		if len(step.Settings) > 0 && !awaitsTest(c, step) {
			steps = append(steps, step)
		}
	}
	return steps
}

// awaitsTest reports whether a step has succeeded, and no test has read the server since.
func awaitsTest(c *assess.Cluster, step model.Step) bool {
	tried := c.LastTry(step)
	if tried == nil || tried.Failed() {
		return false
	}
	return len(c.Server(step.Target).Setup().Variables) == 0 || c.LastTest(step.Target).At.Before(tried.Last)
}

// runsSinceItWasPrimary reports whether an old primary has not restarted, so that clients may still
// be writing there.
func runsSinceItWasPrimary(s *assess.Server) bool {
	h := s.Record.PrimaryChange
	return h != nil && h.From == s.Addr && h.FromBootID == s.BootID()
}

// closesWithoutPrimary reports whether a repair closes a server that no person is promoting.
func closesWithoutPrimary(c *assess.Cluster, step model.Step) bool {
	if step.Kind != model.SetReadOnly || c.OperatorsChoice() != nil {
		return false
	}
	s := c.Server(step.Target)
	hasStartedWritable := !s.IsReplica() && s.IsWritableSinceStart() && !awaitsTest(c, step)
	return c.MustBeClosed(s) || hasStartedWritable
}
