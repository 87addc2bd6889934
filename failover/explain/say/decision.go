package say

// The sentences of package decision.
var (
	RecoveryMayChangeThis = New("the {kind} may still change this")
	ApplyingRelayLog      = New("{server} is applying its relay log: {done} of {count} done{note}{note2}")
	TimeLeft              = New(", about {time} left")

	MayMissErrant = New("{servers} may never receive the errant transactions of {to}. Remora will not use such " +
		"a server for reads or a failover until you clone it")
	NoFailover           = New("{cluster}: {message}; no failover: {refusals}")
	FailingOver          = New("{cluster}: {message}; failing over to {best}")
	FailoverRefused      = New("{cluster}: failover of {primary} refused: {refusals}")
	FailingOverOnRequest = New("{cluster}: failing over from {primary} to {best}, requested by {by_whom}")
	RefusedBecause       = New("refused, because {message}")
	CandidateWas         = New("candidate {value} was {server}{detail}")
	EventsFromIt         = New("{receivers_words} events from it")
	DeathUnconfirmed     = New("the sidecars have not confirmed that it is down ({reach})")
	AskedFor             = New("{by_whom} asked for a {kind}")
	Forced               = New("{by_whom} forced a {kind}")
	OpenRecovery         = New("{cluster}: {kind} {id} from {from} to {to} {describe_state}; {next}")
	Idle                 = New("{cluster}: {primary} is the primary (epoch {epoch}); {running} of {replicas} {replicate}")
	LettingCatchUp       = New("letting {target} catch up{throttling}")
	WithThrottling       = New(", and slowing down writes for that")
	ThrottleCost         = New("it takes about {time}, writes fall from {rate:%.0f} to about {throttled_rate:%.0f} a second, and " +
		"a statement waits for up to {hold}")
	OfferThrottle        = New("add --throttle to slow down the writes: {cost}. Otherwise {remedy}")
	OneTransactionIsSlow = New("{server} has been applying one transaction for {time}, so slower writes do not help. Try " +
		"again when it is done")
	WritesBypassHolds = New("holds of up to {hold} have not slowed the writes enough. See " +
		"docs/operate/switchover.md#if-throttling-does-not-help, or {remedy}")
	BacklogTooLarge = New("raise switchover.catch_up_timeout, or {remedy}")

	WithoutLeader      = New("{value} while there was no leader")
	CompletingFailover = New("{cluster}: {reason}; completing that failover")

	WillEnableSemiSync = New("Remora will enable semi-sync on all replicas, and then on {primary}. After that, each " +
		"commit waits for an acknowledgement. The wait is unlimited unless you set semi_sync.timeout.")
	WillFailOverAtOnce = New("Primary {primary} is dead, so Remora will try to fail over at once.")
	SemiSyncRemains    = New("Semi-sync stays enabled on {primary} without a timeout, so commits wait until a " +
		"replica acknowledges them.")

	RestartMayHaveLost = New("primary {server} restarted; if its host crashed, recent commits may have been lost")

	StoppedByHook         = New("failover {id} was stopped {ago}: {error}")
	CheckHookOutput       = New("check the hook's output with `remora recovery show {id}`")
	Recovery              = New("{kind} {id} from {from} to {to}")
	NotEndedYet           = New("{what} {describe_state}, but has not ended yet")
	FollowStatus          = New("follow the next step of `remora status {cluster}`")
	OrCancel              = New(", or cancel it with `remora recovery cancel {cluster}`")
	ContinuingWithTarget  = New("{cluster}: {kind} {id} is continuing with target {to}, as requested by {by}")
	AlreadyAcceptsWrites  = New("{to} already accepts writes")
	AwaitsPossibleHolders = New("the {kind} to {to} waits for servers that may have or acknowledge transactions")
	OtherRecovery         = New("the running recovery is now {id}")
	PastPointOfNoReturn   = New("{kind} {id} has passed its point of no return")
	SwitchBackLater       = New("wait for its end. When {from} is healthy, a switchover can return to it")

	Backlog = New("{transactions} left; it applies {apply_rate:%.0f} a second, and receives " +
		"{receive_rate:%.0f}")

	RecoveryInProgress          = New("a {kind} is in progress")
	WouldEndSessions            = New("a failover would end sessions on {target}: {write}")
	AcknowledgesWithHeldApplier = New("{server} acknowledges commits, but its SQL thread was stopped manually; if only this " +
		"replica has received the last commit, a failover needs an operator")
	RightsDiffer = New("the hosts, the password or the write privileges of {users} differ on {target}, which " +
		"would be promoted; compare SHOW GRANTS with the primary")
	SidecarCannotLogIn = New("the sidecar on {node} cannot log in to {refused}")
	HookTestCommand    = New("remora hooks test {cluster}")
	HookNeverSucceeded = New("{name} can stop a failover, and has never succeeded on the leader; run `{command}`")
	Expiry             = New("{subject} {verb} at {at} UTC")

	SwitchoverRefused      = New("{cluster}: switchover from {primary} refused: {refusals}")
	SwitchingOverOnRequest = New("{cluster}: switching over from {primary} to {best}, requested by {by_whom}, with a " +
		"timeout of {switchover_timeout}")
	NoRecoveryInCluster   = New("no recovery is running in cluster {cluster}")
	PrimaryLastSeen       = New("primary {primary} was last seen {ago}")
	PrimaryAcceptsWrites  = New("primary {primary} accepts writes")
	PrimaryReadOnly       = New("primary {primary} is read-only ({read_only_words})")
	CheckBeforeOpening    = New("run `remora status {cluster}` to see whether it is safe to make the primary writable")
	CheckThenFailOver     = New("check `remora status {cluster}`; if the primary is down, run `remora failover {cluster}`")
	FailoverNeededInstead = New("the primary is dead, so a failover is needed instead. Remora has not started one, " +
		"because {message}; {remedy}")
	AwaitFailover = New("wait for the automatic failover; `remora status {cluster}` shows its progress")
	AgentSilent   = New("agent {node} is not reporting, so clients of its proxy may get errors")
	ProxyConflict = New("Remora cannot update the proxy on {node}: {conflict}")
	SidecarSilent = New("the sidecar on {node} is not reporting (last report {ago})")
	AgentStarting = New("agent {node} is starting")
	NextStage     = New("the next step is: {stage}")
	ProxyOutdated = New("the proxy on {node} has not applied the newest route yet (it has number {epoch}, and the " +
		"newest is {epoch2}){detail}")
	AtEpoch         = New("{sentence} at epoch {epoch}")
	FixProxyOrForce = New("fix the proxy problem that `remora status` shows, or run `remora switchover {cluster} " +
		"--force`")
	StartSidecarOrForce = New("start the sidecar on {lost}, or run `remora switchover {cluster} --force`. If a host " +
		"is permanently lost, make sure that its ProxySQL is stopped. Then remove that node, for example with " +
		"`remora node remove {lost2} --force`")
	ReplicationAccountUntestable = New("the replication account cannot be tested from the leader: {untested}")
	ReplicationAccountAccepted   = New("primary {primary} accepts the replication account")
)

