package say

// The sentences of package repair.
var (
	Empty = New("{server} is empty")

	EventsOnReplica = New("scheduled events are enabled on {server}, which does not take the writes")
	EventsDisabled  = New("scheduled events are still disabled on primary {primary}")

	OldPassword          = New("replica {server} still has the old replication password")
	WrongHeartbeatPeriod = New("replica {server} has a heartbeat period of {heartbeat_period} instead of {want}, so " +
		"Remora will be slower to detect a frozen primary")
	HeartbeatsDisabled = New("replica {server} has heartbeats disabled, but the policy requires a heartbeat every " +
		"{want}. Without them, Remora detects a frozen primary only when the IO thread times out")

	InjectBecause = New("replica {server} has {transactions} ({gtids}) that primary {primary} did not write; " +
		"{why}")
	CannotInjectOnMariaDB = New("MariaDB orders the transactions in a domain by sequence number, so Remora cannot " +
		"inject transactions with earlier sequence numbers. Rejoin the replica with --discard to revert the errant " +
		"transactions, or with --clone to replace all data")
	ErrantFromPrimary  = New("the transactions claim to be from the primary, which may need their GTIDs")
	PrimaryNotWritable = New("primary {primary} is not writable")
	NotBelowPrimary    = New("the replica does not replicate from primary {primary}")
	TooManyErrant      = New("there are {count} errant transactions, and the limit is {inject_limit}")
	ErrantNotSaved     = New("it has not yet saved all errant transactions as SQL")

	RepointNeedsRows = New(". Remora cannot repoint the replica, because it uses `binlog_format=STATEMENT` and " +
		"cannot apply row events from primary {primary}. Set `binlog_format=ROW` on the replica")
	RepointKeepsRelayLog = New(". Remora will not repoint the replica, because its relay log may contain transactions " +
		"that the primary does not have. {capitalize}")
	RepointImpossible = New(". Remora cannot repoint the replica: {why}")
	ResumesInPlace    = New("{server} can resume replication where it stopped")

	MayHaveLastRows    = New("{server} may have the only copy of some rows: {why}")
	NotCompletelySaved = New("the transactions {gtids} are not completely saved")

	RemoveLogFilters = New("first remove binlog_do_db and binlog_ignore_db from the option file of {primary}, and " +
		"restart that server while the cluster is paused")
	FollowsPrimaryAgain = New("{server} follows primary {primary} again")
	HasExtraGTIDs       = New("{server} has {transactions} that primary {primary} does not have: {gtids}")
	HasExtra            = New("{server} has {transactions} that primary {primary} does not have")
	NoHistory           = New("{server} has no GTID history")
	StoppedWith         = New("replication on {server} stopped with {stops}")
	HistoryDiffers      = New("the GTID history of {server} differs from that of primary {primary}")
	NoBuiltInClone      = New("MariaDB has no built-in clone feature, and the policy for cluster {cluster} has no " +
		"clone.command")
	RestoreInstead = New("restore a backup of the primary on this server, and then run `remora server rejoin " +
		"{cluster} {server} --restored`. Or set clone.command in the policy and use --clone")
	ReplacedByCopy = New("{why_clone}; all data on the server will be replaced with a copy from {donor}")

	IncompleteAndOpen = New("{server} has incomplete data, and some accounts can still write to it because " +
		"super_read_only is off")
	RogueWriter           = New("{server} is writable, but {primary} is the primary")
	RogueUpstreamChannel  = New("{server} has a channel from the upstream, but {primary} is the top server")
	OpenAfterRollback     = New("super_read_only is off on {server} since its promotion was rolled back")
	OpenBeforeRejoin      = New("{server} must be fully read-only before it can rejoin, but super_read_only is off")
	WithoutSource         = New("{server} has no replication source, and all of its transactions are on primary {primary}")
	NeverStarted          = New("{server} was repointed to primary {primary}, but replication was never started")
	SourceDead            = New("{server} replicates from {source}, which is dead")
	CanAcknowledgeWaiting = New("commits on primary {primary} are waiting for a semi-sync acknowledgement, which " +
		"{server} can send once it replicates directly from the primary")
	SourceOutsideTree   = New("{source}, which does not replicate from primary {primary}")
	FormerSource        = New("{source}, but was a direct replica of the primary before the {kind} at {ended_at} UTC")
	ChannelOnOldPrimary = New("a replication channel on {server} still points to {old}, but {primary} is the primary")

	StoppedWithoutError = New("replication on {server} stopped without an error")
	StoppedTemporarily  = New("replication on {server} stopped with {stops}, which may be temporary")
	CanFetchAgain       = New("replication on {server} stopped with {stops}; the transactions can be fetched again " +
		"from the source")
	OldSlavePosition = New("gtid_slave_pos on {server} is older than its own binary log")
	Interrupted      = New("Remora stopped replication on {server} for a change that it did not complete")
	ConnectionClosed = New("{server} is waiting on a replication connection that its source has closed")
	StillConnecting  = New("{server} is still connecting to its source, although the sidecars can reach that server")
	StoppedByCommand = New("an operator used a Remora command to stop replication")
	MultiSource      = New("the replica has several sources, and Remora does not reconfigure multi-source replicas")
	RestartWouldFail = New("restarting replication would either fail with the same error or hide a data " +
		"inconsistency")
	RepairDisabled     = New("repair.broken_replication is disabled in the policy")
	RefetchNeedsGTID   = New("the relay log must be fetched again, and Remora cannot do that without GTID")
	ReplicaWithoutGTID = New("the replica does not use GTID positioning")
	StoppedManually    = New("it was stopped manually; {message}")
	InGracePeriod      = New("it was stopped manually, so Remora waits for a grace period of {grace} before " +
		"restarting it")
	SourceNotBelowPrimary  = New("the replica's source does not replicate from primary {primary}")
	SourceUnavailable      = New("its source {channel} is unavailable")
	ReceivedMoreThanSource = New("the replica received transactions that its source {source} does not have")
	SafeToOpen             = New("primary {primary} is read-only, although writes are routed to it. No other server is " +
		"writable, and no replica is ahead of the primary")
	RestartedWithSource = New("primary {primary} has restarted with the source that its promotion had removed")
	Ring                = New("primary {primary} replicates from its own replica {server}, so accidental writes on " +
		"that replica would reach the primary")

	RevertBecause = New("{server} has {transactions} that primary {primary} does not have ({gtids}); {why}")
	PartlySaved   = New("transactions {gtids} are {why_unsaved}; the other transactions are {value}")
	SaveFailed    = New("not saved: {error}")

	RestoreSemiSync = New("semi-sync was enabled before the last recovery, and {ready_words}")
	RestoreDelay    = New("{server} had a replication delay of {delay} before the last recovery")
	RestoreStop     = New("the IO thread on {server} was stopped before the last recovery, and commits no longer " +
		"need it")
	RelaxForSwitchover = New("a switchover waits for {server}, which applies faster without syncing")
	WasRelaxed         = New("Remora had relaxed the syncing on {server}")

	AcknowledgementsLost = New("commits on primary {primary} are waiting for acknowledgements, but the transactions " +
		"are already on {servers}")
	ApplierWaitsForAcknowledgement = New("replica {server} is not applying transactions: it is also configured as a semi-sync " +
		"source, so its SQL thread waits for acknowledgements")
	PrimarySettingsDiffer   = New("settings on primary {primary} do not match the policy: {unmet}. Currently, {ready_words}")
	EnablingDespiteBlocking = New("semi-sync is off on primary {primary}. Remora is turning it on even though commits " +
		"may block, because `semi_sync.blocked` is set to `wait`. Currently, {ready_words}")
	LoweringWaitCount = New("lowering the semi-sync wait count to {attached}")
	Degrading         = New("commits on primary {primary} have been blocked for {degrade_after}, and " +
		"`semi_sync.blocked` is set to `degrade`. Remora is {change}, so committed transactions may be lost if the " +
		"primary fails")
	WaitCountCanRise           = New("the semi-sync wait count on primary {primary} is only {have}, but {ready_words}")
	BlockedUntilReplicasReturn = New("writes will wait until the replicas return, because `semi_sync.blocked` is set to " +
		"`wait`{note}")
	DoNotShutDown = New(". Do not shut down the primary: during a shutdown, it would report the waiting " +
		"commits as successful")
	WillNotDegrade = New("writes are blocked until replicas return. Remora will not degrade semi-sync, because " +
		"{message}")
	DegradesIn = New("Remora will degrade semi-sync in {time} so that commits no longer wait for the " +
		"missing replicas (`semi_sync.blocked` is set to `degrade`)")
	DelayedReplicaSettingsDiffer = New("settings on replica {server} do not match the policy: {unmet}. If this delayed " +
		"replica is the only one to acknowledge a transaction, a failover must wait until the replication delay has " +
		"passed")
	ReplicaSettingsDiffer   = New("settings on replica {server} do not match the policy: {unmet}")
	ConnectedBeforeSemiSync = New("replica {server} is not acknowledging transactions, because it connected before " +
		"semi-sync was enabled")
	ReadyToAcknowledge = New("{count} to acknowledge commits")
	AlreadyReceived    = New("The transactions are already on {servers}{note}")
	Unblocking         = New(", so Remora is unblocking the waiting commits")

	LossAccepted = New("an operator accepts that {message}")
)

