package refuse

// The refusals of single steps by the guard.
var (
	LastCopyInRelayLog = ofServer("last_copy",
		"the relay log on {server} may contain the only copy of {gtids}, and Remora would have to delete it",
		"{advise_saving_relay_log}")
	PrimaryHasLost = ofServer("last_copy", "primary {primary} has lost {transactions} that {server} still has",
		"promote a replica with `remora failover {cluster}`")
	UnsavedTransactions = ofServer("last_copy", "{server} has the only copy of {gtids}",
		"wait until Remora has saved them")
	LastCopyOfRows = ofServer("last_copy", "{server} may have the only copy of some rows: {why}",
		"back up the server, or verify that the primary has all rows. Then repeat the command with --allow-data-loss")
	CouldNotReconnect = ofServer("replication_account",
		"{server} could not connect again, because {source} rejects the replication account: {replication}",
		"fix the replication account, see `remora doctor`")
	StoppedByPerson = ofServer("stopped_manually", "replication on {server} was stopped manually",
		"start replication on the replica when you no longer need its present data")
	DelayedOnPurpose = ofServer("stopped_manually", "{server} is a delayed replica",
		"remove the delay when you no longer need the present data")
	RelaxingLastCopy = ofServer("last_copy", "{server} may have the only copy of acknowledged transactions",
		"wait until it has caught up")
	RestartWithoutSource = ofServer("last_copy", "{server} is not replicating from a running primary",
		"repair replication first")
	SecondApplierRestart = ofServer("request", "replication on {other} is interrupted",
		"try again when it replicates")
	RestartDuringTransaction = ofServer("lag",
		"{why_unknown}, and a restart would roll back its current transaction",
		"try again later")
	LastCopyInUpstreamLog = ofServer("last_copy",
		"{server} has received {gtids} from the upstream and has not applied that, so its relay log may have the "+
			"only copy",
		"{keep_upstream_log}")
	SecondWriter = ofServer("writable", "{server} accepted writes when Remora last read it",
		"make it read-only first, or stop it")
)