// The sentences of package decision that have no arguments.
const (
	StatusUnknown        = "Remora does not know its status and cannot confirm a failure"
	Responding           = "it is responding"
	RecordingResult      = "Remora is recording the result"
	NoStepsRemain        = "no steps remain"
	AwaitingConfirmation = "Remora starts no failover until it can confirm the failure"
	NothingToDo          = "; nothing to do"
	OnlyFirstChanges     = "For the servers, the list has only the first changes. Remora then continues to " +
		"correct read_only and the replication settings that differ from the policy."
	StopOtherTool = "Stop the tool that currently manages the cluster. Otherwise that tool and Remora may " +
		"start conflicting failovers."
	WritesHeartbeats       = "write heartbeats, and create the table remora.heartbeat if they need it"
	NoFailoverAfterRelease = "After the release, this cluster will have no automatic failover. Start the tool that " +
		"replaces Remora."
	AccountsRemain = "Remora's accounts and the `remora` database remain on the servers. Replicas stay " +
		"read-only and keep the replication account and the heartbeat period that Remora configured."
	KeysRemain = "Remora will stop updating this cluster's keys in KV stores such as Consul. It will " +
		"not delete the existing keys, services or generated files."
	PodsGetNoServers = "New proxy pods will get no servers for this cluster, but will become ready. THEIR " +
		"CLIENTS WILL GET ERRORS. Move the applications to other proxies first, or use `remora pause` instead."
	RestartedUnsynced = "the primary restarted, and its settings are not crash-safe (`sync_binlog` or " +
		"`innodb_flush_log_at_trx_commit` is not 1)"
	NeededNoFailover               = "a failover would not have helped"
	ResumedCommitting              = "the primary resumed committing before a failover started"
	ConnectionLimitNeedsNoFailover = "a failover does not help against a connection limit"
	AllProxiesFenced               = "all proxies blocked writes, because their sidecars had no lease"
	ProxiesOpenedAgain             = "the proxies opened again for the same primary"
	DeathWasUnconfirmed            = "Remora could not confirm that the primary was dead"
	PrimaryRecovered               = "the primary recovered before a failover started"
	HooksMayFail                   = "the before_switchover hooks may fail"
	SeeLastRecovery                = "run `remora recovery list` to see the result of the last one"
	NoRecovery                     = "no recovery is running"
	NoPrimaryYet                   = "the cluster has no primary yet"
	PrimaryUnread                  = "no sidecar has read the primary yet"
	PreflightUnfinished            = "the preflight has not finished"
	CorrectAndSeeStatus            = "correct this; see `remora status`"
	ReplicationAccountUntested     = "the replication account was not tested"
)
