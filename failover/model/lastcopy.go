package model

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// LastCopy is what a server may have that exists nowhere else. The zero value is nothing.
type LastCopy struct {
	// Purged, Unsaved and InRelayLog are GTID sets, shortened for a message.
	Purged, Unsaved, InRelayLog string
	// Tables is the comparison with the primary. LacksComparison is true if one is due and missing.
	Tables          OwnTables
	LacksComparison bool
	// Rows and Filters say why it may have other rows than its GTIDs show.
	Rows, Filters *reason.Reason
	// LogFilters have kept its writes as a primary out of its binary log.
	LogFilters string
}

// Reason names all parts; nil if there are none.
func (x *LastCopy) Reason() *reason.Reason {
	t := &x.Tables
	parts := []*reason.Reason{
		x.Rows,
		reason.If(len(t.Names) > 0, "it has rows in tables that primary %s lacks: %s%s", t.Primary,
			xslices.Join(t.Names, ", ", phrase.Quote), phrase.When(t.HasMore, ", and more")),
		reason.If(x.Purged != "", "it has purged the errant transactions %s from its binary logs", x.Purged),
		reason.If(x.Unsaved != "", "no file has the exact events of %s", x.Unsaved),
		reason.If(x.InRelayLog != "", "only its relay log has %s", x.InRelayLog),
		x.Filters,
		reason.If(x.LogFilters != "", "it was a primary, and its binary log has filters: %s", x.LogFilters),
		reason.If(t.Error != "", "Remora could not compare all its tables with those of the primary (%s), and tries "+
			"that again with each `remora server rejoin --clone`", t.Error),
		reason.If(x.LacksComparison, "its tables were not compared with those of the current primary, which a new "+
			"`remora server rejoin --clone` does"),
	}
	parts = slices.DeleteFunc(parts, func(r *reason.Reason) bool { return r == nil })
	return reason.Join(xslices.Map(parts, (*reason.Reason).String), "; ")
}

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