// The sentences of package repair that have no arguments.
const (
	PolicyInjects      = "the policy sets `errant: inject`"
	NoUserData         = "the replica's binary log shows that no user data was affected"
	RepointAwaitsStart = ". Replication was stopped manually, so Remora will repoint the replica only after you " +
		"have started it"
	RepointAwaitsApplier = ". Remora will repoint the replica when it has applied its relay log, which has " +
		"transactions that are not in the binary logs of the primary"
	CloneInstead = "replace all data with --clone"
	NotRepointed = "the last failover or switchover could not repoint this replica to the primary"
	LeftStopped  = "it was stopped manually and will stay stopped, because `repair.stopped` is set to " +
		"`leave`"
	RestartMayHaveLostWrites = ". The primary has restarted. If its host crashed, acknowledged transactions that were " +
		"not flushed to disk may be lost"
	NeverAcknowledged    = "no client saw that succeed"
	RevertChangesNoData  = "the revert changes no user data"
	SavingDisabled       = "not saved, because repair.save_errant is disabled in the policy"
	NotSavedYet          = "not saved yet"
	FixRequested         = "an operator has asked for this fix"
	DisablingSemiSync    = "turning off semi-sync"
	BlockedWithoutPolicy = "the policy does not require semi-sync. Start the replicas, or disable semi-sync on " +
		"the primary with `SET GLOBAL rpl_semi_sync_source_enabled=0` (on MariaDB, the variable is " +
		"rpl_semi_sync_master_enabled)"
	BlockedUnmanaged = "Remora does not manage semi-sync in this cluster. Start the replicas to unblock the " +
		"commits"
	DegradesNow = "Remora is about to degrade semi-sync so that commits no longer wait for the missing " +
		"replicas (`semi_sync.blocked` is set to `degrade`)"
	TooFewReceived = "Too few replicas have received the transactions. Check whether the replicas can write " +
		"their relay logs, and whether a large transaction is in progress"
	NoOtherWriterOrLoss = "no other server is writable, and none has transactions that the primary may have lost"
)
