package ledger

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// goldenState returns a snapshot with registered nodes, an open switchover, a downtime, a clone and
// a history.
func goldenState(t testing.TB) string {
	data, err := os.ReadFile(filepath.Join("testdata", "state.golden.json"))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// checkWritable checks that a state can be encoded, and decoded without a difference.
func checkWritable(t *testing.T, s *State) {
	var first, second bytes.Buffer
	if err := s.Encode(&first); err != nil {
		t.Fatalf("no snapshot is possible any more: %v", err)
	}
	read, err := Decode(bytes.NewReader(first.Bytes()))
	if err != nil {
		t.Fatalf("the snapshot cannot be read: %v\n%s", err, first.String())
	}
	if err := read.Encode(&second); err != nil || first.String() != second.String() {
		t.Fatalf("read back: %v\n%s\nfirst\n%s", err, second.String(), first.String())
	}
}

// FuzzCommand applies each valid log entry to the golden state.
func FuzzCommand(f *testing.F) {
	golden := goldenState(f)
	for _, op := range []any{
		&RegisterNode{Node: Node{Name: "n3", Holds: []string{"main"}}, Epoch: maxEpoch}, &ForgetNode{Name: "n1"},
		&Discover{Cluster: "other", Addrs: []topology.Addr{a}}, &SetRoute{Cluster: "main", Writer: a, Readers: readers(b)},
		begin("x", model.KindFailover, 12), &Abort{Cluster: "main", IntentID: "s", Reason: "x"},
		&HoldWrites{Cluster: "main", IntentID: "s"},
		&CommitRoute{Cluster: "main", IntentID: "s", Writer: c, Readers: readers(b)},
		&Conclude{Cluster: "main", IntentID: "s", Outcome: model.RolledBack},
	} {
		data, err := command("i", epochZero, op).Encode()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		cmd, err := DecodeCommand(data)
		if err != nil {
			return
		}
		if _, err := cmd.Encode(); err != nil {
			t.Fatalf("what was read cannot be written: %v", err)
		}
		s, err := Decode(strings.NewReader(golden))
		if err != nil {
			t.Fatal(err)
		}
		before := s.Clone()
		s.Apply(s.Index+1, cmd)
		s.Changed(before)
		checkWritable(t, s)
	})
}

// FuzzState applies commands to each valid snapshot.
func FuzzState(f *testing.F) {
	f.Add([]byte(goldenState(f)))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := Decode(bytes.NewReader(data))
		if err != nil {
			return
		}
		checkWritable(t, s)
		s.OpenIntent()
		for _, name := range s.ClusterNames() {
			cl := s.Clusters[name]
			cl.Desired()
			cl.Last()
			cl.Stopped()
			id := ""
			if cl.Intent != nil {
				id = cl.Intent.ID
			}
			for _, op := range []any{
				&Retarget{Cluster: name, IntentID: id, To: a}, &HoldWrites{Cluster: name, IntentID: id},
				&Abort{Cluster: name, IntentID: id},
				&Conclude{Cluster: name, IntentID: id, Outcome: model.RolledBack}, &Forget{Cluster: name, Addr: a},
				&Discover{Cluster: name, Addrs: []topology.Addr{b}}, &Acknowledge{Cluster: name},
			} {
				s.Apply(s.Index+1, command("next", epochZero, op))
				s.Recent = nil
			}
		}
		checkWritable(t, s)
	})
}
