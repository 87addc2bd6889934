package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// PromotionCheck is a question that a dry run answers about a candidate.
type PromotionCheck struct {
	Name string
	met  func(s *selection, x *Candidate) string // the answer if no rule forbids the promotion
}

// PromotionChecks are the questions of a dry run, in the order of its output.
var PromotionChecks = []PromotionCheck{
	{"candidate reachable", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s was last seen %s", x.Addr, s.Ago(x.ReadAt))
	}},
	{"candidate replicates directly", func(s *selection, x *Candidate) string {
		return fmt.Sprintf("%s replicates from %s, and both threads are running", x.Addr, s.PrimaryAddr)
	}},
	{"lag", func(s *selection, x *Candidate) string {
		if x.applyTime.IsMeasured {
			return fmt.Sprintf("%s needs about %s to apply its relay log; writes are paused when that is at most %s",
				x.Addr, phrase.Duration(x.applyTime.Longest), s.Policy.Switchover.MaxLag)
		}
		if !x.lagKnown {
			return fmt.Sprintf("%s does not report its lag", x.Addr)
		}
		return fmt.Sprintf("%s is lagging by %s (limit: %s)", x.Addr, phrase.Duration(x.lag), s.Policy.Switchover.MaxLag)
	}},
	{"GTID", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s received all transactions up to %s", x.Addr, x.Progress())
	}},
	{"binary log", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s writes all replicated transactions to its binary log (binlog_format=%s)", x.Addr, x.BinlogFormat)
	}},
	{"version", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s runs %s, and at least half of the other replicas can replicate from that version", x.Addr, x.Version)
	}},
	{"complete data", func(s *selection, x *Candidate) string {
		if why := s.WhyTablesAreUnknown(x.Server); why != nil {
			return "Remora could not compare the names of the tables: " + why.String()
		}
		return fmt.Sprintf("%s has all data from %s or can still catch up", x.Addr, s.PrimaryAddr)
	}},
	{"no errant transactions", func(s *selection, x *Candidate) string {
		if !x.Errant.Empty() {
			return fmt.Sprintf("%s has errant transactions, but they do not prevent its promotion", x.Addr)
		}
		return fmt.Sprintf("%s has no errant transactions relative to primary %s", x.Addr, s.PrimaryAddr)
	}},
	{"promotion rule", func(_ *selection, x *Candidate) string {
		return fmt.Sprintf("%s has promotion rule %s", x.Addr, x.rule.Promotion)
	}},
	{"data center", func(s *selection, x *Candidate) string {
		if x.resort > 0 {
			return fmt.Sprintf("%s is in a different data center or region than %s; the policy allows this as a last resort",
				x.Addr, s.PrimaryAddr)
		}
		return fmt.Sprintf("%s is in a data center and region where the policy allows a primary", x.Addr)
	}},
	{"writes", func(s *selection, x *Candidate) string {
		if s.RecentTest(x.Addr) == nil {
			return fmt.Sprintf("Remora has not run a login test on %s, but has seen nothing that would block writes", x.Addr)
		}
		return fmt.Sprintf("Remora can log in to %s, and has seen nothing that would block writes", x.Addr)
	}},
	{"wait count", func(s *selection, x *Candidate) string {
		if s.Policy.Durability != policy.SemiSync {
			return "the policy uses asynchronous replication, so commits do not wait for acknowledgements"
		}
		if s.MayRunAlone(x.Server) {
			return fmt.Sprintf("%s will wait for up to %s, or work alone", x.Addr,
				phrase.Count(s.WaitCount(x.Server), "acknowledgement"))
		}
		return fmt.Sprintf("%s will wait for %s", x.Addr, phrase.Count(s.WaitCount(x.Server), "acknowledgement"))
	}},
}

// Checks answers the questions for the chosen candidate. If no candidate is fit, it answers them
// for the requested one or for the first one.
func (s *selection) Checks(ch *Choice) []assess.Precondition {
	x := ch.Best
	for _, o := range s.All {
		if x == nil && (s.Request.Target == "" || s.Request.Target == o.Addr) {
			x = o
		}
	}
	if x == nil {
		return []assess.Precondition{assess.FailedCheck("candidate reachable", ch.Refusals[0])}
	}
	var list []assess.Precondition
	for _, q := range PromotionChecks {
		failed := false
		for _, r := range x.Refusals {
			if CheckOf(r.Rule) == q.Name {
				list, failed = append(list, assess.FailedCheck(q.Name, r)), true
			}
		}
		if !failed {
			list = append(list, assess.MetCheck(q.Name, q.met(s, x)))
		}
	}
	return list
}

// CheckOf names the check that a promotion rule belongs to.
func CheckOf(code string) string { return ruleOf(code).check }
