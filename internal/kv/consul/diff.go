package consul

import (
	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/topology"
)

// compare lists the keys whose value differs, in the order of the keyset.
func compare(k keyset, want map[string]string, have map[string]entry) []topology.Change {
	var changes []topology.Change
	for _, key := range k.all() {
		w, wanted := want[key]
		h, ok := have[key]
		if wanted && (!ok || h.value != w) {
			changes = append(changes, topology.Change{Cluster: k.cluster(), Key: key, Actual: h.value, Missing: !ok,
				Expected: w})
		}
	}
	return changes
}

// diff is the transaction that writes the wanted keys of a cluster, marked with the epoch; nil if
// nothing has to change. Its first operation fails if somebody has changed the document since it
// was read.
func diff(k keyset, epoch uint64, want map[string]string, have map[string]entry) api.TxnOps {
	var ops api.TxnOps
	add := func(verb api.KVOp, key string, index uint64) {
		op := &api.KVTxnOp{Verb: verb, Key: key, Index: index}
		if verb != api.KVCheckIndex {
			op.Value, op.Flags = []byte(want[key]), epoch
		}
		ops = append(ops, &api.TxnOp{KV: op})
	}
	differs := func(key string) bool {
		w, wanted := want[key]
		h, ok := have[key]
		return wanted && (!ok || h.value != w || h.flags != epoch)
	}
	doc := k.document()
	if differs(doc) {
		add(api.KVCAS, doc, have[doc].index) // index 0: the key must not exist
	} else {
		add(api.KVCheckIndex, doc, have[doc].index)
	}
	for _, key := range k.all()[1:] {
		if differs(key) {
			add(api.KVSet, key, 0)
		}
	}
	if len(ops) == 1 && ops[0].KV.Verb == api.KVCheckIndex {
		return nil
	}
	return ops
}
