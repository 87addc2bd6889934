package catalogue

// refusals are the subjects that only a refusal names.
var refusals = []Subject{
	{
		Rule:         "acknowledgements",
		RefusalTitle: "Commits depend on semi-sync acknowledgements from SUBJECT",
		Meaning:      "Without this replica, the primary would have too few semi-sync replicas, so commits would block.",
		Remedy:       "First attach another semi-sync replica directly to the primary.",
	},
	{
		Rule:         "adopt",
		RefusalTitle: "Remora cannot tell which server is the primary",
		Meaning:      "Remora cannot yet tell which server is the primary.",
		Remedy: "Make exactly one server writable, and make all others replicate from it. If they have diverged, " +
			"see docs/on-call/emergency.md#several-servers-may-be-the-primary.",
	},
	{
		Rule: "alive", IsWaivable: true,
		RefusalTitle: "The primary is still running",
		Meaning:      "An operator requested a failover, but the primary is still running.",
		Remedy: "To change the primary safely, run `remora switchover CLUSTER`. To fail over anyway, run `remora " +
			"failover CLUSTER`.",
		Command: "remora switchover CLUSTER",
	},
	{
		Rule: "anti_flap", IsWaivable: true,
		RefusalTitle: "The last failover was too recent",
		Meaning: "Within the `anti_flap` period, Remora starts no second failover that could lose transactions, " +
			"and no fourth failover.",
		Remedy: "To allow the next automatic failover, run `remora recovery ack CLUSTER`. To fail over now, run `remora " +
			"failover CLUSTER`.",
		Command: "remora recovery ack CLUSTER",
	},
	{
		Rule:         "cannot_cancel",
		RefusalTitle: "There is no recovery that can be cancelled",
		Meaning:      "No recovery is running, or it has passed its point of no return.",
		Remedy:       "To return to the old primary after a recovery, run `remora switchover CLUSTER`.",
	},
	{
		Rule:         "cannot_follow",
		RefusalTitle: "SUBJECT cannot replicate from the requested source",
		Meaning: "The source runs a newer version or a different product (MySQL or MariaDB), has the same server ID " +
			"as the replica, or has purged binary logs that the replica needs.",
		Remedy: "Choose another source.",
	},
	{
		Rule:         "clone",
		RefusalTitle: "The clone to SUBJECT has not finished",
		Meaning:      "A clone to this server did not finish, so its data is incomplete.",
		Remedy:       "Run `remora server rejoin CLUSTER SERVER --clone`.",
		Command:      "remora server rejoin CLUSTER SERVER --clone",
	},
	{
		Rule:         "clone_command",
		RefusalTitle: "The policy has no clone command",
		Meaning:      "MariaDB has no built-in clone feature, and the policy has no clone.command.",
		Remedy:       "Restore a backup of the primary to the server, or set clone.command and use --clone.",
	},
	{
		Rule:         "command",
		RefusalTitle: "A command of the operation cannot run",
		Meaning:      "The operation needs a command that the configuration lacks or does not allow.",
		Remedy:       "See docs/operate/rolling-restart.md#access-to-the-database-hosts.",
	},
	{
		Rule:         "contained",
		RefusalTitle: "SUBJECT does not need a clone",
		Meaning:      "The primary already has all of this server's transactions, so a clone is not needed.",
		Remedy:       "Run `remora server rejoin CLUSTER SERVER` without --clone.",
		Command:      "remora server rejoin CLUSTER SERVER",
	},
	{
		Rule:         "cycle",
		RefusalTitle: "The replica would replicate from itself",
		Meaning:      "The requested source is the replica itself, or a server that replicates from it.",
		Remedy:       "Choose another source.",
	},
	{
		Rule: "data_center", IsWaivable: true,
		RefusalTitle: "SUBJECT is in another data center",
		Meaning:      "The policy does not allow promoting a server in another data center.",
		Remedy:       "Set data_center.cross to `last_resort` or `allow` in the policy.",
	},
	{
		Rule: "delayed", IsWaivable: true,
		RefusalTitle: "SUBJECT is a delayed replica",
		Meaning:      "The server is configured with a replication delay.",
		Remedy:       "Remove the replication delay.",
	},
	{
		Rule: "divergent", IsWaivable: true,
		RefusalTitle: "The servers have diverged",
		Meaning:      "Two servers have diverged: each has transactions that the other does not have.",
		Remedy: "If you are failing over, choose the new primary with `remora failover CLUSTER --to SERVER`. If " +
			"you are rejoining a server, use --discard or --clone.",
	},
	{
		Rule: "doctor", IsWaivable: true,
		RefusalTitle: "The doctor reports an error",
		Meaning:      "Remora does not take over a cluster whose failover may fail or lose transactions.",
		Remedy:       "Follow the advice of `remora doctor`, or use --force.",
	},
	{
		Rule:         "donor",
		RefusalTitle: "The chosen donor cannot provide the data",
		Meaning:      "A donor must be a healthy replica with all data and the same version.",
		Remedy:       "Choose another donor, or let Remora choose.",
	},
	{
		Rule: "downtime", IsWaivable: true,
		RefusalTitle: "SUBJECT is in downtime",
		Meaning:      "The server is in downtime, so Remora does not promote it.",
		Remedy:       "Run `remora server undrain --downtime-only CLUSTER SERVER`.",
		Command:      "remora server undrain --downtime-only CLUSTER SERVER",
	},
	{
		Rule:         "drained",
		RefusalTitle: "SUBJECT is out of service",
		Meaning:      "The server is drained or in downtime.",
		Remedy:       "Return the server to service first.",
	},
	{
		Rule: "durability", IsWaivable: true,
		RefusalTitle: "Semi-sync durability cannot be guaranteed",
		Meaning:      "Acknowledged transactions could be lost.",
		Remedy:       "Start the missing replicas or the old primary.",
	},
	{
		Rule: "empty", IsWaivable: true,
		RefusalTitle: "SUBJECT has received no transactions from the primary",
		Meaning:      "The server has not received any transactions from the primary.",
		Remedy:       "Wait until the server has caught up, or replace its data by rejoining it with --clone.",
	},
	{
		Rule:         "ended",
		RefusalTitle: "The operation has ended",
		Meaning:      "An operation that has ended cannot be changed.",
		Remedy:       "Start a new operation.",
	},
	{
		Rule: "flavor", IsWaivable: true,
		RefusalTitle: "SUBJECT runs a different database product",
		Meaning: "The server runs MariaDB in a MySQL cluster, or MySQL in a MariaDB cluster. The other servers " +
			"would not be able to replicate from it.",
		Remedy: "Promote another server.",
	},
	{
		Rule:         "forgotten",
		RefusalTitle: "SUBJECT has lost part of its GTID history",
		Meaning: "Some transactions that the server applied are missing from its GTID set. The server's data " +
			"may have been deleted.",
		Remedy:  "Run `remora server rejoin CLUSTER SERVER --clone`.",
		Command: "remora server rejoin CLUSTER SERVER --clone",
	},
	{
		Rule: "hook", IsWaivable: true,
		RefusalTitle: "A hook stopped the recovery",
		Meaning:      "A hook stopped the recovery, or the recovery was no longer needed after the hooks ran.",
		Remedy: "Check the hook's output with `remora recovery show ID`. To fail over despite the hook, run `remora " +
			"failover CLUSTER`.",
		Command: "remora failover CLUSTER",
	},
	{
		Rule:         "indirect",
		RefusalTitle: "SUBJECT is not a direct replica of the primary",
		Meaning: "The server replicates from another replica. A switchover requires a direct replica of the " +
			"primary.",
		Remedy: "Repoint the server to the primary first.",
	},
	{
		Rule: "known_loss", IsWaivable: true,
		RefusalTitle: "A failover now would lose transactions",
		Meaning: "The best candidate has just restarted, and servers that are still down have more transactions. " +
			"Remora waits up to lag.wait for these servers to come back. This rule also applies if the primary has " +
			"lost transactions and a replica is unavailable.",
		Remedy: "Start the servers that are down, or wait until they return. To accept the loss instead, run " +
			"`remora failover CLUSTER`.",
	},
	{
		Rule: "lag", IsWaivable: true,
		RefusalTitle: "SUBJECT is lagging too much",
		Meaning:      "The server is lagging by more than the policy allows.",
		Remedy: "Wait until the server has caught up. `remora status` names the cause of a long lag. A higher lag.max " +
			"or switchover.max_lag lets writes wait for the server instead.",
	},
	{
		Rule:         "last_copy",
		RefusalTitle: "SUBJECT may have the only copy of some rows",
		Meaning: "The server may have the only copy of some rows, and --clone or --discard would delete those " +
			"rows.",
		Remedy: "If the primary has lost transactions, promote this server. Otherwise back up the server, and " +
			"rejoin it with --clone --allow-data-loss.",
	},
	{
		Rule:         "left_behind",
		RefusalTitle: "A proxy may still send writes to SUBJECT",
		Meaning:      "A proxy missed the last failover and may still send writes to the server.",
		Remedy: "Wait until the proxy routes to the new primary or the sidecar's lease expires. If the proxy hangs, " +
			"stop it.",
	},
	{
		Rule: "manual", IsWaivable: true,
		RefusalTitle: "Automatic failover is turned off",
		Meaning:      "The policy does not allow automatic failovers.",
		Remedy: "To fail over now, run `remora failover CLUSTER`. To enable automatic failover, set `failover: " +
			"automatic` in the policy.",
		Command: "remora failover CLUSTER",
	},
	{
		Rule:         "member",
		RefusalTitle: "SUBJECT is a Group Replication or Galera member",
		Meaning:      "The server belongs to a Group Replication or Galera cluster, which handles its own failover.",
		Remedy:       "Use mysql_galera_hostgroups or mysql_group_replication_hostgroups in ProxySQL instead of Remora.",
	},
	{
		Rule:         "mode",
		RefusalTitle: "The cluster is already in that mode",
		Meaning:      "Remora already manages or observes the cluster, as requested.",
		Remedy:       "No action is needed.",
	},
	{
		Rule: "must_not", IsWaivable: true,
		RefusalTitle: "The policy forbids promoting SUBJECT",
		Meaning:      "A rule in policy.servers forbids the promotion.",
		Remedy:       "Change the server's promotion rule in `policy.servers`.",
	},
	{
		Rule:         "no_candidate",
		RefusalTitle: "No server can be promoted",
		Meaning:      "No server can be promoted. Remora lists the reasons for each server.",
		Remedy:       "Fix the listed problems on at least one server.",
	},
	{
		Rule:         "no_replica",
		RefusalTitle: "SUBJECT does not replicate from the primary",
		Meaning:      "The server does not replicate from the primary.",
		Remedy:       "Configure the server as a replica of the primary, even if the primary is dead.",
	},
	{
		Rule:         "not_restarted",
		RefusalTitle: "SUBJECT has not restarted",
		Meaning:      "The restart command has succeeded, but the server has not restarted within a minute.",
		Remedy:       "Restart the server yourself, or correct the command and use --repeat.",
	},
	{
		Rule:         "older",
		RefusalTitle: "SUBJECT runs an older version than the primary",
		Meaning:      "An operation would make a server the primary that has not been upgraded yet.",
		Remedy:       "Upgrade that server first, or choose another one with --to.",
	},
	{
		Rule:         "open_intent",
		RefusalTitle: "A recovery is already running",
		Meaning:      "A recovery is already running in this cluster.",
		Remedy:       "Wait for the running recovery to finish, or cancel it with `remora recovery cancel CLUSTER`.",
	},
	{
		Rule: "outdated", IsWaivable: true,
		RefusalTitle: "SUBJECT is missing too many transactions",
		Meaning: "The server is missing transactions from the primary and is more than lag.max behind. No other " +
			"replica has these transactions.",
		Remedy: "Start the old primary. If you force a failover instead, the missing transactions will be lost.",
	},
	{
		Rule:         "policy",
		RefusalTitle: "The policy no longer asks for a copy",
		Meaning:      "The reason for an automatic copy has ended before the copy began.",
		Remedy:       "Check `remora status`.",
	},
	{
		Rule:         "position",
		RefusalTitle: "Without GTIDs, Remora cannot compare SUBJECT with the other replicas",
		Meaning: "The cluster does not use GTID, and the server's binary log position cannot be compared with " +
			"those of the other replicas.",
		Remedy: "Make the server replicate directly from the primary, or enable GTID positioning in the cluster.",
	},
	{
		Rule: "primary", IsWaivable: true,
		RefusalTitle: "The primary is not ready for this operation",
		Meaning: "A switchover requires a reachable, writable primary. With --force, the primary can be read-only, " +
			"but it must still be reachable.",
		Remedy: "If the primary is read-only, make it writable. If it is dead, run `remora failover CLUSTER`.",
	},
	{
		Rule: "privileged_session", IsWaivable: true,
		RefusalTitle: "A client of the primary can bypass read_only",
		Meaning: "A client has an active session on the primary, and its account can write even when read_only is " +
			"on.",
		Remedy: "Stop that client, or revoke SUPER and READ_ONLY ADMIN from its account.",
	},
	{
		Rule:         "privileges",
		RefusalTitle: "A privilege is missing on SUBJECT",
		Meaning:      "Remora's account may not list the tables of the server.",
		Remedy:       "Grant SELECT ON *.* to that account.",
	},
	{
		Rule: "promotion", IsWaivable: true,
		RefusalTitle: "The promotion of SUBJECT failed",
		Meaning: "This server could not be promoted during the current recovery, so Remora tries another " +
			"candidate.",
		Remedy: "Fix the cause shown in the error.",
	},
	{
		Rule: "primary_downtime", IsWaivable: true,
		RefusalTitle: "SUBJECT is in downtime",
		Meaning:      "The primary is in downtime, so Remora does not fail over automatically.",
		Remedy:       "Run `remora server undrain --downtime-only CLUSTER SERVER`.",
		Command:      "remora server undrain --downtime-only CLUSTER SERVER",
	},
	{
		Rule: "proxies", IsWaivable: true,
		RefusalTitle: "A proxy cannot pause writes",
		Meaning: "A proxy cannot pause writes because it is not responding, its routing is outdated, or its sidecar " +
			"is not reporting.",
		Remedy: "Fix the proxy problem that `remora status` shows. If every ProxySQL is responding, you can also " +
			"run `remora switchover CLUSTER --force`.",
	},
	{
		Rule:         "proxy",
		RefusalTitle: "A proxy is not ready for the change",
		Meaning:      "Remora cannot confirm the state of a proxy.",
		Remedy:       "See `remora status`, and try again.",
	},
	{
		Rule:         "readers",
		RefusalTitle: "Reads would have no server",
		Meaning:      "No other server would answer reads, or the server gets no reads yet.",
		Remedy:       "Add another replica, or wait until the server gets reads.",
	},
	{
		Rule: "region", IsWaivable: true,
		RefusalTitle: "SUBJECT is in another region",
		Meaning:      "The policy does not allow promoting a server in another region.",
		Remedy:       "Set data_center.cross_region to `last_resort` or `allow` in the policy.",
	},
	{
		Rule:         "repeated",
		RefusalTitle: "This request was already executed",
		Meaning:      "A request with this ID was already executed.",
		Remedy:       "To run the operation again, send the request with a new ID.",
	},
	{
		Rule:         "replicas",
		RefusalTitle: "Other servers replicate from SUBJECT",
		Meaning:      "Other servers replicate from this server.",
		Remedy:       "Repoint those replicas to another source first.",
	},
	{
		Rule:         "reported_only",
		RefusalTitle: "This finding does not trigger a failover",
		Meaning:      "Remora reports this finding, but does not fail over because of it.",
		Remedy:       "Run `remora failover CLUSTER` if a failover is necessary.",
		Command:      "remora failover CLUSTER",
	},
	{
		Rule:         "request",
		RefusalTitle: "The request is not valid",
		Meaning:      "The request is invalid or has conflicting options.",
		Remedy:       "Correct the request.",
	},
	{
		Rule:         "retention",
		RefusalTitle: "The binary logs expire too soon",
		Meaning:      "The primary may purge its binary logs before a copy has ended.",
		Remedy:       "Raise binlog_expire_logs_seconds on all servers.",
	},
	{
		Rule:         "route",
		RefusalTitle: "The primary is not known yet",
		Meaning:      "The primary is not known yet.",
		Remedy:       "Make exactly one server writable, and make all others replicate from it.",
	},
	{
		Rule:         "settings",
		RefusalTitle: "A setting of SUBJECT prevents the copy",
		Meaning:      "The server or its donor has a setting with which a copy would fail.",
		Remedy:       "Correct the setting that the refusal names.",
	},
	{
		Rule:         "silent_proxy",
		RefusalTitle: "A silent proxy may not notice the promotion of SUBJECT",
		Meaning: "A sidecar is not reporting. Its ProxySQL sends writes to the old primary while a majority of the " +
			"servers confirms that route, and Remora cannot change enough replicas to prevent such a majority.",
		Remedy: "Start that sidecar (after `remora fleet recover`, first run `remora node reset` there). If you " +
			"cannot, stop its ProxySQL and run `remora node confirm-fenced NODE`.",
	},
	{
		Rule:         "site",
		RefusalTitle: "The state of a site does not allow this",
		Meaning:      "The command needs another state of this site, or of the other one.",
		Remedy:       "Run `remora status` at both sites, and see docs/optional/standby.md.",
	},
	{
		Rule: "sources", IsWaivable: true,
		RefusalTitle: "The primary replicates from an external source",
		Meaning: "The primary replicates from a server outside the cluster. A switchover would stop that " +
			"replication.",
		Remedy: "Remove that replication channel first. Alternatively, use --force, and then set up the channel on " +
			"the new primary.",
	},
	{
		Rule:         "stale",
		RefusalTitle: "Remora cannot read SUBJECT",
		Meaning:      "Remora cannot read the current status of the server.",
		Remedy: "If the server is down, start it read-only. Otherwise, make sure that the sidecars can connect to " +
			"it.",
	},
	{
		Rule:         "stopped",
		RefusalTitle: "Replication is not running on SUBJECT",
		Meaning:      "A switchover requires both replication threads on the server to be running.",
		Remedy:       "Start replication on the server, or fix its connection to the primary.",
	},
	{
		Rule: "stopped_manually", IsWaivable: true,
		RefusalTitle: "The SQL thread on SUBJECT was stopped manually",
		Meaning: "A person has stopped the SQL thread, or has told it where to stop. The replica may have data that " +
			"the next transaction deletes, so Remora does not start the thread.",
		Remedy: "Start the SQL thread, or choose the server with --to.",
	},
	{
		Rule:         "target",
		RefusalTitle: "SUBJECT cannot be the target",
		Meaning: "The specified server is not a replica or another member of this cluster, or the policy ignores " +
			"it.",
		Remedy:  "Choose a server listed by `remora topology`.",
		Command: "remora topology CLUSTER",
	},
	{
		Rule:         "timeout",
		RefusalTitle: "The operation has waited too long",
		Meaning:      "A step of an operation has not ended within the timeout.",
		Remedy:       "Follow the next step that `remora operation show` prints.",
	},
	{
		Rule: "too_few_replicas", IsWaivable: true,
		RefusalTitle: "SUBJECT would have too few semi-sync replicas",
		Meaning: "The new primary would have too few semi-sync replicas. Force lowers the wait count, or turns semi-sync " +
			"off if no replica can follow. Remora restores it when the replicas return.",
		Remedy: "Start the missing replicas or the old primary. A cluster needs one replica more than wait_count. " +
			"If it has fewer, add a replica, or change wait_count or durability in the policy.",
	},
	{
		Rule:         "unconfirmed",
		RefusalTitle: "The situation has changed since the confirmation",
		Meaning:      "The request would now override a rule that its dry run did not list.",
		Remedy:       "Repeat the command, and read the overridden rules again.",
	},
	{
		Rule:         "unread",
		RefusalTitle: "The Raft leader has not checked all servers yet",
		Meaning:      "The Raft leader does not have the status of every server yet.",
		Remedy:       "Try again in a few seconds.",
	},
	{
		Rule: "upgrade", IsWaivable: true,
		RefusalTitle: "SUBJECT is not ready for the upgrade",
		Meaning:      "The server has a setting or an object that the upgrade does not support.",
		Remedy:       "Correct what the refusal names, or use --force.",
	},
	{
		Rule:         "writable",
		RefusalTitle: "SUBJECT is writable",
		Meaning:      "The server is writable.",
		Remedy:       "Set the server read-only first.",
	},
	{
		Rule: "writes", IsWaivable: true,
		RefusalTitle: "SUBJECT would block writes",
		Meaning: "Applications would be unable to write to the server because offline_mode or transaction_read_only " +
			"is ON, a session holds a lock, or there are too many connections.",
		Remedy: "Fix the cause. If you force the promotion instead, Remora turns off offline_mode and " +
			"transaction_read_only, and kills the sessions that block writes.",
	},
}
