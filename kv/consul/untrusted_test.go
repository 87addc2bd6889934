package consul

import (
	"encoding/json"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/kv"
	"github.com/remora-ha/remora/test/fakeserver"
)

// foreignDocuments contain a time that JSON can read but not write.
var foreignDocuments = []string{
	`{"version":1,"cluster":"main","epoch":4,"mode":"open","time":"2026-01-02T03:04:05+24:00"}`,
	`{"version":1,"cluster":"main","epoch":4,"mode":"open","time":"2026-01-02T03:04:05-23:60"}`,
	`{"version":1,"cluster":"main","epoch":4,"mode":"open","time":"9999-12-31T23:59:59-01:00"}`,
	`{"version":1,"cluster":"main","epoch":4,"mode":"open","time":"0000-01-01T00:00:00+01:00"}`,
}

func TestAForeignTimeInTheStoreIsReplaced(t *testing.T) {
	d := topology.Document{Version: 1, Cluster: "main", Epoch: 4, Mode: topology.Open}
	k := kv.KeysOf("mysql/master", "main")
	for _, value := range foreignDocuments {
		have := map[string]kv.Entry{k.Document(): {Value: value, Index: 1}}
		if got := kv.Want(k, d, kv.IPs{}, have)[k.Document()]; got != kv.Encode(d) {
			t.Errorf("%s stays: %s", value, got)
		}
		stored, ok := kv.Decode(value)
		if _, err := json.Marshal(stored); err != nil || !ok {
			t.Errorf("%s cannot be shown: %v", value, err)
		}
	}
}

// FuzzStore tests arbitrary documents, flags and keys that somebody else may have written to the
// store.
func FuzzStore(f *testing.F) {
	d := topology.NewDocument(topology.Route{Cluster: "main", Epoch: 5, Writer: "db1:3306", Mode: topology.Open}, nil)
	k := kv.KeysOf("mysql/master", "main")
	f.Fuzz(func(t *testing.T, document, hostname string, flags uint64) {
		have := map[string]kv.Entry{k.Document(): {Value: document, Flags: flags, Index: 1},
			k.Hostname(): {Value: hostname, Flags: flags, Index: 2}}
		w := kv.Want(k, d, kv.IPs{}, have)
		if again, ok := kv.Decode(w[k.Document()]); !ok || !again.Same(d) {
			t.Fatalf("publishes %s", w[k.Document()])
		}
		for _, c := range kv.Compare(k, w, have) {
			_ = c.String()
		}
		_ = diff(k, d.Epoch, w, have)
		_ = kv.StoredEpoch(k, have)
		if stored, ok := kv.Decode(document); ok {
			if _, err := json.Marshal(stored); err != nil {
				t.Fatalf("cannot be shown: %v", err)
			}
		}
	})
}

// FuzzConsul publishes, shows and checks with a server that sends arbitrary answers.
func FuzzConsul(f *testing.F) {
	for _, body := range []string{`[null]`, `[{"Key":"mysql/master/main","ModifyIndex":1}]`, `{"a":null}`,
		`[{"Node":"remora-cluster-main","Key":"mysql/master/main","ModifyIndex":1}]`, `{"Results":[null,{},{},{},{},{}]}`,
		`{"Results":[null],"Errors":[{"OpIndex":99}]}`} {
		f.Add(fakeserver.HTTP(body))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		p := publisher(t, Config{Address: string(fakeserver.Relay(t, "", 0, answer)), Services: true})
		fakeserver.Harmless(t, func() {
			_, _ = p.Publish(within(t), open(7, "10.0.0.1:3306"))
			_, _ = p.Show(within(t), open(7, "10.0.0.1:3306"))
			p.Check(within(t), []string{"main"})
		})
	})
}
