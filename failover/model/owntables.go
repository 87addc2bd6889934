package model

import "github.com/remora-ha/remora/failover/model/topology"

// MaxOwnTables is the number of tables after which a comparison stops.
const MaxOwnTables = 10

// OwnTables is the result of comparing the tables of a server with those of the primary. Its cost
// grows with the number of tables, so the leader reads it only for a clone.
type OwnTables struct {
	Server, Primary topology.Addr
	// Names are the tables with rows that the primary lacks, as "DATABASE.TABLE".
	Names []string
	// HasMore is true if the comparison has stopped at [MaxOwnTables].
	HasMore bool
	// Error is why the comparison is incomplete.
	Error string
}
