package promotion

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/catalogue"
)

// otherRules are the reasons for refusals that do not depend on the candidate.
var otherRules = []Rule{
	{
		Name: "adopt", Title: "Remora cannot tell which server is the primary",
		Meaning: "Remora cannot yet tell which instance is the primary.",
		Remedy: "make exactly one instance writable, and make all others replicate from it. If they have diverged, " +
			"see docs/how-to/emergency.md#several-servers-may-be-the-primary",
	},
	{
		Name: "alive", Overridable: true, Title: "The primary is still running",
		Command: "remora switchover CLUSTER",
		Meaning: "An operator requested a failover, but the primary is still running.",
		Remedy: "to change the primary safely, run `remora switchover CLUSTER`. To fail over anyway, run `remora " +
			"failover CLUSTER`",
	},
	{
		Name: failover.RuleAntiFlap, Overridable: true, Title: "The last failover was too recent",
		Command: "remora ack CLUSTER",
		Meaning: "Automatic failover is blocked for the `anti_flap` period after each failover.",
		Remedy: "to allow the next automatic failover, run `remora ack CLUSTER`. To fail over now, run `remora " +
			"failover CLUSTER`",
	},
	{
		Name: failover.RuleCloneCommand, Title: "The policy has no clone command",
		Meaning: "MariaDB has no built-in clone feature, and the policy has no clone.command.",
		Remedy:  "restore a backup of the primary to the instance, or set clone.command and use --clone",
	},
	{
		Name: failover.RuleContained, Title: "SUBJECT does not need a clone",
		Command: "remora rejoin CLUSTER INSTANCE",
		Meaning: "The primary already has all of this instance's transactions, so a clone is not needed.",
		Remedy:  "run `remora rejoin CLUSTER INSTANCE` without --clone",
	},
	{
		Name: failover.RuleDivergent, Overridable: true, Title: "The servers have diverged",
		Meaning: "Two instances have diverged: each has transactions that the other does not have.",
		Remedy: "if you are failing over, choose the new primary with `remora failover CLUSTER --to INSTANCE`. If you " +
			"are rejoining an instance, use --discard or --clone",
	},
	{
		Name: failover.RuleHook, Overridable: true, Title: "A hook stopped the recovery",
		Command: "remora failover CLUSTER",
		Meaning: "A hook stopped the recovery, or the recovery was no longer needed after the hooks ran.",
		Remedy: "check the hook's output with `remora recoveries ID`. To fail over despite the hook, run `remora " +
			"failover CLUSTER`",
	},
	{
		Name: "known_loss", Overridable: true, Title: "A failover now would lose transactions",
		Meaning: "The best candidate has just restarted, and servers that are still down have more transactions. " +
			"Remora waits up to lag.wait for these servers to come back. This rule also applies if the primary has lost " +
			"transactions and a replica is unavailable.",
		Remedy: "start the servers that are down, or wait until they return. To accept the loss instead, run `remora " +
			"failover CLUSTER`",
	},
	{
		Name: "left_behind", Title: "A proxy may still send writes to SUBJECT",
		Meaning: "A proxy missed the last failover and may still send writes to the instance.",
		Remedy:  "wait until the proxy routes to the new primary or the sidecar's lease expires. If the proxy hangs, stop it",
	},
	{
		Name: failover.RuleManual, Overridable: true, Title: "Automatic failover is turned off",
		Command: "remora failover CLUSTER",
		Meaning: "The policy does not allow automatic failovers.",
		Remedy: "to fail over now, run `remora failover CLUSTER`. To enable automatic failover, set `failover: " +
			"automatic` in the policy",
	},
	{
		Name: failover.RuleNoCandidate, Title: "No server can be promoted",
		Meaning: "No instance can be promoted. Remora lists the reasons for each instance.",
		Remedy:  "fix the listed problems on at least one instance",
	},
	{
		Name: failover.RuleOlder, Title: "SUBJECT runs an older version than the primary",
		Meaning: "An operation would make a server the primary that has not been upgraded yet.",
		Remedy:  "upgrade that server first, or choose another one with --to",
	},
	{
		Name: failover.RuleObserved, Title: "The cluster is in observe mode",
		Meaning: "The cluster is in observe mode, so Remora does not change it.",
		Remedy:  catalogue.ObserveMode.Remedy,
	},
	{
		Name: failover.RuleGroup, Title: "The state of the group does not allow this",
		Meaning: "A member of Galera or Group Replication cannot take the writes, or the command applies only to replication.",
		Remedy:  "see docs/how-to/groups.md",
	},
	{
		Name: "site", Title: "The state of a site does not allow this",
		Meaning: "The command needs another state of this site, or of the other one.",
		Remedy:  "run `remora status` at both sites, and see docs/how-to/standby.md",
	},
	{
		Name: "open_intent", Title: "A recovery is already running",
		Meaning: "A recovery is already running in this cluster.",
		Remedy:  "wait for the running recovery to finish, or cancel it with `remora cancel CLUSTER`",
	},
	{
		Name: "cannot_cancel", Title: "There is no recovery that can be cancelled",
		Meaning: "No recovery is running, or it has passed its point of no return.",
		Remedy:  "to return to the old primary after a recovery, run `remora switchover CLUSTER`",
	},
	{
		Name: "unconfirmed", Title: "The situation has changed since the confirmation",
		Meaning: "The request would now override a rule that its dry run did not list.",
		Remedy:  "repeat the command, and read the overridden rules again",
	},
	{
		Name: failover.RulePaused, Overridable: true, Title: "Automatic failover is paused",
		Meaning: "An operator has paused automatic actions for this cluster or for all clusters.",
		Remedy:  catalogue.Pause.Remedy,
	},
	{
		Name: "primary", Overridable: true, Title: "The primary is not ready for this operation",
		Meaning: "A switchover requires a reachable, writable primary. With --force, the primary can be read-only, but it " +
			"must still be reachable.",
		Remedy: "if the primary is read-only, make it writable. If it is dead, run `remora failover CLUSTER`",
	},
	{
		Name: failover.RuleProxies, Overridable: true, Title: "A proxy cannot pause writes",
		Meaning: "A proxy cannot pause writes because it is not responding, its routing is outdated, or its sidecar is not " +
			"reporting.",
		Remedy: "fix the proxy problem that `remora status` shows. If every ProxySQL is responding, you can also run " +
			"`remora switchover CLUSTER --force`",
	},
	{
		Name: "repeated", Title: "This request was already executed",
		Meaning: "A request with this ID was already executed.",
		Remedy:  "to run the operation again, send the request with a new ID",
	},
	{
		Name: "replaced", Title: "The server at SUBJECT has been replaced",
		Meaning: "The server at the instance's address is not the one that Remora saw there before.",
		Remedy:  catalogue.ReplacedServer.Remedy,
	},
	{
		Name: "replicas", Title: "Other servers replicate from SUBJECT",
		Meaning: "Other instances replicate from this instance.",
		Remedy:  "repoint those replicas to another source first",
	},
	{
		Name: "reported_only", Title: "This finding does not trigger a failover",
		Command: "remora failover CLUSTER",
		Meaning: "Remora reports this finding, but does not fail over because of it.",
		Remedy:  "run `remora failover CLUSTER` if a failover is necessary",
	},
	{
		Name: "cycle", Title: "The replica would replicate from itself",
		Meaning: "The requested source is the replica itself, or a server that replicates from it.",
		Remedy:  "choose another source",
	},
	{
		Name: "cannot_follow", Title: "SUBJECT cannot replicate from the requested source",
		Meaning: "The source runs a newer version or a different product (MySQL or MariaDB), has the same server ID as " +
			"the replica, or has purged binary logs that the replica needs.",
		Remedy: "choose another source",
	},
	{
		Name: failover.RuleAcknowledgements, Title: "Commits depend on semi-sync acknowledgements from SUBJECT",
		Meaning: "Without this replica, the primary would have too few semi-sync replicas, so commits would block.",
		Remedy:  "first attach another semi-sync replica directly to the primary",
	},
	{
		Name: failover.RuleRequest, Title: "The request is not valid",
		Meaning: "The request is invalid or has conflicting options.",
		Remedy:  "correct the request",
	},
	{
		Name: "route", Title: "The primary is not known yet",
		Meaning: "The primary is not known yet.",
		Remedy:  "make exactly one instance writable, and make all others replicate from it",
	},
	{
		Name: "sources", Overridable: true, Title: "The primary replicates from an external source",
		Meaning: "The primary replicates from a server outside the cluster. A switchover would stop that replication.",
		Remedy: "remove that replication channel first. Alternatively, use --force, and then set up the channel on the " +
			"new primary",
	},
	{
		Name: failover.RuleTarget, Title: "SUBJECT cannot be the target",
		Command: "remora topology CLUSTER",
		Meaning: "The specified instance is not a replica or another member of this cluster, or the policy ignores it.",
		Remedy:  "choose an instance listed by `remora topology`",
	},
	{
		Name: failover.RuleUnread, Title: "The Raft leader has not checked all servers yet",
		Meaning: "The Raft leader does not have the status of every instance yet.",
		Remedy:  "try again in a few seconds",
	},
	{
		Name: "writable", Title: "SUBJECT is writable",
		Meaning: "The instance is writable.",
		Remedy:  "set the instance read-only first",
	},
	{
		Name: failover.RuleRehearsal, Title: "A step of a failover would fail",
		Meaning: "Remora has tried what a failover needs, such as a new connection, and it has failed. Remora still " +
			"attempts a real failover.",
		Remedy: catalogue.Rehearsal.Remedy,
	},
	{
		Name: failover.RuleDoctor, Overridable: true, Title: "The doctor reports an error",
		Meaning: "Remora does not take over a cluster whose failover may fail or lose transactions.",
		Remedy:  "follow the advice of `remora doctor`, or use --force",
	},
	{
		Name: failover.RuleLastCopy, Title: "SUBJECT may have the only copy of some rows",
		Meaning: "The instance may have the only copy of some rows, and --clone or --discard would delete those rows.",
		Remedy: "if the primary has lost transactions, promote this instance. Otherwise back up the instance, and rejoin " +
			"it with --clone --allow-data-loss",
	},
	{
		Name: "privileged_session", Overridable: true, Title: "A client of the primary can bypass read_only",
		Meaning: "A client has an active session on the primary, and its account can write even when read_only is on.",
		Remedy:  "stop that client, or revoke SUPER and READ_ONLY ADMIN from its account",
	},
	{
		Name: "command", Title: "A command of the operation cannot run",
		Meaning: "The operation needs a command that the configuration lacks or does not allow.",
		Remedy:  "see docs/how-to/host-access.md",
	},
	{
		Name: "donor", Title: "The chosen donor cannot provide the data",
		Meaning: "A donor must be a healthy replica with all data and the same version.",
		Remedy:  "choose another donor, or let Remora choose",
	},
	{
		Name: "drained", Title: "SUBJECT is out of service",
		Meaning: "The instance is drained or in downtime.",
		Remedy:  "return the instance to service first",
	},
	{
		Name: "ended", Title: "The operation has ended",
		Meaning: "An operation that has ended cannot be changed.",
		Remedy:  "start a new operation",
	},
	{
		Name: "not_restarted", Title: "SUBJECT has not restarted",
		Meaning: "The restart command has succeeded, but the server has not restarted within a minute.",
		Remedy:  "restart the server yourself, or correct the command and use --repeat",
	},
	{
		Name: "privileges", Title: "A privilege is missing on SUBJECT",
		Meaning: "Remora's account may not list the tables of the server.",
		Remedy:  "grant SELECT ON *.* to that account",
	},
	{
		Name: "proxy", Title: "A proxy is not ready for the change",
		Meaning: "Remora cannot confirm the state of a proxy.",
		Remedy:  "see `remora status`, and try again",
	},
	{
		Name: "readers", Title: "Reads would have no server",
		Meaning: "No other server would answer reads, or the server gets no reads yet.",
		Remedy:  "add another replica, or wait until the server gets reads",
	},
	{
		Name: "report_host", Title: "SUBJECT has no report_host",
		Meaning: "The primary could not name the server as its replica.",
		Remedy:  "set report_host and report_port in the option file, and restart the server",
	},
	{
		Name: "retention", Title: "The binary logs expire too soon",
		Meaning: "The primary may purge its binary logs before a copy has ended.",
		Remedy:  "raise binlog_expire_logs_seconds on all servers",
	},
	{
		Name: "settings", Title: "A setting of SUBJECT prevents the copy",
		Meaning: "The server or its donor has a setting with which a copy would fail.",
		Remedy:  "correct the setting that the refusal names",
	},
	{
		Name: "timeout", Title: "The operation has waited too long",
		Meaning: "A step of an operation has not ended within the timeout.",
		Remedy:  "follow the next step that `remora operation show` prints",
	},
	{
		Name: "upgrade", Overridable: true, Title: "SUBJECT is not ready for the upgrade",
		Meaning: "The server has a setting or an object that the upgrade does not support.",
		Remedy:  "correct what the refusal names, or use --force",
	},
	{
		Name: "mode", Title: "The cluster is already in that mode",
		Meaning: "Remora already manages or observes the cluster, as requested.",
		Remedy:  "no action is needed",
	},
	{
		Name: "policy", Title: "The policy no longer asks for a copy",
		Meaning: "The reason for an automatic copy has ended before the copy began.",
		Remedy:  "check `remora status`",
	},
}
