package client

import (
	"context"
	"net"
	"testing"
	"time"
)

// A server blocks a host after 100 connections that were closed before the login.
func TestLoginsToAFrozenServerShareFewConnections(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, and nobody greets
	must(t, err)
	defer frozen.Close()
	var servers silentServers
	defer servers.answered(frozen.Addr().String())
	for range 120 {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
		_, err := servers.open(ctx, frozen.Addr().String())
		cancel()
		if err == nil {
			t.Fatal("a connection without a greeting was returned")
		}
	}
	must(t, frozen.(*net.TCPListener).SetDeadline(time.Now().Add(200*time.Millisecond)))
	queued := 0
	for c, err := frozen.Accept(); err == nil; c, err = frozen.Accept() {
		queued++
		_ = c.Close()
	}
	if queued > 20 {
		t.Errorf("120 logins opened %d connections", queued)
	}
}
