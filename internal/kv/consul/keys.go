package consul

import (
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/topology"
)

// documentKey is the name of the document below the cluster's key. Orchestrator has no such key.
const documentKey = "/remora"

// keyset identifies the keys of a cluster.
type keyset string // prefix/cluster

func newKeyset(prefix, cluster string) keyset { return keyset(prefix + "/" + cluster) }

func (k keyset) document() string { return string(k) + documentKey }
func (k keyset) address() string  { return string(k) }
func (k keyset) hostname() string { return string(k) + "/hostname" }
func (k keyset) port() string     { return string(k) + "/port" }
func (k keyset) ipv4() string     { return string(k) + "/ipv4" }
func (k keyset) ipv6() string     { return string(k) + "/ipv6" }

// all returns the keys, starting with the document.
func (k keyset) all() []string {
	return []string{k.document(), k.address(), k.hostname(), k.port(), k.ipv4(), k.ipv6()}
}

// ips are the addresses of a host. If known is set and both are empty, the host has none.
type ips struct {
	v4, v6 string
	known  bool
}

// entry is a stored key.
type entry struct {
	value string
	flags uint64
	index uint64 // ModifyIndex
}

// want is the wanted content of a cluster's keys. Keys for the primary stay unchanged if the
// document has none. So do its IP addresses if they are unknown now and the host is the same.
func want(k keyset, d topology.Document, addrs ips, have map[string]entry) map[string]string {
	w := map[string]string{k.document(): encode(d)}
	if old, ok := have[k.document()]; ok && equalExceptTime(d, old.value) {
		w[k.document()] = old.value
	}
	if d.Primary == nil {
		return w
	}
	if !addrs.known && have[k.hostname()].value == d.Primary.Host {
		addrs.v4, addrs.v6 = have[k.ipv4()].value, have[k.ipv6()].value
	}
	w[k.address()] = string(d.Primary.Address)
	w[k.hostname()] = d.Primary.Host
	w[k.port()] = strconv.Itoa(d.Primary.Port)
	w[k.ipv4()] = addrs.v4
	w[k.ipv6()] = addrs.v6
	return w
}

// highestEpoch is higher than any epoch of a ledger. Other programs may use the flags of their keys
// for other purposes.
const highestEpoch = 1 << 53

// storedEpoch returns the highest epoch in a cluster's keys; 0: none.
func storedEpoch(k keyset, have map[string]entry) uint64 {
	var epoch uint64
	note := func(e uint64) {
		if e <= highestEpoch {
			epoch = max(epoch, e)
		}
	}
	for _, key := range k.all() {
		note(have[key].flags)
	}
	if d, ok := decode(have[k.document()].value); ok && d.Cluster == k.cluster() {
		note(d.Epoch)
	}
	return epoch
}

func (k keyset) cluster() string { return string(k)[strings.LastIndex(string(k), "/")+1:] }
