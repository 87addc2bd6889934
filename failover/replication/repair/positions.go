package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// Without GTID, Remora cannot compare, revert or clone. It moves a replica only at the anchor of
// the last recovery.

func repointByPosition(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	wanted := c.Policy.Rejoin != policy.RejoinManual
	if s.IsReplica() {
		wanted = c.Policy.Repair.WrongSource
	}
	if !wanted || !c.Primary.Fresh() || c.Downtime(s.Addr) != nil {
		return model.Step{}, false
	}
	step, _ := c.JoinAtAnchor(s)
	return step, step.Kind != ""
}

// WrongSourceReason completes a finding with the reason why Remora does not move a replica.
func WrongSourceReason(c *assess.Cluster, s *assess.Server) string {
	if c.Primary.Fresh() && s.Below(c.Primary).RefusesRows() {
		return say.RepointNeedsRows(c.PrimaryAddr)
	}
	if c.HasLastCopyInRelayLog(s) {
		return say.RepointKeepsRelayLog(phrase.Capitalize(guard.AdviseSavingRelayLog(c, s)))
	}
	move := model.Step{Kind: model.Repoint, Target: s.Addr, Source: c.PrimaryAddr}
	if _, no := guard.Check(c, move, guard.Consent{}); no != nil && no.Rule == model.RuleStoppedManually {
		return say.RepointAwaitsStart
	}
	if c.Primary.Fresh() && s.Below(c.Primary).MustApplyFirst() {
		return say.RepointAwaitsApplier
	}
	if c.UsesGTID {
		return ""
	}
	_, why := c.JoinAtAnchor(s)
	return say.RepointImpossible.When(why != nil, why)
}

// Only a server at the anchor of the last recovery can return, because other positions of two
// binary logs cannot be compared.
func rejoinByPosition(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) ([]model.Step,
	*model.Refusal) {
	if r.Discard || r.Clone {
		return nil, refuse.RejoinWithoutGTID(s.Addr, c.PrimaryAddr)
	}
	step, why := c.JoinAtAnchor(s)
	switch {
	case why != nil:
		return nil, refuse.RejoinWithoutPosition(s.Addr, c.PrimaryAddr, why)
	case step.Kind == "":
		step = model.Step{Kind: model.StartReplica, Target: s.Addr, Source: s.Channel().Addr,
			SemiSync: c.ReplicaSemiSync(s), Reason: say.ResumesInPlace(s.Addr)}
	}
	step.Optional = false
	return []model.Step{step}, nil
}
