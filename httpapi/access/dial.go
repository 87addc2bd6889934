package access

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"
)

// Dialer opens the socket of a connection.
type Dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// Dial connects to the member at addr, host:port, and verifies its identity. While the fleet
// changes to encryption, it connects without encryption to a node that does not support it yet.
func (f *Fleet) Dial(ctx context.Context, dial Dialer, addr string) (net.Conn, error) {
	conn, err := f.connect(ctx, dial, addr)
	if c, ok := conn.(*dialled); ok && c.release != nil {
		f.recheck(c, dial, addr, recheckInterval)
	}
	return conn, err
}

func (f *Fleet) connect(ctx context.Context, dial Dialer, addr string) (net.Conn, error) {
	r := f.rules.Load()
	socket, err := dial(ctx, "tcp", addr)
	if err != nil || r.current == nil {
		return f.track(r, socket, verified{node: r.memberAt(addr)}), err
	}
	conn, peer, err := r.secure(ctx, socket, addr)
	switch {
	case err == nil:
		f.refused(peer.node, nil)
		f.mu.Lock()
		f.usedTLS[addr] = true
		f.mu.Unlock()
		if peer.by.id == r.method() {
			f.endOutdated(peer.node)
		}
		return f.track(r, conn, peer), nil
	case r.acceptsPlain() && !f.knowsTLS(addr) && isNotTLS(err):
		conn, err = dial(ctx, "tcp", addr)
		return f.track(r, conn, verified{node: r.memberAt(addr)}), err
	default:
		// A member that stops has refused nothing. One without TLS closes its Raft port in the same way,
		// but its API answers.
		if ctx.Err() == nil && !isDisconnect(err) {
			f.refused(r.memberAt(addr), err)
		}
		return nil, fmt.Errorf("cannot connect to %s over TLS: %w", addr, err)
	}
}

// secure makes a TLS connection over a socket, which it closes on an error.
func (r *rules) secure(ctx context.Context, socket net.Conn, addr string) (net.Conn, verified, error) {
	var peer verified
	conn := tls.Client(socket, r.clientConfig(addr, &peer))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = socket.Close()
		return nil, peer, err
	}
	return conn, peer, nil
}

// knowsTLS reports whether the address has used TLS since the settings changed. If so, this node
// never connects to it without encryption, even if an attacker interrupts the TLS connections.
func (f *Fleet) knowsTLS(addr string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.usedTLS[addr]
}

// isNotTLS reports whether the other side does not support TLS: it answered with another protocol
// or disconnected.
func isNotTLS(err error) bool {
	var notTLS tls.RecordHeaderError
	return errors.As(err, &notTLS) || isDisconnect(err)
}

// isDisconnect reports whether the other side has ended the connection without giving a reason.
func isDisconnect(err error) bool {
	wasClosed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	wasReset := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	return wasClosed || wasReset
}

// dialled is a connection to a member.
type dialled struct {
	net.Conn
	fleet   *Fleet
	node    string // the member; "": unknown
	method  string // the ID of the credentials; "": not encrypted
	release func() // only for connections with the old method
}

// recheckInterval is how often a member with an old connection is asked for the current method.
var recheckInterval = 5 * time.Second

// recheck closes a connection with the old method when the member has the current one. The member
// may have got it while the connection was being made, and then nothing else would close it.
func (f *Fleet) recheck(c *dialled, dial Dialer, addr string, interval time.Duration) {
	time.AfterFunc(interval, func() {
		f.mu.Lock()
		isOpen := f.dialled[c]
		f.mu.Unlock()
		r := f.rules.Load()
		if !isOpen || r.current == nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if socket, err := dial(ctx, "tcp", addr); err == nil {
			if _, peer, err := r.secure(ctx, socket, addr); err == nil && peer.by.id == r.method() {
				_ = c.Close()
			}
			_ = socket.Close()
		}
		f.recheck(c, dial, addr, interval)
	})
}

// track registers a connection, so that it can be closed when the settings change. It returns nil
// if conn is nil.
func (f *Fleet) track(r *rules, conn net.Conn, peer verified) net.Conn {
	if conn == nil {
		return nil
	}
	c := &dialled{Conn: conn, fleet: f, node: peer.node}
	if peer.by != nil {
		c.method = peer.by.id
	}
	if c.method != r.method() {
		c.release = f.usesOld(peer.node)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rules.Load() != r { // the settings have changed, so the caller must connect again
		_ = conn.Close()
	}
	f.dialled[c] = true
	return c
}

// Close implements net.Conn.
func (c *dialled) Close() error {
	c.fleet.mu.Lock()
	delete(c.fleet.dialled, c)
	c.fleet.mu.Unlock()
	if c.release != nil {
		c.release()
	}
	return c.Conn.Close()
}

// Transport returns a transport for HTTP clients that connect to members.
func (f *Fleet) Transport(dial Dialer) *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = nil // members speak to each other directly, not through a web proxy
	t.ForceAttemptHTTP2 = false
	t.DialContext = func(ctx context.Context, _, addr string) (net.Conn, error) { return f.Dial(ctx, dial, addr) }
	t.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		if f.Encrypted() {
			return f.Dial(ctx, dial, addr)
		}
		return verifiedByHost(ctx, dial, addr) // without a secret the client must not send its token unencrypted
	}
	return t
}

// verifiedByHost connects with TLS to a server whose certificate is valid for its host name and
// signed by an authority of the system.
func verifiedByHost(ctx context.Context, dial Dialer, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	socket, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(socket, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host})
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = socket.Close()
		return nil, err
	}
	return conn, nil
}

// URL returns the base URL of the API at host:port. A nil Fleet does not encrypt.
func (f *Fleet) URL(addr string) string {
	if f != nil && f.Encrypted() {
		return "https://" + addr
	}
	return "http://" + addr
}

// Network opens and accepts the connections of Raft.
type Network struct {
	Fleet  *Fleet
	Dialer Dialer
}

// Listen accepts the connections of members.
func (n Network) Listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return n.Fleet.Listen(l, "raft", true, connectionLimit()), nil
}

// Dial connects to a member within timeout.
func (n Network) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return n.Fleet.Dial(ctx, n.Dialer, addr)
}
