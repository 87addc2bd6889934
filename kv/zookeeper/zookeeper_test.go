package zookeeper

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fakeserver"
)

func frame(parts ...string) []byte {
	body := strings.Join(parts, "")
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// emptyEnsemble plays a server without znodes. It sends the given body in its replies to one
// operation; 0 is the connect.
func emptyEnsemble(t *testing.T, timeout uint32, op int32, body string) string {
	const noError, noNode = "\x00\x00\x00\x00", "\xff\xff\xff\x9b"
	return string(fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		for isFirst := true; ; isFirst = false {
			var size uint32
			if binary.Read(c, binary.BigEndian, &size) != nil {
				return
			}
			request := make([]byte, size)
			if _, err := io.ReadFull(c, request); err != nil {
				return
			}
			asked, head := intAt(request, 4), string(request[:4])+"zxid0000"
			status, rest := noError, strings.Repeat("\x00", statSize)
			if isFirst {
				asked, head, status = 0, noError+string(binary.BigEndian.AppendUint32(nil, timeout))+"sess", "ion1"
			}
			switch asked {
			case op:
				rest = body
			case opGetData:
				status = noNode
			}
			_, _ = c.Write(frame(head, status, rest))
		}
	}))
}

// FuzzZooKeeper publishes a route to a server that sends arbitrary replies.
func FuzzZooKeeper(f *testing.F) {
	for _, op := range []int32{0, opGetData, opMulti} {
		for _, body := range []string{"", "\x00\x00\x00\x01", "\x7f\xff\xff\xff",
			"\x00\x00\x00\x01\x00xxxx\xff\xff\xff\xf0"} {
			f.Add(uint32(10_000), op, body)
		}
	}
	f.Add(uint32(0), int32(opMulti), "")
	f.Fuzz(func(t *testing.T, timeout uint32, op int32, body string) {
		p := New(Config{Addresses: []string{emptyEnsemble(t, timeout, op, body)}, Timeout: 200 * time.Millisecond})
		defer p.Close()
		d := topology.NewDocument(topology.Route{Cluster: "main", Epoch: 5, Writer: "10.0.0.1:3306", Mode: topology.Open},
			nil)
		fakeserver.Harmless(t, func() { _, _ = p.Publish(t.Context(), d) })
	})
}

func TestFramesWithAnImpossibleSizeAreRefused(t *testing.T) {
	valid := string(frame(strings.Repeat("\x00", 20)))
	for _, invalid := range []string{"\x00\x00\x00\x04xxxx", "\xff\xff\xff\xffx"} {
		client, server := net.Pipe()
		go io.WriteString(server, valid+valid+invalid)
		got, err := io.ReadAll(&checkedConn{Conn: client})
		if _ = client.Close(); string(got) != valid+valid || err == nil {
			t.Errorf("%q: %q, %v", invalid, got, err)
		}
	}
}

func TestOneWorkingServerIsEnough(t *testing.T) {
	frozen := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) { _, _ = io.Copy(io.Discard, c) })
	refusing := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) { _ = c.Close() })
	// No name server is asked for a name with an empty label.
	p := New(Config{Addresses: []string{"no..name:2181", string(frozen), string(refusing), emptyEnsemble(t, 10_000, -1, "")},
		Timeout: time.Second})
	defer p.Close()
	if s := p.Check(t.Context(), []string{"main"}); s.Error != "" {
		t.Error(s.Error)
	}
}
