package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// slowFailover finds that the lag of the best candidate exceeds max_failover_time.
func slowFailover(c *assess.Cluster) []hit {
	hasWriter := c.Intent == nil && c.Primary.Fresh() && c.Site.State.MayWrite()
	isBehind := func(s *assess.Server) bool { return s.ApplyTime().BehindFor > 0 }
	if !hasWriter || !slices.ContainsFunc(c.Others(), isBehind) {
		return nil
	}
	ch := promotion.Choose(c, promotion.Criteria{Kind: model.KindFailover})
	if !ch.Ok() {
		return nil
	}
	outage, slowest := ch.Outage(), ch.Slowest().Server
	if max(outage.Expected, slowest.ApplyTime().StalledFor) <= c.Policy.MaxFailoverTime {
		return nil
	}
	why := whyLagging(c, slowest)
	return []hit{hitf(slowest.Addr, "%s (max_failover_time is %s)%s", outage.Message, c.Policy.MaxFailoverTime,
		phrase.When(why != nil, ". %s", strings.TrimSuffix(why.String(), ".")))}
}

// unrestoredSyncing finds the servers on which Remora cannot undo its own change.
func unrestoredSyncing(c *assess.Cluster) []hit {
	return each(c.Servers, func(s *assess.Server) (string, bool) {
		if !s.IsRelaxed() {
			return "", false
		}
		t := c.LastTry(model.Step{Kind: model.RestoreSyncing, Target: s.Addr})
		if !t.Failed() {
			return "", false
		}
		return fmt.Sprintf("Remora has relaxed the syncing on %s so that it catches up, and cannot restore it: %s", s.Addr,
			t.Error), true
	})
}

// whyLagging returns sentences about what slows the applier of a replica; nil if nothing is known.
func whyLagging(c *assess.Cluster, s *assess.Server) *reason.Reason {
	var sentences []string
	if t := s.ApplyTime(); t.IsMeasured && t.ApplyRate >= 1 {
		sentences = append(sentences, fmt.Sprintf("It applies %.0f transactions a second, and receives %.0f.", t.ApplyRate,
			t.ReceiveRate))
	}
	if n := decision.TooFewAppliers(c, s); n > 0 {
		sentences = append(sentences, fmt.Sprintf("It has only %s.", phrase.Count(n, "applier thread")))
	}
	if why := c.BlockageOf(s.Addr).DescribeApplier(); why != nil {
		sentences = append(sentences, why.String())
	}
	return reason.If(len(sentences) > 0, "%s", strings.Join(sentences, " "))
}

// reduceLag proposes what to do about the known reason for the lag of a replica.
func reduceLag(c *assess.Cluster, h hit) []advice.Action {
	switch s, b := c.Server(h.server), c.BlockageOf(h.server); {
	case len(lockActions(b)) > 0:
		return lockActions(b)
	case b != nil && b.IsLocked:
		return []advice.Action{findLock(s.Addr)}
	case s.SilentFor() != nil:
		return []advice.Action{repairConnection(c, s, s.Channel())}
	case decision.CanAddAppliers(c, s):
		return []advice.Action{advice.AddAppliers.On(s.Addr)}
	}
	return []advice.Action{read(lagPage, h.server).Saying("if the lag does not fall, look for its cause")}
}
