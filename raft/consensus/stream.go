package consensus

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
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
	id        string
	book      addressBook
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
		return nil, fmt.Errorf("cannot listen for Raft connections on %s: %w", cfg.Bind, err)
	}
	return &stream{Listener: l, id: cfg.ID, advertise: addr(address(cfg.ID, cfg.Advertise)), timeout: cfg.IOTimeout,
		dial:  cfg.Network.Dial,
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
	return s.track(&incoming{Conn: c, timeout: s.timeout, want: greeting(s.id)})
}

// incoming is a connection that may be idle between two messages, but not within one. Raft's
// transport sets no read deadline, and reads snapshots in Raft's main loop. So a sender that
// disappears during a snapshot would stop elections.
type incoming struct {
	net.Conn
	timeout   time.Duration
	want      []byte // the greeting that must come first; nil after it
	inMessage bool   // something has arrived since the last answer; one goroutine reads and answers
}

// greeting is the start of a connection to a member. Raft itself does not check who receives a
// message. Without it, a node with an empty disk would answer for the member that it replaces.
func greeting(id string) []byte {
	sum := sha256.Sum256([]byte(id))
	return append([]byte{'R'}, sum[:15]...) // the first byte distinguishes it from TLS
}

func (c *incoming) Read(b []byte) (int, error) {
	if want := c.want; want != nil {
		got := make([]byte, len(want))
		_ = c.SetReadDeadline(time.Now().Add(c.timeout))
		if _, err := io.ReadFull(c.Conn, got); err != nil || !bytes.Equal(got, want) {
			return 0, io.EOF
		}
		c.want = nil
	}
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
	id, hostPort := splitAddress(to)
	c, err := s.dial(s.book.locate(id, hostPort), timeout)
	if err != nil {
		return nil, err
	}
	_ = c.SetWriteDeadline(time.Now().Add(timeout)) // Raft sets another deadline for each message
	if _, err := c.Write(greeting(id)); err != nil {
		return nil, errors.Join(err, c.Close())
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
