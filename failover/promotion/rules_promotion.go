package promotion

// PromotionRules contains every reason why an instance cannot become primary. Decisions and dry
// runs use it. Refusals are listed in this order.
var PromotionRules = []promotionRule{
	{
		Rule: Rule{
			Name: "stale", Title: "Remora cannot read SUBJECT",
			Meaning: "Remora has no current reading of the instance.",
			Remedy:  "start the server, or repair the network to it",
		},
		Check: "candidate reachable", find: unread,
	},
	{
		Rule: Rule{
			Name: "member", Title: "SUBJECT belongs to Group Replication or Galera",
			Meaning: "Group Replication or Galera manages the server and elects its own primary.",
			Remedy:  "change the primary with the tools of that cluster",
		},
		Check: "candidate replicates directly", find: managedElsewhere,
	},
	{
		Rule: Rule{
			Name: "flavor", Overridable: true, Title: "SUBJECT runs a different database product",
			Meaning: "The server runs MariaDB in a cluster of MySQL, or the reverse. The other servers could not " +
				"replicate from it.",
			Remedy: "promote another instance, or force it",
		},
		Check: "version", find: otherFlavor,
	},
	{
		Rule: Rule{
			Name: "busy", Title: "SUBJECT is being rejoined",
			Meaning: "Remora is rejoining the instance to the cluster.",
			Remedy:  "wait until the rejoin has ended",
		},
		Check: "candidate replicates directly", find: beingRejoined,
	},
	{
		Rule: Rule{
			Name: "no_replica", Title: "SUBJECT does not replicate from the primary",
			Meaning: "The instance does not replicate from the primary.",
			Remedy:  "configure it as a replica of the primary, even if the primary is dead",
		},
		Check: "candidate replicates directly", find: notReplicating,
	},
	{
		Rule: Rule{
			Name: "gtid", Title: "SUBJECT does not use GTID positioning",
			Meaning: "The instance does not use GTID positioning, but the cluster does.",
			Remedy:  "enable GTID positioning on it: MASTER_USE_GTID=slave_pos, or SOURCE_AUTO_POSITION=1",
		},
		Check: "GTID", find: withoutGTID,
	},
	{
		Rule: Rule{
			Name: "position", Title: "The binary log position of SUBJECT cannot be compared",
			Meaning: "The cluster does not use GTID. The binary log position of the instance cannot be compared " +
				"with the others.",
			Remedy: "make it replicate directly from the primary, or enable GTID positioning in the cluster",
		},
		Check: "GTID", find: incomparable,
	},
	{
		Rule: Rule{
			Name: "log_bin", Title: "SUBJECT does not log the transactions that it applies",
			Meaning: "The server does not log the transactions that it replicates, so no replica could follow it.",
			Remedy:  "enable log_bin and log_replica_updates (log_slave_updates) on it",
		},
		Check: "binary log", find: withoutLog,
	},
	{
		Rule: Rule{
			Name: "channels", Overridable: true, Title: "SUBJECT replicates from several sources",
			Meaning: "The instance replicates from several sources. A promotion would remove all of them.",
			Remedy:  "keep only the channel from the primary, or force it",
		},
		Check: "candidate replicates directly", find: severalSources,
	},
	{
		Rule: Rule{
			Name: "sql_error", Title: "An error stopped the applier on SUBJECT",
			Meaning: "An error stopped replication: the instance cannot apply what it received.",
			Remedy:  "correct the error that SHOW REPLICA STATUS shows",
		},
		Check: "candidate replicates directly", find: cannotApply,
	},
	{
		Rule: Rule{
			Name: "must_not", Overridable: true, Title: "The policy forbids promoting SUBJECT",
			Meaning: "A server rule in the policy forbids the promotion.",
			Remedy:  "change its promotion rule, or force it",
		},
		Check: "promotion rule", find: mustNot,
	},
	{
		Rule: Rule{
			Name: "downtime", Overridable: true, Title: "SUBJECT is in downtime",
			Command: "remora downtime end CLUSTER INSTANCE",
			Meaning: "The instance is in downtime. For a primary, Remora starts no automatic failover.",
			Remedy:  "run `remora downtime end CLUSTER INSTANCE`, or force it",
		},
		Check: "promotion rule", find: inDowntime,
	},
	{
		Rule: Rule{
			Name: "filters", Overridable: true, Title: "SUBJECT has replication filters",
			Meaning: "The instance replicates with filters, so it lacks data.",
			Remedy:  "remove its replication filters, or force it",
		},
		Check: "binary log", find: filtered,
	},
	{
		Rule: Rule{
			Name: "binlog_filters", Overridable: true, Title: "SUBJECT has binary log filters",
			Meaning: "The binary log of the server leaves out databases (binlog_do_db, binlog_ignore_db). Its " +
				"replicas would lack them.",
			Remedy: "remove these options from its option file and restart it, or force it",
		},
		Check: "binary log", find: logFiltered,
	},
	{
		Rule: Rule{
			Name: "delayed", Overridable: true, Title: "SUBJECT is a delayed replica",
			Meaning: "Replication of the instance is delayed on purpose.",
			Remedy:  "remove its delay, or force it",
		},
		Check: "promotion rule", find: delayedOnPurpose,
	},
	{
		Rule: Rule{
			Name: "errant", Overridable: true, Title: "SUBJECT has errant transactions",
			Command: "remora rejoin CLUSTER INSTANCE --discard --dry-run",
			Meaning: "The instance has transactions that the primary did not write.",
			Remedy: "run `remora rejoin CLUSTER INSTANCE --discard --dry-run`, which shows whether they can be " +
				"reverted; otherwise replace all data with --clone",
		},
		Check: "no errant transactions", find: hasErrant,
	},
	{
		Rule: Rule{
			Name: "clone", Title: "The clone of SUBJECT is not finished",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "A clone of the instance has started and not finished, so its data are incomplete.",
			Remedy:  "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: cloneUnfinished,
	},
	{
		Rule: Rule{
			Name: "incomplete", Overridable: true, Title: "SUBJECT may be missing rows",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "The instance may be missing rows that the primary has. GTIDs do not show this.",
			Remedy:  "run `remora rejoin CLUSTER INSTANCE --clone`, or force it",
		},
		Check: "complete data", find: mayLackRows,
	},
	{
		Rule: Rule{
			Name: "forgotten", Title: "SUBJECT has lost part of its GTID history",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "The instance has applied transactions that it does not count as executed. Its data may be gone.",
			Remedy:  "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: hasForgotten,
	},
	{
		Rule: Rule{
			Name: "server_id", Title: "SUBJECT has the same server_id as another server",
			Meaning: "The instance has the server_id of the primary or of a replica, so it cannot replicate correctly.",
			Remedy:  "give it another server_id, also in its option file",
		},
		Check: "complete data", find: sharesServerID,
	},
	{
		Rule: Rule{
			Name: "empty", Overridable: true, Title: "SUBJECT has received no transactions from the primary",
			Meaning: "The instance has received none of the transactions of the primary.",
			Remedy:  "wait until it has caught up, clone it, or force it",
		},
		Check: "complete data", find: receivedNothing,
	},
	{
		Rule: Rule{
			Name: "purged", Title: "SUBJECT needs binary logs that were purged",
			Command: "remora rejoin CLUSTER INSTANCE --clone",
			Meaning: "The instance lacks transactions that the primary has purged from its binary logs, so it " +
				"cannot catch up.",
			Remedy: "run `remora rejoin CLUSTER INSTANCE --clone`",
		},
		Check: "complete data", find: lacksPurged,
	},
	{
		Rule: Rule{
			Name: "data_center", Overridable: true, Title: "SUBJECT is in another data centre",
			Meaning: "The policy forbids a primary in another data centre.",
			Remedy:  "set data_center.cross to last_resort or allow, or force it",
		},
		Check: "data centre", find: inOtherDataCentre,
	},
	{
		Rule: Rule{
			Name: "region", Overridable: true, Title: "SUBJECT is in another region",
			Meaning: "The policy forbids a primary in another region.",
			Remedy:  "set data_center.cross_region to last_resort or allow, or force it",
		},
		Check: "data centre", find: inOtherRegion,
	},
	{
		Rule: Rule{
			Name: "version", Overridable: true, Title: "SUBJECT runs a newer version than most replicas",
			Meaning: "The server runs a newer version than most replicas, which could not replicate from it.",
			Remedy:  "upgrade the other servers first, or force it",
		},
		Check: "version", find: tooNew,
	},
	{
		Rule: Rule{
			Name: "binlog_format", Overridable: true, Title: "Most replicas cannot use the binlog_format of SUBJECT",
			Meaning: "The server logs rows. Most replicas log statements and could not replicate from it.",
			Remedy:  "set the same binlog_format everywhere, or force it",
		},
		Check: "binary log", find: logsRows,
	},
	{
		Rule: Rule{
			Name: "durability", Overridable: true, Title: "Semi-sync durability cannot be guaranteed",
			Meaning: "Acknowledged transactions could be lost, or too few replicas could acknowledge the writes of " +
				"the new primary.",
			Remedy: "start the missing replicas or the old primary, lower wait_count, or force it",
		},
		Check: "wait count", find: tooFewAcknowledge,
	},
	{
		Rule: Rule{
			Name: "semi_sync_plugin", Overridable: true, Title: "SUBJECT does not have the semi-sync plugin",
			Command: "remora doctor CLUSTER",
			Meaning: "MySQL lacks the plugin with which a primary waits for acknowledgements, and the policy has " +
				"durability: semi_sync.",
			Remedy: "install the plugin with the statement that `remora doctor` shows, or force it: its commits " +
				"then wait for no replica",
		},
		Check: "wait count", find: withoutPlugin,
	},
	{
		Rule: Rule{
			Name: "indirect", Title: "SUBJECT is not a direct replica of the primary",
			Meaning: "The instance replicates from another replica. A switchover needs a direct replica of the " +
				"primary.",
			Remedy: "repoint it to the primary first",
		},
		Check: "candidate replicates directly", find: indirect,
	},
	{
		Rule: Rule{
			Name: "stopped", Title: "Replication is stopped on SUBJECT",
			Meaning: "Replication of the instance is stopped. A switchover needs a running replica.",
			Remedy:  "start its replication",
		},
		Check: "candidate replicates directly", find: replicationStopped,
	},
	{
		Rule: Rule{
			Name: "outdated", Overridable: true, Title: "SUBJECT is missing too many transactions",
			Meaning: "The instance received nothing for longer than lag.max while the primary was alive. No other " +
				"instance can supply the missing transactions.",
			Remedy: "start the old primary, or force it and lose these transactions",
		},
		Check: "complete data", phase: outdatedness, find: outdated,
	},
	{
		Rule: Rule{
			Name: "lag", Overridable: true, Title: "SUBJECT is lagging too much",
			Meaning: "The instance lags by more than the policy allows.",
			Remedy:  "wait until it has caught up, raise the limit, or force it",
		},
		Check: "lag", phase: lagging, find: lagsTooMuch,
	},
	{
		Rule: Rule{
			Name: "log_in", Title: "Remora cannot log in to SUBJECT",
			Meaning: "The server refuses Remora's account.",
			Remedy:  "correct the account, or mysql.user and mysql.password in the configuration of the sidecars",
		},
		Check: "writes", phase: usability, find: refusesLogIn,
	},
	{
		Rule: Rule{
			Name: "promotion", Overridable: true, Title: "The promotion of SUBJECT failed",
			Meaning: "The promotion of the instance failed in this recovery. Remora tries another one.",
			Remedy:  "remove the cause that the error names",
		},
		Check: "writes", phase: usability, find: promotionFailed,
	},
	{
		Rule: Rule{
			Name: "replication_account", Overridable: true, Title: "The replication user cannot log in to SUBJECT",
			Meaning: "The server refuses the replication account, so no replica could follow it.",
			Remedy: "correct mysql.replication_user and mysql.replication_password, or the account on the server, " +
				"or force it",
		},
		Check: "writes", phase: usability, find: refusesReplication,
	},
	{
		Rule: Rule{
			Name: "users", Overridable: true, Title: "An application user cannot log in to SUBJECT",
			Meaning: "A user of ProxySQL can log in to the primary, but not to the instance.",
			Remedy:  "create or unlock the account there, load its authentication plugin, or force it",
		},
		Check: "writes", phase: usability, find: refusesUsers,
	},
	{
		Rule: Rule{
			Name: "writes", Overridable: true, Title: "SUBJECT would block writes",
			Meaning: "Applications could not write to the server: offline_mode, read-only transactions, a lock, or " +
				"no free connection.",
			Remedy: "remove the cause, or force it: the promotion then changes the settings and ends the sessions " +
				"that prevent writes",
		},
		Check: "writes", phase: usability, find: refusesApplications,
	},
}
