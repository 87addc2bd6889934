package consensus

import (
	"bufio"
	"bytes"
	"math"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/ledger"
)

func encodeMessage(t testing.TB, v any) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := codec.NewEncoder(&b, &codec.MsgpackHandle{}).Encode(v); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// fleetOfThree returns the state of node n1 in term 5, with ten entries.
func fleetOfThree() knowledge {
	members := members{"n1": raft.Voter, "n2": raft.Voter, "n3": raft.Voter}
	return knowledge{
		self: "n1", term: 5, leader: "n2", last: 10, commit: 8, members: members, peers: members,
		decode: ledger.DecodeCommand,
		stored: func(i uint64) (uint64, bool) { return min(i, 5), i <= 10 },
	}
}

// Decoding and checking arbitrary messages must not panic, and must not allocate much more than the
// message has. Accepted messages must not cause a panic in Raft.
func FuzzMessages(f *testing.F) {
	head := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n2"), Addr: []byte("127.0.0.1:1")}
	conf := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}})
	command, err := discover(1).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(kindAppendEntries, encodeMessage(f, &raft.AppendEntriesRequest{
		RPCHeader: head, Term: 5, PrevLogEntry: 10, PrevLogTerm: 5, LeaderCommitIndex: 10,
		Entries: []*raft.Log{{Index: 11, Term: 5, Data: command},
			{Index: 12, Term: 5, Type: raft.LogConfiguration, Data: conf}, {Index: 13, Term: 5, Type: 99}},
	}))
	f.Add(kindAppendEntries, encodeMessage(f,
		&raft.AppendEntriesRequest{RPCHeader: head, Term: 5, Entries: []*raft.Log{nil}}))
	f.Add(kindRequestVote, encodeMessage(f, &raft.RequestVoteRequest{RPCHeader: head, Term: math.MaxUint64}))
	f.Add(kindInstallSnapshot, encodeMessage(f, &raft.InstallSnapshotRequest{
		RPCHeader: head, SnapshotVersion: 1, Term: 5, LastLogIndex: 10, LastLogTerm: 5, Configuration: conf, Size: 1 << 40,
	}))
	f.Add(kindTimeoutNow, encodeMessage(f, &raft.TimeoutNowRequest{RPCHeader: head}))
	f.Add(kindAppendEntries, []byte{0x81, 0xa7, 'E', 'n', 't', 'r', 'i', 'e', 's', 0xdd, 0xff, 0xff, 0xff, 0xff, 0xc0})
	f.Fuzz(func(t *testing.T, kind byte, data []byte) {
		var in frame
		if in.read(bufio.NewReader(bytes.NewReader(data))) != nil {
			return
		}
		if in.Len() > len(data) || in.Cap() > 4*len(data)+1024 {
			t.Fatalf("%d bytes became %d in a buffer of %d", len(data), in.Len(), in.Cap())
		}
		cmd, err := decodeMessage(kind, in.Bytes())
		if err != nil {
			return
		}
		k := fleetOfThree()
		switch req := cmd.(type) {
		case *raft.AppendEntriesRequest:
			readable, err := k.checkEntries(req)
			if err == nil && readable != len(req.Entries) {
				t.Fatalf("%d of %d entries are accepted without an error", readable, len(req.Entries))
			}
			for _, e := range req.Entries[:readable] {
				if e.Type == raft.LogConfiguration {
					raft.DecodeConfiguration(e.Data)
				}
			}
		case *raft.InstallSnapshotRequest:
			if k.checkSnapshot(req, data) == nil {
				raft.DecodeConfiguration(req.Configuration)
			}
		}
	})
}
