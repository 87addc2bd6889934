package topology

import (
	"slices"
	"time"
)

// Route says which instances of a cluster get writes and reads. Each new route has a higher epoch.
// Proxies and external stores refuse a route with a lower epoch than theirs, so that a delayed
// message cannot restore an old route.
type Route struct {
	Cluster string   `json:"cluster"`
	Epoch   uint64   `json:"epoch"`
	Writer  Addr     `json:"writer,omitempty"` // empty: no instance gets writes
	Mode    Mode     `json:"mode"`
	Readers []Reader `json:"readers,omitempty"` // sorted by address
	// Instances lists every instance of the cluster, so that a proxy can have a row for each and
	// change only its status.
	Instances []Addr    `json:"instances,omitempty"`
	At        time.Time `json:"at,omitzero"`
	// Since is the time when the writer got its role. A rollback or a change of the readers does not
	// change it. Use [Route.Began], because routes of older versions do not have it.
	Since time.Time `json:"since,omitzero"`
}

// Began returns the time when the writer got its role.
func (r Route) Began() time.Time {
	if r.Since.IsZero() {
		return r.At
	}
	return r.Since
}

// Mode says what a proxy does with the route's writer.
type Mode string

// The modes of a writer at the proxies.
const (
	Open   Mode = "open"   // the proxy sends writes to the writer
	Paused Mode = "paused" // in a switchover: open transactions can end, the proxy holds new statements
	Fenced Mode = "fenced" // in a failover: the proxy sends nothing to the writer, and ends its sessions
	// Observed means that another tool controls the proxies and the external stores. Remora changes
	// nothing there.
	Observed Mode = "observed"
)

// Reader is an instance that gets reads.
type Reader struct {
	Addr   Addr `json:"addr"`
	Weight int  `json:"weight"` // relative share of the reads, at least 1
	// Leaving says that the instance is in downtime. It gets no new reads, but running ones can end.
	Leaving bool `json:"leaving,omitempty"`
}

// Reads says whether an instance is a reader, including one that is leaving.
func (r Route) Reads(a Addr) bool {
	return slices.ContainsFunc(r.Readers, func(x Reader) bool { return x.Addr == a })
}

// Serves says whether an instance gets new reads.
func (r Route) Serves(a Addr) bool {
	return slices.ContainsFunc(r.Readers, func(x Reader) bool { return x.Addr == a && !x.Leaving })
}

// SameAssignment says that two routes differ at most in their epoch and times.
func (r Route) SameAssignment(o Route) bool {
	return r.Cluster == o.Cluster && r.Writer == o.Writer && r.Mode == o.Mode &&
		slices.Equal(r.Readers, o.Readers) && slices.Equal(r.Instances, o.Instances)
}
