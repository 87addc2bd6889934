package client

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// wire is a socket whose end is noticed at once. The driver reads only when it expects an answer,
// so it would notice the end of an idle connection at the next use. The poller always reads, and
// the wire keeps the data until somebody reads them.
//
// The wire also reads the greeting of the server, which contains the version.
type wire struct {
	net.Conn // the socket
	raw      syscall.RawConn
	fd       int

	mu      sync.Mutex
	changed sync.Cond // data, err or closed
	data    *chunk    // received from the socket; nil for none
	head    []byte    // the first bytes, until the greeting is complete
	greeted bool
	hello   greeting
	err     error  // the reason why the socket ended, nil while it is open
	closed  bool   // by Close
	full    bool   // the poller does not read until the data are read
	left    int    // bytes that the server may still send in this answer
	notify  func() // called once if the socket ends without Close

	flags  uint32 // the capabilities of the client
	spoken bool   // flags are known
}

// greeting is the first packet of a server.
type greeting struct {
	version string // "5.5.5-10.11.6-MariaDB-log"; empty until it was received
	id      uint32 // of the connection, for KILL
}

const (
	wireLimit     = 1 << 20 // bytes that are kept before they are read
	greetingLimit = 1 << 12
	shortGreeting = 15 // bytes after the version, in the oldest format: ID, challenge, capabilities
	longGreeting  = 44 // with the second parts of capabilities and challenge

	// Capabilities.
	withTLS    = 1 << 11
	withoutEOF = 1 << 24
)

func newWire(socket *net.TCPConn) (*wire, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	w := &wire{Conn: socket, raw: raw, left: math.MaxInt}
	w.changed.L = &w.mu
	if err := raw.Control(func(fd uintptr) { w.fd = int(fd) }); err != nil {
		return nil, err
	}
	if err := sockets.add(w); err != nil {
		return nil, err
	}
	return w, nil
}

// receive reads the data that have arrived. The poller calls it; it never waits.
func (w *wire) receive() {
	c, err := receive(w.Conn, w.raw)
	if c != nil || err != nil {
		w.take(c, err)
	}
}

// take keeps received data; c is nil for none.
func (w *wire) take(c *chunk, err error) {
	w.mu.Lock()
	if c != nil && !w.greeted {
		if greetErr := w.greet(c.b); greetErr != nil {
			err = greetErr
		}
	}
	switch {
	case c == nil:
	case w.data == nil:
		w.data = c
	default:
		if w.data.from > len(w.data.b)/2 { // to limit the memory
			w.data.b, w.data.from = append(w.data.b[:0], w.data.b[w.data.from:]...), 0
		}
		w.data.b = append(w.data.b, c.b...)
		c.free()
	}
	if err != nil && w.err == nil {
		w.err = err
	}
	w.changed.Broadcast()
	w.full = w.unread() > wireLimit
	if w.full || w.err != nil {
		sockets.remove(w)
	}
	var notify func()
	if w.err != nil && !w.closed {
		notify, w.notify = w.notify, nil
	}
	w.mu.Unlock()
	if notify != nil {
		notify()
	}
}

// greet reads the greeting: a packet with the version of the protocol (10, or 255 for an error),
// the version of the server as a string, the ID of the connection and more. The driver would panic
// on shorter packets.
func (w *wire) greet(b []byte) error {
	w.head = append(w.head, b[:min(len(b), greetingLimit)]...)
	if len(w.head) < 5 {
		return nil
	}
	size, kind := int(w.head[0])|int(w.head[1])<<8|int(w.head[2])<<16, w.head[4]
	switch {
	case kind != 10 && kind != errorHeader, size == 0, size > greetingLimit/2:
		return sqltext.ErrMalformed
	case len(w.head) < 4+size:
		return nil
	}
	body := w.head[5 : 4+size]
	w.head, w.greeted = nil, true
	if kind == errorHeader {
		// A number, and optionally a mark and five letters of state.
		if len(body) < 3 || body[2] == '#' && len(body) < 8 {
			return sqltext.ErrMalformed
		}
		return nil
	}
	end := bytes.IndexByte(body, 0)
	if end <= 0 {
		return sqltext.ErrMalformed
	}
	rest := body[end+1:]
	if len(rest) != shortGreeting && len(rest) < longGreeting {
		return sqltext.ErrMalformed
	}
	w.hello = greeting{version: string(body[:end]), id: binary.LittleEndian.Uint32(rest)}
	return nil
}

