package consensus

import (
	"bytes"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// Incomplete messages do not delay elections or commits, and their connections are closed.
func TestIncompleteMessagesAreAborted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil).start()
	leader, _ := c.leader()
	c.apply(discover(1))
	const kindAppendEntries, kindInstallSnapshot = 0, 2 // as Raft's transport numbers them
	announced := bytes.NewBuffer([]byte{kindInstallSnapshot})
	head := raft.RPCHeader{ProtocolVersion: 3, ID: []byte(leader.cfg.Name), Addr: []byte(leader.cfg.Advertise)}
	term, last := leader.raft.CurrentTerm(), leader.raft.LastIndex()
	if err := codec.NewEncoder(announced, &codec.MsgpackHandle{}).Encode(&raft.InstallSnapshotRequest{
		RPCHeader: head, SnapshotVersion: 1, Term: term, LastLogIndex: last, LastLogTerm: term, Size: 1 << 20,
		Configuration: raft.EncodeConfiguration(configurationOf(c.peers)),
	}); err != nil {
		t.Fatal(err)
	}
	var open []net.Conn
	for _, message := range [][]byte{
		announced.Bytes(), announced.Bytes()[:20],
		{kindAppendEntries, 0x81},
	} {
		for _, p := range c.peers {
			conn, err := net.Dial("tcp", p.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			if _, err := conn.Write(append(greeting(p.ID), message...)); err != nil {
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
