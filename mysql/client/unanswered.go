package client

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/internal/dial"
)

// A frozen server still accepts connections. When it continues, it counts each one that the client
// has closed as a failed handshake. After max_connect_errors (100) it blocks the host, and with it
// the ProxySQL. So later logins wait on the connections that have no greeting yet.
const (
	// closedAtOnce is how many connections in a row are closed as usual. One of them may just be
	// lost.
	closedAtOnce = 4
	// reuseFor is how long the next connection is used. It grows by the same time with each further
	// one.
	reuseFor = 10 * time.Second
	// idleFor is how long a connection is kept while no login waits on it. A server gives a client
	// connect_timeout (10 s) to answer its greeting.
	idleFor = 5 * time.Second
)

var (
	usualKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second}
	// quickKeepAlive notices that the host of a server without a greeting has failed.
	quickKeepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 3}
)

// silentServer is a server that has not greeted its last connections.
type silentServer struct {
	opened int // connections since the last greeting
	idle   []*attempt
	expiry *time.Timer
}

// attempt is a connection that waits for its greeting.
type attempt struct {
	wire  *wire
	until time.Time // when it is closed; zero: it is not reused
}

// silentServers are shared by all logins of the process, because a server counts them together.
type silentServers struct {
	mu sync.Mutex
	of map[string]*silentServer
}

var unanswered silentServers

// open returns a connection on which a greeting or an error has arrived.
func (s *silentServers) open(ctx context.Context, address string) (*wire, error) {
	a := s.take(address)
	if a == nil {
		socket, err := dial.TCP(ctx, &net.Dialer{KeepAliveConfig: usualKeepAlive}, address)
		if err != nil {
			return nil, dialError{err}
		}
		a = &attempt{wire: newWire(socket)}
	}
	if !a.wire.awaitGreeting(ctx) {
		s.keep(address, a)
		return nil, ctx.Err()
	}
	if !a.until.IsZero() {
		_ = a.wire.Conn.(*net.TCPConn).SetKeepAliveConfig(usualKeepAlive)
	}
	s.answered(address)
	return a.wire, nil
}

// take returns the connection that has been idle longest; nil if there is none.
func (s *silentServers) take(address string) *attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	for server := s.of[address]; server != nil && len(server.idle) > 0; {
		a := server.idle[0]
		server.idle = slices.Delete(server.idle, 0, 1)
		if time.Now().Before(a.until) && a.wire.cause() == nil {
			return a
		}
		_ = a.wire.Close()
	}
	return nil
}

// keep stores or closes a connection whose login has given up.
func (s *silentServers) keep(address string, a *attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	server := s.of[address]
	if server == nil {
		server = &silentServer{expiry: time.AfterFunc(idleFor, func() { s.answered(address) })}
		if s.of == nil {
			s.of = map[string]*silentServer{}
		}
		s.of[address] = server
	}
	server.expiry.Reset(idleFor)
	if a.until.IsZero() {
		server.opened++
		if server.opened <= closedAtOnce {
			_ = a.wire.Close()
			return
		}
		a.until = time.Now().Add(time.Duration(server.opened-closedAtOnce) * reuseFor)
		_ = a.wire.Conn.(*net.TCPConn).SetKeepAliveConfig(quickKeepAlive)
	}
	server.idle = append(server.idle, a)
}

// answered forgets a server and closes its idle connections.
func (s *silentServers) answered(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if server := s.of[address]; server != nil {
		server.expiry.Stop()
		for _, a := range server.idle {
			_ = a.wire.Close()
		}
		delete(s.of, address)
	}
}

// awaitGreeting waits for the greeting or the end of the socket. It returns false if ctx ends
// first.
func (w *wire) awaitGreeting(ctx context.Context) bool {
	defer context.AfterFunc(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.changed.Broadcast()
	})()
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.greeted && w.err == nil && ctx.Err() == nil {
		w.changed.Wait()
	}
	return w.greeted || w.err != nil
}
