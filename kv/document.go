package kv

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/remora-ha/remora/failover/model/topology"
)

var clusterPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

// Check returns why a document must not be published.
func Check(d topology.Document) error {
	switch {
	case d.Cluster == "":
		return errors.New("the topology has no cluster name")
	case !clusterPattern.MatchString(d.Cluster):
		return fmt.Errorf("cluster name %q cannot be used in a Consul or ZooKeeper key", d.Cluster)
	case d.Epoch == 0:
		return fmt.Errorf("the topology of %s has no epoch", d.Cluster)
	case d.Writer != nil && d.Mode != topology.Open:
		return fmt.Errorf("the topology of %s is inconsistent: it lists a writable server, but the cluster's "+
			"routing mode is %q instead of %q", d.Cluster, d.Mode, topology.Open)
	case d.Writer != nil && (d.Primary == nil || d.Writer.Address != d.Primary.Address):
		return fmt.Errorf("the topology of %s lists %s as writable, but that server is not the primary", d.Cluster,
			d.Writer.Address)
	}
	return nil
}

// Encode returns the document as it is stored.
func Encode(d topology.Document) string {
	if d.Readers == nil {
		d.Readers = []topology.Endpoint{} // templates iterate over it
	}
	d.Time = topology.WritableTime(d.Time)
	text, _ := json.Marshal(d) // only an invalid time causes an error
	return string(text)
}

// Decode reads a stored document. ok is false if the value is not a document.
func Decode(value string) (d topology.Document, ok bool) {
	if err := json.Unmarshal([]byte(value), &d); err != nil || d.Version == 0 {
		return topology.Document{}, false
	}
	d.Time = topology.WritableTime(d.Time)
	return d, true
}

// equalExceptTime reports whether a stored value equals d in everything except the time.
func equalExceptTime(d topology.Document, value string) bool {
	stored, ok := Decode(value)
	d.Time = stored.Time
	return ok && Encode(d) == value
}
