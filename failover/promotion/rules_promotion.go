package promotion

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/catalogue"
)

// PromotionRules contains every reason why an instance cannot become primary. Decisions and dry
// runs use it. Refusals are listed in this order.
var PromotionRules = []promotionRule{
	{
		Rule: Rule{
			Name: failover.RuleStale, Title: "Remora cannot read SUBJECT",
			Meaning: "Remora cannot read the current status of the instance.",
			Remedy:  "if the server is down, start it read-only. Otherwise, make sure that the sidecars can connect to it",
		},
		Check: "candidate reachable", find: unread,
	},
	{
		Rule: Rule{
			Name: failover.RuleMember, Title: "SUBJECT is a Group Replication or Galera member",
			Meaning: "The server belongs to a Group Replication or Galera cluster, which handles its own failover.",
			Remedy:  "configure the group as a cluster of its own",
		},
		Check: "candidate replicates directly", find: managedElsewhere,
	},
	{
		Rule: Rule{
			Name: failover.RuleFlavor, Overridable: true, Title: "SUBJECT runs a different database product",
			Meaning: "The server runs MariaDB in a MySQL cluster, or MySQL in a MariaDB cluster. The other servers would not " +
				"be able to replicate from it.",
			Remedy: "promote another instance",
		},
		Check: "version", find: otherFlavor,
	},
	{
		Rule: Rule{
			Name: failover.RuleBusy, Title: "SUBJECT is being rejoined",
			Meaning: "Remora is rejoining the instance to the cluster.",
			Remedy:  catalogue.Rejoin.Remedy,
		},
		Check: "candidate replicates directly", find: beingRejoined,
	},
	{
		Rule: Rule{
			Name: failover.RuleNoReplica, Title: "SUBJECT does not replicate from the primary",
			Meaning: "The instance does not replicate from the primary.",
			Remedy:  "configure the instance as a replica of the primary, even if the primary is dead",
		},
		Check: "candidate replicates directly", find: notReplicating, remedy: rejoinFirst,
	},
	{
		Rule: Rule{
			Name: failover.RuleGTID, Title: "SUBJECT does not use GTID positioning",
			Meaning: "The instance does not use GTID positioning, but the cluster does.",
			Remedy:  catalogue.GTIDPositioning.Remedy,
		},
		Check: "GTID", find: withoutGTID,
	},
	{
		Rule: Rule{
			Name: failover.RulePosition, Title: "Without GTIDs, Remora cannot compare SUBJECT with the other replicas",
			Meaning: "The cluster does not use GTID, and the instance's binary log position cannot be compared with those of " +
				"the other replicas.",
			Remedy: "make the instance replicate directly from the primary, or enable GTID positioning in the cluster",
		},
		Check: "GTID", find: incomparable,
	},
	{
		Rule: Rule{
			Name: failover.RuleLogBin, Title: "SUBJECT does not log the transactions that it applies",
			Meaning: "The server does not write replicated transactions to its binary log, so other servers would not be able " +
				"to replicate from it.",
			Remedy: catalogue.BinaryLog.Remedy,
		},
		Check: "binary log", find: withoutLog,
	},
	{
		Rule: Rule{
			Name: "channels", Overridable: true, Title: "SUBJECT replicates from several sources",
			Meaning: "The instance replicates from several sources. A promotion would remove all of its replication channels.",
			Remedy:  "remove all replication channels except the one from the primary",
		},
		Check: "candidate replicates directly", find: severalSources,
	},
	{
		Rule: Rule{
			Name: failover.RuleSQLError, Title: "An error stopped the SQL thread on SUBJECT",
			Meaning: "An error stopped replication, so the instance cannot apply its relay log.",
			Remedy:  catalogue.BrokenReplication.Remedy,
		},
		Check: "candidate replicates directly", find: cannotApply,
	},
	{
		Rule: Rule{
			Name: failover.RuleStoppedManually, Overridable: true, Title: "The SQL thread on SUBJECT was stopped manually",
			Meaning: "A person has stopped the SQL thread, or has told it where to stop. The replica may have data that " +
				"the next transaction deletes, so Remora does not start the thread.",
			Remedy: "start the SQL thread, or choose the instance with --to",
		},
		Check: "candidate replicates directly", find: applierHeld,
	},
	{
		Rule: Rule{
			Name: "must_not", Overridable: true, Title: "The policy forbids promoting SUBJECT",
			Meaning: "A rule in policy.servers forbids the promotion.",
			Remedy:  "change the server's promotion rule in `policy.servers`",
		},
		Check: "promotion rule", find: mustNot,
	},
	{
		Rule: Rule{
			Name: failover.RuleDowntime, Overridable: true, Title: "SUBJECT is in downtime",
			Command: "remora downtime end CLUSTER INSTANCE",
			Meaning: "The instance is in downtime, so Remora does not promote it. If the primary is in downtime, Remora does " +
				"not fail over automatically.",
			Remedy: "run `remora downtime end CLUSTER INSTANCE`",
		},
		Check: "promotion rule", find: inDowntime,
	},
	{
		Rule: Rule{
			Name: failover.RuleFilters, Overridable: true, Title: "SUBJECT has replication filters",
			Meaning: "The instance has replication filters and may be missing data.",
			Remedy:  "remove the replication filters, and rebuild the instance from a backup of the primary",
		},
		Check: "binary log", find: filtered,
	},
	{
		Rule: Rule{
			Name: failover.RuleBinlogFilters, Overridable: true, Title: "SUBJECT has binary log filters",
			Meaning: "The server uses binlog_do_db or binlog_ignore_db to exclude some databases from its binary log. " +
				"Its replicas would not receive changes to those databases.",
			Remedy: catalogue.BinlogFilters.Remedy,
		},
		Check: "binary log", find: logFiltered,
	},
	{
		Rule: Rule{
			Name: "delayed", Overridable: true, Title: "SUBJECT is a delayed replica",
			Meaning: "The instance is configured with a replication delay.",
			Remedy:  "remove the replication delay",
		},
		Check: "promotion rule", find: delayedOnPurpose,
	},
	{
		Rule: Rule{
			Name: failover.RuleErrant, Overridable: true, Title: "SUBJECT has errant transactions",
			Command: "remora rejoin CLUSTER INSTANCE --discard --dry-run",
			Meaning: "The instance has transactions that the primary did not write. It is never promoted " +
				"unless you name it with --to.",
			Remedy: "run `remora rejoin CLUSTER INSTANCE --discard --dry-run` to see whether the transactions can be " +
				"reverted. If they cannot, use --clone to replace all data",
		},
		Check: "no errant transactions", find: hasErrant, remedy: nameErrant,
	},
	{
		Rule: Rule{
			Name: failover.RuleClone, Title: "The clone to SUBJECT has not finished",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "A clone to this instance did not finish, so its data is incomplete.",
			Remedy:  "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: cloneUnfinished,
	},
	{
		Rule: Rule{
			Name: "incomplete", Overridable: true, Title: "SUBJECT may be missing rows",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "The instance may be missing rows that the primary has, even though its GTID set looks complete.",
			Remedy:  "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: mayLackRows,
	},
	{
		Rule: Rule{
			Name: failover.RuleForgotten, Title: "SUBJECT has lost part of its GTID history",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "Some transactions that the instance applied are missing from its GTID set. The instance's data may have " +
				"been deleted.",
			Remedy: "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: hasForgotten,
	},
	{
		Rule: Rule{
			Name: failover.RuleServerID, Title: "SUBJECT has the same server_id as another server",
			Meaning: "The instance has the same server_id as the primary or another replica, so it cannot replicate correctly.",
			Remedy:  catalogue.ServerID.Remedy,
		},
		Check: "complete data", find: sharesServerID,
	},
	{
		Rule: Rule{
			Name: "empty", Overridable: true, Title: "SUBJECT has received no transactions from the primary",
			Meaning: "The instance has not received any transactions from the primary.",
			Remedy:  "wait until the instance has caught up, or replace its data by rejoining it with --clone",
		},
		Check: "complete data", find: receivedNothing,
	},
	{
		Rule: Rule{
			Name: failover.RulePurged, Title: "SUBJECT needs binary logs that were purged",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "The instance is missing transactions that the primary has purged from its binary logs or has " +
				"never logged, so it cannot catch up.",
			Remedy: "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: lacksPurged,
	},
	{
		Rule: Rule{
			Name: "data_center", Overridable: true, Title: "SUBJECT is in another data center",
			Meaning: "The policy does not allow promoting a server in another data center.",
			Remedy:  "set data_center.cross to `last_resort` or `allow` in the policy",
		},
		Check: "data center", find: inOtherDataCenter,
	},
	{
		Rule: Rule{
			Name: "region", Overridable: true, Title: "SUBJECT is in another region",
			Meaning: "The policy does not allow promoting a server in another region.",
			Remedy:  "set data_center.cross_region to `last_resort` or `allow` in the policy",
		},
		Check: "data center", find: inOtherRegion,
	},
	{
		Rule: Rule{
			Name: failover.RuleVersion, Overridable: true, Title: "SUBJECT runs a newer version than most replicas",
			Meaning: "The server runs a newer version than most replicas, so those replicas would not be able to replicate " +
				"from it.",
			Remedy: catalogue.Versions.Remedy,
		},
		Check: "version", find: tooNew,
	},
	{
		Rule: Rule{
			Name: "binlog_format", Overridable: true, Title: "Most replicas cannot replicate from SUBJECT because of binlog_format",
			Meaning: "The server uses binlog_format ROW or MIXED. Most replicas use STATEMENT and would not be able to replicate from " +
				"this server.",
			Remedy: catalogue.BinlogFormat.Remedy,
		},
		Check: "binary log", find: logsRows,
	},
	{
		Rule: Rule{
			Name: failover.RuleDurability, Overridable: true, Title: "Semi-sync durability cannot be guaranteed",
			Meaning: "Acknowledged transactions could be lost, or the new primary would have too few semi-sync replicas.",
			Remedy: "start the missing replicas or the old primary. A cluster needs one replica more than " +
				"wait_count. If it has fewer, add a replica, or change wait_count or durability in the policy",
		},
		Check: "wait count", find: tooFewAcknowledge, remedy: remedyForFollowers,
	},
	{
		Rule: Rule{
			Name: "semi_sync_plugin", Overridable: true, Title: "SUBJECT does not have the semi-sync plugin",
			Command: "remora doctor CLUSTER",
			Meaning: "The policy requires semi-sync, but the semi-sync source plugin is not installed on the server.",
			Remedy:  catalogue.SemiSyncPlugin.Remedy,
		},
		Check: "wait count", find: withoutPlugin,
	},
	{
		Rule: Rule{
			Name: failover.RuleSilentProxy, Title: "A silent proxy may not notice the promotion of SUBJECT",
			Meaning: "A sidecar is not reporting. Its ProxySQL sends writes to the old primary while a majority of the " +
				"servers confirms that route, and Remora cannot change enough replicas to prevent such a majority.",
			Remedy: "start that sidecar (after `remora fleet recover`, first run `remora node reset` there). " +
				"If you cannot, stop its ProxySQL and run `remora node confirm-fenced NODE`",
		},
		Check: "promotion rule", find: silentProxy,
	},
	{
		Rule: Rule{
			Name: failover.RuleIndirect, Title: "SUBJECT is not a direct replica of the primary",
			Meaning: "The instance replicates from another replica. A switchover requires a direct replica of the primary.",
			Remedy:  "repoint the instance to the primary first",
		},
		Check: "candidate replicates directly", find: indirect,
	},
	{
		Rule: Rule{
			Name: failover.RuleStopped, Title: "Replication is not running on SUBJECT",
			Meaning: "A switchover requires both replication threads on the instance to be running.",
			Remedy:  "start replication on the instance, or fix its connection to the primary",
		},
		Check: "candidate replicates directly", find: replicationStopped,
	},
	{
		Rule: Rule{
			Name: "outdated", Overridable: true, Title: "SUBJECT is missing too many transactions",
			Meaning: "The instance is missing transactions from the primary and is more than lag.max behind. No other " +
				"replica has these transactions.",
			Remedy: "start the old primary. If you force a failover instead, the missing transactions will be lost",
		},
		Check: "complete data", phase: outdatedness, find: outdated,
	},
	{
		Rule: Rule{
			Name: failover.RuleLag, Overridable: true, Title: "SUBJECT is lagging too much",
			Meaning: "The instance is lagging by more than the policy allows.",
			Remedy: "wait until the instance has caught up, or raise the lag limit in the policy: lag.max for a " +
				"failover, or switchover.max_lag for a switchover",
		},
		Check: "lag", phase: lagging, find: lagsTooMuch,
	},
	{
		Rule: Rule{
			Name: "log_in", Title: "Remora cannot log in to SUBJECT",
			Meaning: "The server rejects Remora's login.",
			Remedy:  catalogue.Login.Remedy,
		},
		Check: "writes", phase: usability, find: refusesLogIn, remedy: fixLogIn,
	},
	{
		Rule: Rule{
			Name: "promotion", Overridable: true, Title: "The promotion of SUBJECT failed",
			Meaning: "This instance could not be promoted during the current recovery, so Remora tries another " +
				"candidate.",
			Remedy: "fix the cause shown in the error",
		},
		Check: "writes", phase: usability, find: promotionFailed,
	},
	{
		Rule: Rule{
			Name: "replication_account", Overridable: true, Title: "The replication user cannot log in to SUBJECT",
			Meaning: "The server rejects the replication account, so replicas would not be able to connect to it.",
			Remedy:  catalogue.ReplicationAccount.Remedy,
		},
		Check: "writes", phase: usability, find: refusesReplication,
	},
	{
		Rule: Rule{
			Name: "users", Overridable: true, Title: "An application user cannot log in to SUBJECT",
			Meaning: "A ProxySQL user can log in to the primary but not to this instance.",
			Remedy:  catalogue.ApplicationLogin.Remedy,
		},
		Check: "writes", phase: usability, find: refusesUsers,
	},
	{
		Rule: Rule{
			Name: failover.RuleWrites, Overridable: true, Title: "SUBJECT would block writes",
			Meaning: "Applications would be unable to write to the server because offline_mode or transaction_read_only " +
				"is ON, a session holds a lock, or there are too many connections.",
			Remedy: "fix the cause. If you force the promotion instead, Remora turns off offline_mode and " +
				"transaction_read_only, and kills the sessions that block writes",
		},
		Check: "writes", phase: usability, find: refusesApplications,
	},
}
