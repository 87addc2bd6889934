package refuse

// The refusals of moves of replicas.
var (
	DetachWithReplicas = ofServer("replicas", "{below} replicates from {server}",
		"run `remora replica relocate --replicas-of {server} --below {primary}` first")
	PrimaryUnread = ofServer("stale", "primary {server} cannot be read",
		"check `remora status`, and try again")
	MoveWithoutGTID = ofServer("gtid", "the cluster does not use GTID positioning",
		"enable GTID positioning, or reconfigure the replica manually")
	MoveOfPrimary = ofServer("target", "{server} is the primary",
		"to change the primary, run `remora switchover`")
	MoveWithChannels = ofServer("channels",
		"{server} either has several sources or is in a replication ring with the primary",
		"reconfigure its replication manually")
	MoveOfWritable = ofServer("writable", "{server} accepts writes",
		"make it read-only first")
	MoveWithoutSource = ofServer("no_replica",
		"{server} has no replication source and was not detached with `remora replica detach`",
		"run `remora server rejoin {cluster} {server}`")
	Detached = ofServer("no_replica", "{server} is detached",
		"run `remora replica attach {server}`")
	ReplicaWithoutGTID = ofServer("gtid", "{server} does not use GTID positioning",
		"enable GTID positioning on it")
	NotInCluster = ofServer("target", "{server} is not a server of cluster {cluster}",
		"see `remora topology {cluster}`")
	ServerUnread = ofServer("stale", "{server} cannot be read ({reach})",
		"check `remora status`, and try again")
	BeingRejoined = ofServer("busy", "{server} is being rejoined",
		"complete the rejoin first")
	Cycle = ofServer("cannot_follow", "{other} would replicate from itself{note}",
		"choose a source that does not replicate from {other}, directly or indirectly")
	SourceGetsNoPassword = ofServer("replication_account",
		"{other} would send the replication password to {server}, which the configuration file of the leader does "+
			"not list",
		"add the server to discovery.allow on each voter, and run `remora config reload`")
	IncompatibleSource = ofServer("cannot_follow", "{why}",
		"choose a source whose version is not newer than the replica's, and do not mix MySQL and MariaDB. Also "+
			"check that the binlog_format settings are compatible")
	CannotFollowSource = ofServer("cannot_follow", "{why}",
		"choose another source, or see `remora doctor`")
	SourceOutsideTree = ofServer("no_replica", "{server} does not replicate from primary {primary}",
		"choose another source")
	SourceStopped = ofServer("stopped", "{server} is not replicating",
		"start its replication, or choose another source")
	SourceWithoutLog = ofServer("log_bin", "{server} does not write the primary's transactions to its binary log",
		"choose another source")
	SourceFiltered = ofServer("filters",
		"{server} has replication or binary log filters, so its replicas would miss transactions",
		"choose another source")
	SourceDelayed = ofServer("delayed", "{server} is delayed by {delay}",
		"choose another source")
	MoveWithErrant = ofServer("errant", "{server} has errant transactions: {gtids}",
		"{rejoin}")
	SourceIncomplete = ofServer("incomplete", "{message}",
		"choose another source")
	MoveWithSQLError = ofServer("sql_error", "the SQL thread on {server} stopped with error {sqlerrno}",
		"correct the error first")
	MoveWithDifferentRows = ofServer("incomplete", "the rows on {server} may differ from those on the primary",
		"{rejoin}")
	LastAcknowledger = ofServer("acknowledgements",
		"each commit on {primary} waits for {acknowledgements}. Without {server}, {left} would be left to "+
			"acknowledge commits",
		"first connect another semi-sync replica directly to the primary")
	DetachRemovesOptions = ofServer("channels",
		"detaching {server} would remove its replication delay or replication filters",
		"{remedy}")
	DetachBlocksFailover = ofServer("acknowledgements",
		"detaching {server} would block automatic failover, because a new primary would have too few semi-sync replicas",
		"{remedy}")
	MoveWithLag = ofServer("lag", "{server} is lagging by {time}, which exceeds lag.max",
		"wait until the replica has caught up")
)
