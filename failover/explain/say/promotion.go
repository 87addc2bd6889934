package say

// The sentences of package promotion.
var (
	StartPrimary      = New("start primary {primary}")
	RestoreFromBackup = New("restore the lost transactions on primary {primary} from a backup")
	FailoverToCommand = New("remora failover {cluster} --to {held}")
	ApplyHeldRelayLog = New("the SQL thread on {held} was stopped manually. If you need its present data, copy " +
		"them first. Then run `{command}`, which applies its relay log")
	MayLoseAcknowledged = New("acknowledged transactions may be lost: {sentence}")
	AcknowledgersUnread = New("{servers} cannot be read and may have the only copy of some acknowledged " +
		"transactions. Remora can read {count} of {all} semi-sync replicas, but needs {needed}")
	RelayLogUnknownWithoutGTID = New("acknowledged transactions may be lost: the relay log on {servers} has not been fully " +
		"applied. Without GTID positioning, Remora cannot tell which transactions the log contains")
	AcknowledgersRestarted = New("acknowledged transactions may be lost: {servers} may have restarted, which can discard the " +
		"relay log, and primary {primary} ({last_seen}) cannot show that nothing is missing. Not counting restarted " +
		"replicas, Remora can reach {count} of {all} semi-sync replicas, but needs {needed}")

	WillFetch          = New("will fetch its missing transactions from {donor}")
	OthersReceivedMore = New("{servers} received more")
	PromotionRule      = New("promotion rule {promotion}")
	DataCenter         = New("data center {data_center}")
	LacksDatabase      = New("lacks database {lacks}")
	WouldLoseReplicas  = New("{servers} would not be able to replicate from this candidate")
	StillToApply       = New("{backlog} still to apply{note}")
	InAbout            = New(", in about {time}")

	Diverged = New("{server} and {other} have diverged: only {server} has {only}, and only {other} has " +
		"{only2}")
	NotInCluster   = New("{target} is not a server of cluster {cluster}")
	AlreadyPrimary = New("{target} is already the primary")
	Ignored        = New("{target} is excluded, because a rule in `policy.servers` sets `ignore: true`")

	MustFirstApplyLog = New("{server} must first apply its relay log")
	MustFirstApply    = New("{server} must first apply {transactions}{note}")
	SomeAreLarge      = New(", and some of them are large")

	NameErrantServer = New("choose another server, or name this one with `--to SERVER`. In that case, {effect}")

	NextCouldLose    = New("failover {id} ended {ago}, and the next one could lose transactions")
	ChainOfFailovers = New("the first of the last {failovers_per_period} failovers ended {ago}")

	WillMissDiscarded = New("{best} will be missing {amount} that {server} received and later lost: {gone}")
	WillMissReceived  = New("{best} will be missing {amount} that {server} (last seen {ago}) received: {rest}")
	CommitsNeverRead  = New("Remora does not know which writes primary {primary} committed, because it never read " +
		"the primary's status")
	NotReceivedFromPrimary = New("{best} has not received {amount} that primary {primary} (last seen {ago}) executed: " +
		"{rest}")
	MayCommitUntilFenced = New("primary {primary} may commit more writes until all proxies are fenced, and {best} may " +
		"not receive them")
	MayHaveCommittedSince = New("primary {primary} may have committed more writes since Remora last read its status " +
		"{time} ago")

	CandidateLastSeen  = New("{server} was last seen {ago}")
	ReplicatesDirectly = New("{server} replicates from {primary}, and both threads are running")
	PausesWhenCaughtUp = New("{server} needs about {time} to apply its relay log; writes are paused when that is at " +
		"most {max_lag}")
	ReportsNoLag   = New("{server} does not report its lag")
	LagWithinLimit = New("{server} is lagging by {time} (limit: {max_lag})")
	ReceivedUpTo   = New("{server} received all transactions up to {progress}")
	LogsReplicated = New("{server} writes all replicated transactions to its binary log " +
		"(binlog_format={binlog_format})")
	VersionFits = New("{server} runs {version}, and at least half of the other replicas can replicate from " +
		"that version")
	DataComplete       = New("{server} has all data from {primary} or can still catch up")
	ErrantTolerated    = New("{server} has errant transactions, but they do not prevent its promotion")
	NoErrant           = New("{server} has no errant transactions relative to primary {primary}")
	HasPromotionRule   = New("{server} has promotion rule {promotion}")
	LastResortLocation = New("{server} is in a different data center or region than {primary}; the policy allows " +
		"this as a last resort")
	AllowedLocation = New("{server} is in a data center and region where the policy allows a primary")
	WritesUntested  = New("Remora has not run a login test on {server}, but has seen nothing that would block " +
		"writes")
	WritesTested = New("Remora can log in to {server}, and nothing is blocking writes")
	WillWaitFor  = New("{server} will wait for {acknowledgements}")

	DoesNotReplicate    = New("{server} does not replicate")
	ReplicatesFromOther = New("{server} replicates from {source}, not from primary {primary}")
	WithoutGTID         = New("{server} does not use GTID positioning")
	SeveralSources      = New("{server} replicates from several sources: {channel_names}. A promotion would remove " +
		"all of these replication channels")
	CannotApply     = New("{server} cannot apply its relay log{detail}")
	ApplierHeld     = New("the SQL thread on {server} was stopped manually")
	MayMissFiltered = New("{server} may be missing data, because it has replication filters{detail}")
	Delayed         = New("{server} is configured with a replication delay of {delay}")
	HasErrant       = New("{server} has {transactions} that primary {primary} did not write: {gtids}")
	ReceivedNothing = New("{server} has not received any transactions from primary {primary}")
	LacksPurged     = New("{server} cannot catch up because it is missing {transactions} that primary {primary} " +
		"has purged: {gtids}")
	Indirect       = New("{server} does not replicate directly from primary {primary}")
	ThreadsStopped = New("{server} is not replicating (IO thread: {io}, SQL thread: {sql})")
	Outdated       = New("{server} is missing {transactions} from primary {primary} and is about {time} behind. " +
		"No other replica can supply the missing data")
	BacklogOfUnknownLag = New("{server} has not applied its entire relay log, and its lag is unknown")
	ApplyTimeExceeds    = New("{server} needs about {time} to apply its relay log, which exceeds the limit of {limit}")
	StalledAndLagging   = New("{why_unknown}, and is lagging by {time}, which exceeds the limit of {limit}")
	FetchTooLong        = New("{server} must fetch {transactions} from {donor}, which may take longer than the lag " +
		"limit of {limit}")
	LagExceeds = New("{server} is lagging by {time}, which exceeds the limit of {limit}")

	Unreadable  = New("Remora cannot read the status of {server}: {why_unreadable} ({last_seen})")
	OtherFlavor = New("{server} runs {product}, but the other servers run {product2} and would not be able " +
		"to replicate from it")
	BeingRejoined = New("Remora is rejoining {server} to the cluster")
	MustNot       = New("{server} has promotion rule must_not")
	DoesNotLog    = New("{server} does not log replicated transactions, so other servers would not be able to " +
		"replicate from it")
	OtherDataCenter = New("{server} is in data center {data_center}, but primary {primary} is in {from}, and the " +
		"policy forbids promotion across data centers")
	OtherRegion = New("{server} is in region {region}, but primary {primary} is in {from}, and the policy " +
		"forbids promotion across regions")
	TooNew = New("{server} runs version {version}, but {below} of {value} replicas run an older version " +
		"and would not be able to replicate from this server")
	LogsRows = New("{server} uses binlog_format {binlog_format}, but {refuse} of {value} replicas use " +
		"STATEMENT and would not be able to replicate from this server")
	TooFewAcknowledgers = New("{server} would have too few semi-sync replicas ({have} available, {want} " +
		"required){detail}")
	PluginRequired = New("{server} does not have the rpl_semi_sync_source plugin, but the policy requires " +
		"semi-sync")
	PromotionFailed    = New("{server} could not be promoted: {error}")
	RejectsReplication = New("replicas would be unable to connect, because {server} rejects the replication " +
		"account: {replication}")
	RefusesClients      = New("clients would be unable to write to {server}: {why}")
	DelayedDoesNotCount = New("{server} is a delayed replica and does not count as a semi-sync replica")
	UpgradeFirst        = New("upgrade {server} first, or promote another replica")
	ChangeServerID      = New("give {server} a unique server_id, or promote another replica")
	TryDiscard          = New("run `remora server rejoin {cluster} {server} --discard --dry-run` to see whether its " +
		"errant transactions can be reverted")
)

// The sentences of package promotion that have no arguments.
const (
	TakesAllWrites       = "SERVER takes all writes, and the other servers replicate them"
	StartOrIgnoreServers = "start each unavailable server. To accept the loss of a server's transactions instead, " +
		"set `ignore: true` for that server in `policy.servers`"
	StartUnavailableServer = "start the unavailable server"
	OrIgnorePrimary        = ". To accept the loss of its transactions instead, set `ignore: true` for the server " +
		"in `policy.servers`"
	AwaitOrStartApplier = "wait for the relay log to be applied, and start the SQL thread if it is stopped"
	HasReceivedMost     = "no other server has received more transactions"
	StartReplica        = "start a replica, or make sure that the sidecars can connect to one"
	FixOneServer        = "fix the listed problems on at least one server"
	WillCheckAgain      = "; Remora will check again while the replicas catch up"
	AsyncNeedsNoReplica = "the policy uses asynchronous replication, so commits do not wait for acknowledgements"
)
