package say

// The sentences of package assess.
var (
	ResumeAfterMaintenance = New("when the maintenance is finished, run `{resume}`")
	FailoverCommand        = New("remora failover {cluster}")
	FailOverOrResume       = New("run `remora failover {cluster}` to fail over now. Alternatively, end the pause with " +
		"`{resume}`, which also resumes all other clusters")
	ResumeOrFailOver = New("run `{resume}` to end the pause, or run `remora failover {cluster}` to fail over now")

	ApplierStopped  = New("the SQL thread on {server} is stopped")
	ApplierStalled  = New("{server} has completed no transaction for {time}")
	SpeedUnmeasured = New("{server} is behind, and its speed has not been measured")

	InDowntime = New("{server} is in downtime for another {time}")
	Drained    = New("{server} is drained")
	SetBy      = New(", set by {by}")

	MissedSiteRebuild     = New("it was unavailable when its site was rebuilt, so Remora has not checked its data")
	PrimaryLostHistory    = New("the primary lost transactions, or a GTID history was reset")
	ReusedItsGTIDs        = New("it lost transactions and then reused their GTIDs for new transactions")
	PrimaryMayLackRows    = New("primary {primary} may lack them. On {origin}, {reason}")
	HistoryLacksOwnWrites = New("its GTID history lacks transactions that it wrote, for example after `RESET MASTER` " +
		"or a crash, so the history does not show which rows it has")
	FormerPrimaryUnsynced = New("it is a former primary that did not flush every commit to disk, so a crash may have " +
		"left rows that its GTID position does not show (see sync_binlog)")
	SourceRefusedHistory = New("its source refused it because it had transactions that the source does not know, for " +
		"example after a restore of the source")
	FormerPrimaryConflicts = New("it is a former primary whose data conflicts with new transactions, even though it has " +
		"no errant GTIDs")

	CouldCommitUnacknowledged = New("{served_words}. If {server} becomes writable, it could commit these writes without a " +
		"semi-sync acknowledgement, because {unmet}")
	ProxyMayStillWrite   = New("the proxy on {nodes} may still send writes to the old primary")
	ProxiesMayStillWrite = New("the proxies on {nodes} may still send writes to the old primary")
	ConfirmFencedHint    = New("{note} `remora node confirm-fenced {node}`")
	SemiSyncNotRequired  = New("the policy does not require semi-sync")
	SemiSyncUnknown      = New("its semi-sync settings are unknown")
	SemiSyncWasInactive  = New("semi-sync was not active when Remora last checked that server")
	SemiSyncTimesOut     = New("its semi-sync timeout is {timeout}, after which it falls back to asynchronous " +
		"replication")
	CommitsWithoutReplicas = New("it does not wait for acknowledgements when too few replicas are connected")
	WaitCountMayBeLowered  = New("Remora may have lowered its semi-sync wait count since the last check")
	WaitCountTooLow        = New("its semi-sync wait count is {wait_count}, but the policy requires {want}")
	MightAcknowledge       = New("{words} might acknowledge its transactions")

	MayConfirmRoute     = New("Remora cannot read or change {servers}, which may still confirm that route")
	SilentProxyMayWrite = New("{describe_silence}, and ProxySQL there could keep sending writes to {primary}, " +
		"because {why}")
	CannotStoreRoute = New("no sidecar can store the new route on {nodes}")
	NoSidecarReports = New("no sidecar is reporting from {nodes}")
	MissedNewPrimary = New("it does not know that {primary} has replaced {writer}")

	PolicyIsAsync         = New("the policy sets `durability: async`")
	PrimaryNeverRead      = New("Remora has not read the primary")
	SemiSyncNotInEffect   = New("semi-sync is not in effect on the primary")
	CommitsTimeOut        = New("commits continue without a replica after a timeout")
	GTIDModeProvesNothing = New("the `gtid` mode of the policy cannot prove that a replica has every transaction")
	PrimaryFiltersLog     = New("the primary does not write every transaction to its binary log")
	PrimaryUnsynced       = New("the primary does not sync its commits to disk")
	ProxyKillsStatements  = New("the proxy on {node} kills statements, which can end the wait for a replica")
	PrimaryIgnored        = New("the policy ignores primary {primary}")
	ForgottenAcknowledger = New("an ignored or forgotten server may have acknowledged transactions that no other " +
		"replica has")

	LogPositions = New("positions {from} to {log} in the binary log of {owner}")
	LogPosition  = New("position {log} in the binary log of {owner}")

	DatabaseDropped   = New("database {name} was dropped on {server}, but not on primary {primary}")
	LacksDatabases    = New("{server} lacks {shown} of the databases on {holders}")
	AwaitsSiteRebuild = New("{server} still has its data from before the rebuild of the site")
	CloneUnfinished   = New("the clone from {donor} to {server} started {ago} and has not finished, so Remora " +
		"treats the cloned data as incomplete")
	RowsMayDifferFromGTIDs = New("the rows on {server} may differ from its GTIDs, because {restarted_while_relaxed}")
	ForgotTransactions     = New("some transactions that {server} applied are no longer in its GTID set. Either its " +
		"GTID history was reset or its data was deleted")
	SkipsByServerID = New("{server} has the same server_id as primary {primary}, so it skips the primary's " +
		"transactions")
	SkipsHeartbeats = New("{server} has skipped transactions. Its GTID set is complete, but its copy of Remora's " +
		"heartbeat table is missing {count}")
	HasBinlogFilters = New("{server} has binary log filters ({own}), so its replicas would be missing data")
	HasFilters       = New("{server} replicates with filters{detail}")

	SkippedHeartbeats = New("{server} has skipped transactions. Its GTID set is complete, but its copy of Remora's " +
		"heartbeat table was missing updates (detected {ago})")
	MissesTransactions = New("{server} is missing transactions that primary {primary} has. On {server}, {reason}")
	RowsMayDiffer      = New("the rows on {server} may differ from those on primary {primary} even though the GTIDs " +
		"match. On {origin}, {reason} (detected {ago}){note}")
	UsedAgainIfComplete = New(". Remora will use the server again if its heartbeats show that it skips nothing")

	IncompatibleSource = New("{server} ({version}, binlog_format {binlog_format}) cannot replicate from {from} " +
		"({version2}, binlog_format {binlog_format2})")
	SameIDAsSource      = New("{server} has the same server_id as {from}")
	SameIDAsPrimary     = New("{server} has the same server_id as primary {primary}")
	LostOwnTransactions = New("{server} has lost transactions that it originally wrote. It cannot get them back " +
		"through replication, because a replica skips events that have its own server_id")
	ReusedGTIDs    = New("{server} lost transactions and then reused their GTIDs")
	MustApplyFirst = New("{server} must first apply its relay log, because {from} has some of these " +
		"transactions only in its tables, not in its binary logs")
	NeedsPurgedLogs = New("{replica} is missing transactions that {source} has purged from its binary logs, or " +
		"never logged")

	LostOnServer     = New("{transactions} on {server} (last seen {ago}) that {to} does not have: {gtids}")
	NoneAcknowledged = New("{sentence}; no replica had acknowledged any of these transactions")
	ReceivedAndLost  = New("the new primary {to} is missing {transactions} that {server} received and later lost: " +
		"{gtids}")
	LossOfUnreadPrimary = New("{from} may have committed writes that no replica received; Remora has never read its " +
		"status")
	LossSinceLastSeen = New("{from} was last seen {time} before the {kind} started, and may have committed more " +
		"writes after that")
	LossByRestart = New("{from} restarted and may have lost acknowledged transactions that were not flushed to " +
		"disk")
	ShutdownReleasesCommits = New("primary {primary} stopped while commits were waiting for semi-sync acknowledgements. " +
		"Remora cannot tell a crash from a shutdown, in which MySQL reports such commits as successful")
	NotOnPrimary       = New("{gtids} of {server} are not on the primary")
	SavedPart          = New("{gtids} of {server} were {value}")
	NoReadingOfPrimary = New("no running sidecar has read primary {primary}, so Remora cannot tell whether its " +
		"commits waited for a replica")
	WasAsyncWithoutGTID = New("semi-sync was off when primary {primary} was last seen ({ago}). Without GTID, Remora " +
		"cannot tell which transactions the primary had executed")
	CandidateLacksExecuted = New("{best} is missing {amount} that primary {primary} (last seen {ago}) had executed: " +
		"{rest}{note}")
	SemiSyncWasOff       = New("; semi-sync was off on the primary")
	MayMissMoreRows      = New("{server} may be missing more rows than the GTID sets show: {reason}")
	RestartedWithoutGTID = New("{primary} has restarted, and without GTID Remora cannot tell whether it lost " +
		"transactions")
	PrimaryHasLost = New("{primary} has lost transactions that {server} still has")

	PositionCorresponds = New("the replication position of {server} corresponds to {value} in the binary log of " +
		"{source}")
	MissedAnchor = New("the replica is at position {position} in the binary log of {source}. Without GTID, a " +
		"replica can be repointed only if it has stopped exactly at position {required}. Rebuild the replica from a " +
		"backup of the primary")
	TargetMissesPositions = New("{target} is missing transactions that {server} (last seen {ago}) received: positions " +
		"{source} to {held} in the binary log of {from}")
	CannotFollowTarget = New("{server} cannot follow {target}: {describe_missed_anchor}")
	PositionUnknown    = New("the replica does not use GTID positioning, and Remora does not know the binary log " +
		"position from which to resume replication")
	NotAtAnchor = New("the replica does not use GTID and is not at position {stands} in the binary log of " +
		"{other}, so the matching position on primary {primary} is unknown")
	ReplicaIsAhead          = New("the replica has transactions that primary {primary} does not have")
	DetachedWithoutPosition = New("{server} no longer has a replication source, and its position in the binary log of " +
		"{primary} is unknown")
	IndirectWithoutGTID = New("{server} replicates from {source} instead of primary {primary}, so its position " +
		"cannot be compared without GTID")
	OtherSourceID = New("{server} last replicated from server ID {source_id}, but primary {primary} has server " +
		"ID {id}. Without GTID, the positions cannot be compared")
	ReportsNoPosition = New("{server} does not use GTID and does not report its position in the binary log of " +
		"{primary}")
	BehindWithoutGTID = New("{replica} has received events only up to {progress}, but {source} has applied them up " +
		"to {applied}. Without GTID, the missing events cannot be fetched")

	AwaitRelayLog = New("wait until {replica} has applied its relay log. See " +
		"docs/on-call/replication.md#a-replica-must-apply-its-relay-log-first")
	CheckDelayedReplica = New("find out why the delayed replica {replica} was stopped before you start it. See " +
		"docs/on-call/replication.md#a-replica-must-apply-its-relay-log-first")
	StartApplierOnly = New("start only the SQL thread on {replica}{note}, and wait until it has applied its relay " +
		"log. See docs/on-call/replication.md#a-replica-must-apply-its-relay-log-first")
	AfterFixingError = New(" after you have fixed error {sqlerrno}")

	UnknownSource = New("; {server} replicates from {source}, which is not a known server")

	LogInFails      = New("Remora can no longer log in to {server}: {login}")
	ConnectionFails = New("Remora cannot open a new connection to {server}: {failure}")
	ThenRunDoctor   = New("{remedy_for}. Then run `remora doctor`, which tries again")

	UsersRefused = New("ProxySQL cannot log in as {users} on {server}. The account may be missing, locked or " +
		"expired, or its authentication plugin may not be loaded")

	TimesInARow       = New(" ({failures} times in a row)")
	ReceiverSilentFor = New("{server}: Replica_IO_Running={io}, last event {time} ago")
	ReceiverState     = New("{server}: Replica_IO_Running={io}")
	LastSeen          = New("last seen {ago}")
	ReplicasShareID   = New("{server} has the same server ID as replica {other}, so the two servers would " +
		"disconnect each other from the source")

	TransactionsLeft = New("{transactions} left")
	LagNotKnownYet   = New("its lag is not known yet")
	LagIs            = New("its lag is {time}")

	CommitsBlocked = New("commits on primary {server} are blocked: {waiting}. Currently, {clients} connected, " +
		"and {count} transactions")
	NextCommitWaits = New("the next commit on primary {server} will wait for a semi-sync replica " +
		"(acknowledgements required: {required}, semi-sync replicas connected: {clients})")
	CommitsStalled = New("commits on primary {server} have been stalled for {time}: {waiting}, although " +
		"{clients} connected")

	UnknownReplicaWasConnected = New("a replica that is unknown to Remora was connected to primary {primary}. It may have " +
		"the only copy of some acknowledged transactions")
	UnknownReplicas = New("at least one replica is unknown to Remora: {not_ignored}. An unknown replica may have " +
		"the only copy of some acknowledged transactions from primary {primary}")

	NotInUpstream          = New("upstream.addresses does not contain {wanted}")
	UpstreamUnreadable     = New("the leader cannot read {failed}: {error}")
	ChannelApplierFailed   = New("its SQL thread has stopped with error {sqlerrno}: {sqlerror}")
	ChannelStoppedByPerson = New("somebody has stopped it")
	SharesDomain           = New("it writes in the GTID domain of {source}; give this cluster another gtid_domain_id")
	AheadOfSource          = New("it has transactions that {source} lacks")
	ChannelHasOptions      = New("the channel from the upstream has had a filter or a delay, or no GTIDs, which Remora " +
		"cannot carry")
	SourceHasLost    = New("its source has lost transactions that it has, and may have reused their GTIDs")
	NotAllSaved      = New("Remora could not save all of them")
	SomeIrreversible = New("{irreversible} of them cannot be undone from the binary log, as is the case for DDL")

	SemiSyncLeftOff = New("semi-sync is off on {server} since the last recovery, so a failover can lose more " +
		"transactions")
	DelayRemoved    = New("the last recovery removed the replication delay of {delay} on {server}")
	ReceiverStarted = New("the last recovery started the IO thread on {server}, which was stopped manually")

	ReadOnlyWithoutRestart = New("this server has not restarted since it was last writable, so someone must have set it " +
		"read-only")
	RestartedLongAgo = New("this server restarted {time} ago, long before the current leader began monitoring it, " +
		"so someone may have set it read-only on purpose in the meantime")
	MightBeWritable     = New("{server} is unavailable ({reach}) and might be writable")
	AcceptsWrites       = New("{server} accepts writes")
	PrimaryReusedGTIDs  = New("the primary lost transactions that {server} still has, and has reused their GTIDs")
	DetachedWithoutGTID = New("{server} is not replicating from the primary. Without GTIDs, Remora cannot tell " +
		"whether {server} has transactions that the primary does not have")
	HasMoreThanPrimary      = New("{server} has {transactions} that the primary does not have: {gtids}")
	MayHaveAcknowledgedLost = New("{server} is unavailable and may have acknowledged transactions that the primary has " +
		"lost: {gtids}")

	ReopeningAbandoned      = New("an attempt to reopen {from} was abandoned")
	ReplicatesFrom          = New("{from} replicates from {source}")
	ApplicationsCannotWrite = New("applications cannot write to {from}: {obstacle}")
	WritesNoBinlog          = New("{from} does not write its binary log")
	MayBePromoted           = New("{server} may already have been promoted")
	LacksSemiSyncPlugin     = New("{primary} does not have the semi-sync plugin")
	TooFewCanAcknowledge    = New("too few replicas can acknowledge the commits of {primary}")
)

