package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// IsRevertedAutomatically reports whether Remora reverts the extra transactions of an old primary
// without an operator, and has not given up.
func IsRevertedAutomatically(c *assess.Cluster, s *assess.Server, extra gtid.Set) bool {
	return c.Policy.Rejoin != policy.RejoinManual && c.MayBeReverted(s.Addr, extra) &&
		!IsExhausted(c, revertStep(c, s, extra, ""))
}

// autoRevert reverts the extra transactions of an old primary, so that it can rejoin. They are
// heartbeats, or commits that were still waiting for a replica.
func autoRevert(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	extra := c.ExtraOf(s)
	isLeftToOperator := c.Policy.Rejoin == policy.RejoinManual || c.Downtime(s.Addr) != nil
	isInUse := s.IsReplica() || !s.IsFullyReadOnly() || len(c.ReplicasOf(s.Addr)) > 0
	if s.HasOpenRevert() {
		return finishRevert(c, s)
	}
	if isLeftToOperator || isInUse || !c.MayBeReverted(s.Addr, extra) {
		return model.Step{}, false
	}
	if !c.Primary.Fresh() && c.WhyRevertWouldNotHelp(s) != nil {
		return model.Step{}, false
	}
	why := "no client saw that succeed"
	if c.IsHarmless(s.Addr, extra) {
		why = "the revert changes no user data"
	}
	return revertStep(c, s, extra,
		fmt.Sprintf("%s has %s that primary %s does not have (%s); %s", s.Addr, phrase.Count(extra.Count(), "transaction"),
			c.PrimaryAddr, assess.ClipSet(extra), why)), true
}

// finishRevert continues an interrupted revert. An operator or the policy has allowed it before.
func finishRevert(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	if !s.HasOpenRevert() || !s.IsFullyReadOnly() {
		return model.Step{}, false
	}
	step := revertStep(c, s, c.ExtraOf(s), s.Integrity.Message)
	if x := s.Record.Revert; x.IsOpen() {
		step.Until = x.Set
	}
	return step, !step.Until.Empty()
}

// revertStep returns the step that reverts the extra transactions of a server.
func revertStep(c *assess.Cluster, s *assess.Server, extra gtid.Set, why string) model.Step {
	return model.Step{
		Kind: model.Revert, Target: s.Addr, Until: c.Whole(s, extra), Wait: policy.Duration(model.Revert.Info().Limit),
		Reason: why,
	}
}

// DescribeSavedTransactions describes whether the extra transactions of a server are saved.
func DescribeSavedTransactions(c *assess.Cluster, server *assess.Server, set gtid.Set) string {
	s, subject := c.SavingsOf(server.Addr, set), "these transactions are "
	if set.Count() == 1 {
		subject = "this transaction is "
	}
	switch {
	case s.Untried.Empty():
		return subject + s.String()
	case s.HasFiles():
		return fmt.Sprintf("transactions %s are %s; the other transactions are %s", assess.ClipSet(s.Untried), whyUnsaved(c, server), s)
	default:
		return subject + whyUnsaved(c, server)
	}
}

func whyUnsaved(c *assess.Cluster, s *assess.Server) string {
	if !c.Policy.Repair.SaveErrant {
		return "not saved, because repair.save_errant is disabled in the policy"
	}
	step, wanted := saveExtra(c, s)
	if t := c.LastTry(step); wanted && t != nil && t.Error != "" {
		return fmt.Sprintf("not saved: %s", t.Error)
	}
	return "not saved yet"
}

// saveExtra returns the step that saves the extra transactions of a server. Each is saved only
// once.
func saveExtra(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	set := c.SavingsOf(s.Addr, c.ExtraOf(s).Union(c.HiddenExtra(s))).Untried
	if !c.Policy.Repair.SaveErrant || set.Empty() || s.Record.Revert.IsOpen() {
		return model.Step{}, false
	}
	return saveStep(c, s, set), true
}

func saveStep(c *assess.Cluster, s *assess.Server, set gtid.Set) model.Step {
	return model.Step{
		Kind: model.SaveErrant, Target: s.Addr, Until: c.Whole(s, set),
		Wait: policy.Duration(model.SaveErrant.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s does not have: %s", s.Addr, phrase.Count(set.Count(), "transaction"),
			c.PrimaryAddr, assess.ClipSet(set)),
	}
}
