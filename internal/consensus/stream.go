package consensus

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// stream is Raft's StreamLayer over a Network. It knows all connections, so that it can close them
// together. Raft's own transport does not close incoming connections.
type stream struct {
	net.Listener
	advertise addr
	timeout   time.Duration // for the next part of a message
	dial      func(addr string, timeout time.Duration) (net.Conn, error)

	mu     sync.Mutex
	closed bool
	conns  map[net.Conn]bool
}

// addr is an address as configured. Names are not resolved.
type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

func listen(cfg Config) (*stream, error) {
	l, err := cfg.Network.Listen(cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("listen for raft on %s: %w", cfg.Bind, err)
	}
	return &stream{Listener: l, advertise: addr(cfg.Advertise), timeout: cfg.IOTimeout, dial: cfg.Network.Dial,
		conns: map[net.Conn]bool{}}, nil
}

// Addr implements net.Listener. It returns the address for other nodes.
func (s *stream) Addr() net.Addr { return s.advertise }

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.track(&incoming{Conn: c, timeout: s.timeout})
}

// incoming is a connection that may be idle between two messages, but not within one. Raft's
// transport sets no read deadline, and reads snapshots in Raft's main loop. So a sender that
// disappears during a snapshot would stop elections.
type incoming struct {
	net.Conn
	timeout   time.Duration
	inMessage bool // something has arrived since the last answer; one goroutine reads and answers
}

func (c *incoming) Read(b []byte) (int, error) {
	var deadline time.Time
	if c.inMessage {
		deadline = time.Now().Add(c.timeout)
	}
	_ = c.SetReadDeadline(deadline) // if this fails, Read fails too
	n, err := c.Conn.Read(b)
	c.inMessage = true
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = c.Close() // Raft would answer, and take the rest of the message for the next one
	}
	return n, err
}

func (c *incoming) Write(b []byte) (int, error) {
	c.inMessage = false
	_ = c.SetWriteDeadline(time.Now().Add(c.timeout))
	return c.Conn.Write(b)
}

// Dial implements raft.StreamLayer.
func (s *stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	c, err := s.dial(string(to), timeout)
	if err != nil {
		return nil, err
	}
	return s.track(c)
}

// Close implements net.Listener. It closes all connections, and refuses new ones.
func (s *stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	for c := range s.conns {
		_ = c.Close()
	}
	return s.Listener.Close()
}

func (s *stream) track(c net.Conn) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	s.conns[c] = true
	return &tracked{Conn: c, in: s}, nil
}

// tracked is a connection that removes itself from its stream when it is closed.
type tracked struct {
	net.Conn
	in *stream
}

func (t *tracked) Close() error {
	t.in.mu.Lock()
	delete(t.in.conns, t.Conn)
	t.in.mu.Unlock()
	return t.Conn.Close()
}