// The sentences of package assess that have no arguments.
const (
	AwaitProxies = "wait until each proxy has switched to the new primary or its sidecar's lease has " +
		"expired. Stop any proxy that is not responding. If you stop a proxy whose sidecar is not reporting, also run"
	AwaitProxy = "wait until the proxy has switched to the new primary or its sidecar's lease has " +
		"expired. If the proxy is not responding, stop it. If you stop the proxy while its sidecar is not reporting, " +
		"also run"
	RouteListsTooFew  = "its server list may lack the replicas that Remora can change"
	RestMayChangeData = "the rest of them may change data too"
	FixAccount        = "fix Remora's account on that server, or correct mysql.user and mysql.password on the " +
		"sidecars"
	CompareTLS = "compare mysql.tls on the sidecars with the certificate and the TLS settings of that " +
		"server"
	CheckDNS                  = "check the DNS record, and the name servers that the sidecars use"
	FreeConnections           = "end unneeded sessions on that server, or raise its connection limit"
	FindSlowLogIn             = "log in to that server from the host of a sidecar, and find out what takes long"
	FixError                  = "fix the cause of that error"
	ConfiguredAsStandby       = "it is configured as a standby"
	LedgerIsNew               = "its ledger is new"
	ServersFollowUpstream     = "its servers follow the upstream"
	UpstreamHasSeveralWriters = "several servers of the upstream are writable"
	UpstreamHasNoWriter       = "the leader has found no writable server in the upstream"
)
