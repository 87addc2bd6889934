package access

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// handshakeTime limits how long the other side may take to authenticate.
	handshakeTime = 3 * time.Second
	// acceptPause is the pause after the operating system failed to accept a connection.
	acceptPause = 50 * time.Millisecond
	// tlsHandshake is the first byte of every TLS connection. Neither raft nor HTTP starts with it.
	tlsHandshake = 0x16
)

// Listener accepts the connections of members, and those of users if that is allowed. Accept
// returns only authenticated connections, so a silent or malicious client delays nobody.
type Listener struct {
	net.Listener
	fleet       *Fleet
	membersOnly bool
	name        string // for the log
	ready       chan net.Conn
	done        chan struct{}
	closing     sync.Once
	table       *table
	failures    rateLimited
}

// Listen accepts connections on a listener for this fleet. With membersOnly every connection must
// belong to a member; otherwise users may connect without a certificate. limit is the maximum
// number of connections without a certificate. The name is used in logs.
func (f *Fleet) Listen(inner net.Listener, name string, membersOnly bool, limit int) *Listener {
	l := &Listener{
		Listener: inner, fleet: f, membersOnly: membersOnly, name: name,
		ready: make(chan net.Conn), done: make(chan struct{}), table: newTable(limit),
	}
	f.mu.Lock()
	f.listeners = append(f.listeners, l)
	f.mu.Unlock()
	go l.run()
	return l
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.ready:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Connections that were returned stay open.
func (l *Listener) Close() error {
	err := net.ErrClosed
	l.closing.Do(func() {
		close(l.done)
		err = l.Listener.Close()
	})
	return err
}

func (l *Listener) run() {
	for {
		c, err := l.Listener.Accept()
		switch {
		case err == nil:
			go l.handshake(l.table.add(c))
			continue
		case errors.Is(err, net.ErrClosed):
			_ = l.Close()
			return
		}
		l.failures.warn(l.fleet.log, "connection not accepted", "listener", l.name, "error", err)
		select { // the system lacks a resource, which other connections may release
		case <-time.After(acceptPause):
		case <-l.done:
			return
		}
	}
}

// handshake authenticates a connection and passes it to Accept.
func (l *Listener) handshake(c *Conn) {
	_ = c.socket.SetDeadline(time.Now().Add(handshakeTime))
	if err := l.authenticate(c); err != nil {
		_ = c.Close()
		if !isPortCheck(err) && !errors.Is(err, net.ErrClosed) { // ErrClosed: the limit was exceeded
			l.failures.warn(l.fleet.log, "connection refused", "listener", l.name, "from", c.RemoteAddr(), "error", err)
		}
		return
	}
	c.authenticated.Store(true)
	_ = c.socket.SetDeadline(time.Time{})
	select {
	case l.ready <- c:
	case <-l.done:
		_ = c.Close()
	}
}

// isPortCheck reports whether the other side disconnected before it authenticated. Load balancers
// do so every few seconds.
func isPortCheck(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) }

func (l *Listener) authenticate(c *Conn) error {
	r := l.fleet.rules.Load()
	if r.current == nil {
		return nil
	}
	if r.acceptsPlain() {
		first, err := c.peek()
		if err != nil {
			return err
		}
		if first != tlsHandshake {
			c.release = l.fleet.usesOld(r.memberOn(c.RemoteAddr()))
			return nil
		}
	}
	var peer verified
	conn := tls.Server(c.Conn, &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			return r.serverConfig(hello, l.membersOnly, &peer), nil
		},
	})
	if err := conn.Handshake(); err != nil { // the socket has a deadline
		if notTLS := (tls.RecordHeaderError{}); errors.As(err, &notTLS) && !l.membersOnly {
			_, _ = io.WriteString(c.socket, wantsHTTPS)
		}
		return err
	}
	c.table.secured(c, conn, peer)
	if peer.by != nil && peer.by.id != r.method() {
		c.release = l.fleet.usesOld(peer.node)
	}
	return nil
}

// wantsHTTPS is the answer to a client that uses HTTP instead of HTTPS.
const wantsHTTPS = "HTTP/1.0 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n" +
	`{"error":"this API is served over HTTPS: use an https:// URL, and verify the server with the ` +
	`certificate that ` +
	"`remora secret ca`" + ` prints"}` + "\n"

// endOutdated closes the connections that do not use the current method. The other side then
// reconnects with it, if it can.
func (l *Listener) endOutdated() {
	current := l.fleet.rules.Load().method()
	l.table.closeIf(func(c *Conn) bool { return (c.member && c.method != current) || (!c.encrypted && current != "") })
}
