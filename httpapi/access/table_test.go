package access

import (
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// from is a connection with a given remote address.
type from struct {
	net.Conn
	addr string
}

func (f from) RemoteAddr() net.Addr {
	a, _ := net.ResolveTCPAddr("tcp", f.addr)
	return a
}

func TestAFloodEndsItsOwnConnections(t *testing.T) {
	tbl := newTable(10)
	open := func(addr string) *Conn {
		c, other := net.Pipe()
		t.Cleanup(func() { _, _ = c.Close(), other.Close() })
		return tbl.add(from{c, addr})
	}
	isOpen := func(c *Conn) bool { return c.socket.SetDeadline(time.Time{}) == nil }

	user := open("10.0.0.9:1000")
	busy := open("10.0.0.1:1000")
	var idle []*Conn
	for range 8 {
		idle = append(idle, open("10.0.0.1:1001"))
	}
	busy.used.Store(time.Now().Add(time.Hour).UnixNano())
	for range 100 {
		open("10.0.0.1:1002")
	}
	if !isOpen(user) {
		t.Error("the connection of another address was closed")
	}
	if !isOpen(busy) {
		t.Error("a busy connection was closed before idle ones")
	}
	for _, c := range idle {
		if isOpen(c) {
			t.Error("an old idle connection is still open")
		}
	}
	if tbl.others.count != 10 {
		t.Errorf("%d connections are open, want 10", tbl.others.count)
	}
}

func TestUsersCannotUseUpTheLimitOfMembers(t *testing.T) {
	m := pair(t, secretOf(secretA), secretOf(secretA))
	c, err := m[0].Dial(t.Context(), (&net.Dialer{}).DialContext, m[1].addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.ReadFull(c, make([]byte, len("hello n1."))); err != nil { // the connection is authenticated
		t.Fatal(err)
	}
	for range 50 { // five times the limit
		stranger, err := net.Dial("tcp", m[1].addr)
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
	}
	if got, err := m[0].hello(t.Context(), m[1]); got != "hello n1." || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	_ = c.SetDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := c.Read(make([]byte, 1)); !os.IsTimeout(err) {
		t.Errorf("the member's first connection has ended: %v", err)
	}
}
