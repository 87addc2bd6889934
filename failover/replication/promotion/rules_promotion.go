package promotion

import (
	"github.com/remora-ha/remora/failover/model"
)

// PromotionRules contains every reason why a server cannot become primary. Decisions and dry
// runs use it. Refusals are listed in this order.
var PromotionRules = []promotionRule{
	{
		Rule: Rule{
			Name: model.RuleStale, Title: "Remora cannot read SUBJECT",
		},
		Check: "candidate reachable", find: unread,
	},
	{
		Rule: Rule{
			Name: model.RuleMember, Title: "SUBJECT is a Group Replication or Galera member",
		},
		Check: "candidate replicates directly", find: groupMember,
	},
	{
		Rule: Rule{
			Name: model.RuleFlavor, Overridable: true, Title: "SUBJECT runs a different database product",
		},
		Check: "version", find: otherFlavor,
	},
	{
		Rule: Rule{
			Name: model.RuleBusy, Title: "SUBJECT is in use by an operation",
		},
		Check: "candidate replicates directly", find: beingRejoined,
	},
	{
		Rule: Rule{
			Name: model.RuleNoReplica, Title: "SUBJECT does not replicate from the primary",
		},
		Check: "candidate replicates directly", find: notReplicating, remedy: rejoinFirst,
	},
	{
		Rule: Rule{
			Name: model.RuleGTID, Title: "SUBJECT does not use GTID positioning",
		},
		Check: "GTID", find: withoutGTID,
	},
	{
		Rule: Rule{
			Name: model.RulePosition, Title: "Without GTIDs, Remora cannot compare SUBJECT with the other replicas",
		},
		Check: "GTID", find: incomparable,
	},
	{
		Rule: Rule{
			Name: model.RuleLogBin, Title: "SUBJECT does not log the transactions that it applies",
		},
		Check: "binary log", find: withoutLog,
	},
	{
		Rule: Rule{
			Name: "channels", Overridable: true, Title: "SUBJECT replicates from several sources",
		},
		Check: "candidate replicates directly", find: severalSources,
	},
	{
		Rule: Rule{
			Name: model.RuleSQLError, Title: "An error stopped the SQL thread on SUBJECT",
		},
		Check: "candidate replicates directly", find: cannotApply,
	},
	{
		Rule: Rule{
			Name: model.RuleStoppedManually, Overridable: true, Title: "The SQL thread on SUBJECT was stopped manually",
		},
		Check: "candidate replicates directly", find: applierHeld,
	},
	{
		Rule: Rule{
			Name: "must_not", Overridable: true, Title: "The policy forbids promoting SUBJECT",
		},
		Check: "promotion rule", find: mustNot,
	},
	{
		Rule: Rule{
			Name: model.RuleDowntime, Overridable: true, Title: "SUBJECT is in downtime",
			Command: "remora server undrain --downtime-only CLUSTER SERVER",
		},
		Check: "promotion rule", find: inDowntime,
	},
	{
		Rule: Rule{
			Name: model.RuleFilters, Overridable: true, Title: "SUBJECT has replication filters",
		},
		Check: "binary log", find: filtered,
	},
	{
		Rule: Rule{
			Name: model.RuleBinlogFilters, Overridable: true, Title: "SUBJECT has binary log filters",
		},
		Check: "binary log", find: logFiltered,
	},
	{
		Rule: Rule{
			Name: "delayed", Overridable: true, Title: "SUBJECT is a delayed replica",
		},
		Check: "promotion rule", find: delayedOnPurpose,
	},
	{
		Rule: Rule{
			Name: model.RuleErrant, Overridable: true, Title: "SUBJECT has errant transactions",
			Command: "remora server rejoin CLUSTER SERVER --discard --dry-run",
		},
		Check: "no errant transactions", find: hasErrant, remedy: nameErrant,
	},
	{
		Rule: Rule{
			Name: model.RuleClone, Title: "The clone to SUBJECT has not finished",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		Check: "complete data", find: cloneUnfinished,
	},
	{
		Rule: Rule{
			Name: "incomplete", Overridable: true, Title: "SUBJECT may be missing rows",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		Check: "complete data", find: mayLackRows,
	},
	{
		Rule: Rule{
			Name: model.RuleForgotten, Title: "SUBJECT has lost part of its GTID history",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		Check: "complete data", find: hasForgotten,
	},
	{
		Rule: Rule{
			Name: model.RuleServerID, Title: "SUBJECT has the same server_id as another server",
		},
		Check: "complete data", find: sharesServerID,
	},
	{
		Rule: Rule{
			Name: "empty", Overridable: true, Title: "SUBJECT has received no transactions from the primary",
		},
		Check: "complete data", find: receivedNothing,
	},
	{
		Rule: Rule{
			Name: model.RulePurged, Title: "SUBJECT needs binary logs that were purged",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		Check: "complete data", find: lacksPurged,
	},
	{
		Rule: Rule{
			Name: "data_center", Overridable: true, Title: "SUBJECT is in another data center",
		},
		Check: "data center", find: inOtherDataCenter,
	},
	{
		Rule: Rule{
			Name: "region", Overridable: true, Title: "SUBJECT is in another region",
		},
		Check: "data center", find: inOtherRegion,
	},
	{
		Rule: Rule{
			Name: model.RuleVersion, Overridable: true, Title: "SUBJECT runs a newer version than most replicas",
		},
		Check: "version", find: tooNew,
	},
	{
		Rule: Rule{
			Name: "binlog_format", Overridable: true, Title: "Most replicas cannot replicate from SUBJECT because of binlog_format",
		},
		Check: "binary log", find: logsRows,
	},
	{
		Rule: Rule{
			Name: model.RuleTooFewReplicas, Overridable: true, Title: "SUBJECT would have too few semi-sync replicas",
		},
		Check: "wait count", find: tooFewAcknowledge, remedy: remedyForFollowers,
	},
	{
		Rule: Rule{
			Name: "semi_sync_plugin", Overridable: true, Title: "SUBJECT does not have the semi-sync plugin",
			Command: "remora doctor CLUSTER",
		},
		Check: "wait count", find: withoutPlugin,
	},
	{
		Rule: Rule{
			Name: model.RuleSilentProxy, Title: "A silent proxy may not notice the promotion of SUBJECT",
		},
		Check: "promotion rule", find: cannotFenceSilentProxy,
	},
	{
		Rule: Rule{
			Name: model.RuleIndirect, Title: "SUBJECT is not a direct replica of the primary",
		},
		Check: "candidate replicates directly", find: indirect,
	},
	{
		Rule: Rule{
			Name: model.RuleStopped, Title: "Replication is not running on SUBJECT",
		},
		Check: "candidate replicates directly", find: replicationStopped,
	},
	{
		Rule: Rule{
			Name: "outdated", Overridable: true, Title: "SUBJECT is missing too many transactions",
		},
		Check: "complete data", phase: outdatedness, find: outdated,
	},
	{
		Rule: Rule{
			Name: model.RuleLag, Overridable: true, Title: "SUBJECT is lagging too much",
		},
		Check: "lag", phase: lagging, find: lagsTooMuch,
	},
	{
		Rule: Rule{
			Name: "log_in", Title: "Remora cannot log in to SUBJECT",
		},
		Check: "writes", phase: usability, find: failsPreflight, remedy: fixLogIn,
	},
	{
		Rule: Rule{
			Name: "promotion", Overridable: true, Title: "The promotion of SUBJECT failed",
		},
		Check: "writes", phase: usability, find: promotionFailed,
	},
	{
		Rule: Rule{
			Name: "replication_account", Overridable: true, Title: "The replication user cannot log in to SUBJECT",
		},
		Check: "writes", phase: usability, find: refusesReplication,
	},
	{
		Rule: Rule{
			Name: "users", Overridable: true, Title: "An application user cannot log in to SUBJECT",
		},
		Check: "writes", phase: usability, find: refusesUsers,
	},
	{
		Rule: Rule{
			Name: model.RuleWrites, Overridable: true, Title: "SUBJECT would block writes",
		},
		Check: "writes", phase: usability, find: refusesApplications,
	},
}
