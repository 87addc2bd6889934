package model

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Doubt is a sign that the tables of a server do not contain all that its GTIDs claim. Unlike a
// [Taint], it takes no work from the server: that still acknowledges commits and gets reads.
type Doubt struct {
	// Kind describes what Remora has seen.
	Kind DoubtKind `json:"kind"`
	// Since is when Remora first saw it.
	Since time.Time `json:"since"`
	// Other is the server that has Tables, or the one from which the doubt is inherited.
	Other topology.Addr `json:"other,omitempty"`
	// Errno is the error at which the applier stopped.
	Errno int `json:"errno,omitempty"`
	// After are the transactions that the server had executed before it may have skipped one.
	After gtid.Set `json:"after,omitzero"`
	// IsDetached is true until a server whose source was removed has one again.
	IsDetached bool `json:"is_detached,omitempty"`
	// Tables are the missing tables, as "DATABASE.TABLE".
	Tables []string `json:"tables,omitempty"`
	// HasMore is true if further tables may be missing.
	HasMore bool `json:"has_more,omitempty"`
}

// DoubtKind describes why a server is doubted.
type DoubtKind string

// The kinds of doubts.
const (
	DoubtDataError      DoubtKind = "data_error"      // the applier has stopped at different data
	DoubtSkipCounter    DoubtKind = "skip_counter"    // a person has told the applier to skip events
	DoubtPositionSet    DoubtKind = "position_set"    // a person has changed the position or the executed GTIDs
	DoubtSourceRemoved  DoubtKind = "source_removed"  // a person has removed the source, as before a reload
	DoubtInherited      DoubtKind = "inherited"       // it gets its transactions from a server that may have skipped some
	DoubtTablesMissing  DoubtKind = "tables_missing"  // it lacks tables at equal GTIDs
	DoubtColumnsMissing DoubtKind = "columns_missing" // it has lacked columns of Tables at equal GTIDs
)

// Doubts are the doubts about one server, at most one for each kind and other server. No method
// changes the list, because readers of the ledger share it.
type Doubts []Doubt

// With returns a list that has a doubt. It replaces an earlier one of its kind, and keeps its time.
func (l Doubts) With(d Doubt) Doubts {
	n := slices.IndexFunc(l, func(o Doubt) bool { return o.Kind == d.Kind && o.Other == d.Other })
	if n < 0 {
		return append(slices.Clip(l), d)
	}
	d.Since, l = l[n].Since, slices.Clone(l)
	l[n] = d
	return l
}

// Without returns a list without the doubts that have ended; nil if none remains.
func (l Doubts) Without(hasEnded func(Doubt) bool) Doubts {
	return xslices.Filter(l, func(d Doubt) bool { return !hasEnded(d) })
}

// Has reports whether the list has a doubt of a kind.
func (l Doubts) Has(kind DoubtKind) bool {
	return slices.ContainsFunc(l, func(d Doubt) bool { return d.Kind == kind })
}

// Watch describes a replica that Remora is not changing. So a person has made each change that a
// later reading of the same process shows. The zero value attributes nothing to a person.
type Watch struct {
	// BootID identifies the process that had a source.
	BootID string `json:"boot_id"`
	// Uptime is that of the first such reading. Only a reading with a higher one is certainly later.
	Uptime topology.Duration `json:"uptime"`
	// Source is the source to which it had connected. It is empty if Remora may reset the channel.
	Source topology.Addr `json:"source,omitempty"`
	// Halt is set while the applier is stopped.
	Halt *Halt `json:"halt,omitempty"`
}

// Halt is the position of a stopped applier. The first reading after a stop can have older GTIDs,
// so the position is taken from a later one.
type Halt struct {
	// Since is the time of the first reading.
	Since time.Time `json:"since,omitzero"`
	// Uptime is that of the later reading; 0 until there is one.
	Uptime topology.Duration `json:"uptime,omitempty"`
	// Executed are the transactions of the server at that reading.
	Executed gtid.Set `json:"executed,omitzero"`
	// Offset is how far it had applied the binary log of its source.
	Offset uint64 `json:"offset,omitempty"`
}
