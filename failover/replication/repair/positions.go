package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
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
		return fmt.Sprintf(". Remora cannot repoint the replica, because it uses `binlog_format=STATEMENT` and cannot apply row "+
			"events from primary %s. Set `binlog_format=ROW` on the replica", c.PrimaryAddr)
	}
	if c.HasLastCopyInRelayLog(s) {
		return fmt.Sprintf(". Remora will not repoint the replica, because its relay log may contain transactions that the primary "+
			"does not have. %s", phrase.Capitalize(guard.AdviseSavingRelayLog(c, s)))
	}
	move := model.Step{Kind: model.Repoint, Target: s.Addr, Source: c.PrimaryAddr}
	if _, no := guard.Check(c, move, guard.Consent{}); no != nil && no.Rule == model.RuleStoppedManually {
		return ". Replication was stopped manually, so Remora will repoint the replica only after you have started it"
	}
	if c.Primary.Fresh() && s.Below(c.Primary).MustApplyFirst() {
		return ". Remora will repoint the replica when it has applied its relay log, which has transactions that are not in the " +
			"binary logs of the primary"
	}
	if c.UsesGTID {
		return ""
	}
	_, why := c.JoinAtAnchor(s)
	return phrase.When(why != nil, ". Remora cannot repoint the replica: %s", why)
}

// Only a server at the anchor of the last recovery can return, because other positions of two
// binary logs cannot be compared.
func rejoinByPosition(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) ([]model.Step,
	*model.Refusal) {
	if r.Discard || r.Clone {
		return nil, model.RefuseServer(s.Addr, "position", "%s does not use GTID positioning, so Remora cannot compare it with "+
			"primary %s. Remora also cannot tell where to start replication after a clone", s.Addr, c.PrimaryAddr).
			Advising("restore a backup of the primary manually, and start replication at the position recorded in the backup")
	}
	step, why := c.JoinAtAnchor(s)
	switch {
	case why != nil:
		return nil, model.RefuseServer(s.Addr, "position", "%s cannot replicate from primary %s: %s", s.Addr, c.PrimaryAddr, why).
			Advising("restore a backup of the primary manually, and start replication at the position recorded in the backup")
	case step.Kind == "":
		step = model.Step{Kind: model.StartReplica, Target: s.Addr, Source: s.Channel().Addr,
			SemiSync: c.ReplicaSemiSync(s), Reason: fmt.Sprintf("%s can resume replication where it stopped", s.Addr)}
	}
	step.Optional = false
	return []model.Step{step}, nil
}
