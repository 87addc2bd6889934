package refuse

// The refusals of failovers and switchovers, and of taking over or releasing a cluster.
var (
	PrivilegedSessions = ofServer("privileged_session",
		"active sessions opened by {active} can bypass read_only on {server}, so they could write to the old primary "+
			"after the switchover",
		"stop the tool that opened these sessions, or revoke SUPER and READ_ONLY ADMIN from its account. If the "+
			"tool only reads, add its user to mysql.keep_sessions_of").waivable()
	ReportedOnly = ofServer("reported_only", "the finding {code} does not trigger an automatic failover",
		"to replace the primary anyway, run `remora failover {cluster}`")
	UnknownRequest = ofCluster("request", "unknown request kind {kind:%q}",
		"request a failover or a switchover")
	PrimaryAlive = ofServer("alive", "primary {server} is not considered dead, because {signs_of_life}",
		"if Remora can read the primary, run a switchover, which loses no data. Otherwise force the failover").waivable()
	Repeated = ofCluster("request", "request {id} was already executed (result: {outcome}); {to} is the primary",
		"to run the operation again, send the request with a new ID")
	AlreadyManaged = ofServer("request", "Remora already manages cluster {cluster}",
		"no action is needed")
	ManageWithoutPrimary = ofServer("primary", "primary {server} is unavailable or read-only",
		"wait until the other tool promotes another server, or make the primary writable. If the primary is down, "+
			"start it first")
	SilentAgent = ofServer("proxies", "agent {node} is not reporting",
		"start the agent. If its ProxySQL has ended, run `remora node remove {node} --force`")
	ManageSilentSidecar = ofServer("proxies", "the sidecar on {node} is not reporting",
		"start the sidecar")
	ManageProxyConflict = ofServer("proxies", "Remora cannot manage the proxy on {node}: {conflict}",
		"see docs/reference/proxysql.md#conflicts")
	ManageProxyError = ofServer("proxies", "the sidecar on {node} reports a problem with its proxy: {error}",
		"fix the cause of this error, and run `remora cluster manage` again")
	ManageOtherWriter = ofServer("proxies",
		"the proxy on {node} sends writes to {writer} instead of primary {server}",
		"wait until the other tool updates the proxy's routing")
	AlreadyObserved = ofServer("request", "cluster {cluster} is already in observe mode",
		"no action is needed")
	PrimaryInRecovery = ofServer("open_intent", "{kind} {id} is in progress",
		"wait for the running recovery to finish")
	ReleaseInSiteState = ofServer("site", "the state of this site is {state}",
		"see `remora status`")
	ReleaseWithoutPrimary = ofServer("primary", "primary {server} is unavailable or read-only",
		"first follow the advice in `remora status` to restore writes")
	ReleaseFaultyProxy = ofServer("proxies", "the proxy on {node} cannot be released while its status is \"{fault}\"",
		"make sure that the sidecar and ProxySQL on {node} are running and responding. To release the cluster "+
			"while the sidecars are unavailable, see docs/on-call/emergency.md")
	Unconfirmed = ofServer("unconfirmed", "the situation has changed since the dry run: {message}",
		"repeat the command, and read the overridden rules again")
	RecoveryStillRunning = ofServer("open_intent", "{what} started {ago} and is still running",
		"wait for the running recovery to finish")
	PlanWaits = ofServer("durability", "{message}",
		"start the servers that are down").waivable()
	OtherCatchUp = ofServer("target", "another switchover is waiting for {target} to catch up",
		"wait for its end")
	TooSlowToCatchUp = ofServer("lag",
		"{server} is too slow to catch up within switchover.catch_up_timeout ({catch_up_timeout}). After {time} it "+
			"has {state}",
		"{remedy_for_lag}")
	TargetUnreachable = ofCluster("preflight", "{nodes} cannot reach {target}, which would be promoted",
		"connect to that server from there")
	CannotFenceProxy = ofCluster("preflight",
		"a failover would wait for ProxySQL on {node}, which Remora cannot fence",
		"repair ProxySQL and the sidecar on {node}. If that ProxySQL is stopped, run `remora node confirm-fenced "+
			"{node}`")
	CannotUpdateProxy = ofCluster("preflight", "Remora cannot update ProxySQL on {node}: {conflict}",
		"see the findings of that node")
	ProxyCannotUseTarget = ofCluster("preflight",
		"ProxySQL on {node} fails to use {target}, which would be promoted",
		"check the accounts and the TLS settings of ProxySQL")
	ProxyAllowsNoConnection = ofCluster("preflight",
		"ProxySQL on {node} allows no connection to {target} as the writer",
		"raise max_connections in mysql_servers")
	SidecarCannotLead = ofCluster("preflight", "the sidecar on {node} could not lead a failover: {problems}",
		"fix the problem on that node")
	ProxyRefusesSidecar = ofCluster("preflight", "ProxySQL on {node} refuses a new session of its sidecar: {proxy}",
		"correct proxysql.password on that node")
	FailingHook = ofCluster("preflight", "{name} would stop a failover: {error}",
		"fix the hook and run `{command}`, or set `may_fail: true` for it")
	SwitchoverInSiteState = ofCluster("site", "the state of this site is {state}",
		"wait for the end of the site switch")
	SwitchoverWithoutPrimary = ofServer("primary", "primary {server} is unavailable ({reach})",
		"{instead_of_switchover}")
	RecoveryRunning = ofCluster("open_intent", "{kind} {id} is running",
		"wait for its end")
	OutsideSources = ofServer("sources",
		"primary {server} replicates from {servers}, outside cluster {cluster}. A switchover would stop that "+
			"replication",
		"remove the external replication from the primary first. Alternatively, use --force, and then set up that "+
			"replication on the new primary").waivable()
	PrimaryGetsNoPassword = ofServer("replication_account",
		"primary {server} could not become a replica, because Remora sends the replication password only to servers "+
			"that its configuration file lists",
		"add the server to discovery.allow on each voter, and run `remora config reload`").waivable()
	ReplicationAccountRejected = ofServer("replication_account",
		"primary {server} rejects the replication account, and a new primary has the same accounts: "+
			"{replication}",
		"fix the account on the primary, or correct mysql.replication_user and mysql.replication_password on the "+
			"sidecars").waivable()
	AcknowledgedLoss = ofServer("durability", "{sentence}",
		"{change}").waivable()
	AwaitingNewerServer = ofServer("known_loss",
		"{best} has just started and is missing {amount} that {server} had when last seen ({ago}): {rest}. Remora "+
			"will wait up to {time} more for {server} to come back",
		"start {server}, or wait").waivable()
	Divergent = ofServer("divergent", "{divergence}",
		"run `remora failover`, and choose the new primary with --to. Transactions that exist only on the server "+
			"that you do not choose will be lost").waivable()
	InvalidTarget = ofServer("target", "{sentence}",
		"choose one of the primary's replicas")
	NoCandidate = ofCluster("no_candidate", "no server in cluster {cluster} can be promoted",
		"{change}")
	ManualFailover = ofServer("manual",
		"automatic failover is off for cluster {cluster}, because the policy sets `failover: {failover}`",
		"if the primary is dead, run `remora failover {cluster}`. To enable automatic failover, set `failover: "+
			"automatic` in the policy").waivable()
	PrimaryInDowntime = ofServer("primary_downtime", "primary {words}",
		"run `remora server undrain --downtime-only {cluster} {server}` to end the downtime, or run `remora "+
			"failover {cluster}` to fail over now").waivable()
	AntiFlap = ofServer("anti_flap",
		"{why}, so automatic failover is blocked until {until} (anti_flap is {anti_flap})",
		"run `remora recovery ack {cluster}` to allow a failover now").waivable()
	ProxyHung = ofCluster("proxies", "ProxySQL on {node} is not responding",
		"restart ProxySQL on {node}")
	StoppedByHook = ofServer("hook", "failover {id} was stopped {ago}: {error}",
		"Remora will retry in {time}. To see the hook's output, run `remora recovery show {id}`. A forced failover "+
			"ignores the hook's result").waivable()
	SessionCannotRead = ofServer("preflight", "a new session cannot read the status of {server}: {error_text}",
		"see `remora doctor`")
	PromotionQueryFails = ofServer("preflight", "a query that a promotion needs fails on {server}: {error_text}",
		"fix the cause of the error")
	LacksPrivileges = ofServer("preflight", "Remora's account lacks {lacks} on {server}",
		"grant the privileges that `remora doctor` lists")
	AccountNotStored = ofServer("preflight",
		"{server} has not stored its replication account, and Remora cannot set one",
		"store the account with CHANGE REPLICATION SOURCE, or set mysql.replication_user and add the server to the "+
			"cluster's `seeds`")
	CertificateExpired = ofServer("preflight",
		"replicas could not connect to {server}, because its certificate has expired",
		"renew the certificate")
)
