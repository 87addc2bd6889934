package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// These functions explain a failover that lacks the acknowledgements of a running old primary.

// missingFollowers returns the returned primaries that the refused failover cannot count on.
func missingFollowers(c *assess.Cluster, no model.Refusal) []*assess.Server {
	if no.Rule != model.RuleTooFewReplicas || !c.IsDead(c.PrimaryAddr) {
		return nil
	}
	return xslices.Filter(c.Others(), func(s *assess.Server) bool { return c.IsReturnedPrimary(s) && !c.AwaitsRejoin(s) })
}

// describePreparation says what Remora is doing so that an old primary can follow; empty if it does
// nothing, or if its last attempt has failed.
func describePreparation(c *assess.Cluster, s *assess.Server) string {
	if c.WhyRevertWouldNotHelp(s) != nil {
		return ""
	}
	if op := c.ActiveRejoin(s.Addr); op != nil && op.Discard && !c.ExtraOf(s).Empty() {
		return fmt.Sprintf("Operation %s is reverting the extra transactions of the old primary %s.", op.ID, s.Addr)
	}
	if c.Policy.Rejoin == policy.RejoinManual {
		return ""
	}
	for _, step := range preparations(c, s) {
		switch {
		case c.LastTry(step).Failed():
			return ""
		case step.Kind == model.SetReadOnly:
			return fmt.Sprintf("Remora is making the old primary %s read-only.", s.Addr)
		case step.Kind == model.SaveErrant:
			return fmt.Sprintf("Remora is saving the extra transactions of the old primary %s, to check whether it may "+
				"revert them.", s.Addr)
		case step.Kind == model.Revert:
			return fmt.Sprintf("Remora is reverting the extra transactions of the old primary %s.", s.Addr)
		}
	}
	return phrase.When(c.HasPendingStatement(s) && c.ExtraOf(s).Empty(), "Remora is checking the old primary %s.", s.Addr)
}

func preparations(c *assess.Cluster, s *assess.Server) []model.Step {
	return xslices.Filter(repair.Repairs(c), func(step model.Step) bool {
		return step.Target == s.Addr && repair.PreparesFollower(c, step)
	})
}

// withPreparation completes the answer if Remora is removing the obstacle itself.
func withPreparation(c *assess.Cluster, w model.Writes, held []model.Refusal) (_ model.Writes, isPreparing bool) {
	first := decision.MainReason(held)
	hasOtherObstacle := slices.ContainsFunc(held, func(no model.Refusal) bool {
		isOfOtherServer := no.Subject != "" && no.Subject != first.Subject && no.Subject != c.PrimaryAddr
		return !isOfOtherServer && no.Rule != model.RuleNoCandidate && no.Rule != model.RuleTooFewReplicas
	})
	for _, s := range missingFollowers(c, first) {
		if words := describePreparation(c, s); words != "" && !hasOtherObstacle {
			w.Cause += fmt.Sprintf(" %s A failover to %s needs that server as a semi-sync replica.", words, first.Subject)
			w.Actions = []advice.Action{advice.Wait.On(s.Addr).Saying("Remora checks the failover again when %s can follow",
				s.Addr)}
			return w, true
		}
	}
	return w, false
}

// describeKeptTransactions returns sentences, each after a space, about why Remora does not revert
// the old primaries that a failover needs.
func describeKeptTransactions(c *assess.Cluster, no model.Refusal) (words string) {
	for _, s := range missingFollowers(c, no) {
		extra := c.ExtraOf(s)
		if extra.Empty() || c.WhyRevertWouldNotHelp(s) != nil {
			continue
		}
		why := repair.DescribeSavedTransactions(c, s, extra)
		if needed := c.WhyLogsAreNeeded(s); needed != nil {
			why = needed.String()
		} else if t := c.LastTry(model.Step{Kind: model.Revert, Target: s.Addr}); t.Failed() {
			why = "the last attempt failed: " + t.Error
		}
		words += " " + phrase.Sentence(fmt.Sprintf("Remora has not reverted the extra transactions of %s: %s", s.Addr, why))
	}
	return words
}

// followerActions proposes how to let the old primaries follow.
func followerActions(c *assess.Cluster, no model.Refusal) (list []advice.Action) {
	for _, s := range missingFollowers(c, no) {
		switch {
		case c.Downtime(s.Addr) != nil && !c.Downtime(s.Addr).IsDrain():
			list = append(list, advice.EndDowntime.On(s.Addr))
		case c.WhyRevertWouldNotHelp(s) != nil:
		case s.Writable():
			list = append(list, advice.SetReadOnly.On(s.Addr).Running("SET GLOBAL read_only=1").
				Saying("do this unless you have promoted it manually"))
		case !c.ExtraOf(s).Empty():
			list = append(list, advice.Revert.On(s.Addr))
		case c.Policy.Rejoin == policy.RejoinManual && c.IsComparable(s) && c.ActiveRejoin(s.Addr) == nil:
			list = append(list, advice.Rejoin.On(s.Addr))
		}
	}
	return list
}
