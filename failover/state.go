package failover

// State names the situation of a cluster. It is the same in the API, the commands and the log.
type State string

// The states.
const (
	StateHealthy       State = "Healthy"       // clients can write, and all components work
	StateDegraded      State = "Degraded"      // clients can write, but a component does not work or some clients cannot
	StateSwitchingOver State = "SwitchingOver" // a switchover is in progress
	StateFailingOver   State = "FailingOver"   // a failover is in progress
	StateWriterDown    State = "WriterDown"    // the primary is dead, and no failover is in progress
	StateWritesBlocked State = "WritesBlocked" // the primary is not dead, but clients cannot write
	StateUnadopted     State = "Unadopted"     // Remora has not found the primary yet
	StateUnknown       State = "Unknown"       // it is not known whether clients can write
)
