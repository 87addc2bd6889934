package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// MaxMissingTables is the number of missing tables that a comparison names.
const MaxMissingTables = 10

// TableQuestion asks which tables of a primary its replicas lack, or define in another way.
type TableQuestion struct {
	Primary  topology.Addr
	Replicas []topology.Addr
	// Optional are the tables that a replica may lack.
	Optional policy.TablePatterns
	// Sought are the tables of earlier doubts, which the primary may lack too.
	Sought []string
	// Former are the tables that the primary before this one had.
	Former TableHashes
	// Patience is how long a replica may need to apply what the primary has at the start.
	Patience time.Duration
	// OnlyNames leaves out the definitions.
	OnlyNames bool
}

// TableNames is the answer to a [TableQuestion].
type TableNames struct {
	// Primary is the server with which the others were compared.
	Primary topology.Addr `json:"primary"`
	// Cost is how long the primary needed to list its tables.
	Cost topology.Duration `json:"cost,omitempty"`
	// DefinitionsCost is how long it needed to list their definitions.
	DefinitionsCost time.Duration `json:"-"`
	// DefinitionsError is the reason why it could not list them.
	DefinitionsError string `json:"definitions_error,omitempty"`
	// Servers has an entry for the primary, and for each replica of the question.
	Servers []ServerTables `json:"servers,omitempty"`
	// Listed are the tables of the primary, and Former those of the question.
	Listed, Former TableHashes `json:"-"`
}

// TableHashes are the sorted hashes of names. The leader keeps them for each cluster.
type TableHashes []uint64

// FormerOf returns the tables of the server that was the primary before this one.
func (t *TableNames) FormerOf(primary topology.Addr) TableHashes {
	if t.Primary == primary || t.Listed == nil {
		return t.Former
	}
	return t.Listed
}

// ServerTables is what a comparison of table names has found on one server.
type ServerTables struct {
	Server topology.Addr `json:"server"`
	// IsCompared is true if the server was listed with the transactions of the primary.
	IsCompared bool `json:"is_compared,omitempty"`
	// Missing are tables of the primary that it lacks, as "DATABASE.TABLE".
	Missing []string `json:"missing,omitempty"`
	// Left are tables of the former primary that it has, and that the primary lacks.
	Left []string `json:"left,omitempty"`
	// HasMore is true if further tables may be missing.
	HasMore bool `json:"has_more,omitempty"`
	// Found are the sought tables that it has.
	Found []string `json:"found,omitempty"`
	// AreDefinitionsCompared is like IsCompared, for columns and unique keys.
	AreDefinitionsCompared bool `json:"are_definitions_compared,omitempty"`
	// Differences has one entry for each table that it defines in another way.
	Differences []TableDifference `json:"differences,omitempty"`
	// LackColumns are those of these tables in which it lacks a column.
	LackColumns []string `json:"lack_columns,omitempty"`
	// Error is the reason why tables could not be listed.
	Error string `json:"error,omitempty"`
}

// TableDifference is a column or a unique key of the primary that is not equal on a replica.
type TableDifference struct {
	// Table is "DATABASE.TABLE".
	Table string `json:"table"`
	// Part names the column or the key.
	Part string `json:"part"`
	// OnPrimary is its definition on the primary.
	OnPrimary string `json:"on_primary"`
	// OnReplica is its definition on the replica; empty if that lacks it.
	OnReplica string `json:"on_replica,omitempty"`
}
