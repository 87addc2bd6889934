package refuse

// The refusals of rejoins, rebuilds and the opening of a primary.
var (
	RejoinWithoutGTID = ofServer("position",
		"{server} does not use GTID positioning, so Remora cannot compare it with primary {primary}. Remora also "+
			"cannot tell where to start replication after a clone",
		"restore a backup of the primary manually, and start replication at the position recorded in the backup")
	RejoinWithoutPosition = ofServer("position", "{server} cannot replicate from primary {primary}: {why}",
		"restore a backup of the primary manually, and start replication at the position recorded in the backup")
	NotAStandby = ofCluster("site", "this site is not a standby",
		"run the command at the standby")
	RebuildWithoutTop = ofCluster("primary", "top server {primary} is unavailable, or is being changed",
		"start it, or wait until another server has its role")
	RebuildWithoutSource = ofCluster("site", "{why_no_source}",
		"first restore the connection to the upstream")
	OtherSiteNotActive = ofCluster("site", "site {site} does not report that it is active",
		"run `remora status` at the other site")
	RebuildWithoutCommand = ofCluster("clone_command", "{why_no_clone}",
		"define that command first; see docs/operate/servers.md#copy-a-server")
	SiteHasLastCopy = ofCluster("last_copy", "{why}",
		"back up this site unless Remora saves these transactions, and add --allow-data-loss")
	RejoinWithSameID = ofServer("server_id", "{message}",
		"first give the server a unique server_id, both at runtime and in its option file")
	RejoinDisconnectsReplica = ofServer("server_id", "{why}",
		"give one of the two servers a unique server_id in its option file. On MySQL, also delete its auto.cnf. "+
			"Then restart that server")
	UnfinishedClone = ofServer("clone", "{message}",
		"run the rejoin with --clone to copy the data again. If you restored the data yourself, use --restored")
	RejoinOfIncomplete = ofServer("incomplete", "{message}",
		"rebuild the server with --clone. If you know that no data is missing, use --restored")
	DonorLogClosed = ofServer("primary",
		"primary {server} has closed its binary log, so a copy would miss its next writes",
		"first repair the primary as described in docs/on-call/replication.md#missing-rows")
	DonorLogFiltered = ofServer("primary",
		"primary {server} still has binary log filters ({binlog_filters}), so a copy would miss its next writes",
		"{advise_removing_log_filters}")
	DonorCommitsWait = ofServer("primary",
		"MySQL cannot clone from primary {server} while commits wait for a semi-sync replica",
		"start another replica. Alternatively, pause the cluster, and disable semi-sync on the primary for the "+
			"time of the clone")
	ErrantPurged = ofServer("last_copy",
		"Remora cannot revert or save the errant transactions {gtids}, because {server} has purged them from its "+
			"binary logs",
		"back up the server, because it may have the only copy of some rows. Then {replace_all_data} "+
			"--allow-data-loss")
	RejoinNeedsPurged = ofServer("purged", "{describe_unavailable}",
		"{advise_applying}")
	PrimaryLostOwn = ofServer("divergent",
		"{server} has transactions that originated on primary {primary}, but {primary} no longer has them",
		"{replace_all_data}")
	RejoinOfDiverged = ofServer("divergent",
		"{server} has {transactions} that primary {primary} does not have: {gtids}; {describe_saved_transactions}",
		"revert the extra transactions with --discard. If that is not possible, {replace_all_data}")
	CannotSaveAll = ofServer("last_copy", "Remora cannot save or revert all extra transactions of {server}",
		"back up that server. Then {replace_all_data} --allow-data-loss")
	Irreversible = ofServer("divergent",
		"Remora cannot revert {transactions} of {server}, and cannot prove that its data equal those of the primary",
		"{replace_all_data}")
	RevertFailed = ofServer("divergent", "operation {id} could not revert the extra transactions: {message}",
		"{replace_all_data}")
	RejoinFailsAgain = ofServer("sql_error", "replication on {server} stopped with {stop}{detail}",
		"to replace all data, run `remora server rejoin {cluster} {server} --clone`. If you have fixed the cause, "+
			"use --restored instead")
	SeveralWays = ofServer("request", "--discard, --clone and --restored cannot be combined",
		"use only one of these options")
	RejoinDuringRecovery = ofServer("open_intent", "{kind} {id} from {from} to {to} is still running",
		"wait for the running recovery to finish")
	RejoinOfUnknown = ofServer("target", "{server} is not a server of cluster {cluster}",
		"choose a server listed by `remora topology`")
	RejoinOfPrimary = ofServer("target", "{server} is the primary",
		"switch over first")
	RejoinWithoutPrimary = ofServer("primary",
		"Remora cannot compare the server with primary {primary}, which is unavailable ({reach})",
		"wait until the primary is reachable")
	Replaced = ofServer("replaced", "the identity of the server at {server} has changed: {error}",
		"if you have restored it from a backup of the primary, use --restored")
	RejoinOfUnread = ofServer("stale", "{server} is unavailable ({reach})",
		"start the server, and wait until it is reachable")
	RejoinWithChannels = ofServer("channels",
		"{server} replicates from several sources: {channel_names}. Remora does not reconfigure multi-source replicas",
		"remove all replication channels except one, or configure the replica manually")
	RejoinOfOtherFlavor = ofServer("flavor", "{server} runs {product}, but primary {primary} runs {product2}",
		"replace the server with a server that runs the same database product as the primary")
	NotFullyReadOnly = ofServer("writable",
		"{server} is not fully read-only, so some accounts can still write to it",
		"on the server, run `SET GLOBAL read_only=1` (MariaDB) or `SET GLOBAL super_read_only=1` (MySQL)")
	ProxyLeftBehind = ofServer("left_behind",
		"{served_words}. As a replica, {server} would commit these writes without a semi-sync acknowledgement",
		"{fence_proxies_advice}")
	StillASource = ofServer("replicas", "{server} is still the replication source of {servers}",
		"first repoint the server's replicas to the primary")
	CloneUnneeded = ofServer("contained",
		"{server} does not need to be cloned: it is not empty, it can replicate, and primary {primary} has all of "+
			"its transactions",
		"rejoin it without --clone. If its rows differ, see docs/operate/servers.md#rebuild-a-replica")
	NoCloneCommand = ofServer("clone_command", "{why_no_clone}",
		"{replace_all_data}")
	UnfitDonor = ofServer("donor", "{donor} is not a healthy replica with all data and the version of {server}",
		"choose another donor, or let Remora choose")
	RejoinDuringRebuild = ofServer("site", "the site is being rebuilt, and {primary} still has the old data",
		"wait for the end of the rebuild")
	RejoinRunning = ofServer("busy", "{operation} is already running (operation {id}){detail}",
		"wait for the rejoin to finish")
	OpeningInSiteState = ofServer("site", "the state of this site is {state}",
		"see `remora site --help`")
	AlreadyWritable = ofServer("target", "primary {server} is already writable",
		"see `remora status`")
)
