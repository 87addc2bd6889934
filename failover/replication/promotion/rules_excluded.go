package promotion

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
)

// excludedRules ask whether a person has set the server up for another purpose.
var excludedRules = []rule{
	{
		Problem: model.Problem{
			Rule: "must_not", IsWaivable: true,
			RefusalTitle: "The policy forbids promoting SUBJECT",
			Meaning:      "A rule in policy.servers, or one from `remora server promotion`, forbids the promotion.",
			Remedy:       "Change the server's promotion rule in `policy.servers`, or with `remora server promotion`.",
		},
		check: "promotion rule", cost: breaksPolicy,
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return reason.If(x.rule.Promotion == policy.MustNot, "%s has promotion rule must_not", x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleDowntime, IsWaivable: true,
			RefusalTitle: "SUBJECT is in downtime",
			Meaning:      "The server is in downtime, so Remora does not promote it.",
			Remedy:       "Run `remora server undrain --downtime-only CLUSTER SERVER`.",
			Command:      "remora server undrain --downtime-only CLUSTER SERVER",
			Effect:       "SERVER takes all writes, and the other servers replicate them, and the downtime continues",
		},
		check: "promotion rule", cost: breaksPolicy,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return s.DescribeDowntime(x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicaFiltered", Rule: model.RuleFilters, IsWaivable: true,
			RefusalTitle: "SUBJECT has replication filters",
			Meaning: "A replica's filters can exclude data that the primary has. Remora does not route reads to this " +
				"replica, and promotes it only in a forced recovery. If this replica is the only one that received a " +
				"transaction, either Remora refuses the failover or the transaction is lost.",
			Remedy: "If the filters are intentional, add a rule with `ignore: true` for the replica to policy.servers, " +
				"and disable semi-sync on it. Otherwise, remove them, and clone the replica while the primary is running.",
			Effect: "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error",
		},
		check: "binary log", cost: losesRows,
		find: func(_ *selection, x *Candidate) *reason.Reason {
			src := x.Channel()
			if src == nil || src.Filters == "" {
				return nil
			}
			return reason.Newf("%s may be missing data, because it has replication filters%s", x.Addr, phrase.Colon(src.Filters))
		},
	},
	{
		Problem: model.Problem{
			Finding: "BinlogFiltered", Check: "binlog_filters", Rule: model.RuleBinlogFilters, IsWaivable: true,
			RefusalTitle: "SUBJECT has binary log filters",
			Meaning:      "A server excludes databases from its binary log with binlog_do_db or binlog_ignore_db.",
			Why: "Its replicas receive no changes of those databases. So Remora does not promote such a replica, and a " +
				"failover from such a primary loses these changes.",
			Remedy: "Remove binlog_do_db and binlog_ignore_db from the server's option file, and restart the server.",
			Effect: "the other servers receive no more changes of the filtered databases",
		},
		check: "binary log", cost: losesRows,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return s.DescribeBinlogFilters(x.Server)
		},
	},
	{
		Problem: model.Problem{
			Rule: "delayed", IsWaivable: true,
			RefusalTitle: "SUBJECT is a delayed replica",
			Meaning:      "The server is configured with a replication delay.",
			Remedy:       "Remove the replication delay.",
			Effect:       "SERVER applies its whole relay log, so its delayed data are gone",
		},
		check: "promotion rule", cost: undoesSetting,
		find: func(_ *selection, x *Candidate) *reason.Reason {
			if !x.IsDelayed() {
				return nil
			}
			return reason.Newf("%s is configured with a replication delay of %s", x.Addr, x.Channel().Delay)
		},
	},
}
