package model

import "github.com/remora-ha/remora/failover/model/gtid"

// ProvedRevert is a revert whose rows are proved. The reset of the binary logs destroys that proof
// and the GTID position, so the ledger has both before it begins.
type ProvedRevert struct {
	// Set contains the reverted transactions.
	Set gtid.Set `json:"set"`
	// Before is what the server had executed at the proof.
	Before gtid.Set `json:"before"`
	// Between is what it reports after the reset, until it has its position.
	Between gtid.Set `json:"between,omitzero"`
	// Position is what it has executed without Set.
	Position gtid.Set `json:"position,omitzero"`
	// LogState is gtid_binlog_state after the revert, on MariaDB.
	LogState string `json:"log_state,omitempty"`
	// User is the account of a MySQL replica for its source. The channel has none during the reset.
	User string `json:"user,omitempty"`
	// HasEnded is true if the server has its position. The record stays until it has a source.
	HasEnded bool `json:"has_ended,omitempty"`
}

// IsOpen reports whether the server may still lack its position; x may be nil.
func (x *ProvedRevert) IsOpen() bool { return x != nil && !x.HasEnded }

// ExtraGTIDs follows the transactions of members that the primary lacked. After their GTIDs were
// reserved, no GTID set tells them from the empty transactions that have taken their place.
type ExtraGTIDs struct {
	// Held are those that the server has, or may have because it was not read.
	Held gtid.Set `json:"held,omitzero"`
	// Removed are those that it no longer has. Their origin must not use the GTIDs for data again.
	Removed gtid.Set `json:"removed,omitzero"`
	// Last are the latest ones that the server itself has written.
	Last gtid.Set `json:"last,omitzero"`
	// LastHistory is all that it had then. Each copy of these data has a part of it, and no more.
	LastHistory gtid.Set `json:"last_history,omitzero"`
}

// Equal reports whether both have the same sets.
func (x *ExtraGTIDs) Equal(o ExtraGTIDs) bool {
	return x.Held.Equal(o.Held) && x.Removed.Equal(o.Removed) && x.Last.Equal(o.Last) && x.LastHistory.Equal(o.LastHistory)
}

// Remove notes that the server no longer has some transactions.
func (x *ExtraGTIDs) Remove(set gtid.Set) {
	if !set.Empty() {
		x.Held, x.Removed = x.Held.Subtract(set), x.Removed.Union(set)
	}
}

// RemovedGTIDs returns [ExtraGTIDs.Removed] of all servers.
func (l Records) RemovedGTIDs() (set gtid.Set) {
	for n := range l {
		set = set.Union(l[n].Extra.Removed)
	}
	return set
}
