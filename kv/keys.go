package kv

import (
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// documentKey is the name of the document below the cluster's key. Orchestrator has no such key.
const documentKey = "/remora"

// Keys identifies the keys of a cluster.
type Keys string // prefix/cluster

// KeysOf returns the keys of a cluster below a prefix.
func KeysOf(prefix, cluster string) Keys { return Keys(prefix + "/" + cluster) }

// Document is the key of Remora's document.
func (k Keys) Document() string { return string(k) + documentKey }

// Address is the key of the primary's host:port.
func (k Keys) Address() string { return string(k) }

// Hostname is the key of the primary's host.
func (k Keys) Hostname() string { return string(k) + "/hostname" }

// Port is the key of the primary's port.
func (k Keys) Port() string { return string(k) + "/port" }

// IPv4 is the key of the primary's IPv4 address.
func (k Keys) IPv4() string { return string(k) + "/ipv4" }

// IPv6 is the key of the primary's IPv6 address.
func (k Keys) IPv6() string { return string(k) + "/ipv6" }

// All returns the keys, starting with the document.
func (k Keys) All() []string {
	return []string{k.Document(), k.Address(), k.Hostname(), k.Port(), k.IPv4(), k.IPv6()}
}

// IPs are the addresses of a host. If Known is set and both are empty, the host has none.
type IPs struct {
	V4, V6 string
	Known  bool
}

// Entry is a stored key.
type Entry struct {
	Value string
	Flags uint64 // the epoch, if the store can keep it with each key
	Index uint64 // changes with each write
}

// Want returns the wanted content of a cluster's keys. Keys for the primary stay unchanged if the
// document has none. So do its IP addresses if they are unknown now and the host is the same.
func Want(k Keys, d topology.Document, addrs IPs, have map[string]Entry) map[string]string {
	w := map[string]string{k.Document(): Encode(d)}
	if old, ok := have[k.Document()]; ok && equalExceptTime(d, old.Value) {
		w[k.Document()] = old.Value
	}
	if d.Primary == nil {
		return w
	}
	if !addrs.Known && have[k.Hostname()].Value == d.Primary.Host {
		addrs.V4, addrs.V6 = have[k.IPv4()].Value, have[k.IPv6()].Value
	}
	w[k.Address()] = string(d.Primary.Address)
	w[k.Hostname()] = d.Primary.Host
	w[k.Port()] = strconv.Itoa(d.Primary.Port)
	w[k.IPv4()] = addrs.V4
	w[k.IPv6()] = addrs.V6
	return w
}

// highestEpoch is higher than any epoch of a ledger. Other programs may use the flags of their keys
// for other purposes.
const highestEpoch = 1 << 53

// StoredEpoch returns the highest epoch in a cluster's keys; 0: none.
func StoredEpoch(k Keys, have map[string]Entry) uint64 {
	var epoch uint64
	note := func(e uint64) {
		if e <= highestEpoch {
			epoch = max(epoch, e)
		}
	}
	for _, key := range k.All() {
		note(have[key].Flags)
	}
	if d, ok := Decode(have[k.Document()].Value); ok && d.Cluster == k.Cluster() {
		note(d.Epoch)
	}
	return epoch
}

// Cluster returns the name of the cluster.
func (k Keys) Cluster() string { return string(k)[strings.LastIndex(string(k), "/")+1:] }
