package consensus

import (
	"bytes"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// forger sends messages under the name of another node.
type forger struct {
	*raft.NetworkTransport
	t    *testing.T
	head raft.RPCHeader
}

func newForger(t *testing.T, as Peer) forger {
	trans, err := raft.NewTCPTransport("127.0.0.1:0", nil, 3, patience, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = trans.Close() })
	return forger{trans, t, raft.RPCHeader{ProtocolVersion: 3, ID: []byte(as.Name), Addr: []byte(as.Addr)}}
}

// position asks a node for its term and the index of its newest entry.
func (f forger) position(to string) (term, last uint64) {
	f.t.Helper()
	var resp raft.AppendEntriesResponse
	err := f.AppendEntries("", raft.ServerAddress(to),
		&raft.AppendEntriesRequest{RPCHeader: f.head, PrevLogEntry: 1}, &resp)
	if err != nil {
		f.t.Fatal(err)
	}
	return resp.Term, resp.LastLog
}

// appendTo sends entries with the node's own term plus `later`, and marks them as committed.
func (f forger) appendTo(to string, later uint64, entries ...*raft.Log) error {
	term, last := f.position(to)
	for i, e := range entries {
		if e != nil {
			e.Index, e.Term = last+1+uint64(i)+e.Index, term
		}
	}
	var resp raft.AppendEntriesResponse
	return f.AppendEntries("", raft.ServerAddress(to), &raft.AppendEntriesRequest{
		RPCHeader: f.head, Term: term + later, PrevLogEntry: last, PrevLogTerm: term, Entries: entries,
		LeaderCommitIndex: last + 1000,
	}, &resp)
}

func (f forger) snapshot(to string, change func(*raft.InstallSnapshotRequest), content string) error {
	term, last := f.position(to)
	req := &raft.InstallSnapshotRequest{
		RPCHeader: f.head, SnapshotVersion: 1, Term: term, LastLogIndex: last, LastLogTerm: term, Size: int64(len(content)),
		Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a:1"},
			{ID: "n2", Address: "b:1"}, {ID: "n3", Address: "c:1"}}}),
	}
	change(req)
	var resp raft.InstallSnapshotResponse
	return f.InstallSnapshot("", raft.ServerAddress(to), req, &resp, strings.NewReader(content))
}

