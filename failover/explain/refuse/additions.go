package refuse

// The refusals of new servers, copies and upgrades.
var (
	NewServerLogIn = ofServer("log_in", "Remora cannot log in to {server}: {error}",
		"for a new server, name an account with all privileges with --user, and its password with --password-file")
	NewServerUnread = ofServer("stale", "Remora cannot query {server}: {error}",
		"make sure that the server runs, and that the sidecars can log in. A new server needs --user")
	CannotListTables = ofServer("privileges", "{name} may not list the tables of {server}",
		"grant SELECT ON *.* to that account")
	NewServerFlavor = ofServer("flavor", "{server} runs {product}, but the cluster runs {product2}",
		"install the same product")
	SecondCopy = ofServer("last_copy", "{server} has data ({data}), which a new copy would delete",
		"if nobody needs these data, run `remora server add {cluster} {server} --clone`")
	NewServerID = ofServer("server_id", "{server} has the same server_id or server_uuid as {other}",
		"set a unique server_id in the option file of the server, and restart it. On MySQL, also delete a copied "+
			"auto.cnf")
	NewServerWritable = ofServer("writable", "{server} is writable, or may be after its next start",
		"set read_only = ON, and on MySQL also super_read_only = ON, in the option file of the server, and restart it")
	NewServerLogs = ofServer("log_bin",
		"{server} does not log the transactions that it applies, or its gtid_mode differs from the primary's",
		"set log_bin, log_slave_updates, and the gtid_mode of the primary in the option file of the server, and "+
			"restart it")
	NewServerReportHost = ofServer("report_host",
		"{server} has no report_host, so the primary could not name it as a replica",
		"set report_host and report_port in the option file of the server, and restart it")
	NewServerOlder = ofServer("version",
		"{server} runs version {version}, which is older than {version2} on the primary",
		"install the version of the primary")
	NewServerPassword = ofServer("log_in",
		"Remora could not log in to {server} after its restart: {sessions_refused}",
		"run the command on a voter, and accept the key when it asks. Or use mysql.public_keys, or verify TLS")
	NewServerHasReplicas = ofServer("replicas", "other servers replicate from {server}",
		"choose another server")
	CloneUnsupported = ofServer("clone", "{why}",
		"correct that, and try again")
	CopyAcrossVersions = ofServer("version",
		"{server} runs version {version}, but a copy of {from} needs version {series}",
		"install the version of the donor, or choose another donor with --from")
	ShortRetention = ofServer("settings",
		"primary {server} keeps its binary logs for {seconds}, but a copy of {bytes} may take {seconds2}",
		"raise binlog_expire_logs_seconds to at least {value:%.0f} on all servers")
	SmallPacket = ofServer("settings", "CLONE needs a max_allowed_packet of 2 MB on {server}",
		"raise it")
	MissingPlugin = ofServer("settings", "{server} lacks the plugin {name}, which the donor {from} uses",
		"add `plugin-load-add = {plugins}` to its option file, and restart it")
	SettingDiffers = ofServer("settings", "{name} is {have} on {server}, but {want} on the donor {from}",
		"initialize the server again with the value of the donor")
	ForeignSource = ofServer("target",
		"{server} is a replica of {source}, which Remora does not know as a server of cluster {cluster}",
		"check the address. If {server} must leave that source, remove it from the other cluster, and run STOP "+
			"REPLICA and RESET REPLICA ALL for each of its channels")
	ForeignData = ofServer("last_copy",
		"{server} has data ({data}), and is not a backup of cluster {cluster} as far as Remora can tell: {why}",
		"if nobody needs these data, add --clone, which deletes them")
	Downgrade = ofServer("version", "{server} runs version {version}, and cannot be downgraded to {series}",
		"add servers of that version instead")
	SkippedSeries = ofServer("version", "{server} runs version {version}, and cannot skip 8.4",
		"upgrade to 8.4 first")
	FastShutdown = ofServer("upgrade",
		"{server} would not shut down cleanly, which an upgrade needs, because innodb_fast_shutdown is 2",
		"run `SET GLOBAL innodb_fast_shutdown = 1`. If the command does that, add --force")
	UpgradeObstacle = ofServer("upgrade", "on {servers}, {message}",
		"{remedy}").waivable()
)
