package promotion

import (
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

// progressRules ask whether the server can catch up in time.
var progressRules = []rule{
	{
		Problem: model.Problem{
			Rule:         model.RuleIndirect,
			RefusalTitle: "SUBJECT is not a direct replica of the primary",
			Meaning: "The server replicates from another replica. A switchover requires a direct replica of the " +
				"primary.",
			Remedy: "Repoint the server to the primary first.",
		},
		check: "candidate replicates directly",
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(s.beginsSwitchover() && x.Fresh() && !x.direct, "%s does not replicate directly from primary %s",
				x.Addr, s.PrimaryAddr)
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicationStopped", Rule: model.RuleStopped,
			RefusalTitle: "Replication is not running on SUBJECT",
			Meaning: "A replication thread of a replica is not running, and reports no error. A switchover requires both " +
				"threads.",
			Remedy: "Start replication on the server, or fix its connection to the primary.",
		},
		check: "candidate replicates directly",
		find: func(s *selection, x *Candidate) *reason.Reason {
			src := x.Channel()
			if !s.beginsSwitchover() || src == nil || src.Runs() {
				return nil
			}
			return reason.Newf("%s is not replicating (IO thread: %s, SQL thread: %s)", x.Addr, assess.OrUnknown(src.IO),
				assess.OrUnknown(src.SQL))
		},
	},
	{
		Problem: model.Problem{
			Rule: "outdated", IsWaivable: true,
			RefusalTitle: "SUBJECT is missing too many transactions",
			Meaning: "The server is missing transactions from the primary and is more than lag.max behind. No other " +
				"replica has these transactions.",
			Remedy: "Start the old primary. If you force a failover instead, the missing transactions will be lost.",
			Effect: "transactions that SERVER has not received are lost, and servers that have them cannot follow it",
		},
		check: "complete data", phase: outdatedness, cost: losesTransactions,
		// This rule refuses, in an automatic failover, a server that received nothing for long while the
		// primary was alive, if no donor has the missing transactions.
		find: func(s *selection, x *Candidate) *reason.Reason {
			isNewFailover := s.Request.Kind == model.KindFailover && !s.Request.Open
			if !isNewFailover || !s.Primary.WasRead() {
				return nil
			}
			if !x.Fresh() || x.foreign() || x.Refused(model.RuleErrant) { // other rules refuse it
				return nil
			}
			held := x.Counted
			if x.donor != nil {
				held = held.With(x.donor.Counted)
			}
			if s.Guarantee(nil).Holds && s.DescribeLacking(x.Server, held) == nil { // it lacks only commits that wait
				return nil
			}
			lacks := held.Missing(s.Primary.Executed).Set().Count()
			missed := time.Duration(min(lacks/FetchRate, 1e6)) * time.Second
			if x.donor == nil {
				missed = max(missed, x.Disconnected())
			}
			return reason.If(lacks > 0 && missed > s.Policy.Lag.Max.D(),
				"%s is missing %s from primary %s and is about %s behind. No other replica can supply the missing data",
				x.Addr, phrase.Count(lacks, "transaction"), s.PrimaryAddr, phrase.Duration(missed))
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicaLagging", Rule: model.RuleLag, IsWaivable: true,
			RefusalTitle: "SUBJECT is lagging too much",
			Meaning: "A replica is lagging by more than lag.max or readers.max_lag. Remora prefers other candidates for " +
				"promotion. If the lag exceeds readers.max_lag, Remora also stops routing reads to the replica.",
			Remedy: "Wait until the server has caught up. If it does not, see docs/on-call/replication.md#a-replica-lags. " +
				"A higher lag.max or " +
				"switchover.max_lag lets writes wait for the server instead.",
			Effect: "writes wait until SERVER has caught up",
		},
		check: "lag", phase: lagging, cost: costsTime,
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !s.refusesLag || x.excessiveCatchUp == 0 || !x.Fresh() {
				return nil
			}
			if !x.lagKnown && !s.Fits(x) { // another rule refuses it for a certain reason
				return nil
			}
			switch limit := s.maxLag(); {
			case s.Request.MayCatchUp && s.CanCatchUp(x):
				return nil
			case !x.lagKnown:
				return reason.Newf("%s has not applied its entire relay log, and its lag is unknown", x.Addr)
			case x.applyTime.IsMeasured && x.applyTime.Longest > limit.D():
				return reason.Newf("%s needs about %s to apply its relay log, which exceeds the limit of %s",
					x.Addr, phrase.Duration(x.applyTime.Longest), limit)
			case x.applyTime.IsStalled() && x.lag > limit.D():
				return reason.Newf("%s, and is lagging by %s, which exceeds the limit of %s", x.applyTime.WhyUnknown, phrase.Duration(x.lag),
					limit)
			case x.applyTime.Longest <= limit.D():
				return reason.Newf("%s must fetch %s from %s, which may take longer than the lag limit of %s",
					x.Addr, phrase.Count(x.fetch, "transaction"), x.donor.Addr, limit)
			default:
				return reason.Newf("%s is lagging by %s, which exceeds the limit of %s", x.Addr, phrase.Duration(x.lag), limit)
			}
		},
	},
}
