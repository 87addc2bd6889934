package refuse

// The refusals of long operations.
var (
	AdmissionWithoutPrimary = ofServer("primary", "the primary is unavailable",
		"wait until `remora status` shows a healthy primary")
	NotPlainReplica = ofServer("target", "the server at {server} is not a plain replica of cluster {cluster}",
		"check the report_host of the replica, and its replication channels")
	OtherName = ofServer("target", "{server} is another name of {other}",
		"set report_host on that server")
	WritableStranger = ofServer("writable", "{server} is writable{note}",
		"if no application writes there, run `SET GLOBAL read_only=1` on it")
	OperationEnded = ofCluster("request", "{operation} has ended: {state}",
		"start a new operation")
	CannotPause = ofCluster("request", "{operation} cannot be paused or resumed",
		"cancel it, or repeat the command")
	NotStoppedAfterCommand = ofCluster("request", "{operation} has not stopped after its command",
		"resume without --repeat")
	RevertNeedsConfirmation = ofServer("request", "a new attempt to revert needs a new confirmation",
		"{discard_command}")
	NotRestartedSinceCommand = ofServer("request", "{server} has not restarted since the command began",
		"to run the command again, add --repeat. Or restart the server yourself first")
	NotAMember = ofServer("target", "{server} is not a server of the cluster",
		"add it again, unless you cancel the operation")
	ScheduledWhilePaused = ofCluster("paused", "it is paused{detail}",
		"resume it")
	NotRestarted = ofServer("timeout",
		"the command has succeeded, but {server} has not restarted within {time}",
		"restart the server yourself, or correct the command and use --repeat")
	WrongVersion = ofServer("version", "{server} runs version {version} after the command, and not {series}",
		"correct the command, and use --repeat")
	EmptyServer = ofServer("stopped", "{server} is empty",
		"run `remora server add {cluster} {server}`")
	StoppedByOperator = ofServer("stopped", "an operator has stopped replication on {server}",
		"run `remora replica start {server}`")
	PrimaryUnavailable = ofServer("primary", "primary {server} is unavailable",
		"see `remora status`")
	ServerUnavailable = ofServer("stale", "{server} is unavailable ({reach})",
		"start the server")
	WritableAfterStart = ofServer("writable", "{server} is writable",
		"set read_only in its option file")
	IncompleteData = ofServer("incomplete", "{message}",
		"see `remora status`")
	NotReplicating = ofServer("stopped", "{server} does not replicate{detail}",
		"see `remora status`")
	UsersRefused = ofServer("users", "{why}",
		"correct these accounts, or load their authentication plugin")
	StatusUnreadable = ofServer("preflight", "{unread}",
		"after an upgrade of MariaDB, run mariadb-upgrade")
	NotAcknowledgingYet = ofServer("acknowledgements", "{server} does not acknowledge commits yet",
		"see `remora doctor`")
	NoReadsYet = ofServer("readers", "{server} gets no reads yet",
		"see `remora status`")
	Timeout = ofServer("timeout", "Remora waited {timeout} for {what}",
		"{remedy}")
	OtherOperation = ofServer("busy", "{other} is {state} (operation {id}){detail}",
		"wait for its end, or run `remora operation cancel {id}`")
	NoPrimaryYet = ofCluster("route", "the primary is not known yet",
		"check `remora status`")
	UnknownServer = ofServer("target", "{other} is not a server of cluster {cluster}",
		"choose a server that `remora topology` lists")
	CopyNoLongerWanted = ofServer("request", "the policy no longer asks for a copy",
		"check `remora status`")
	ChangedWhileSaving = ofServer("last_copy",
		"the errant transactions of {server} changed while Remora saved them",
		"find out what writes to it")
	UnhealthyUnread = ofServer("stale", "{server} is unavailable ({reach})",
		"repair the cluster first; see `remora status`")
	UnhealthyIncomplete = ofServer("incomplete", "{message}",
		"repair the cluster first; see `remora status`")
	UnhealthyStopped = ofServer("stopped", "{server} does not replicate from primary {primary}",
		"repair the cluster first; see `remora status`")
	Drained = ofServer("downtime", "{server} is drained or in downtime",
		"run `remora server undrain {cluster} {server}`")
	DrainWithoutPrimary = ofServer("primary", "primary {server} is unavailable",
		"wait until the primary is reachable")
	DrainBlocksCommits = ofServer("acknowledgements",
		"each commit waits for {replicas}, and without {server} too few could acknowledge it",
		"first add, start or undrain another semi-sync replica")
	DrainEndsReads = ofServer("readers", "without {server}, no server would answer reads",
		"first add another replica, or set readers.writer to `fallback` in the policy")
	SwitchoverPlanned = ofCluster("open_intent", "{message}",
		"check `remora status`")
	OlderTarget = ofServer("older",
		"{server} runs version {version}, which is older than {version2} on primary {primary}",
		"upgrade that server first, or choose another one with --to")
	DonorOutsideUpstream = ofServer("donor", "{server} is no readable server of the upstream",
		"choose a server of upstream.addresses")
	DonorUnverified = ofServer("donor", "no fleet of the upstream reports that {server} has all rows",
		"choose another server, or omit --from")
	RebuildOfUnknown = ofServer("target", "{server} is not a server of the cluster",
		"start a new rebuild, or add it again")
	TopServerUnavailable = ofServer("primary", "{server} is unavailable",
		"start it")
	UncheckedData = ofServer("last_copy", "{server} has data that the rebuild has not checked",
		"back it up, cancel this rebuild, and rejoin the remaining servers with --clone")
	CopyLacksHistory = ofServer("divergent", "after the copy, {server} does not have the history of {source}",
		"start a new rebuild. Unless the upstream has failed over meanwhile, first check the clone command and the donor")
	TakeoverDuringRebuild = ofCluster("site", "this site has taken over before {server} had caught up",
		"rejoin the other servers with --clone, when you no longer need their data")
	NotFollowingUpstreamYet = ofServer("stopped", "{server} does not follow the upstream yet",
		"see `remora status`")
	NoSite = ofCluster("site", "cluster {cluster} is neither a standby nor an active site",
		"see docs/optional/standby.md")
	SwitchInSiteState = ofCluster("site", "the state of this site is {state}",
		"run the switch at the active site. If that is lost, see `remora site takeover`")
	SwitchAlwaysHolds = ofCluster("request", "a switch between two fleets always holds writes",
		"omit --hold")
	OtherSiteSilent = ofCluster("site", "site {site} does not report{detail}",
		"run `remora status` at the other site")
	OtherSiteState = ofCluster("site",
		"site {site} is {state} in generation {generation}, and this one is active in generation {generation2}",
		"run `remora status` at the other site")
	OtherSiteUnfit = ofCluster("site", "site {site} cannot take the writes: {obstacle}",
		"run `remora status` at the other site")
	ErrantBeforeSiteSwitch = ofServer("errant", "{server} has transactions that primary {primary} lacks: {gtids}",
		"see docs/optional/standby.md#transactions-of-the-standby")
	UnlistedUpstream = ofCluster("site", "upstream.addresses lacks these servers of the other site: {servers}",
		"pair the sites again, or add them and run `remora config apply`")
	ActivationInSiteState = ofCluster("site", "the state of this site is {state}",
		"see `remora status`")
	NotFollowingUpstream = ofServer("stopped", "{server} does not replicate from the upstream",
		"see `remora status`")
	StandbyNeedsCopy = ofCluster("site", "this standby does not follow its upstream, and a restart of the channel does not help",
		"follow the advice of `remora status`")
	RebuildRunning = ofCluster("site", "its rebuild has not ended",
		"see `remora status`")
	UpstreamLagUnknown = ofServer("lag", "the lag of {server} has not been measured",
		"see `remora status`")
	BehindUpstream = ofServer("lag", "{server} is behind its upstream by more than switchover.max_lag ({max_lag})",
		"wait until it has caught up")
	SiteLacksAcknowledgers = ofServer("acknowledgements", "too few replicas of {server} could acknowledge commits",
		"see `remora status`")
	AlreadyActive = ofCluster("site", "this site is already active, and no fleet manages its upstream",
		"see docs/optional/migrate.md#the-way-back")
	UpstreamUnreadable = ofServer("site", "the leader cannot read {server}, which may accept writes: {error}",
		"if it no longer exists, remove it from upstream.addresses")
	AlreadyInState = ofCluster("site", "this site is already {state}",
		"check `remora status`")
	TakeoverWithoutTop = ofServer("primary", "{server} is unavailable, or is being changed",
		"check `remora status`")
	OtherSiteWrites = ofCluster("site", "the other site still accepts writes",
		"run `remora site switch`, which loses nothing. Or add --force")
	SiteIsReverting = ofCluster("site", "the servers are reverting {gtids}",
		"wait. If the revert fails, add --force, and rebuild the replicas that it has changed")
	FilteredTopServer = ofServer("filters",
		"{server} has replication filters, so it lacks data that its GTIDs claim",
		"rebuild the standby without filters")
	IncompleteTopServer = ofServer("incomplete", "{server} may lack data: {obstacle}",
		"see `remora status`")
	SiteNotDiverged = ofCluster("site", "this site is no standby that has diverged from its upstream",
		"check `remora status`")
	SiteIsChanging = ofCluster("site", "Remora is already changing the data of this site{detail}",
		"wait. If that fails, {rebuild}")
	SiteCannotRevert = ofServer("divergent", "Remora cannot revert the transactions {gtids}: {why}",
		"{rebuild}")
	SiteNotSaved = ofServer("last_copy", "the transactions {gtids} are not saved yet",
		"wait until `remora rescued list` shows them, or {rebuild}")
	StrangerUnread = ofServer("stale", "Remora cannot query {server}: {error}",
		"make sure that it is a database server, and that the sidecars can log in")
	HookFailed = ofServer("hook", "{hook_failed}",
		"fix the hook, or set `may_fail: true` for it. To see the hook's output, run `remora recovery show {record}`").waivable()
	PausedDuringHooks = ofServer("paused", "the cluster was paused while the hooks were running",
		"when the maintenance is finished, run the resume command that `remora status` shows")
	ChangedDuringHooks = ofServer("hook", "the situation changed while the hooks were running: {message}",
		"check `remora status`; repeat the request if it is still needed")
	NotRead = ofServer("stale",
		"the status of {server} is unknown: the sidecar that monitors it is down or cannot reach it, and some of the "+
			"other sidecars have not responded",
		"try again in a few seconds")
	ProxyUnqueried = ofCluster("proxies", "the proxy on {node} could not be queried: {error_text}",
		"see `remora status`, and try again")
	DonorNotAllowed = ofServer("target",
		"the configuration file on {node} does not allow {server} to receive Remora's password",
		"add it to discovery.allow on each voter, and run `remora config reload`")
	CopyImpossible = ofServer("clone", "{error}",
		"see docs/operate/servers.md#copy-a-server")
	RestartCommand = ofServer("command", "{error}",
		"correct the name, or the file on each voter. After a change of the file, run `remora config reload`")
	CloneCommandForbidden = ofCluster("command", "{why}",
		"then try again")
	OtherClustersServer = ofServer("target", "{server} belongs to another cluster, or the policy ignores it",
		"remove it there first")
	AlreadyMember = ofServer("target", "{server} is already a server of cluster {cluster}",
		"to replace its data, run `remora server rejoin {cluster} {server} --clone`")
	NotAllowed = ofServer("target", "the configuration file on {node} does not allow {server} to receive passwords",
		"run the command on a voter, and trust the server when it asks. Or add it to discovery.allow on each voter")
	NoReplicationAccount = ofServer("replication_account",
		"Remora has no account with which {server} could replicate",
		"set mysql.replication_user and its password")
)
