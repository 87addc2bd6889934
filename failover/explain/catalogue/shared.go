package catalogue

import (
	"github.com/remora-ha/remora/failover/model"
)

// shared are the problems that appear in several forms.
var shared = []model.Problem{
	{
		Finding: "DifferentGTIDModesStructureWarning", Check: "gtid",
		Meaning: "gtid_mode, gtid_strict_mode or enforce_gtid_consistency is not ON on every server.",
		Why: "Remora uses GTIDs to compare servers. Without GTIDs, a replica may have to be rebuilt by cloning " +
			"after a failover.",
		Remedy: "Set the GTID variables to ON on all servers. On MySQL, follow the procedure for enabling GTIDs in " +
			"the MySQL manual.",
	},
	{
		Finding: "OpenAtBoot", Check: "read_only_at_boot",
		Meaning: "A server is writable at startup, or has a persisted read_only value.",
		Why:     "If a server starts writable after a crash, it accepts writes before Remora can set it read-only.",
		Remedy: "Set `read_only = ON` in the option file. On MySQL, also remove persisted values with `RESET " +
			"PERSIST IF EXISTS read_only; RESET PERSIST IF EXISTS super_read_only`.",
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
		Remedy: "If it is the old server with a wrong server_id, correct the ID and restart it. " +
			"If it is empty, copy the data with `remora server add CLUSTER HOST:PORT`. If it lacks Remora's account, " +
			"add --user and --password-file. `rejoin: clone` copies by itself to a server that has the account. " +
			"Otherwise make it a replica of the primary. To stop monitoring the server instead, run `remora " +
			"server forget`. See docs/operate/servers.md#a-server-was-replaced.",
	},
	{
		Check: "report_host", Rule: "report_host",
		RefusalTitle: "SUBJECT has no report_host",
		Meaning:      "report_host is not set, or differs from the address Remora uses.",
		Why:          "Remora discovers a new replica by the address that the replica reports to its source.",
		Remedy:       "Set report_host and report_port in the option file, and restart the server.",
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
		Finding: "ReplicaIsWritable", Rule: "writable",
		RefusalTitle: "SUBJECT is writable",
		Meaning: "A replica is writable, so clients can create errant transactions on it. Remora sets it read-only " +
			"immediately, unless it might be the primary of another cluster.",
		Remedy: "Set the server read-only, and enable read_only in its option file.",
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
