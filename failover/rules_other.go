package failover

// otherRules are the reasons for refusals that do not depend on the candidate.
var otherRules = []Rule{
	{
		"adopt", false,
		"The cluster has no primary yet, and Remora cannot tell which instance it is.",
		"make exactly one instance writable and let all others replicate from it",
	},
	{
		"alive", true,
		"An operator requested a failover, but the primary is alive.",
		"use `remora switchover CLUSTER`, or run `remora failover CLUSTER` to continue regardless",
	},
	{
		"anti_flap", true,
		"An automatic failover ended less than `anti_flap` ago.",
		"run `remora ack CLUSTER` to allow the next one at once, or `remora failover CLUSTER`",
	},
	{
		"clone_command", false,
		"MariaDB cannot clone itself, and the policy has no clone.command.",
		"replace all data with a backup of the primary, or set clone.command and use --clone",
	},
	{
		"contained", false,
		"The instance has no transactions that the primary lacks, so it needs no clone.",
		"run `remora rejoin CLUSTER INSTANCE` without --clone",
	},
	{
		"divergent", true,
		"Two instances each have transactions that the other lacks.",
		"choose the one to keep with `remora failover CLUSTER --to INSTANCE`; for a rejoin use --discard or --clone",
	},
	{
		"hook", true,
		"A hook stopped the recovery, or the recovery was no longer necessary after the hooks had run.",
		"read the output of the hook in `remora recoveries ID`, or run `remora failover CLUSTER`",
	},
	{
		"known_loss", true,
		"After a power failure, the best candidate has just started and lacks transactions of servers " +
			"that are not back yet. Remora waits for these servers for up to lag.wait.",
		"start these servers, wait, or run `remora failover CLUSTER`",
	},
	{
		"left_behind", false,
		"A proxy that did not follow the last failover may still send writes to the instance.",
		"check the proxy on the node that the refusal names",
	},
	{
		"manual", true,
		"The policy does not allow automatic failovers.",
		"run `remora failover CLUSTER`, or set failover: automatic",
	},
	{
		"no_candidate", false,
		"No instance can be promoted. The reasons for each instance follow.",
		"remove one of these reasons",
	},
	{
		"observed", false,
		"Another tool controls the cluster, and Remora only observes it.",
		"stop that tool, then run `remora manage CLUSTER`",
	},
	{
		"open_intent", false,
		"A recovery of the cluster is already open.",
		"wait until it has ended",
	},
	{
		"paused", true,
		"An operator has paused the cluster or the fleet.",
		"run `remora resume CLUSTER` or `remora resume --all`, or `remora failover CLUSTER`",
	},
	{
		"primary", true,
		"The primary of a switchover must be readable and writable. A forced switchover accepts a read-only primary only.",
		"make the primary writable; if it is dead, use `remora failover CLUSTER`",
	},
	{
		"proxies", true,
		"A ProxySQL is behind or does not answer, or its sidecar is silent. It could not pause writes.",
		"correct what `remora status` shows for the proxy. Only if every ProxySQL answers, " +
			"`remora switchover CLUSTER --force` also works",
	},
	{
		"repeated", false,
		"A request with this id was carried out before.",
		"send the request with a new id",
	},
	{
		"replaced", false,
		"Another server answers at the address of the instance.",
		"if that server shall take its place, let it replicate from the primary",
	},
	{
		"replicas", false,
		"Other instances replicate from the instance.",
		"move them to another source first",
	},
	{
		"reported_only", false,
		"Remora reports the finding but starts no failover for it.",
		"run `remora failover CLUSTER` if a failover is necessary",
	},
	{
		"request", false,
		"The request is invalid or contradicts itself.",
		"correct the request",
	},
	{
		"route", false,
		"The cluster has no primary yet.",
		"make exactly one instance writable and let all others replicate from it",
	},
	{
		"sources", true,
		"The primary replicates from a server outside of the cluster. A switchover would end that.",
		"remove that replication first, or force it and set it up again on the new primary",
	},
	{
		"target", false,
		"The named instance is not a replica of the cluster.",
		"name an instance that `remora topology` lists",
	},
	{
		"unread", false,
		"The leader has not read an instance yet.",
		"try again in a few seconds",
	},
	{
		"writable", false,
		"The instance accepts writes.",
		"set it read-only first",
	},
	{
		Name:    "last_copy",
		Meaning: "The instance may have the only copy of rows, which a clone or a discard would delete.",
		Remedy:  "promote it if the primary has lost transactions; otherwise make a backup of it and add --allow-data-loss",
	},
	{
		Name: "privileged_session", Overridable: true,
		Meaning: "A tool is working on the primary with an account that can write in spite of read_only.",
		Remedy:  "stop the tool, revoke READ_ONLY ADMIN from its account, or force it",
	},
}
