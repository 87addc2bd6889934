package assess

// Traits are the differences between MariaDB and MySQL that decisions and advice depend on.
type Traits struct {
	// Client is the command-line client, and StartReplica the statement that starts replication.
	Client, StartReplica string
	// CanClone is true if the server can copy another one without an external command.
	CanClone bool
	// CanInject is true if an empty transaction can take any GTID.
	CanInject bool
	// HasWaitCount is true if commits can wait for more than one acknowledgement.
	HasWaitCount bool
	// ConfirmsOnShutdown is true if a shutdown reports waiting commits as successful.
	ConfirmsOnShutdown bool
	// KillEndsWaits is true if KILL of one session can end the semi-sync wait of others.
	KillEndsWaits bool
	// DumpThreadsHang is true if a semi-sync primary can hang when a replica reconnects.
	DumpThreadsHang bool
	// DropsRelayLog is true if the relay log is deleted if both threads were stopped. A drain
	// therefore disables GTID positioning for a while.
	DropsRelayLog bool
	// RevertsOnlyOwn is true if a replica cannot revert the transactions that it has received.
	RevertsOnlyOwn bool
	// ReportsHeartbeatPeriod is true if a heartbeat period of 0 means "disabled", and not "unknown".
	ReportsHeartbeatPeriod bool
}

func traitsOf(flavor string) Traits {
	if flavor == "mariadb" {
		return Traits{Client: "mariadb", StartReplica: "START SLAVE", KillEndsWaits: true, DumpThreadsHang: true,
			DropsRelayLog: true, RevertsOnlyOwn: true, ReportsHeartbeatPeriod: true}
	}
	return Traits{Client: "mysql", StartReplica: "START REPLICA", CanClone: true, CanInject: true, HasWaitCount: true,
		ConfirmsOnShutdown: true}
}
