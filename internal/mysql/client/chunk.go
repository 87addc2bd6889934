package client

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// chunk contains received data; the part from `from` on is not read yet. Connections have a chunk
// only while there are data to read, because thousands of them are idle.
type chunk struct {
	b    []byte
	from int
}

// chunkSize is sufficient for usual answers.
const chunkSize = 16 << 10

// smallChunk is the size up to which data are copied, so that the chunk can be used again.
const smallChunk = 64

var chunks = sync.Pool{New: func() any { return &chunk{b: make([]byte, 0, chunkSize)} }}

func (c *chunk) free() {
	if cap(c.b) >= chunkSize && cap(c.b) <= 4*chunkSize {
		c.b, c.from = c.b[:0], 0
		chunks.Put(c)
	}
}

// holding returns a chunk with the first n bytes. For few bytes that is a small copy: the answers
// to thousands of pings can wait to be read at the same time.
func (c *chunk) holding(n int) *chunk {
	if n > smallChunk {
		c.b = c.b[:n]
		return c
	}
	few := &chunk{b: append([]byte(nil), c.b[:n]...)}
	c.free()
	return few
}

// receive reads from a socket without waiting. It returns nil if there are no data, and an error if
// the socket ended.
func receive(socket net.Conn, raw syscall.RawConn) (*chunk, error) {
	var c *chunk
	var failure error
	err := raw.Control(func(fd uintptr) {
		got := chunks.Get().(*chunk)
		n, err := syscall.Read(int(fd), got.b[:cap(got.b)])
		for errors.Is(err, syscall.EINTR) {
			n, err = syscall.Read(int(fd), got.b[:cap(got.b)])
		}
		if err == nil && n > 0 {
			c = got.holding(n)
			return
		}
		got.free()
		switch {
		case errors.Is(err, syscall.EAGAIN):
		case err != nil:
			failure = &net.OpError{Op: "read", Net: "tcp", Source: socket.LocalAddr(), Addr: socket.RemoteAddr(),
				Err: os.NewSyscallError("read", err)}
		default:
			failure = io.EOF
		}
	})
	if err != nil {
		return nil, err
	}
	return c, failure
}