// A host with the credentials of the fleet sends messages that no correct node sends. The nodes
// refuse them and continue to commit commands, also after a restart.
func TestForgedMessagesChangeNothing(t *testing.T) {
	alone := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "127.0.0.1:1"}}})
	guest := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1"}, {ID: "n2"}, {ID: "n3"},
		{ID: "guest"}}})
	entry := func(kind raft.LogType, data []byte) func(forger, string) error {
		return func(f forger, to string) error { return f.appendTo(to, 0, &raft.Log{Type: kind, Data: data}) }
	}
	term := func(term uint64) func(forger, string) error {
		return func(f forger, to string) error {
			var resp raft.AppendEntriesResponse
			return f.AppendEntries("", raft.ServerAddress(to), &raft.AppendEntriesRequest{RPCHeader: f.head, Term: term}, &resp)
		}
	}
	vote := func(term uint64) func(forger, string) error {
		return func(f forger, to string) error {
			var resp raft.RequestVoteResponse
			return f.RequestVote("", raft.ServerAddress(to), &raft.RequestVoteRequest{
				RPCHeader: f.head, Term: term, LastLogIndex: 1 << 40, LastLogTerm: term, LeadershipTransfer: true,
			}, &resp)
		}
	}
	state := `{"version":1,"nodes":{},"clusters":{}}`
	snapshot := func(content string, change func(*raft.InstallSnapshotRequest)) func(forger, string) error {
		return func(f forger, to string) error { return f.snapshot(to, change, content) }
	}
	c, sent := newCluster(t, 3, nil).onDisk().start(), 0
	c.leader()
	for name, send := range map[string]func(forger, string) error{
		"missing entry":                func(f forger, to string) error { return f.appendTo(to, 0, nil) },
		"gap":                          func(f forger, to string) error { return f.appendTo(to, 0, &raft.Log{Index: 100, Type: raft.LogNoop}) },
		"unreadable members":           entry(raft.LogConfiguration, []byte{0xc1}),
		"no members":                   entry(raft.LogConfiguration, nil),
		"one member":                   entry(raft.LogConfiguration, alone),
		"another member":               entry(raft.LogConfiguration, guest),
		"unknown entry":                entry(77, nil),
		"old kind of entry":            entry(raft.LogRemovePeerDeprecated, []byte{0xc1}),
		"unknown command":              entry(raft.LogCommand, []byte(`{"id":"x","at":"2026-01-01T00:00:00Z","no_such_thing":{}}`)),
		"truncated command":            entry(raft.LogCommand, []byte(`{"id":"x","at":"2026-01`)),
		"empty command":                entry(raft.LogCommand, nil),
		"later term":                   func(f forger, to string) error { return f.appendTo(to, 1, &raft.Log{Type: raft.LogNoop}) },
		"next term":                    term(9),
		"last term":                    term(math.MaxUint64),
		"last but one term":            term(math.MaxUint64 - 1),
		"half of all terms":            term(1 << 63),
		"vote in the last term":        vote(math.MaxUint64),
		"vote in a later term":         vote(1000),
		"snapshot without state":       snapshot("x", func(*raft.InstallSnapshotRequest) {}),
		"newer snapshot":               snapshot(`{"version":99}`, func(*raft.InstallSnapshotRequest) {}),
		"snapshot from later":          snapshot(state, func(r *raft.InstallSnapshotRequest) { r.LastLogIndex += 1 << 40 }),
		"snapshot, unreadable members": snapshot(state, func(r *raft.InstallSnapshotRequest) { r.Configuration = []byte{0xc1} }),
		"snapshot, one member":         snapshot(state, func(r *raft.InstallSnapshotRequest) { r.Configuration = alone }),
		"snapshot in the last term":    snapshot(state, func(r *raft.InstallSnapshotRequest) { r.Term = math.MaxUint64 }),
		"snapshot of another format":   snapshot(state, func(r *raft.InstallSnapshotRequest) { r.SnapshotVersion = 7 }),
		"snapshot of negative size":    snapshot("", func(r *raft.InstallSnapshotRequest) { r.Size = -1 }),
		"snapshot of 1 TiB":            snapshot("", func(r *raft.InstallSnapshotRequest) { r.Size = 1 << 40 }),
	} {
		t.Run(name, func(t *testing.T) {
			for i, p := range c.peers {
				if err := send(newForger(t, c.peers[(i+1)%3]), p.Addr); err == nil {
					t.Errorf("%s accepted it", p.Name)
				}
			}
			sent++
			c.apply(discover(sent))
			for _, n := range c.nodes {
				knows(t, n, host(sent))
			}
		})
	}
	for _, p := range c.peers {
		c.stop(p.Name)
	}
	c.start().leader()
	c.apply(discover(sent + 1))
}

// Incomplete messages do not delay elections or commits, and their connections are closed.
func TestIncompleteMessagesAreAborted(t *testing.T) {
	c := newCluster(t, 3, nil).start()
	leader, _ := c.leader()
	c.apply(discover(1))
	announced := bytes.NewBuffer([]byte{kindInstallSnapshot})
	f := newForger(t, c.peers[0])
	term, last := f.position(c.peers[1].Addr)
	if err := codec.NewEncoder(announced, &codec.MsgpackHandle{}).Encode(&raft.InstallSnapshotRequest{
		RPCHeader: f.head, SnapshotVersion: 1, Term: term, LastLogIndex: last, LastLogTerm: term, Size: 1 << 20,
	}); err != nil {
		t.Fatal(err)
	}
	var open []net.Conn
	for _, message := range [][]byte{
		announced.Bytes(), announced.Bytes()[:20],
		{kindAppendEntries, 0x81}, {kindAppendEntries, 0x81, 0xa4, 'D', 'a', 't', 'a', 0xc6, 0xff, 0xff, 0xff, 0xff, 1},
	} {
		for _, p := range c.peers {
			conn, err := net.Dial("tcp", p.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			if _, err := conn.Write(message); err != nil {
				t.Fatal(err)
			}
			open = append(open, conn)
		}
	}
	began := time.Now()
	c.stop(leader.cfg.Name)
	c.leader()
	c.apply(discover(2))
	t.Logf("a new leader after %s", time.Since(began))
	for _, conn := range open {
		_ = conn.SetReadDeadline(time.Now().Add(patience))
		if _, err := conn.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
			t.Errorf("a connection is still open: %v", err)
		}
	}
}
