package fakeserver

import (
	"bytes"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Relay passes connections on to a working server, but answers the request with the given number
// itself, and then ends that connection. The requests of all connections are counted from 0. So a
// fuzzer reaches the code that handles each answer. Without a server, it answers every request.
func Relay(t *testing.T, server string, request int, answer []byte) topology.Addr {
	t.Helper()
	var count atomic.Int64
	return Serve(t, func(client net.Conn, _ <-chan struct{}) {
		upstream := io.Discard
		if server != "" {
			conn, err := net.Dial("tcp", server)
			if err != nil {
				return
			}
			defer conn.Close()
			go func() { _, _ = io.Copy(client, conn) }()
			upstream = conn
		}
		for buffer := make([]byte, 1<<16); ; {
			n, err := client.Read(buffer)
			if err != nil {
				return
			}
			if count.Add(1)-1 != int64(request) && server != "" {
				_, _ = upstream.Write(buffer[:n])
				continue
			}
			_, _ = client.Write(answer)
			_ = client.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
			_, _ = io.Copy(io.Discard, client) // unread data would reset the connection
			return
		}
	})
}

// Table returns the answer of a database server with one row, whose values are all the same.
func Table(columns int, value string) []byte {
	const end = "\xfe\x00\x00\x02\x00"
	payloads := []string{string(rune(columns))}
	for range columns {
		payloads = append(payloads, Column("c"))
	}
	var answer bytes.Buffer
	for n, p := range append(payloads, end, strings.Repeat(string(rune(len(value)))+value, columns), end) {
		answer.Write(Packet(byte(n+1), p))
	}
	return answer.Bytes()
}

// HTTP returns a successful answer of Consul.
func HTTP(body string) []byte {
	return []byte("HTTP/1.1 200 OK\r\nX-Consul-Index: 5\r\nX-Consul-LastContact: 0\r\nConnection: close\r\n\r\n" + body)
}

// Harmless fails the test if a call allocates more than 128 MB. A panic ends the test anyway.
func Harmless(t *testing.T, call func()) {
	t.Helper()
	if n := Allocated(call); n > 128<<20 {
		t.Errorf("the client allocated %d MB", n>>20)
	}
}
