package topology

import (
	"fmt"
	"slices"
	"time"
)

// Route lists the servers of a cluster that get writes and reads. Each new route has a higher
// epoch. Proxies and external stores refuse a route with a lower epoch than theirs, so that a
// delayed message cannot restore an old route.
type Route struct {
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
	// Writer is the server that gets writes. It is empty if there is none.
	Writer Addr `json:"writer,omitempty"`
	Mode   Mode `json:"mode"`
	// IsStandby is true if Writer is the read-only top server of a standby, and gets no writes.
	IsStandby bool `json:"is_standby,omitempty"`
	// Forward are the addresses at the other site to which the proxies send writes.
	Forward []Addr `json:"forward,omitempty"`
	// HoldsForward is true if these addresses get no new statements, but sessions can end there.
	HoldsForward bool `json:"holds_forward,omitempty"`
	// Readers are sorted by address.
	Readers []Reader `json:"readers,omitempty"`
	// Servers lists every server of the cluster, so that a proxy can have a row for each and
	// change only its status.
	Servers []Addr `json:"servers,omitempty"`
	// Replication lists the writer and the replicas that could replace it, sorted by address. Without
	// a leader, a sidecar reads these servers to confirm the route, see [Route.Contradiction].
	Replication []ListedServer `json:"replication,omitempty"`
	// LeaseTTL is the last lease.ttl that a leader has granted to the sidecar that stores this route.
	// A confirmation never lasts longer. It is 0 in the ledger.
	LeaseTTL Duration `json:"lease_ttl,omitempty"`
	// IdleWait is how long the proxy waits for running statements when it applies a pause.
	IdleWait Duration `json:"-"`
	// IsHeld makes the proxy hold new writes of an open route for a moment. It is never stored.
	IsHeld bool `json:"-"`
	// NeedsLeader is true if the servers cannot confirm this copy of the route, because its node is
	// drained or is an agent. Only a stored route has it.
	NeedsLeader bool `json:"needs_leader,omitempty"`
	// Rows are the names and settings that operators gave the servers in their proxies.
	Rows []Row `json:"rows,omitempty"`
	// At is when the route was made.
	At time.Time `json:"at,omitzero"`
	// Since is the time when the writer got its role. A rollback or a change of the readers does not
	// change it. If it is missing, At applies.
	Since time.Time `json:"since,omitzero"`
}

// Began returns the time when the writer got its role.
func (r Route) Began() time.Time {
	if r.Since.IsZero() {
		return r.At
	}
	return r.Since
}

// Destinations returns the servers or proxies that get the writes while the route is open.
func (r Route) Destinations() []Addr {
	if r.IsStandby {
		return r.Forward
	}
	return []Addr{r.Writer}
}

// WithoutForwarding returns the route for programs that cannot forward writes. For them, a standby
// has no writer.
func (r Route) WithoutForwarding() Route {
	if r.IsStandby && r.Mode != Observed {
		r.Mode = Fenced
	}
	return r
}

// Mode describes what a proxy does with the route's writer.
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

// Reader is a server that gets reads.
type Reader struct {
	Addr Addr `json:"addr"`
	// Weight is the relative share of the reads. 0: each proxy keeps the weight that it has.
	Weight int `json:"weight,omitempty"`
	// Leaving is true if the server gets no new reads, but running ones can end.
	Leaving bool `json:"leaving,omitempty"`
	// Stale is true if the server is leaving because its data are too old.
	Stale bool `json:"stale,omitempty"`
}

// Reads reports whether a server is a reader, including one that is leaving.
func (r Route) Reads(a Addr) bool {
	return slices.ContainsFunc(r.Readers, func(x Reader) bool { return x.Addr == a })
}

// Serves reports whether a server gets new reads.
func (r Route) Serves(a Addr) bool {
	return slices.ContainsFunc(r.Readers, func(x Reader) bool { return x.Addr == a && !x.Leaving })
}

// SameAssignment reports whether two routes differ at most in their epoch and times.
func (r Route) SameAssignment(o Route) bool {
	hasSameWriter := r.Writer == o.Writer && r.Mode == o.Mode
	return r.Cluster == o.Cluster && hasSameWriter && slices.Equal(r.Readers, o.Readers) &&
		slices.Equal(r.Servers, o.Servers)
}

