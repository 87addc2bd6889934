package promotion

// otherRules are the reasons for refusals that do not depend on the candidate.
var otherRules = []Rule{
	{
		Name: "adopt", Title: "Remora cannot tell which server is the primary",
		Meaning: "The cluster has no primary yet, and Remora cannot tell which instance it is.",
		Remedy:  "make exactly one instance writable and let all others replicate from it",
	},
	{
		Name: "alive", Overridable: true, Title: "The primary is alive",
		Command: "remora switchover CLUSTER",
		Meaning: "An operator requested a failover, but the primary is alive.",
		Remedy:  "use `remora switchover CLUSTER`, or run `remora failover CLUSTER` to continue regardless",
	},
	{
		Name: "anti_flap", Overridable: true, Title: "The last automatic failover was too recent",
		Command: "remora ack CLUSTER",
		Meaning: "An automatic failover ended less than `anti_flap` ago.",
		Remedy:  "run `remora ack CLUSTER` to allow the next one at once, or `remora failover CLUSTER`",
	},
	{
		Name: "clone_command", Title: "The policy has no clone command",
		Meaning: "MariaDB cannot clone itself, and the policy has no clone.command.",
		Remedy:  "replace all data with a backup of the primary, or set clone.command and use --clone",
	},
	{
		Name: "contained", Title: "SUBJECT does not need a clone",
		Command: "remora rejoin CLUSTER INSTANCE",
		Meaning: "The instance has no transactions that the primary lacks, so it needs no clone.",
		Remedy:  "run `remora rejoin CLUSTER INSTANCE` without --clone",
	},
	{
		Name: "divergent", Overridable: true, Title: "The servers have diverged",
		Meaning: "Two instances each have transactions that the other lacks.",
		Remedy:  "choose the one to keep with `remora failover CLUSTER --to INSTANCE`; for a rejoin use --discard or --clone",
	},
	{
		Name: "hook", Overridable: true, Title: "A hook stopped the recovery",
		Command: "remora failover CLUSTER",
		Meaning: "A hook stopped the recovery, or the recovery was no longer necessary after the hooks had run.",
		Remedy:  "read the output of the hook in `remora recoveries ID`, or run `remora failover CLUSTER`",
	},
	{
		Name: "known_loss", Overridable: true, Title: "A failover now would lose transactions",
		Meaning: "After a power failure, the best candidate has just started and lacks transactions of servers " +
			"that are not back yet. Remora waits for these servers for up to lag.wait.",
		Remedy: "start these servers, wait, or run `remora failover CLUSTER`",
	},
	{
		Name: "left_behind", Title: "A proxy may still send writes to SUBJECT",
		Meaning: "A proxy that did not follow the last failover may still send writes to the instance.",
		Remedy:  "check the proxy on the node that the refusal names",
	},
	{
		Name: "manual", Overridable: true, Title: "Automatic failover is turned off",
		Command: "remora failover CLUSTER",
		Meaning: "The policy does not allow automatic failovers.",
		Remedy:  "run `remora failover CLUSTER`, or set failover: automatic",
	},
	{
		Name: "no_candidate", Title: "No server can be promoted",
		Meaning: "No instance can be promoted. The reasons for each instance follow.",
		Remedy:  "remove one of these reasons",
	},
	{
		Name: "observed", Title: "Another tool controls this cluster",
		Meaning: "Another tool controls the cluster, and Remora only observes it.",
		Remedy:  "stop that tool, then run `remora manage CLUSTER`",
	},
	{
		Name: "open_intent", Title: "A recovery is already running",
		Meaning: "A recovery of the cluster is already open.",
		Remedy:  "wait until it has ended",
	},
	{
		Name: "paused", Overridable: true, Title: "Automatic failover is paused",
		Meaning: "An operator has paused the cluster or the fleet.",
		Remedy:  "run `remora resume CLUSTER` or `remora resume --all`, or `remora failover CLUSTER`",
	},
	{
		Name: "primary", Overridable: true, Title: "The primary is not ready for a switchover",
		Meaning: "The primary of a switchover must be readable and writable. A forced switchover accepts a read-only primary only.",
		Remedy:  "make the primary writable; if it is dead, use `remora failover CLUSTER`",
	},
	{
		Name: "proxies", Overridable: true, Title: "A proxy cannot pause writes",
		Meaning: "A ProxySQL is behind or does not answer, or its sidecar is silent. It could not pause writes.",
		Remedy: "correct what `remora status` shows for the proxy. Only if every ProxySQL answers, " +
			"`remora switchover CLUSTER --force` also works",
	},
	{
		Name: "repeated", Title: "This request was already carried out",
		Meaning: "A request with this id was carried out before.",
		Remedy:  "send the request with a new id",
	},
	{
		Name: "replaced", Title: "A different server answers at SUBJECT",
		Meaning: "Another server answers at the address of the instance.",
		Remedy:  "if that server shall take its place, let it replicate from the primary",
	},
	{
		Name: "replicas", Title: "Other servers replicate from SUBJECT",
		Meaning: "Other instances replicate from the instance.",
		Remedy:  "move them to another source first",
	},
	{
		Name: "reported_only", Title: "This finding does not start a failover",
		Command: "remora failover CLUSTER",
		Meaning: "Remora reports the finding but starts no failover for it.",
		Remedy:  "run `remora failover CLUSTER` if a failover is necessary",
	},
	{
		Name: "request", Title: "The request is not valid",
		Meaning: "The request is invalid or contradicts itself.",
		Remedy:  "correct the request",
	},
	{
		Name: "route", Title: "The cluster has no primary yet",
		Meaning: "The cluster has no primary yet.",
		Remedy:  "make exactly one instance writable and let all others replicate from it",
	},
	{
		Name: "sources", Overridable: true, Title: "The primary replicates from outside the cluster",
		Meaning: "The primary replicates from a server outside of the cluster. A switchover would end that.",
		Remedy:  "remove that replication first, or force it and set it up again on the new primary",
	},
	{
		Name: "target", Title: "SUBJECT is not a replica in this cluster",
		Command: "remora topology CLUSTER",
		Meaning: "The named instance is not a replica of the cluster.",
		Remedy:  "name an instance that `remora topology` lists",
	},
	{
		Name: "unread", Title: "The leader has not read all servers yet",
		Meaning: "The leader has not read an instance yet.",
		Remedy:  "try again in a few seconds",
	},
	{
		Name: "writable", Title: "SUBJECT is writable",
		Meaning: "The instance accepts writes.",
		Remedy:  "set it read-only first",
	},
	{
		Name: "last_copy", Title: "SUBJECT may have the only copy of some rows",
		Meaning: "The instance may have the only copy of rows, which a clone or a discard would delete.",
		Remedy:  "promote it if the primary has lost transactions; otherwise make a backup of it and add --allow-data-loss",
	},
	{
		Name: "privileged_session", Overridable: true, Title: "A privileged tool is working on the primary",
		Meaning: "A tool is working on the primary with an account that can write in spite of read_only.",
		Remedy:  "stop the tool, revoke READ_ONLY ADMIN from its account, or force it",
	},
}
