package catalogue

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// findings are the problems that only the status reports.
var findings = []model.Problem{
	{
		Finding: "BinlogConsumer",
		Meaning: "A program has registered as a replica but does not accept MySQL connections. When the program " +
			"disconnects, Remora removes it from the list of servers.",
		Remedy: "If the program is a tool such as gh-ost, no action is needed. If it is a replica, check its " +
			"report_host and the network.",
	},
	{
		Finding: "ConnectedToWrongPrimary",
		Meaning: "The replica's source does not replicate from the primary, or the last recovery did not finish " +
			"repointing the replica.",
		Remedy: "Remora repoints the replica automatically, unless the replica has transactions that the primary " +
			"lacks.",
	},
	{
		Finding: "DeadIntermediateMaster",
		Meaning: "An intermediate primary is dead.",
		Remedy:  "Start the dead server. Meanwhile, Remora repoints its reachable replicas to the primary.",
	},
	{
		Finding: "DeadMaster",
		Meaning: "A majority of the sidecars cannot reach the primary, and no replica is receiving events from it. " +
			"A failover needs at least one reachable replica.",
		Remedy: "Remora normally fails over automatically. If it does not, run `remora status` to see what to do.",
	},
	{
		Finding: "EventsLeft",
		Meaning: "Writes do not wait for scheduled events. After a change of the primary, repairs enable the " +
			"remaining events on the new primary, and disable those on the old one.",
		Remedy: "Wait while Remora repairs this. If the repair fails, find the events whose status ends in " +
			"SIDE_DISABLED in information_schema.EVENTS on the primary. Run `ALTER DEFINER=… EVENT … ENABLE` with " +
			"the existing definer, or `DISABLE` for an event that must run nowhere.",
	},
	{
		Finding: "HeartbeatUnavailable",
		Meaning: "Remora cannot use its heartbeat table, so it cannot detect a full disk or a replica that skips " +
			"transactions. To measure lag, Remora relies on the values that replicas report.",
		Remedy: "If a privilege is missing, grant it. If the table remora.heartbeat has unexpected columns, rename " +
			"the table so that Remora can create its own. See docs/reference/privileges.md#heartbeats.",
	},
	{
		Finding: "KVDrift",
		Meaning: "Another tool changed or deleted keys that Remora manages in a KV store. Remora restored them.",
		Remedy:  "Find and stop the tool that changes these keys.",
	},
	{
		Finding: "LagQueryStale",
		Meaning: "The query in heartbeat.lag_query reports a lag on the primary. Until that ends, Remora measures the " +
			"lag of replicas without it.",
		Remedy: "Make sure that your heartbeat program runs, and writes to the primary. See " +
			"docs/reference/privileges.md#heartbeats.",
	},
	{
		Finding: "LeaderLockTaken",
		Meaning: "A session of another account holds the named lock by which a leader stops the statements of the " +
			"leader before it. Recoveries still work, but need more round trips.",
		Remedy: "Stop that program, or give its lock another name.",
	},
	{
		Finding: "NoWriteableMaster",
		Meaning: "The primary is reachable but read-only. By default, Remora makes the primary writable only if a " +
			"restart made it read-only. See repair.read_only_primary in config.yaml.",
		Remedy: "Follow the advice at the top of `remora status`. Run `SET GLOBAL read_only=0` on the primary only " +
			"if nobody made it read-only on purpose, and if it has not lost transactions.",
	},
	{
		Finding: "NotEnoughValidSemiSyncReplicasStructureWarning",
		Meaning: "Semi-sync has fallen back to asynchronous replication, or fewer semi-sync replicas are available " +
			"than commits wait for, or than the policy requires.",
		Remedy: "If replicas are down, start them. If semi-sync is disabled on a running replica, enable it.",
	},
	{
		Finding: "OldPrimaryDiverged",
		Meaning: "A server is not replicating from the primary and has transactions that the primary lacks. By " +
			"default, Remora saves these transactions to an SQL file. The server stays out of service.",
		Remedy: "Review these transactions (`remora rescued list`), and apply the ones that you need on the " +
			"primary. Then rejoin the server with --discard or --clone. See " +
			"docs/on-call/after-failover.md#a-diverged-server.",
	},
	{
		Finding: "OtherSiteUnavailable",
		Meaning: "The fleet of the other site does not answer, or its standby could not take the writes.",
		Remedy: "Run `remora status` at the other site. docs/optional/standby.md says how to pair the sites again, to take " +
			"over from a lost active site, and to give up a standby.",
	},
	{
		Finding: "OutsideSourceStopped",
		Meaning: "The old primary replicated from a server outside the cluster. The new primary does not replicate " +
			"from that external source.",
		Remedy: "Set up replication from the external source on the new primary. If you no longer need this " +
			"replication, run `remora recovery ack`.",
	},
	{
		Finding: "PolicyMismatch",
		Meaning: "A server's settings do not match the policy.",
		Remedy: "Remora corrects semi-sync settings automatically. For other settings, `remora doctor` prints the " +
			"statements to run.",
	},
	{
		Finding: "PrimaryBlocksWrites",
		Meaning: "The primary is not read-only, but applications cannot write. The cause can be offline_mode, " +
			"transaction_read_only or a lock. A failover would not help.",
		Remedy: "If offline_mode or transaction_read_only is enabled on the primary, disable it. If a lock is " +
			"blocking writes, kill the session that holds the lock.",
	},
	{
		Finding: "PrimaryCannotCommit",
		Meaning: "The primary responds, but it has not committed anything for longer than heartbeat.failover_after. " +
			"Its commits hang or fail, or Remora has not found the cause.",
		Remedy: "Remora fails over automatically if it can. Otherwise, `remora status` shows what to do. After the " +
			"failover, check the error log and the disk of the old primary.",
	},
	{
		Finding: "PrimaryCommitsStalled",
		Meaning: "The primary responds, but no transactions are committing, not even Remora's heartbeat writes.",
		Remedy: "Depending on the cause, kill the session that holds the lock, wait for the large transaction to " +
			"commit, limit the slow reads, or check the disk.",
	},
	{
		Finding: "PrimaryHasOutsideSource",
		Meaning: "The primary replicates from a server outside the cluster. A failover would stop that replication.",
		Remedy: "Describe that source under `upstream` in the configuration of the cluster. Remora then carries the " +
			"channel to each new primary. See docs/optional/standby.md#an-outside-source.",
	},
	{
		Finding: "PrimaryHistoryShortened",
		Meaning: "Transactions have disappeared from the primary's GTID history. " +
			"Replicas silently skip new transactions that reuse these GTIDs.",
		Remedy: "Back up a replica first, because the replicas may have rows that the primary is missing. Then " +
			"follow docs/on-call/replication.md#missing-rows.",
	},
	{
		Finding: "PrimaryLogClosed",
		Meaning: "The primary closed its binary log after an error and still accepts writes. Replicas do not " +
			"receive these writes, and a failover would lose them.",
		Remedy: "Find the error in the primary's error log and fix its cause, such as a full disk or too many open " +
			"files. Run `remora pause --reason restart` to prevent a failover. Then restart the primary, " +
			"run `remora resume`, and clone each replica from the primary. See docs/on-call/replication.md#missing-rows.",
	},
	{
		Finding: "PrimaryLostTransactions",
		Meaning: "The primary lost its most recent transactions when it restarted, but a replica still has them. " +
			"Remora keeps the primary read-only.",
		Remedy: "Do not make the primary writable. Remora normally fails over automatically. If it does not, run " +
			"`remora status` to see what to do.",
	},
	{
		Finding: "PrimarySemiSyncBlocked",
		Meaning: "Commits are waiting for acknowledgements. Too few semi-sync replicas are connected, or they are " +
			"not receiving events.",
		Remedy: "If replicas are down, start them. If they are running, check their disks and the network. The " +
			"semi_sync.blocked setting controls what Remora does while commits are blocked.",
	},
	{
		Finding: "PrimarySemiSyncStalled",
		Meaning: "No commit has succeeded for 2 s, although enough semi-sync replicas are connected. An " +
			"acknowledgement may have been lost. Replicas do not resend acknowledgements after they reconnect.",
		Remedy: "If the replicas have received the transactions, Remora unblocks the waiting commits automatically. " +
			"Otherwise, check the disks on the replicas.",
	},
	{
		Finding: "PrimaryStuck",
		Meaning: "A service responds at the primary's address, but no sidecar can query it. Remora does not fail " +
			"over, because the primary may still be running.",
		Remedy: "Remove the cause of the quoted error. If the answer is invalid, check which service uses the port.",
	},
	{
		Finding: "PrimaryTooManyConnections",
		Meaning: "The primary is running but has reached a connection limit. Remora does not fail over, because the " +
			"same clients would connect to the new primary.",
		Remedy: "Find the client that is using the most connections, or increase max_connections or " +
			"max_user_connections.",
	},
	{
		Finding: "ProxyCannotUseServer",
		Meaning: "ProxySQL cannot connect to a server or has shunned it. " +
			"Clients get errors even if Remora itself can use the server.",
		Remedy: "Check stats_mysql_errors and the ProxySQL error log.",
	},
	{
		Finding: "AgentAwaitsRemoval",
		Meaning: "An agent that shares a container with its ProxySQL is not reporting. " +
			"Until Remora removes the agent, a failover treats its proxy like any silent one.",
		Remedy: "If the container still runs, check the network to it. Otherwise wait, or run `remora node remove NAME --force`.",
	},
	{
		Finding: "DNSUnavailable",
		Meaning: "The leader's lookups of server names fail or take seconds. The sidecars use the last known addresses, " +
			"but ProxySQL and the replicas look the names up themselves. So a failover may wait for DNS.",
		Remedy: "Restore DNS. To do without it, see docs/start/kubernetes.md#fail-over-without-dns.",
	},
	{
		Finding: "ProxyDrift",
		Meaning: "Another tool changed rows that Remora manages in ProxySQL. Remora restored them.",
		Remedy: "Find and stop the tool that changes these rows. To take a server out of service, use `remora " +
			"server drain CLUSTER SERVER`.",
	},
	{
		Finding: "QueryFailed",
		Meaning: "A query in policy.queries has failed or has returned an invalid value. Remora continues to use " +
			"the previous value for this server.",
		Remedy: "If the query was denied, grant Remora's account SELECT on the tables that the query uses. " +
			"Otherwise correct the query.",
	},
	{
		Finding: "RejoinIsManual",
		Meaning: "A server has no replication source. With `rejoin: manual`, Remora does not give it one. Until it " +
			"replicates, it serves no reads and cannot be promoted.",
		Remedy: "Run `remora server rejoin`.",
	},
	{
		Finding: "RenderFailed",
		Meaning: "A sidecar could not update a generated file, such as the HAProxy configuration. The previous " +
			"version of the file remains in use.",
		Remedy: "Fix the template, or its `check` or `reload` command. The finding names the file with the " +
			"command's output.",
	},
	{
		Finding: "RepairFailing",
		Meaning: "A repair has reached the maximum number of attempts (five in ten minutes), or the problem requires " +
			"manual action.",
		Remedy: "Check the server's error log, and fix the cause.",
	},
	{
		Finding: "ReplicaDead",
		Meaning: "A majority of the sidecars cannot reach a replica.",
		Remedy:  "Start the replica. If it no longer exists, run `remora server forget`.",
	},
	{
		Finding: "FailoverWouldBeSlow",
		Meaning: "The best candidate has to apply its relay log before it can accept writes. Remora expects that to take " +
			"longer than max_failover_time, or one transaction has already taken longer.",
		Remedy: "Remove the cause that the finding names: add applier threads or a missing primary key, split large " +
			"transactions, or use a faster disk. If the time is acceptable, raise max_failover_time.",
	},
	{
		Finding: "SyncingNotRestored",
		Meaning: "Remora has changed sync_binlog or innodb_flush_log_at_trx_commit so that a replica catches up, and " +
			"cannot undo that. It does not promote the server, and will not trust its data after a restart.",
		Remedy: "Correct the error, for example a missing privilege. Remora keeps trying.",
	},
	{
		Finding: "ReplicaNotAcknowledging",
		Meaning: "Semi-sync is enabled on both the primary and the replica, but the replica is not acknowledging " +
			"transactions.",
		Remedy: "Restart the IO thread on the replica. With `durability: semi_sync`, Remora does this " +
			"automatically.",
	},
	{
		Finding: "ReplicaWaitsForAcknowledgement",
		Meaning: "A replica is not applying transactions. Source-side semi-sync is enabled on the replica, so each " +
			"commit on the replica waits for an acknowledgement.",
		Remedy: "Run `SET GLOBAL rpl_semi_sync_source_enabled=0` on the replica. On MariaDB and with the older " +
			"MySQL plugin, the variable is rpl_semi_sync_master_enabled.",
	},
	{
		Finding: "ReadsAreOld",
		Meaning: "The primary is dead or has lost transactions, so it cannot serve reads. A replica serves them, " +
			"although it lags by more than `readers.max_lag` or receives nothing.",
		Remedy: "Follow the next step of `remora status` to get a working primary.",
	},
	{
		Finding: "RingOfPrimaries",
		Meaning: "The primary replicates from one of its own replicas. Accidental writes on that replica would " +
			"reach the primary. Remora does not support such a ring.",
		Remedy: "Run `STOP REPLICA; RESET REPLICA ALL` on the primary, or set `repair.ring: break`.",
	},
	{
		Finding: "SettingNotRestored",
		Meaning: "A recovery had to change a setting that a person had made, because writes depended on it. Remora " +
			"restores the setting as soon as commits can continue with it.",
		Remedy: "Start a replica that acknowledges commits. Semi-sync must be enabled on that replica.",
	},
	{
		Finding: "TwoActiveSites",
		Meaning: "Both sites are active. One has not learned of a takeover, both were configured as active, or a " +
			"person has started a takeover at each.",
		Remedy: "Run `remora site takeover CLUSTER` at the site that must stay active. The other site then saves " +
			"and reverts the transactions that this one lacks.",
	},
	{
		Finding: "TwoWriters",
		Meaning: "A server other than the primary is writable and has no replication source.",
		Remedy:  "Remora sets the server read-only immediately. Find out who made it writable.",
	},
	{
		Finding: "UnlistedReplica",
		Meaning: "A server or a program has registered as a replica, but is not a member. Remora does not change " +
			"it, sends it no reads, and does not move it in a failover.",
		Remedy: "To make it a member, run `remora server add` on a voter, or list it in discovery.allow. " +
			"To end this report, add a rule with `ignore: true` to policy.servers.",
	},
	{
		Finding: "UnlistedReplicaAcknowledges",
		Meaning: "The primary has more semi-sync clients than the members explain. Such a client may have the only " +
			"copy of a commit, so Remora refuses an automatic failover.",
		Remedy: promotion.StrangerRemedy,
	},
	{
		Finding: "UnlistedReplicaLeftBehind",
		Meaning: "A replica of the old primary is not a member, so Remora did not move it. It is not connected to " +
			"the new primary, or to a member that replicates from it.",
		Remedy: "Check that it has no transactions of the old primary that the new one lacks, and point it to the " +
			"new primary. If you no longer need it, run `remora recovery ack CLUSTER`.",
	},
	{
		Finding: "UnnamedReplica",
		Meaning: "A replica that is not a member reports no address, or that of another replica. An old host does " +
			"this after its name has moved to a new one. Remora does not change it, and does not move it in a " +
			"failover.",
		Remedy: "Find it with `SHOW PROCESSLIST` on its source. Stop its replication, or give it a unique " +
			"report_host.",
	},
	{
		Finding: "UnreachableIntermediateMaster",
		Meaning: "The sidecars cannot reach an intermediate primary, but at least one of its replicas is still " +
			"receiving events from it.",
		Remedy: "Check the load on the intermediate primary, and the network between it and the sidecars.",
	},
	{
		Finding: "UnreachableMaster",
		Meaning: "Some sidecars cannot reach the primary, but Remora cannot confirm that the primary is dead, so it " +
			"does not fail over. Either too few sidecars report the failure, or a replica is still receiving events " +
			"from the primary. If all replicas are lagging, these may be old events.",
		Remedy: "If somebody is stopping a MySQL primary, wait: it keeps its replicas connected for about 10 s. " +
			"Otherwise check the load on the primary, and the network between it and the sidecars.",
	},
	{
		Finding: "StandbyWasWritten",
		Meaning: "These transactions were written at this site, and the active site does not have them. Remora saves " +
			"them as SQL. Replication continues, but the rows of the sites may differ.",
		Remedy: "Review them with `remora rescued list`. See docs/optional/standby.md#transactions-of-the-standby.",
	},
	{
		Finding: "UpstreamDiverged",
		Meaning: "The upstream has lost these transactions, the other site has taken over without them, or somebody " +
			"has written them at the standby. Remora saves them as SQL. After a takeover, or if they change no data, " +
			"it also reverts them.",
		Remedy: "Check that upstream.addresses is right, and review the transactions with `remora rescued list`. " +
			"Then run `remora site rejoin CLUSTER`, or `remora site rebuild CLUSTER`. See " +
			"docs/optional/standby.md#a-diverged-standby.",
	},
	{
		Finding: "UpstreamLagging",
		Meaning: "The primary is further behind its upstream than lag.max allows. Its reads are that old, and a " +
			"takeover would lose the writes that it has not received.",
		Remedy: "Check the network between the sites, and the load on this server. Parallel replication may help.",
	},
	{
		Finding: "UpstreamRelayLogKept",
		Meaning: "A former top server has received transactions that Remora finds nowhere else. Remora does not " +
			"remove its channel from the upstream, so the server cannot become a replica.",
		Remedy: "Apply the relay log, or give it up. See docs/optional/standby.md#an-unapplied-relay-log.",
	},
	{
		Finding: "UpstreamStopped",
		Meaning: "The channel from the upstream is missing, stopped, or not connected to the right source. Remora " +
			"starts it again, unless a person has stopped it or its SQL thread has an error.",
		Remedy: "Correct the cause. To start the channel yourself, run `START REPLICA FOR CHANNEL " +
			"'remora_upstream'`, or `START SLAVE 'remora_upstream'` on MariaDB. If the source has purged " +
			"its logs, or if the rows differ, a standby needs `remora site rebuild CLUSTER`.",
	},
	{
		Finding: "SidecarAlone",
		Meaning: "Some sidecars cannot reach a server that the other sidecars can reach. This never causes a " +
			"failover. If the leader is among them, it transfers leadership.",
		Remedy: "Connect to the server from the hosts of these sidecars. The evidence quotes their errors.",
	},
	{
		Finding: "PartlyUnreadable",
		Meaning: "A query that Remora can do without fails on the server. Remora still uses the server. If the query " +
			"reads the scheduled events, Remora cannot enable or disable them there.",
		Remedy: "Fix the cause of the error. After an upgrade of MariaDB, run `mariadb-upgrade`. If the list of " +
			"events is too large, drop unused events.",
	},
	{
		Finding: "FirstTierReplicaFailingToConnectToMaster",
		Meaning: "A replica cannot connect to its source, but the sidecars can.",
		Remedy:  "Remove the cause of the error that the replica reports.",
	},
	{
		Finding: "AllMasterReplicasNotReplicating",
		Meaning: "The primary or an intermediate primary is reachable, but its replicas are down or not replicating.",
		Remedy: "Start the replicas that are down, and run `SHOW REPLICA STATUS` on the others. Look for a common " +
			"cause, such as a failed statement, a problem with the replication account, or purged binary logs.",
	},
}
