// Package catalogue has the subjects that findings, checks of the doctor and refusals share. Each
// subject has one remedy, so an operator gets the same one from all three.
package catalogue

import "github.com/remora-ha/remora/failover/phrase"

// Subject is a problem with its codes. A code is empty if the problem does not appear in that form.
type Subject struct {
	Finding, Check, Rule string
	// Remedy begins in lower case and has no final period. CLUSTER stands for the name of the cluster.
	Remedy string
}

// Sentence returns the remedy as complete sentences.
func (s Subject) Sentence() string { return phrase.Sentence(s.Remedy) }

// Subjects returns all subjects.
func Subjects() []Subject {
	return []Subject{
		BinaryLog, BinlogFormat, BinlogFilters, ServerID, GTIDMode, GTIDPositioning, Versions, ReadOnlyAtBoot,
		SemiSyncPlugin, Login, SidecarLogin, ReplicationAccount, ApplicationLogin, Rehearsal, ProxyKills,
		SilentSidecar, Pause, ObserveMode, ReplacedServer, BrokenReplication, Rejoin,
	}
}

// The subjects.
var (
	BinaryLog = Subject{
		Finding: "NoLoggingReplicasStructureWarning", Check: "binary_log", Rule: "log_bin",
		Remedy: "enable log_bin and log_replica_updates in the server's option file, and restart the server. On " +
			"MariaDB, the second setting is called log_slave_updates",
	}
	BinlogFormat = Subject{
		Finding: "StatementAndRowLoggingReplicasStructureWarning", Check: "binlog_format", Rule: "binlog_format",
		Remedy: "set binlog_format = ROW and binlog_row_image = FULL on all servers",
	}
	BinlogFilters = Subject{
		Finding: "BinlogFiltered", Rule: "binlog_filters",
		Remedy: "remove binlog_do_db and binlog_ignore_db from the replica's option file, and restart the replica",
	}
	ServerID = Subject{
		Finding: "DuplicateServerID", Check: "server_id", Rule: "server_id",
		Remedy: "give the server a unique server_id, both at runtime and in its option file. If its server_uuid is " +
			"duplicated, stop it, delete auto.cnf, and start it again",
	}
	GTIDMode = Subject{
		Finding: "DifferentGTIDModesStructureWarning", Check: "gtid",
		Remedy: "set the GTID variables to ON on all servers. On MySQL, follow the procedure for enabling GTIDs in " +
			"the MySQL manual",
	}
	GTIDPositioning = Subject{
		Finding: "NoFailoverSupportStructureWarning", Rule: "gtid",
		Remedy: "configure the replica with MASTER_USE_GTID=slave_pos (MariaDB) or SOURCE_AUTO_POSITION=1 (MySQL). " +
			"See docs/how-to/replication.md#without-gtid",
	}
	Versions = Subject{
		Finding: "MultipleMajorVersionsLoggingReplicasStructureWarning", Check: "versions", Rule: "version",
		Remedy: "upgrade the replicas that run an older version, and the primary last. Do not mix MySQL and MariaDB " +
			"in one cluster",
	}
	ReadOnlyAtBoot = Subject{
		Finding: "OpenAtBoot", Check: "read_only_at_boot",
		Remedy: "set `read_only = ON` in the option file. On MySQL, also remove persisted values with " +
			"`RESET PERSIST IF EXISTS read_only; RESET PERSIST IF EXISTS super_read_only`",
	}
	SemiSyncPlugin = Subject{
		Check: "semi_sync_plugin", Rule: "semi_sync_plugin",
		Remedy: "install the plugin with the statement that `remora doctor` prints. If you force the promotion " +
			"instead, commits will not wait for any replica",
	}
	Login = Subject{
		Finding: "LogInRefused", Rule: "log_in",
		Remedy: "if the server is a new replica, wait until it has replicated the account. Otherwise fix the account, " +
			"or correct mysql.password on the sidecars. Remora retries the login at least once every 5 minutes. " +
			"To test the login now, run `remora doctor`",
	}
	SidecarLogin = Subject{
		Finding: "SidecarLogInRefused", Check: "node_login",
		Remedy: "correct the password in the configuration of the affected sidecar, and run `remora config reload`. " +
			"If it is right, check that the account allows this host",
	}
	ReplicationAccount = Subject{
		Finding: "ReplicationLogInRefused", Check: "replication_account", Rule: "replication_account",
		Remedy: "if the credentials on the sidecars are wrong, correct mysql.replication_user and " +
			"mysql.replication_password. Otherwise, fix the account on the server",
	}
	ApplicationLogin = Subject{
		Finding: "ApplicationCannotLogIn", Rule: "users",
		Remedy: "if the account is missing or locked on the instance, create or unlock it. If the account's " +
			"authentication plugin is not loaded, load the plugin",
	}
	Rehearsal = Subject{
		Finding: "NewConnectionsFail", Check: "rehearsal", Rule: "rehearsal",
		Remedy: "fix the cause, and then run `remora doctor`, which tries again",
	}
	ProxyKills = Subject{
		Finding: "ProxyKills", Check: "proxy_kills",
		Remedy: "run `remora doctor --fix`, or run these statements in the ProxySQL admin interface: `SET " +
			"mysql-kill_backend_connection_when_disconnect='false'; LOAD MYSQL VARIABLES TO RUNTIME; SAVE MYSQL " +
			"VARIABLES TO DISK`",
	}
	SilentSidecar = Subject{
		Finding: "SidecarSilent", Check: "node_unreachable",
		Remedy: "check that the sidecar is running, and that it can reach the others",
	}
	Pause = Subject{
		Finding: "Paused", Check: "paused", Rule: "paused",
		Remedy: "when the maintenance is finished, run `remora resume CLUSTER`, or `remora resume --all` if all " +
			"clusters are paused. A pause does not prevent `remora failover CLUSTER`",
	}
	ObserveMode = Subject{
		Finding: "Observed", Rule: "observed",
		Remedy: "stop any other failover tool while the cluster is healthy, then run `remora manage CLUSTER`",
	}
	ReplacedServer = Subject{
		Finding: "ServerReplaced", Rule: "replaced",
		Remedy: "make the new server a replica of the primary. To stop monitoring the server instead, run `remora " +
			"forget`. See docs/how-to/servers.md#a-server-was-replaced",
	}
	BrokenReplication = Subject{
		Finding: "ReplicationBroken", Rule: "sql_error",
		Remedy: "fix the error shown by `SHOW REPLICA STATUS`, then start replication. See " +
			"docs/how-to/replication.md#replication-that-stopped",
	}
	Rejoin = Subject{
		Finding: "RejoinUnderWay", Rule: "busy",
		Remedy: "wait for the rejoin to finish. If mysqld shuts down after a clone, start it again",
	}
)
