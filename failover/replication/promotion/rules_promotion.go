package promotion

import (
	"github.com/remora-ha/remora/failover/model"
)

// PromotionRules contains every reason why a server cannot become primary. Decisions and dry
// runs use it. Refusals are listed in this order.
var PromotionRules = []promotionRule{
	{Name: model.RuleStale, Check: "candidate reachable", find: unread},
	{Name: model.RuleMember, Check: "candidate replicates directly", find: groupMember},
	{Name: model.RuleFlavor, Check: "version", find: otherFlavor},
	{Name: model.RuleBusy, Check: "candidate replicates directly", find: beingRejoined},
	{Name: model.RuleNoReplica, Check: "candidate replicates directly", find: notReplicating, remedy: rejoinFirst},
	{Name: model.RuleGTID, Check: "GTID", find: withoutGTID},
	{Name: model.RulePosition, Check: "GTID", find: incomparable},
	{Name: model.RuleLogBin, Check: "binary log", find: withoutLog},
	{Name: "channels", Check: "candidate replicates directly", find: severalSources},
	{Name: model.RuleSQLError, Check: "candidate replicates directly", find: cannotApply},
	{Name: model.RuleStoppedManually, Check: "candidate replicates directly", find: applierHeld},
	{Name: "must_not", Check: "promotion rule", find: mustNot},
	{Name: model.RuleDowntime, Check: "promotion rule", find: inDowntime},
	{Name: model.RuleFilters, Check: "binary log", find: filtered},
	{Name: model.RuleBinlogFilters, Check: "binary log", find: logFiltered},
	{Name: "delayed", Check: "promotion rule", find: delayedOnPurpose},
	{Name: model.RuleErrant, Check: "no errant transactions", find: hasErrant, remedy: nameErrant},
	{Name: model.RuleClone, Check: "complete data", find: cloneUnfinished},
	{Name: "incomplete", Check: "complete data", find: mayLackRows},
	{Name: model.RuleDoubted, Check: "complete data", find: isDoubted},
	{Name: model.RuleForgotten, Check: "complete data", find: hasForgotten},
	{Name: model.RuleServerID, Check: "complete data", find: sharesServerID},
	{Name: "empty", Check: "complete data", find: receivedNothing},
	{Name: model.RulePurged, Check: "complete data", find: lacksPurged},
	{Name: "data_center", Check: "data center", find: inOtherDataCenter},
	{Name: "region", Check: "data center", find: inOtherRegion},
	{Name: model.RuleVersion, Check: "version", find: tooNew},
	{Name: "binlog_format", Check: "binary log", find: logsRows},
	{Name: model.RuleTooFewReplicas, Check: "wait count", find: tooFewAcknowledge, remedy: remedyForFollowers},
	{Name: "semi_sync_plugin", Check: "wait count", find: withoutPlugin},
	{Name: model.RuleSilentProxy, Check: "promotion rule", find: cannotFenceSilentProxy},
	{Name: model.RuleIndirect, Check: "candidate replicates directly", find: indirect},
	{Name: model.RuleStopped, Check: "candidate replicates directly", find: replicationStopped},
	{Name: "outdated", Check: "complete data", phase: outdatedness, find: outdated},
	{Name: model.RuleLag, Check: "lag", phase: lagging, find: lagsTooMuch},
	{Name: "log_in", Check: "writes", phase: usability, find: failsPreflight, remedy: fixLogIn},
	{Name: "promotion", Check: "writes", phase: usability, find: promotionFailed},
	{Name: "replication_account", Check: "writes", phase: usability, find: refusesReplication},
	{Name: "users", Check: "writes", phase: usability, find: refusesUsers},
	{Name: model.RuleWrites, Check: "writes", phase: usability, find: refusesApplications},
}