// Row is a server's row in one hostgroup of a proxy. The settings are those of ProxySQL's table
// mysql_servers.
type Row struct {
	// Name is the address in the proxy.
	Name Addr `json:"name"`
	// Server is the server with this name. Only the leader sets it.
	Server Addr `json:"server,omitempty"`
	// Writer is true if the row is in the writer hostgroup.
	Writer bool `json:"writer,omitempty"`
	// Weight is the column weight of mysql_servers.
	Weight int `json:"weight,omitempty"`
	// MaxConnections is the column max_connections.
	MaxConnections int `json:"max_connections,omitempty"`
	// MaxReplicationLag is the column max_replication_lag, in seconds.
	MaxReplicationLag int `json:"max_replication_lag,omitempty"`
	// MaxLatencyMS is the column max_latency_ms.
	MaxLatencyMS int `json:"max_latency_ms,omitempty"`
	// Compression is the column compression.
	Compression int `json:"compression,omitempty"`
	// UseSSL is the column use_ssl.
	UseSSL int `json:"use_ssl,omitempty"`
	// GTIDPort is the column gtid_port.
	GTIDPort int `json:"gtid_port,omitempty"`
}

// Override is an operator's change of one proxy while its sidecar had no leader. It replaces the
// route of that proxy until the ledger has recorded it.
type Override struct {
	// Node is the name of the sidecar.
	Node string `json:"node"`
	// Mode is Open for `remora proxy open`, Fenced for `fence` and Observed for `release`.
	Mode Mode `json:"mode"`
	// Primary is the server that gets the writes. It is empty if the proxy is fenced.
	Primary Addr   `json:"primary,omitempty"`
	By      string `json:"by"`
	// At is the time of the change.
	At time.Time `json:"at"`
}

// DisablesFencing reports whether neither the sidecar nor the watchdog will fence the proxy. o may
// be nil.
func (o *Override) DisablesFencing() bool { return o != nil && o.Mode != Fenced }

// String returns what the operator did: "root blocked writes through the proxy on n1".
func (o *Override) String() string {
	switch o.Mode {
	case Open:
		return fmt.Sprintf("%s made the proxy on %s send writes to %s", o.By, o.Node, o.Primary)
	case Observed:
		return fmt.Sprintf("%s released the proxy on %s", o.By, o.Node)
	}
	return fmt.Sprintf("%s blocked writes through the proxy on %s", o.By, o.Node)
}

// OpenTo returns the route with another writer, which is open. The old and the new writer get no
// reads, unless no other reader remains.
func (r Route) OpenTo(writer Addr) Route {
	if writer != r.Writer {
		r.Readers = slices.DeleteFunc(slices.Clone(r.Readers), func(x Reader) bool {
			return x.Addr == writer || x.Addr == r.Writer
		})
	}
	r.IsStandby, r.Forward, r.HoldsForward = false, nil, false
	r.Writer, r.Mode = writer, Open
	if !slices.ContainsFunc(r.Readers, func(x Reader) bool { return !x.Leaving }) {
		r.Readers = []Reader{{Addr: writer}}
	}
	return r
}

// SameServers reports whether two routes have the same readers, replication topology and rows.
func (r Route) SameServers(o Route) bool {
	return slices.Equal(r.Readers, o.Readers) && slices.Equal(r.Replication, o.Replication) && slices.Equal(r.Rows, o.Rows)
}

// Hostgroups are the two hostgroups of a cluster in ProxySQL.
type Hostgroups struct {
	// Writer is the hostgroup of the primary.
	Writer int `json:"writer" yaml:"writer"`
	// Reader is the hostgroup of the readers.
	Reader int `json:"reader" yaml:"reader"`
	// RemoveConflicts lets Remora remove what would change the same hostgroups: rows of
	// mysql_replication_hostgroups and similar tables, and the synchronisation of servers by ProxySQL
	// Cluster. It never removes the row of a group. Without it Remora does not change such a proxy.
	RemoveConflicts bool `json:"remove_conflicts,omitempty" yaml:"remove_conflicts"`
}

// Validate returns an error if the hostgroups are invalid.
func (h Hostgroups) Validate() error {
	switch {
	case h.Writer < 0 || h.Reader < 0:
		return fmt.Errorf("hostgroup IDs must not be negative (writer: %d, reader: %d)", h.Writer, h.Reader)
	case h.Writer == h.Reader:
		return fmt.Errorf("the writer and reader hostgroups are both %d, but they must be different", h.Writer)
	}
	return nil
}
