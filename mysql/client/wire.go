package client

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"github.com/remora-ha/remora/mysql/sqltext"
)

// wire is a socket whose end is noticed at once. The driver reads only when it expects an answer,
// so it would notice the end of an idle connection at the next use. A goroutine always reads, and
// the wire keeps the data until somebody reads them.
//
// The wire also reads the greeting of the server, which contains the version.
type wire struct {
	net.Conn // the socket

	mu       sync.Mutex
	changed  sync.Cond       // data, err or closed
	data     bytes.Buffer    // received and not read yet
	borrowed *[readSize]byte // the memory of data, if it is from buffers
	head     []byte          // the first bytes, until the greeting is complete
	greeted  bool
	hello    greeting
	err      error  // the reason why the socket ended, nil while it is open
	closed   bool   // by Close
	discards bool   // Close resets the connection
	left     int    // bytes that the server may still send in this answer
	notify   func() // called once if the socket ends without Close
}

// greeting is the first packet of a server.
type greeting struct {
	version string // "5.5.5-10.11.6-MariaDB-log"; empty until it was received
	id      uint32 // of the connection, for KILL
}

const (
	wireLimit     = 1 << 20 // bytes that are kept before they are read
	greetingLimit = 1 << 12
	shortGreeting = 15       // bytes after the version, in the oldest format: ID, challenge, capabilities
	longGreeting  = 44       // with the second parts of capabilities and challenge
	errorHeader   = 0xff     // the first byte of an error packet
	readSize      = 16 << 10 // bytes; enough for a usual answer
	idleReadSize  = 128      // bytes; enough for the answer to a ping
)

// buffers are borrowed while an answer arrives, because thousands of connections are idle.
var buffers = sync.Pool{New: func() any { return new([readSize]byte) }}

func newWire(socket net.Conn) *wire {
	w := &wire{Conn: socket, left: math.MaxInt}
	w.changed.L = &w.mu
	go w.receive()
	return w
}

// receive reads the socket until it ends.
func (w *wire) receive() {
	for small, isOpen := make([]byte, idleReadSize), true; isOpen; {
		n, err := w.Conn.Read(small)
		isOpen = w.take(small[:n], err)
		if isOpen && n == len(small) {
			large := buffers.Get().(*[readSize]byte)
			n, err = w.Conn.Read(large[:])
			isOpen = w.take(large[:n], err)
			buffers.Put(large)
		}
	}
}

// take keeps received data, and waits while too many are unread. It returns false if the socket has
// ended.
func (w *wire) take(b []byte, err error) (isOpen bool) {
	w.mu.Lock()
	if !w.greeted {
		err = cmp.Or(w.greet(b), err)
	}
	if w.data.Len() == 0 && len(b) >= idleReadSize {
		w.borrowed = buffers.Get().(*[readSize]byte)
		w.data = *bytes.NewBuffer(w.borrowed[:0])
	}
	w.data.Write(b)
	w.err = cmp.Or(w.err, err)
	w.changed.Broadcast()
	for w.data.Len() > wireLimit && w.err == nil && !w.closed {
		w.changed.Wait()
	}
	var notify func()
	isOpen = w.err == nil
	if !isOpen && !w.closed {
		notify, w.notify = w.notify, nil
	}
	w.mu.Unlock()
	if notify != nil {
		notify()
	}
	return isOpen
}

// greet reads the greeting: a packet with the version of the protocol (10, or 255 for an error),
// the version of the server as a string, the ID of the connection and more. The driver would panic
// on shorter packets.
func (w *wire) greet(b []byte) error {
	w.head = append(w.head, b[:min(len(b), greetingLimit)]...)
	if len(w.head) < 5 {
		return nil
	}
	size, kind := uint24(w.head), w.head[4]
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
		if len(body) < 3 || (body[2] == '#' && len(body) < 8) {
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
	for w.data.Len() == 0 || (!w.greeted && w.err == nil) || errors.Is(w.err, sqltext.ErrMalformed) {
		switch {
		case w.closed:
			return 0, net.ErrClosed
		case w.err != nil:
			return 0, w.err
		}
		w.changed.Wait()
	}
	if w.left <= 0 {
		w.err = fmt.Errorf("%w: the response is too long", sqltext.ErrMalformed)
		return 0, w.err
	}
	n, _ := w.data.Read(b)
	w.left -= n
	if w.data.Len() == 0 && w.data.Cap() > idleReadSize {
		if w.borrowed != nil {
			buffers.Put(w.borrowed)
		}
		w.data, w.borrowed = bytes.Buffer{}, nil
	}
	w.changed.Broadcast()
	return n, nil
}

// allow limits the next answer, in bytes. The driver would keep any amount of data.
func (w *wire) allow(bytes int) {
	w.mu.Lock()
	w.left = bytes
	w.mu.Unlock()
}

// Write implements net.Conn.
func (w *wire) Write(b []byte) (int, error) {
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
	already, discards := w.closed, w.discards
	w.closed = true
	w.changed.Broadcast()
	w.mu.Unlock()
	if already {
		return nil
	}
	if socket, ok := w.Conn.(*net.TCPConn); ok && discards {
		_ = socket.SetLinger(0) // Close reports a problem of the socket
	}
	return w.Conn.Close()
}

func (w *wire) setDiscards(on bool) {
	w.mu.Lock()
	w.discards = on
	w.mu.Unlock()
}

// SetDeadline limits only writes, because the goroutine always reads. Close ends a Read.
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

// errHungUp is returned if the server closed the connection.
var errHungUp = errors.New("the server closed the connection")