// Read implements net.Conn.
func (w *wire) Read(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.unread() == 0 || !w.greeted && w.err == nil || errors.Is(w.err, sqltext.ErrMalformed) {
		switch {
		case w.closed:
			return 0, net.ErrClosed
		case w.err != nil:
			return 0, w.err
		}
		w.changed.Wait()
	}
	if w.left <= 0 {
		w.err = fmt.Errorf("%w: an answer that does not end", sqltext.ErrMalformed)
		return 0, w.err
	}
	n := copy(b, w.data.b[w.data.from:])
	w.left -= n
	if w.data.from += n; w.unread() == 0 {
		w.data.free()
		w.data = nil
	}
	if w.full && w.unread() <= wireLimit && !w.closed && w.err == nil {
		w.full = false
		w.err = sockets.add(w)
	}
	return n, nil
}

// allow limits the next answer, in bytes. The driver would keep any amount of data.
func (w *wire) allow(bytes int) {
	w.mu.Lock()
	w.left = bytes
	w.mu.Unlock()
}

// unread returns how many bytes were received and not read. The caller holds the lock.
func (w *wire) unread() int {
	if w.data == nil {
		return 0
	}
	return len(w.data.b) - w.data.from
}

// Write implements net.Conn. It reads the capabilities of the client from the first packet, which
// is the login.
func (w *wire) Write(b []byte) (int, error) {
	if !w.spoken {
		w.spoken = true
		if len(b) >= 8 {
			w.flags = binary.LittleEndian.Uint32(b[4:])
		}
	}
	n, err := w.Conn.Write(b)
	if err != nil {
		w.mu.Lock()
		if w.err == nil && !w.closed {
			w.err = err
			w.changed.Broadcast()
		}
		w.mu.Unlock()
	}
	return n, err
}

// Close implements net.Conn. It does not call the function of OnEnd.
func (w *wire) Close() error {
	w.mu.Lock()
	already := w.closed
	w.closed = true
	w.changed.Broadcast()
	if !already {
		sockets.remove(w)
	}
	w.mu.Unlock()
	if already {
		return nil
	}
	return w.Conn.Close()
}

// SetDeadline limits only writes, because the poller always reads. Close ends a Read.
func (w *wire) SetDeadline(t time.Time) error { return w.SetWriteDeadline(t) }

// SetReadDeadline does nothing; see SetDeadline.
func (w *wire) SetReadDeadline(time.Time) error { return nil }

// onEnd calls f once if the socket ends without Close, immediately if it has ended already.
func (w *wire) onEnd(f func()) {
	w.mu.Lock()
	ended := w.err != nil && !w.closed
	if !ended {
		w.notify = f
	}
	w.mu.Unlock()
	if ended && f != nil {
		f()
	}
}

// disarm removes the function of OnEnd.
func (w *wire) disarm() {
	w.mu.Lock()
	w.notify = nil
	w.mu.Unlock()
}

// cause returns why the socket ended, nil if it is open or Close was called first.
func (w *wire) cause() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(w.err, net.ErrClosed) {
		return nil
	}
	if errors.Is(w.err, io.EOF) {
		return errHungUp
	}
	return w.err
}

// greeting returns the greeting of the server.
func (w *wire) greeting() greeting {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hello
}

// plain says whether the connection is not encrypted.
func (w *wire) plain() bool { return w.spoken && w.flags&withTLS == 0 }

// endsWithEOF says whether results end with EOF packets.
func (w *wire) endsWithEOF() bool { return w.flags&withoutEOF == 0 }

// holdsPacket says whether a whole packet was received and not read.
func (w *wire) holdsPacket() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unread() < 4 {
		return false
	}
	head := w.data.b[w.data.from:]
	return len(head) >= 4+(int(head[0])|int(head[1])<<8|int(head[2])<<16)
}

// errHungUp is returned if the server closed the connection.
var errHungUp = errors.New("the server closed the connection")
