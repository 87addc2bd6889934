package decision

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Applying returns the server whose running applier a stage waits for; nil if there is none.
func Applying(c *assess.Cluster, stage model.Stage) *assess.Server {
	for _, step := range stage {
		s := c.Server(step.Target)
		hasFailed := func(t model.Attempt) bool { return t.AppliesTo(step) && !t.IsTimeout }
		waitsForApplier := (step.Kind == model.ApplyRelayLog || step.Kind == model.CatchUp) && !step.OnlyWaits
		if !waitsForApplier || slices.ContainsFunc(c.Attempts.Failing(), hasFailed) {
			continue
		}
		applierRuns := s.Fresh() && s.Channel() != nil && s.Channel().SQL == topology.ThreadYes
		if applierRuns && s.Unapplied() > 0 {
			return s
		}
	}
	return nil
}

// ProgressOf returns how much of its relay log a server has applied during the open recovery.
func ProgressOf(c *assess.Cluster, s *assess.Server) *advice.Progress {
	p := advice.Progress{Total: max(c.FirstSeen.Backlog[s.Addr], s.Unapplied())}
	p.Done = p.Total - s.Unapplied()
	if t := s.ApplyTime(); t.IsMeasured {
		p.Left = topology.Duration(t.Usual.Truncate(time.Second) + time.Second)
	}
	return &p
}

// describeApplying describes how far a server has applied its relay log during the open recovery.
func describeApplying(c *assess.Cluster, s *assess.Server) string {
	p := ProgressOf(c, s)
	why := c.BlockageOf(s.Addr).DescribeApplier()
	return fmt.Sprintf("%s is applying its relay log: %d of %s done%s%s", s.Addr, p.Done, phrase.Plural(p.Total, "transaction is",
		"transactions are"), phrase.When(p.Left > 0, ", about %s left", phrase.Duration(p.Left.D())),
		phrase.When(why != nil, ". %s", strings.TrimSuffix(why.String(), ".")))
}

// TooFewAppliers returns the number of applier threads if more of them could help; otherwise 0.
func TooFewAppliers(c *assess.Cluster, s *assess.Server) int {
	t, b := c.LastTest(s.Addr), c.BlockageOf(s.Addr)
	hasOtherCause := !s.ApplyTime().IsMeasured || (b != nil && (b.IsLocked || b.LacksPrimaryKey))
	if t == nil || hasOtherCause || t.Preflight.Appliers >= model.AdvisedAppliers {
		return 0
	}
	return t.Preflight.Appliers
}

// CanAddAppliers reports whether the doctor's fix could help, and the guard would allow it.
func CanAddAppliers(c *assess.Cluster, s *assess.Server) bool {
	if TooFewAppliers(c, s) == 0 {
		return false
	}
	_, no := guard.Check(c, model.Step{Kind: model.ConfigureApplier, Target: s.Addr}, guard.Consent{})
	return no == nil
}

// remedyForLag describes in a clause how a replica that makes progress can become faster.
func remedyForLag(c *assess.Cluster, s *assess.Server) string {
	const otherwise = "try again when clients write less"
	if b := c.BlockageOf(s.Addr); b != nil && b.LacksPrimaryKey {
		return fmt.Sprintf("add a primary key to table %s, or %s", b.Table, otherwise)
	}
	if CanAddAppliers(c, s) {
		return fmt.Sprintf("give it more applier threads with `remora doctor %s --fix`, or %s", c.Snapshot.Cluster, otherwise)
	}
	return otherwise
}
