package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
)

// This file prepares an old primary for the next failover while the primary is dead.

// WhilePrimaryIsSuspect selects the repairs that cannot wait for an unavailable primary.
func WhilePrimaryIsSuspect(c *assess.Cluster, repairs []model.Step) []model.Step {
	return xslices.Filter(repairs, func(step model.Step) bool {
		preparesFailover := step.Retry != model.NoRetry || reattachesForFailover(c, step) || PreparesFollower(c, step)
		return step.Kind == model.RestoreSyncing || preparesFailover || closesWithoutPrimary(c, step)
	})
}

// PreparesFollower reports whether a repair brings a returned primary closer to following the
// successor of the dead primary.
func PreparesFollower(c *assess.Cluster, step model.Step) bool {
	s := c.Server(step.Target)
	if !c.IsDead(c.PrimaryAddr) || !c.IsReturnedPrimary(s) || c.OperatorsChoice() != nil {
		return false
	}
	switch step.Kind {
	case model.SetReadOnly: // a person who has opened it may be replacing the dead primary
		return !s.Writable() || wasNeverFenced(s)
	case model.SaveErrant, model.Revert, model.DisableEvents, model.SetSemiSync:
		return true
	default:
		return false
	}
}

// wasNeverFenced reports whether an old primary has run since its failover, and Remora has not seen
// it read-only.
func wasNeverFenced(s *assess.Server) bool {
	h := s.Record.PrimaryChange
	return h.AwaitsComparison && !h.HasSurvived && s.BootID() == h.FromBootID
}

// mayRejoinWithoutPrimary reports whether a request can be served while the primary is dead.
func mayRejoinWithoutPrimary(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) bool {
	if r.Discard && s.HasOpenRevert() {
		return true
	}
	return !r.Clone && !r.Restored && c.IsComparable(s) && c.WhyRevertWouldNotHelp(s) == nil
}

// rejoinWithoutPrimary plans only the revert. The next failover gives the server its source.
func rejoinWithoutPrimary(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) ([]model.Step, *model.Refusal) {
	extra := c.ExtraOf(s)
	switch {
	case extra.Empty():
		return nil, nil
	case !c.PurgedExtra(s).Empty():
		return nil, refuseWithoutPrimary(c, s)
	case !r.Discard:
		return nil, refuseDiverged(c, s, extra)
	}
	save := saveStep(c, s, extra)
	save.Optional = r.AllowDataLoss
	return []model.Step{save, revertStep(c, s, extra, save.Reason)}, nil
}
