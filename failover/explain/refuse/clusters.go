package refuse

// The refusals of a cluster as a whole, such as the choice of its first primary.
var (
	Observed = ofServer("observed", "cluster {cluster} is in observe mode",
		"stop the other failover tool, then run `remora cluster manage {cluster}`")
	UnreadMayHaveLost = ofServer("known_loss",
		"{server} is unavailable and may have the only copy of some transactions that the primary lost",
		"start {server}").waivable()
	AskingOtherSite = ofCluster("route", "Remora is asking site {site} which site is active",
		"wait")
	OtherSiteUndecided = ofServer("route",
		"{server} is writable, but site {site} has not said whether it has taken over",
		"check the sidecars of that site, and its token. If it is certainly not active, remove `upstream` from the "+
			"cluster until it answers")
	WritableStandby = ofServer("route", "{server} is writable, but the cluster is configured as a standby",
		"if it is a standby, run `SET GLOBAL read_only=1` there. If it has left its upstream, remove `upstream` "+
			"from the cluster")
	StandbyWithoutUpstream = ofServer("route",
		"{server} is the top server of a standby of {other}, but the cluster has no upstream",
		"do not make it writable while the other site may accept writes. Pair the sites again; see "+
			"docs/optional/standby.md#a-lost-ledger")
	NoServers = ofCluster("route", "cluster {cluster} has no servers",
		"add the address of a server to the cluster's `seeds`")
	OnlyReplicas = ofCluster("route", "all reachable servers are replicas{foreign_sources_note}",
		"start the top server, and add it to the cluster's seeds")
	SeveralTopServers = ofCluster("route", "more than one server could be the top server: {servers}",
		"let all other servers of this site replicate from one of them")
	SeveralWriters = ofCluster("route", "more than one server is writable: {servers}",
		"run `SET GLOBAL read_only=1` on all servers except the primary. If a server belongs to another cluster, "+
			"exclude it: add a rule with `ignore: true` to policy.servers")
	WritableReplica = ofServer("route", "{server} is writable, but it replicates from {source}",
		"if the writable server is the primary, remove its replication configuration. If its source is the "+
			"primary, make the source the only writable server. If the source is missing from this cluster, add it to "+
			"the cluster's seeds. If the source belongs to another cluster, exclude it: add a rule with `ignore: true` "+
			"to policy.servers")
	NotBelowWriter = ofServer("route", "{primary} is writable, but {server} does not replicate from it",
		"{remedy}")
	WriterUnconfirmed = ofServer("route",
		"{server} is writable, but Remora cannot confirm that it is the primary without reaching {servers}",
		"start each unreachable server, or remove it from the cluster")
	NoWriter = ofServer("route", "no server in cluster {cluster} is writable{foreign_sources_note}",
		"run `SET GLOBAL read_only=0` on the primary. If Remora has not discovered the primary, add it to the "+
			"cluster's seeds with `remora config apply`")
	AdoptionLogIn = ofServer("route", "{server} rejects Remora's login: {error}",
		"if Remora's account does not exist, create it on the primary as described in "+
			"docs/reference/privileges.md. Otherwise, correct the password. If the cluster uses a separate account, set "+
			"`account` in the cluster's configuration")
	AdoptionUnread = ofServer("route", "{server} is unavailable ({why_unreadable})",
		"make the server reachable from the sidecars. To exclude it instead, remove it from the seeds or add a "+
			"rule with `ignore: true` to policy.servers, and then run `remora config apply`")
	ManageWritableStandby = ofServer("site", "{server} is writable, but Remora knows this cluster as a standby",
		"set it read-only. If this site is active now, remove the cluster and add it again")
)
