package catalogue

// shared are the subjects that appear in several forms.
var shared = []Subject{
	{
		Finding: "NoLoggingReplicasStructureWarning", Check: "binary_log", Rule: "log_bin",
		RefusalTitle: "SUBJECT does not log the transactions that it applies",
		Meaning: "A server does not write replicated transactions to its binary log: log_bin or log_replica_updates " +
			"is off.",
		Why: "Remora can promote a replica only if the replica writes all replicated transactions to its binary " +
			"log. If no replica does, no failover is possible.",
		Remedy: "Enable log_bin and log_replica_updates in the server's option file, and restart the server. On " +
			"MariaDB, the second setting is called log_slave_updates.",
	},
	{
		Finding: "StatementAndRowLoggingReplicasStructureWarning", Check: "binlog_format", Rule: "binlog_format", IsWaivable: true,
		RefusalTitle: "Most replicas cannot replicate from SUBJECT because of binlog_format",
		Meaning: "A server does not log full rows, or the servers use different values of binlog_format. A replica " +
			"with STATEMENT cannot replicate from a server with ROW or MIXED.",
		Why: "With statement-based logging, a statement can give a different result on a replica. Remora also needs " +
			"row events to revert the transactions of a diverged server.",
		Remedy: "Set binlog_format = ROW and binlog_row_image = FULL on all servers.",
		Effect: "these replicas may stop replicating, and then serve no reads",
	},
	{
		Finding: "BinlogFiltered", Check: "binlog_filters", Rule: "binlog_filters", IsWaivable: true,
		RefusalTitle: "SUBJECT has binary log filters",
		Meaning:      "A server excludes databases from its binary log with binlog_do_db or binlog_ignore_db.",
		Why: "Its replicas receive no changes of those databases. So Remora does not promote such a replica, and a " +
			"failover from such a primary loses these changes.",
		Remedy: "Remove binlog_do_db and binlog_ignore_db from the server's option file, and restart the server.",
		Effect: "the other servers receive no more changes of the filtered databases",
	},
	{
		Finding: "DuplicateServerID", Check: "server_id", Rule: "server_id",
		RefusalTitle: "SUBJECT has the same server_id as another server",
		Meaning: "Two servers have the same server_id or server_uuid. Replication between them either stops or " +
			"silently skips transactions.",
		Why: "A replica silently skips transactions that carry its own server_id.",
		Remedy: "Give the server a unique server_id, both at runtime and in its option file. If its server_uuid is " +
			"duplicated, stop it, delete auto.cnf, and start it again.",
	},
	{
		Finding: "DifferentGTIDModesStructureWarning", Check: "gtid",
		Meaning: "gtid_mode, gtid_strict_mode or enforce_gtid_consistency is not ON on every server.",
		Why: "Remora uses GTIDs to compare servers. Without GTIDs, a replica may have to be rebuilt by cloning " +
			"after a failover.",
		Remedy: "Set the GTID variables to ON on all servers. On MySQL, follow the procedure for enabling GTIDs in " +
			"the MySQL manual.",
	},
	{
		Finding: "NoFailoverSupportStructureWarning", Rule: "gtid",
		RefusalTitle: "SUBJECT does not use GTID positioning",
		Meaning: "A replica does not use GTID positioning. If other replicas use GTID positioning, Remora does not " +
			"promote this replica.",
		Remedy: "Configure the replica with MASTER_USE_GTID=slave_pos (MariaDB) or SOURCE_AUTO_POSITION=1 (MySQL). " +
			"See docs/on-call/replication.md#without-gtid.",
	},
	{
		Finding: "MultipleMajorVersionsLoggingReplicasStructureWarning", Check: "versions", Rule: "version", IsWaivable: true,
		RefusalTitle: "SUBJECT runs a newer version than most replicas",
		Meaning: "The servers run different major versions, or the cluster mixes MySQL and MariaDB. Remora does not " +
			"promote a server that is newer than most replicas.",
		Why: "An older server may be unable to replicate from a newer one.",
		Remedy: "Upgrade the replicas that run an older version, and the primary last. Do not mix MySQL and MariaDB " +
			"in one cluster.",
		Effect: "these replicas may stop replicating, and then serve no reads",
	},
	{
		Finding: "OpenAtBoot", Check: "read_only_at_boot",
		Meaning: "A server is writable at startup, or has a persisted read_only value.",
		Why:     "If a server starts writable after a crash, it accepts writes before Remora can set it read-only.",
		Remedy: "Set `read_only = ON` in the option file. On MySQL, also remove persisted values with `RESET " +
			"PERSIST IF EXISTS read_only; RESET PERSIST IF EXISTS super_read_only`.",
	},
	{
		Check: "semi_sync_plugin", Rule: "semi_sync_plugin", IsWaivable: true,
		RefusalTitle: "SUBJECT does not have the semi-sync plugin",
		Meaning:      "The cluster uses `durability: semi_sync`, but a MySQL server is missing a semi-sync plugin.",
		Why: "Every server needs both semi-sync plugins (source and replica), because any server can become the " +
			"primary or a replica.",
		Remedy: "Install the plugin with the statement that `remora doctor` prints. If you force the promotion " +
			"instead, commits will not wait for any replica.",
		Command: "remora doctor CLUSTER",
		Effect:  "commits wait for no replica, so the next failover can lose them",
	},
	{
		Finding: "LogInRefused", Rule: "log_in",
		RefusalTitle: "Remora cannot log in to SUBJECT",
		Meaning: "A server rejects new connections from Remora's account. Existing connections still work, but " +
			"Remora cannot promote or reconfigure this server.",
		Remedy: "If the server is a new replica, wait until it has replicated the account. If it is empty, run `remora " +
			"server add` with --user and --password-file. Otherwise fix the account, or correct mysql.password on the " +
			"sidecars. Remora retries when it sees that accounts have changed, and otherwise less and less often. To test " +
			"the login now, run `remora doctor`.",
	},
	{
		Finding: "SidecarLogInRefused", Check: "node_login",
		Meaning: "A server or a ProxySQL refuses a password of one sidecar, so that sidecar cannot run a failover. " +
			"If it is the leader, it transfers leadership.",
		Why: "Each sidecar reads passwords from its own files. A leader with the wrong password cannot run a " +
			"failover.",
		Remedy: "Correct the password in the configuration of the affected sidecar, and run `remora config reload`. " +
			"If it is right, check that the account allows this host.",
	},
	{
		Finding: "ReplicationLogInRefused", Check: "replication_account", Rule: "replication_account", IsWaivable: true,
		RefusalTitle: "The replication user cannot log in to SUBJECT",
		Meaning: "The replication account in Remora's configuration is missing, has the wrong password, or lacks a " +
			"privilege.",
		Why: "After a failover, servers use this account to replicate from the new primary.",
		Remedy: "If the credentials on the sidecars are wrong, correct mysql.replication_user and " +
			"mysql.replication_password. Otherwise, fix the account on the server.",
		Effect: "the other servers cannot replicate until the account is corrected",
	},
	{
		Finding: "ApplicationCannotLogIn", Rule: "users", IsWaivable: true,
		RefusalTitle: "An application user cannot log in to SUBJECT",
		Meaning: "A server would refuse a new connection of a ProxySQL user. Connections in the pool can hide this. " +
			"Remora prefers other candidates for promotion, and a replica that lacks the account receives no reads. If " +
			"Remora had to promote such a server, the finding names the new primary.",
		Remedy: "If the password has changed, correct it in mysql_users of each ProxySQL, and run LOAD MYSQL USERS TO " +
			"RUNTIME. If the server requires TLS, set use_ssl=1 in mysql_servers, and load that too. Otherwise create or " +
			"unlock the account on the server, or load its authentication plugin.",
		Effect: "these users cannot write until their accounts are corrected",
	},
	{
		Finding: "NewConnectionsFail", Check: "preflight", Rule: "preflight",
		RefusalTitle: "A step of a failover would fail",
		Meaning: "Remora has tried what a failover needs, such as a new connection, and it has failed or may fail " +
			"soon. Open connections can still work, and Remora still attempts a real failover.",
		Why:    "A failover depends on new connections, on hooks and on every proxy. The probes test none of them.",
		Remedy: "Fix the cause, and then run `remora doctor`, which tries again.",
	},
	{
		Finding: "ProxyKills", Check: "proxy_kills",
		Meaning: "ProxySQL kills the running statement when a client disconnects, which is unsafe with MariaDB " +
			"semi-sync.",
		Why: "On MariaDB, killing a session that is waiting for a semi-sync acknowledgement also ends the wait for " +
			"other sessions. Their commits can then succeed before any replica has received them.",
		Remedy: "Run `remora doctor --fix`, or run these statements in the ProxySQL admin interface: `SET " +
			"mysql-kill_backend_connection_when_disconnect='false'; LOAD MYSQL VARIABLES TO RUNTIME; SAVE MYSQL " +
			"VARIABLES TO DISK`.",
	},
	{
		Finding: "ProxyRepeatsWrites", Check: "proxy_query_retries",
		Meaning: "mysql-query_retries_on_failure is above 0, or a query rule with `retries` can reach the writer.",
		Why: "If a connection breaks during a write, ProxySQL sends the write again. After a failover, the new primary " +
			"may already have it, and the client sees no error.",
		Remedy: "Run `remora doctor`. Its option --fix corrects the variable. Remora never edits your query rules, so " +
			"remove `retries` from the rule yourself.",
	},
	{
		Finding: "SidecarSilent", Check: "node_unreachable",
		Meaning: "A sidecar is not reporting. With fewer sidecars, Remora may lose the majority that a failover " +
			"requires.",
		Why:    "If a sidecar does not respond, a failover must wait until that sidecar's lease expires.",
		Remedy: "Check that the sidecar is running, and that it can reach the others.",
	},
	{
		Finding: "Paused", Check: "paused", Rule: "paused", IsWaivable: true,
		RefusalTitle: "Automatic failover is paused",
		Meaning: "An operator has paused the cluster, so Remora does not start failovers, rejoins or repairs. " +
			"Routing, fencing and switchovers still work.",
		Why: "If the primary fails now, clients cannot write until someone starts a failover or resumes the " +
			"cluster.",
		Remedy: "When the maintenance is finished, run `remora resume CLUSTER`, or `remora resume --all` if all " +
			"clusters are paused. A pause does not prevent `remora failover CLUSTER`.",
		Effect: "the pause continues, so Remora repairs nothing after the failover",
	},
	{
		Finding: "ManageRefused",
		Meaning: "The cluster has `mode: manage`, but does not pass the checks of `remora cluster manage`. Remora " +
			"only observes it, so there is no failover. Remora repeats the checks at least twice a minute.",
		Remedy: "Correct what the message names. `remora cluster manage CLUSTER --dry-run` lists all reasons. To keep " +
			"the cluster in observe mode, run `remora cluster release CLUSTER`.",
	},
	{
		Finding: "Observed", Rule: "observed",
		RefusalTitle: "The cluster is in observe mode",
		Meaning: "Another tool manages the cluster. Remora monitors the cluster and reports the actions it would " +
			"take, but does not change servers, proxies or KV stores.",
		Remedy: "Stop any other failover tool while the cluster is healthy, then run `remora cluster manage CLUSTER`.",
	},
	{
		Finding: "ServerReplaced", Rule: "replaced",
		RefusalTitle: "The server at SUBJECT has been replaced",
		Meaning: "The server at a known address is not the one that Remora saw there before. Remora " +
			"does not change or use the new server until it becomes a replica in this cluster.",
		Remedy: "If it is empty, copy the data with `remora server add CLUSTER HOST:PORT`. If it lacks Remora's account, " +
			"add --user and --password-file. `rejoin: clone` copies by itself to a server that has the account. " +
			"Otherwise make it a replica of the primary. To stop monitoring the server instead, run `remora " +
			"server forget`. See docs/operate/servers.md#a-server-was-replaced.",
	},
	{
		Finding: "ReplicationBroken", Rule: "sql_error",
		RefusalTitle: "An error stopped the SQL thread on SUBJECT",
		Meaning: "An error stopped replication on a replica. Remora restarts replication after temporary errors, " +
			"but not if the data has diverged.",
		Remedy: "Fix the error shown by `SHOW REPLICA STATUS`, then start replication. See " +
			"docs/on-call/replication.md#replication-that-stopped.",
	},
	{
		Finding: "RejoinUnderWay", Rule: "busy",
		RefusalTitle: "SUBJECT is in use by an operation",
		Meaning: "Remora is reconfiguring a server as a replica. The server cannot be promoted until the " +
			"rejoin finishes.",
		Remedy: "Wait for the rejoin to finish. If mysqld shuts down after a clone, start it again.",
	},
	{
		Finding: "ErrantGTIDStructureWarning", Rule: "errant", IsWaivable: true,
		RefusalTitle: "SUBJECT has errant transactions",
		Meaning: "A replica has transactions that the primary does not have. By default, Remora saves them as SQL " +
			"statements. If the policy sets `errant: refuse`, the replica is promoted only by `remora failover " +
			"--to` or `remora switchover --force --to`.",
		Remedy: "Review the errant transactions first. If Remora has saved them, `remora rescued list` shows them. " +
			"Then run `remora server rejoin CLUSTER SERVER --discard --dry-run` to see whether they can be reverted. If " +
			"they cannot, use --clone to replace all data. See docs/on-call/after-failover.md#a-diverged-server.",
		Command: "remora server rejoin CLUSTER SERVER --discard --dry-run",
		Effect:  "its errant transactions can change or delete acknowledged rows on all servers",
	},
	{
		Finding: "ReplicaIncomplete", Rule: "incomplete", IsWaivable: true,
		RefusalTitle: "SUBJECT may be missing rows",
		Meaning: "The server may be missing rows that the primary has, even though the server's GTID set looks " +
			"complete. Remora does not route reads to the server and does not promote it.",
		Remedy: "Run `remora server rejoin CLUSTER SERVER --clone` to replace its data. See " +
			"docs/on-call/replication.md#missing-rows.",
		Command: "remora server rejoin CLUSTER SERVER --clone",
		Effect:  "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error",
	},
	{
		Finding: "DataInDoubt", Check: "doubted", Rule: "doubted", IsWaivable: true,
		RefusalTitle: "The data on SUBJECT may differ from those of the primary",
		Meaning: "The server lacks tables, has continued after a data error, or somebody has removed its source or changed " +
			"its position. So it may lack rows although its GTID set is complete. A failover promotes it last, and a " +
			"switchover to it is refused.",
		Why: "After its promotion, clients would not find rows that they have written.",
		Remedy: "Clone the server, or compare its rows and run `remora server confirm-data CLUSTER SERVER`. Copy missing " +
			"tables, or add them to optional_tables in the policy. See docs/on-call/replication.md#a-doubted-server.",
		Effect: "clients do not find the rows or tables that SERVER lacks",
	},
	{
		Finding: "SourceHasPurged", Rule: "purged",
		RefusalTitle: "SUBJECT needs binary logs that were purged",
		Meaning: "A replica needs transactions that are not in the binary logs of the primary. The primary has " +
			"purged them, or has never logged them.",
		Remedy:  "Run `remora server rejoin CLUSTER SERVER --clone`. See docs/on-call/after-failover.md#clone-a-server.",
		Command: "remora server rejoin CLUSTER SERVER --clone",
	},
	{
		Finding: "ReplicaFiltered", Rule: "filters", IsWaivable: true,
		RefusalTitle: "SUBJECT has replication filters",
		Meaning: "A replica's filters can exclude data that the primary has. Remora does not route reads to this " +
			"replica, and promotes it only in a forced recovery. If this replica is the only one that received a " +
			"transaction, either Remora refuses the failover or the transaction is lost.",
		Remedy: "If the filters are intentional, add a rule with `ignore: true` for the replica to policy.servers, " +
			"and disable semi-sync on it. Otherwise, remove them, and clone the replica while the primary is running.",
		Effect: "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error",
	},
	{
		Finding: "MultiSourceReplica", Rule: "channels", IsWaivable: true,
		RefusalTitle: "SUBJECT replicates from several sources",
		Meaning: "The server replicates from several sources. Remora repoints only the channel that belongs to " +
			"this cluster, and promotes the server only in a forced recovery.",
		Remedy: "Before a promotion, remove all replication channels except the one from the primary. If " +
			"replication stops on this server, repair it manually. See " +
			"docs/on-call/replication.md#a-replica-with-several-sources.",
		Effect: "no server receives the transactions of the other sources any more",
	},
	{
		Check: "report_host", Rule: "report_host",
		RefusalTitle: "SUBJECT has no report_host",
		Meaning:      "report_host is not set, or differs from the address Remora uses.",
		Why:          "Remora discovers a new replica by the address that the replica reports to its source.",
		Remedy:       "Set report_host and report_port in the option file, and restart the server.",
	},
	{
		Finding: "GroupMember", Check: "group_member", Rule: "member",
		RefusalTitle: "SUBJECT is a Group Replication or Galera member",
		Meaning: "A server is a member of Galera or Group Replication. Remora neither changes nor promotes it. If it " +
			"is the primary, there is no failover.",
		Why: "Such a cluster has its own consensus. Remora neither changes nor promotes its members.",
		Remedy: "Use ProxySQL's monitor for that cluster. If the server is the primary, run `remora cluster remove " +
			"CLUSTER`. Otherwise add a rule with `ignore: true` to policy.servers.",
	},
	{
		Check: "privileges", Rule: "privileges",
		RefusalTitle: "A privilege is missing on SUBJECT",
		Meaning:      "Remora's account is missing a privilege.",
		Why:          "Failovers and repairs fail on servers where the account is missing a privilege.",
		Remedy: "Run the GRANT statement that `remora doctor` prints. Run it only on the server that the output " +
			"names.",
	},
	{
		Finding: "ReplicaUnreadable", Check: "server_unreadable", Rule: "stale",
		RefusalTitle: "Remora cannot read SUBJECT",
		Meaning: "Remora has no current status of a server. The server does not answer, answers only with errors, or " +
			"has not been read yet.",
		Why:    "Such a server gets no reads, and Remora does not promote it.",
		Remedy: "If the server is down, start it read-only. Otherwise, make sure that the sidecars can connect to it.",
	},
	{
		Finding: "ReplicationStopped", Rule: "stopped",
		RefusalTitle: "Replication is not running on SUBJECT",
		Meaning: "A replication thread of a replica is not running, and reports no error. A switchover requires both " +
			"threads.",
		Remedy: "Start replication on the server, or fix its connection to the primary.",
	},
	{
		Finding: "ReplicaIsWritable", Rule: "writable",
		RefusalTitle: "SUBJECT is writable",
		Meaning: "A replica is writable, so clients can create errant transactions on it. Remora sets it read-only " +
			"immediately, unless it might be the primary of another cluster.",
		Remedy: "Set the server read-only, and enable read_only in its option file.",
	},
	{
		Finding: "ReplicaLagging", Rule: "lag", IsWaivable: true,
		RefusalTitle: "SUBJECT is lagging too much",
		Meaning: "A replica is lagging by more than lag.max or readers.max_lag. Remora prefers other candidates for " +
			"promotion. If the lag exceeds readers.max_lag, Remora also stops routing reads to the replica.",
		Remedy: "Wait until the server has caught up. If it does not, see docs/on-call/replication.md#a-replica-lags. A higher lag.max or " +
			"switchover.max_lag lets writes wait for the server instead.",
		Effect: "writes wait until SERVER has caught up",
	},
	{
		Finding: "RejoinWaits", Rule: "left_behind",
		RefusalTitle: "A proxy may still send writes to SUBJECT",
		Meaning: "Remora is waiting to make the old primary a replica, because a proxy may still send writes to that " +
			"server. These writes cannot commit at the moment, but they could commit after a rejoin if someone made the " +
			"old primary writable.",
		Remedy: "Do not make the old primary writable. Wait until the proxy's lease expires. If ProxySQL is not " +
			"responding, see docs/on-call/emergency.md#a-proxysql-that-does-not-answer.",
	},
	{
		Finding: "OperationStopped", Rule: "timeout",
		RefusalTitle: "The operation has waited too long",
		Meaning: "An addition, a rolling restart, a drain, an undrain or a scheduled switchover has failed, is " +
			"paused, or has missed its time.",
		Remedy: "Follow the next step that `remora operation show` prints, or cancel the operation.",
	},
	{
		Finding: "RejoinFailed", Rule: "clone",
		RefusalTitle: "The clone to SUBJECT has not finished",
		Meaning:      "A rejoin has failed, or a clone to the server has not finished, so that its data is incomplete.",
		Remedy: "Fix the cause of the error. Then repeat the rejoin. After an unfinished clone, run `remora server " +
			"rejoin CLUSTER SERVER --clone`.",
		Command: "remora server rejoin CLUSTER SERVER --clone",
	},
	{
		Check: "clone", Rule: "clone_command",
		RefusalTitle: "The policy has no clone command",
		Meaning: "A server cannot be cloned. MariaDB needs clone.command in the policy, and MySQL needs the clone " +
			"plugin.",
		Why: "With `rejoin: clone`, Remora copies another server to one that has diverged, is empty, or needs " +
			"purged logs.",
		Remedy: "On MariaDB, set clone.command, or restore a backup of the primary to the server. On MySQL, install " +
			"the clone plugin.",
	},
	{
		Finding: "ProxyConflict", Check: "proxy_conflict",
		Meaning: "Remora is not updating the hostgroups in this ProxySQL because of a conflicting setting, such as " +
			"ProxySQL Cluster synchronization or a row in mysql_replication_hostgroups. During a failover, Remora fences " +
			"this proxy but does not point it to the new primary. Clients of this proxy then cannot write.",
		Why: "ProxySQL Cluster and ProxySQL's monitor move servers between hostgroups, which undoes Remora's " +
			"changes.",
		Remedy: "Remove the conflicting setting from ProxySQL. See docs/reference/proxysql.md#conflicts.",
	},
	{
		Finding: "ProxyBehind", Check: "proxy_unreachable", Rule: "proxies", IsWaivable: true,
		RefusalTitle: "A proxy is not ready for the change",
		Meaning: "ProxySQL has not applied the current routing. ProxySQL may be hung, stopped, fenced or still " +
			"updating, or its sidecar may have stopped reporting.",
		Why: "A failover may have to wait for a proxy that is not responding.",
		Remedy: "If ProxySQL is hung or stopped, restart it. If its sidecar is not reporting, start the sidecar. " +
			"Otherwise check the address and password of the ProxySQL admin interface. See " +
			"docs/on-call/emergency.md#a-proxysql-that-does-not-answer.",
		Effect: "clients of these proxies can get errors",
	},
	{
		Finding: "SidecarDiskHung", Check: "raft_disk",
		Meaning: "A sidecar's data_dir is slow or unusable, or its version is too old to read the Raft log. If a " +
			"leader cannot use its disk, it transfers leadership. A failover treats such a sidecar as silent, which can " +
			"take longer.",
		Why: "A decision takes effect only after a majority of the sidecars have written it to disk, so slow " +
			"disks delay failovers.",
		Remedy: "If the sidecar cannot use its data_dir, check that directory, and the free space and inodes of its " +
			"disk. If the sidecar is too old to read the Raft log, upgrade it. See " +
			"docs/on-call/emergency.md#damaged-files.",
	},
	{
		Finding: "KVBehind", Check: "consul_access",
		Meaning: "Remora could not update a KV store such as Consul. Applications that look up the primary in that " +
			"store may get the address of the old primary.",
		Why: "HAProxy and other tools look up the primary in Consul. Any sidecar can become the leader, so every " +
			"sidecar needs write access to the cluster's keys.",
		Remedy: "Fix the cause of the error. If Consul denies access, correct the token or its ACL policy. To check " +
			"whether the keys list the current primary, run `remora kv show`. See docs/optional/consul.md.",
	},
	{
		Check: "candidate", Rule: "no_candidate",
		RefusalTitle: "No server can be promoted",
		Meaning:      "No server can be promoted now. Remora lists the reasons for each server.",
		Why:          "If the primary fails now, clients cannot write until a replica can be promoted.",
		Remedy:       "Fix the listed problems on at least one server.",
	},
}
