package topology

import (
	"fmt"
	"slices"
	"time"
)

// DocumentVersion is the version of the [Document] format. Increase it after a change with which
// existing templates do not work.
const DocumentVersion = 1

// Document describes the route of a cluster for external programs. Remora writes it to Consul, and
// templates read it there.
type Document struct {
	// Version is the version of this format.
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
	Mode    Mode   `json:"mode"`
	// Writer is the server that accepts writes; null if the mode is not open.
	Writer *Endpoint `json:"writer"`
	// Primary is the primary of the committed route, as in the keys of orchestrator. It may be dead
	// or fenced. Clients must send writes only to Writer.
	Primary *Endpoint `json:"primary"`
	// Readers are the servers that get reads.
	Readers []Endpoint `json:"readers"`
	// Time is the time of the route. Remora does not write a document again if only Time has changed.
	Time time.Time `json:"time"`
}

// Endpoint is a server in a [Document].
type Endpoint struct {
	// Host is a name or an IP address. An IPv6 address has no brackets here.
	Host string `json:"host"`
	// Port is the TCP port.
	Port int `json:"port"`
	// Address has the form host:port.
	Address Addr `json:"address"`
	// DataCenter is the data center of the server.
	DataCenter string `json:"data_center"`
	// Weight is the weight of a reader, at least 1.
	Weight int `json:"weight,omitempty"`
	// Lag is the replication lag of a reader.
	Lag LagState `json:"lag,omitempty"`
}

// LagState is the replication lag of a reader. It is a state and not a number, because Remora would
// otherwise have to write the document every second.
type LagState string

// The states of a reader's lag.
const (
	LagOK      LagState = "ok"
	Lagging    LagState = "lagging"
	LagUnknown LagState = "unknown"
)

// NewDocument describes a route. `about` returns the data center and the lag of a server, and
// may be nil.
func NewDocument(route Route, about func(Addr) (dataCenter string, lag LagState)) Document {
	if about == nil {
		about = func(Addr) (string, LagState) { return "", LagUnknown }
	}
	server := func(a Addr) Endpoint {
		dc, _ := about(a)
		return Endpoint{Host: a.Host(), Port: a.Port(), Address: a, DataCenter: dc}
	}
	d := Document{Version: DocumentVersion, Cluster: route.Cluster, Epoch: route.Epoch, Mode: route.Mode,
		Readers: []Endpoint{}, Time: route.At.UTC()}
	if route.Writer != "" {
		primary := server(route.Writer)
		d.Primary = &primary
		if route.Mode == Open {
			writer := primary
			d.Writer = &writer
		}
	}
	for _, r := range route.Readers {
		if r.Leaving {
			continue
		}
		s := server(r.Addr)
		s.Weight = max(r.Weight, 1)
		_, s.Lag = about(r.Addr)
		d.Readers = append(d.Readers, s)
	}
	return d
}

// Same reports whether two documents are equal except for their Time.
func (d Document) Same(o Document) bool {
	server := func(a, b *Endpoint) bool { return a == b || (a != nil && b != nil && *a == *b) }
	sameHeader := d.Version == o.Version && d.Cluster == o.Cluster && d.Epoch == o.Epoch && d.Mode == o.Mode
	sameServers := server(d.Writer, o.Writer) && server(d.Primary, o.Primary) && slices.Equal(d.Readers, o.Readers)
	return sameHeader && sameServers
}

// Change is a key in an external store whose value differs from the correct one.
type Change struct {
	Cluster string `json:"cluster"`
	// Key is the name of the key.
	Key string `json:"key"`
	// Actual is the stored value.
	Actual string `json:"actual,omitempty"`
	// Missing is true if the key does not exist.
	Missing bool `json:"missing,omitempty"`
	// Expected is the correct value.
	Expected string `json:"expected"`
}

const changeLimit = 120 // maximum length of a value in Change.String, in characters

// String describes the difference. It shortens long values.
func (c Change) String() string {
	if c.Missing {
		return fmt.Sprintf("%s is missing, expected %q", c.Key, clip(c.Expected))
	}
	return fmt.Sprintf("%s is %q, expected %q", c.Key, clip(c.Actual), clip(c.Expected))
}

func clip(value string) string {
	if r := []rune(value); len(r) > changeLimit {
		return string(r[:changeLimit]) + "…"
	}
	return value
}

// Stored is the content of an external store, such as Consul, for a cluster.
type Stored struct {
	// Store is the name of the store.
	Store string `json:"store"`
	// Key is the key of the primary's address. The other keys are below it.
	Key string `json:"key,omitempty"`
	// Epoch is the stored epoch. It is 0 if there is none.
	Epoch uint64 `json:"epoch"`
	// Document is the stored document; nil if there is none or if it is invalid.
	Document *Document `json:"document,omitempty"`
	// Changes are the keys that differ from the correct content.
	Changes []Change `json:"changes,omitempty"`
	// Error is the reason why the leader could not read or write the store.
	Error string `json:"error,omitempty"`
}

// Publication indicates whether an external store has the current route.
type Publication struct {
	// Store is the name of the store.
	Store string `json:"store"`
	// Epoch is that of the last document that the leader wrote or found there.
	Epoch uint64 `json:"epoch"`
	// Error is the reason why the store does not have the newest document.
	Error string `json:"error,omitempty"`
	// Drift are the last changes by others that the leader reverted, and DriftAt is the time.
	Drift []string `json:"drift,omitempty"`
	// DriftAt is when the leader last reverted a change by others.
	DriftAt time.Time `json:"drift_at,omitzero"`
}

// File is a file that a sidecar renders from a store, such as the configuration of HAProxy.
type File struct {
	// Node is the name of the sidecar.
	Node string `json:"node"`
	// Destination is the path of the file.
	Destination string `json:"destination"`
	// Valid is true if the last rendering succeeded.
	Valid bool `json:"valid"`
	// Message describes the problem, if there is one.
	Message string `json:"message"`
	// Output is the output of a failed command.
	Output string `json:"output,omitempty"`
}
