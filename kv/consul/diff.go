package consul

import (
	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/kv"
)

// diff is the transaction that writes the wanted keys of a cluster, marked with the epoch; nil if
// nothing has to change. Its first operation fails if somebody has changed the document since it
// was read.
func diff(k kv.Keys, epoch uint64, want map[string]string, have map[string]kv.Entry) api.TxnOps {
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
		return wanted && (!ok || h.Value != w || h.Flags != epoch)
	}
	doc := k.Document()
	if differs(doc) {
		add(api.KVCAS, doc, have[doc].Index) // index 0: the key must not exist
	} else {
		add(api.KVCheckIndex, doc, have[doc].Index)
	}
	for _, key := range k.All()[1:] {
		if differs(key) {
			add(api.KVSet, key, 0)
		}
	}
	if len(ops) == 1 && ops[0].KV.Verb == api.KVCheckIndex {
		return nil
	}
	return ops
}
