package say

// The sentences of package operation.
var (
	WillBeReadOnly = New("Remora will set {server} read-only, so writes to it will fail.")
	WillBeErrant   = New("{server} has {transactions} that the primary lacks, which Remora will report as errant.")
	HasReplicasToo = New(", and other servers replicate from it")

	ExtraNotSaved = New("the extra transactions were not saved: {failure}")
	ThenAddAgain  = New("{remedy}. Then run `remora server add` again")
	RestartWork   = New("the command {command:%q} for {server}")
	CopyWork      = New("the copy from {donor} to {server}")
	RevertWork    = New("reverting the transactions on {server}")
	AttachWork    = New("starting replication on {server}")
	CheckCommand  = New("make sure that the command has ended, and check {server}, which stays drained. If the " +
		"command has done its work, {resume_command}. To run it again, add --repeat")
	CheckCopy = New("correct the cause. Make sure that {server} runs, and that no copy is running there. " +
		"To copy again, {resume_command}")
	CorrectThen     = New("correct the cause. Then {discard_command}")
	DiscardAgain    = New("run `remora server rejoin {cluster} {server} --discard` again")
	ResumeOperation = New("run `remora operation resume {id}`")
	CancelledBy     = New("{value} has cancelled it")
	PausedBy        = New("{value} has paused it")
	StillDrained    = New("{server} is still drained; run `remora server undrain {cluster} {server}`")
	MayStopServer   = New("you can stop the server. Afterwards, run `remora server undrain {cluster} {server}`")

	AwaitingEndOfNewReads = New("waiting until {server} gets no new reads")

	AwaitingRecovery   = New("waiting for the end of {kind} {id}")
	AwaitingOperation  = New("waiting for {rejoin} (operation {id})")
	StartsIn           = New("starts in {time}")
	MissedStart        = New("it could not start within {time} after its time: {why}")
	CannotStartYet     = New("cannot start yet: {message}")
	CommandNotRepeated = New("the command was not repeated{detail}")
	WritesContinue     = New("writes {continue} while {message}")
	SwitchingOver      = New("switching over from {primary}")
	ReadsToEnd         = New("the reads on {server} to end (ProxySQL on {nodes})")
	ReplicasToReceive  = New("other replicas to receive the commits that {server} has acknowledged")
	RunningCommand     = New("running the command {command:%q} for {server}")
	ResultUnknown      = New("the leader changed, so the result of {work} is unknown")
	ServerTo           = New("{server} to {note}")
	UncheckedUpgrade   = New("the command has upgraded {server} to version {version}, and nothing was checked for that")
	RestartWithUpgrade = New("run `remora operation cancel {id}`, and start again with --upgrade-to {series}")
	StaysStopped       = New("Replication on {server} stays stopped, because somebody had stopped it before the drain.")
	ToCatchUp          = New("{server} to catch up: {behind}")
	PreflightOf        = New("the preflight of {server}")
	WaitingFor         = New("waiting for {what}{note}")
	CancelAgain        = New("; cancel again to stop waiting")
	IfThatLasts        = New("; if that lasts, {remedy}")

	SwitchesOverFirst    = New("{server} is the primary, so Remora switches over first.")
	WillStopAfter        = New("The operation will stop after {server}, unless the command corrects this: {message}")
	ReplicasGetNothing   = New("While {server} is stopped, its replicas get no transactions: {servers}.")
	NoFailoverDuringWork = New("No automatic failover is possible while {note}{servers} is stopped, because too few " +
		"replicas remain.")

	SkippedByRebuild = New("{server} is unavailable, is delayed or has several sources. It keeps its data, and " +
		"gets no reads until you run `remora server rejoin {cluster} {server} --clone{note}`.")
	RebuildDeletesData     = New("This deletes all data of these servers. {top} becomes the top server.")
	RebuildMayBlockApplier = New("During the first copy, {primary} may stop applying, because too few replicas " +
		"acknowledge its commits.")
	ExtraOfSiteAre        = New("The transactions that the upstream lacks are {saved}.")
	GivesUpData           = New("--allow-data-loss gives up data, because {why}.")
	ToStart               = New("{server} to start")
	ToCatchUpWithUpstream = New("{primary} to catch up with the upstream")

	OpensWhenUpstreamCloses = New("This site opens when you have made {servers} read-only. Remora cannot prevent anybody " +
		"from making the upstream writable again.")
	ForceOverrides   = New("--force overrides the rule {rule:%q}: {message}.")
	TakeoverBy       = New("{by} has started a takeover")
	RecentWritesLost = New("The other site's writes of the last {time} may be lost.")
	AtLeastLost      = New("At least {transactions} will be lost: {gtids}.")
	RebuildSite      = New("run `remora site rebuild {cluster}`")
	SiteReverts      = New("All servers of this site revert {transactions} ({gtids}), and lose their binary logs.")
	StandbyIsStill   = New("this site is a standby, and Remora is still {activity}")
)

// The sentences of package operation that have no arguments.
const (
	ContinueWithoutSaving = "to continue without saving the transactions, back up the server, and repeat the " +
		"command with --allow-data-loss"
	ReplicaKeepsChanging        = "the replica did not stay in the requested state; another user or tool may be changing it"
	NoLeaderAvailable           = "no leader was available"
	ScheduleAgain               = "schedule it again"
	SwitchoverNeedsConfirmation = "all replicas are done, and the switchover needs a confirmation"
	EndSessionsOrReads          = "end these sessions, or repeat the command with --end-reads-after"
	FindSlowReplicas            = "find out why they are slow"
	StartServer                 = "start the server"
	AwaitSlowReplica            = "wait, or find out why the replica is slow"
	SeeDoctor                   = "see `remora doctor`"
	DefineCloneCommand          = "define the command, and run `remora config reload` and `remora config apply`; see " +
		"docs/operate/servers.md#copy-a-server"
	NoOtherTopServer = "No replica can take that role, so reads can fail during the first copy, and a " +
		"takeover is impossible meanwhile."
	SiteIsRebuilt           = "the site is being rebuilt"
	FindWhySlow             = "find out why it is slow"
	SiteSwitchBegun         = "a site switch has begun"
	WillRefuseWrites        = "upstream.forward_to is not set, so the proxies of this site will refuse writes."
	TakeoverDeletesRelayLog = "The takeover deletes that relay log, so no server of this site will have these " +
		"transactions."
	OtherSiteMayWrite = "If the other site is only cut off, it accepts writes until it learns of the takeover. " +
		"Stop its proxies or its primary if you can."
	CommitsWillWait     = "Commits will wait, because too few replicas can acknowledge them."
	ForceWithoutData    = "if this site must accept writes without these data, add --force"
	WritesSinceOpenLost = "If the other site has accepted writes since this one was last open, they will be lost " +
		"here."
	LossUnknown = "It is unknown how far this site is behind, so any of the other site's writes may be " +
		"lost."
	RowsUnknown     = "The GTIDs do not show which rows the servers of this site lack."
	ReceivedAllSeen = "This site has received all transactions that Remora has seen there, and opens when it " +
		"has applied them."
	HasAllSeen              = "This site has all transactions that Remora has seen there, but there may be later ones."
	AwaitingProxies         = "waiting for the proxies"
	RevertedButNotFollowing = "the transactions are reverted, but this site cannot follow the upstream"
	CheckBothSites          = "check `remora status` at both sites. Then repeat the command"
)
