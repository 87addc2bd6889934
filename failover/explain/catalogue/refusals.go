package catalogue

import (
	"github.com/remora-ha/remora/failover/model"
)

// refusals are the rules that do not belong to package promotion.
var refusals = []model.Problem{
	{
		Rule:         "acknowledgements",
		RefusalTitle: "Commits depend on semi-sync acknowledgements from SUBJECT",
		Meaning:      "Without this replica, the primary would have too few semi-sync replicas, so commits would block.",
		Remedy:       "First attach another semi-sync replica directly to the primary.",
	},
	{
		Rule: "alive", IsWaivable: true,
		RefusalTitle: "The primary is still running",
		Meaning:      "An operator requested a failover, but the primary is still running.",
		Remedy: "To change the primary safely, run `remora switchover CLUSTER`. To fail over anyway, run `remora " +
			"failover CLUSTER`.",
		Command: "remora switchover CLUSTER",
		Effect:  "Remora fences the old primary, and its open transactions are lost",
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
		Rule: "divergent", IsWaivable: true,
		RefusalTitle: "The servers have diverged",
		Meaning:      "Two servers have diverged: each has transactions that the other does not have.",
		Remedy: "If you are failing over, choose the new primary with `remora failover CLUSTER --to SERVER`. If " +
			"you are rejoining a server, use --discard or --clone.",
		Effect: "transactions that SERVER has not received are lost, and servers that have them cannot follow it",
	},
	{
		Rule: "foreign_servers", RefusalTitle: "The hostgroups serve other servers",
		Meaning: "A proxy uses the hostgroups of this cluster for servers that do not belong to it. If Remora managed " +
			"the cluster, their clients would reach the wrong database.",
		Remedy: "Give the cluster other hostgroups, or delete these rows from mysql_servers. With --force, " +
			"`remora cluster manage` takes other readers offline, but never another writer.",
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
		Rule: "durability", IsWaivable: true,
		RefusalTitle: "Semi-sync durability cannot be guaranteed",
		Meaning:      "Acknowledged transactions could be lost.",
		Remedy:       "Start the missing replicas or the old primary. If they will not return, `remora failover` accepts the loss.",
		Effect: "acknowledged transactions that SERVER lacks are lost, and its commits wait only for the replicas " +
			"that can follow it",
	},
	{
		Rule: "hook", IsWaivable: true,
		RefusalTitle: "A hook stopped the recovery",
		Meaning:      "A hook stopped the recovery, or the recovery was no longer needed after the hooks ran.",
		Remedy: "Check the hook's output with `remora recovery show ID`. To fail over despite the hook, run `remora " +
			"failover CLUSTER`.",
		Command: "remora failover CLUSTER",
		Effect:  "the hooks run, but cannot stop the recovery",
	},
	{
		Rule: "known_loss", IsWaivable: true,
		RefusalTitle: "A failover now would lose transactions",
		Meaning: "The best candidate has just restarted, and servers that are still down have more transactions. " +
			"Remora waits up to lag.wait for these servers to come back. This rule also applies if the primary has " +
			"lost transactions and a replica is unavailable.",
		Remedy: "Start the servers that are down, or wait until they return. To accept the loss instead, run " +
			"`remora failover CLUSTER`.",
		Effect: "transactions that SERVER has not received are lost, and servers that have them cannot follow it",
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
		Rule: "manual", IsWaivable: true,
		RefusalTitle: "Automatic failover is turned off",
		Meaning:      "The policy does not allow automatic failovers.",
		Remedy: "To fail over now, run `remora failover CLUSTER`. To enable automatic failover, set `failover: " +
			"automatic` in the policy.",
		Command: "remora failover CLUSTER",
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
			"on. Remora also refuses if it cannot read these sessions.",
		Remedy: "Stop that client, or revoke SUPER and READ_ONLY ADMIN from its account.",
		Effect: "later writes of that client exist only on the old primary",
	},
	{
		Rule: "primary_downtime", IsWaivable: true,
		RefusalTitle: "SUBJECT is in downtime",
		Meaning:      "The primary is in downtime, so Remora does not fail over automatically.",
		Remedy:       "Run `remora server undrain --downtime-only CLUSTER SERVER`.",
		Command:      "remora server undrain --downtime-only CLUSTER SERVER",
		Effect:       "the downtime of the old primary continues",
	},
	{
		Rule:         "readers",
		RefusalTitle: "Reads would have no server",
		Meaning:      "No other server would answer reads, or the server gets no reads yet.",
		Remedy:       "Add another replica, or wait until the server gets reads.",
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
		Effect: "SERVER does not replicate from the external source",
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
		Rule:         "unconfirmed",
		RefusalTitle: "The situation has changed since the confirmation",
		Meaning:      "The request would now override a rule that its dry run did not list.",
		Remedy:       "Repeat the command, and read the overridden rules again.",
	},
	{
		Rule: "upgrade", IsWaivable: true,
		RefusalTitle: "SUBJECT is not ready for the upgrade",
		Meaning:      "The server has a setting or an object that the upgrade does not support.",
		Remedy:       "Correct what the refusal names, or use --force.",
	},
	{
		Rule:         "route",
		RefusalTitle: "The primary is not known yet",
		Meaning:      "The primary is not known yet.",
		Remedy: "Make exactly one server writable, and make all others replicate from it. If they have diverged, see " +
			"docs/on-call/emergency.md#several-servers-may-be-the-primary.",
	},
	{
		Rule:         "request",
		RefusalTitle: "The request does not apply",
		Meaning:      "The request is invalid, was already executed, or no longer applies.",
		Remedy:       "Correct the request. To repeat an operation, send the request with a new ID.",
	},
	{
		Rule:         "cannot_follow",
		RefusalTitle: "SUBJECT cannot replicate from the requested source",
		Meaning: "The source runs a newer version or a different product, has the same server ID as the replica, has " +
			"purged binary logs that the replica needs, or replicates from that replica.",
		Remedy: "Choose another source.",
	},
	{
		Rule:         "settings",
		RefusalTitle: "A setting of SUBJECT prevents the copy",
		Meaning: "The server, its donor or the primary has a setting with which a copy would fail, or the server " +
			"lacks a plugin.",
		Remedy: "Correct the setting that the refusal names.",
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
		Finding: "RejoinWaits", Rule: "left_behind",
		RefusalTitle: "A proxy may still send writes to SUBJECT",
		Meaning: "Remora is waiting to make the old primary a replica, because a proxy may still send writes to that " +
			"server. These writes cannot commit at the moment, but they could commit after a rejoin if someone made the " +
			"old primary writable.",
		Remedy: "Do not make the old primary writable. Wait until the proxy's lease expires. If ProxySQL is not " +
			"responding, see docs/on-call/emergency.md#a-proxysql-that-does-not-answer.",
	},
	{
		Check: "candidate", Rule: "no_candidate",
		RefusalTitle: "No server can be promoted",
		Meaning:      "No server can be promoted now. Remora lists the reasons for each server.",
		Why:          "If the primary fails now, clients cannot write until a replica can be promoted.",
		Remedy:       "Fix the listed problems on at least one server.",
	},
	{
		Finding: "Observed", Rule: "observed",
		RefusalTitle: "The cluster is in observe mode",
		Meaning: "Another tool manages the cluster. Remora monitors the cluster and reports the actions it would " +
			"take, but does not change servers, proxies or KV stores.",
		Remedy: "Stop any other failover tool while the cluster is healthy, then run `remora cluster manage CLUSTER`.",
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
		Finding: "NewConnectionsFail", Check: "preflight", Rule: "preflight",
		RefusalTitle: "A step of a failover would fail",
		Meaning: "Remora has tried what a failover needs, such as a new connection, and it has failed or may fail " +
			"soon. Open connections can still work, and Remora still attempts a real failover.",
		Why:    "A failover depends on new connections, on hooks and on every proxy. The probes test none of them.",
		Remedy: "Fix the cause, and then run `remora doctor`, which tries again.",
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
		Finding: "OperationStopped", Rule: "timeout",
		RefusalTitle: "The operation has waited too long",
		Meaning: "An addition, a rolling restart, a drain, an undrain or a scheduled switchover has failed, is " +
			"paused, or has missed its time.",
		Remedy: "Follow the next step that `remora operation show` prints, or cancel the operation.",
	},
	{
		Finding: "ReplicaIsWritable", Rule: "writable",
		RefusalTitle: "SUBJECT is writable",
		Meaning: "A replica is writable, so clients can create errant transactions on it. Remora sets it read-only " +
			"immediately, unless it might be the primary of another cluster.",
		Remedy: "Set the server read-only, and enable read_only in its option file.",
	},
}
