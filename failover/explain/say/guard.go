package say

// The sentences of package guard.
var (
	DeletesCopiedRelayLog = New("deletes the relay log of {server}, whose transactions exist elsewhere")
	DeletesLastRelayLog   = New("deletes the relay log of {server}, which has the only copy of {gtids}")
	SaveRelayLog          = New("if the SQL thread is running, wait until it has applied the transactions, so that " +
		"Remora can save them. Otherwise copy the relay log files, read them with mysqlbinlog, and then run `remora " +
		"server rejoin {cluster} {server} --allow-data-loss`")
	DeletesBinaryLogs      = New("deletes the binary logs of {target}")
	DeletesData            = New("deletes all data of {target}")
	RevertsRows            = New("reverts the rows of {gtids} on {target}")
	EndsProvenBlocker      = New("ends a session on {server} only if the server shows that its lock blocks this step")
	EndsPossibleBlockers   = New("ends the sessions on {server} that may hold a lock, if a lock blocks this step")
	EndsAllSessions        = New("ends all sessions of applications on {server}")
	InterruptsWrites       = New("interrupts the writes on {server} that it can roll back, and waits for the others")
	ThenEndsAllSessions    = New("{text}; then ends all sessions there, so that clients connect to the new primary")
	ThenEndsPinnedSessions = New("; then ends the sessions that ProxySQL cannot move")
	InterruptsReplication  = New("interrupts replication on {server} for a moment")

	StartsHeldReceiver = New("starts the IO thread on {target}, which was stopped manually")
	StopsReceiverLater = New("{message}; Remora stops it again when other replicas acknowledge the commits")
	StartsHeldApplier  = New("starts the SQL thread on {server}, which was stopped manually")
	StopsApplierEarly  = New("stops the SQL thread on {server} before its UNTIL condition is met")
	RemovesDelay       = New("removes the replication delay of {delay} on {target}")
	SetsChannel        = New("sets the replication account, the heartbeat period and the retry interval on {target} " +
		"to the values in Remora's configuration")
	OpensWithoutSemiSync   = New("opens {server} without semi-sync; Remora enables it as soon as a replica can acknowledge")
	CommitsWithoutSemiSync = New("lets {server} commit without semi-sync until a replica can acknowledge")
	RemovesObstacle        = New("changes what prevents writes on {target}: {obstacle}")
	FencesSilentProxies    = New("makes ProxySQL on {nodes} block writes until its sidecar reports again")
	RelaxesSyncing         = New("lets {target} apply without syncing until it has caught up; if it restarts meanwhile, " +
		"it needs a clone")
	RestartsApplier = New("restarts the SQL thread on {server}")

	DeletesUpstreamLog = New("deletes the relay log of the upstream channel on {server}")
	ExistsElsewhere    = New("{message}, whose transactions exist elsewhere")
	MayBeLastCopy      = New(", which may have the only copy of {gtids}")
	OrForceTakeover    = New("{keep}. To give up these transactions, run `remora site takeover {cluster} --force`")
	OrRemoveChannel    = New("{keep}. To give up these transactions, stop the channel, and remove it with RESET " +
		"REPLICA ALL")

	SiteState           = New("the state of this site is {state}")
	PolicyKeepsReadOnly = New("`repair.read_only_primary` is set to `never` in the policy")
	RecoveryHasTarget   = New("{kind} {id} was started to make {to} the primary")
	NoRoute             = New("the proxies have no primary to send writes to")
	RouteMode           = New("its route is {mode}")
	Unavailable         = New("{primary} is unavailable ({why_unreadable})")
	HasSource           = New("it replicates from {source}")
)

// The sentences of package guard that have no arguments.
const (
	AwaitApplied       = "wait until it has applied these transactions"
	FixUpstreamApplier = "correct any error of the SQL thread of that channel, and start only that thread"
	KeepChannelStopped = "do not start that channel, because MariaDB would delete its relay log; see " +
		"docs/optional/standby.md#an-unapplied-relay-log"
	SeeStatus                = "see `remora status`"
	SeeSiteHelp              = "see `remora site --help`"
	RemoveSourceFirst        = "if it is the primary, run `STOP REPLICA; RESET REPLICA ALL` on it first"
	FollowStatusOrAcceptLoss = "follow the next step of `remora status`. To continue without these transactions, add " +
		"--allow-data-loss"
)
