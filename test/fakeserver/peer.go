// Package fakeserver simulates database servers that send given packets, including malformed ones.
package fakeserver

import (
	"net"
	"runtime"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Packet adds the header of the protocol to a payload.
func Packet(seq byte, payload string) []byte {
	n := len(payload)
	return append([]byte{byte(n), byte(n >> 8), byte(n >> 16), seq}, payload...)
}

// Greeting returns the first packet of a MariaDB server that accepts any password.
func Greeting() []byte {
	return Packet(0, "\x0a5.5.5-10.11.6-MariaDB\x00"+"\x07\x00\x00\x00"+"12345678\x00"+"\x00\xa2"+"\x21"+"\x02\x00"+
		"\x0f\x80"+"\x15"+strings.Repeat("\x00", 10)+"123456789012\x00"+"mysql_native_password\x00")
}

// OK is the payload of an OK packet.
const OK = "\x00\x00\x00\x02\x00\x00\x00"

// Column returns the payload that defines a column.
func Column(name string) string {
	return "\x03def\x00\x00\x00" + string(rune(len(name))) + name +
		"\x00\x0c\x21\x00\x0f\x00\x00\x00\xfd\x01\x00\x1f\x00\x00"
}

// AcceptLogin plays a server until it has received the first query.
func AcceptLogin(c net.Conn) {
	buf := make([]byte, 4096)
	_, _ = c.Write(Greeting())
	_, _ = c.Read(buf)
	_, _ = c.Write(Packet(2, OK))
	_, _ = c.Read(buf)
}

// Serve calls a function for each connection. The end of the test ends all of them, and closes the
// channel.
func Serve(t *testing.T, connection func(c net.Conn, end <-chan struct{})) topology.Addr {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	end, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				connection(c, end)
			}()
		}
	}()
	t.Cleanup(func() {
		close(end)
		_ = l.Close()
		<-done
	})
	return topology.MustParseAddr(l.Addr().String())
}

// Allocated returns how many bytes a call allocates, including those that are freed.
func Allocated(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
