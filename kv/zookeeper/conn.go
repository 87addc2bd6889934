package zookeeper

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
)

// Sizes in bytes, and operations, of ZooKeeper's protocol (zookeeper.jute).
const (
	prefix          = 4  // the size of a frame
	replyHeader     = 16 // xid, zxid and error; the reply to a connect has as many bytes before its password
	longestFrame    = 2 << 20
	multiHeader     = 9 // operation, done and error
	statSize        = 68
	opError         = -1
	opCreate        = 1
	opGetData       = 4
	opSetData       = 5
	opMulti         = 14
	maxUnanswered   = 10_000 // requests
	shortestSession = 100    // milliseconds
)

// checkedConn refuses replies that the library cannot decode safely. It allocates as much as a
// length announces, and panics in its own goroutine on some short frames.
type checkedConn struct {
	net.Conn
	frame       []byte // checked, and not read yet
	isConnected bool

	mu       sync.Mutex
	requests map[uint32]int32 // the operations that wait for a reply, by xid; nil before the connect
}

// Write sends one request.
func (c *checkedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	if c.requests == nil {
		c.requests = map[uint32]int32{}
	} else if len(p) >= prefix+8 {
		c.requests[binary.BigEndian.Uint32(p[prefix:])] = intAt(p, prefix+4)
	}
	unanswered := len(c.requests)
	c.mu.Unlock()
	if unanswered > maxUnanswered {
		return 0, fmt.Errorf("%d requests have no reply", unanswered)
	}
	return c.Conn.Write(p)
}

func (c *checkedConn) Read(p []byte) (int, error) {
	if len(c.frame) == 0 {
		head := make([]byte, prefix)
		if _, err := io.ReadFull(c.Conn, head); err != nil {
			return 0, err
		}
		size := binary.BigEndian.Uint32(head)
		if size < replyHeader || size > longestFrame {
			return 0, fmt.Errorf("invalid frame of %d bytes", size)
		}
		frame := append(head, make([]byte, size)...)
		if _, err := io.ReadFull(c.Conn, frame[prefix:]); err != nil {
			return 0, err
		}
		if !c.isValid(frame[prefix:]) {
			return 0, fmt.Errorf("invalid reply of %d bytes", size)
		}
		c.frame = frame
	}
	n := copy(p, c.frame)
	c.frame = c.frame[n:]
	return n, nil
}

func (c *checkedConn) isValid(reply []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	xid, body, isFirst := binary.BigEndian.Uint32(reply), reply[replyHeader:], !c.isConnected
	op := c.requests[xid]
	delete(c.requests, xid)
	c.isConnected = true
	switch hasFailed := intAt(reply, replyHeader-4) != 0; {
	case isFirst && intAt(reply, 4) < shortestSession && binary.BigEndian.Uint64(reply[8:]) != 0:
		return false // the library derives the interval of its pings from it; without a session, it has none
	case isFirst, op == opGetData && !hasFailed:
		return len(body) >= 4 && int(intAt(body, 0)) <= len(body)-4
	case op == opMulti && !hasFailed:
		return isValidMulti(body)
	}
	return true
}

// isValidMulti reports whether the results of a transaction are complete.
func isValidMulti(body []byte) bool {
	for len(body) >= multiHeader && body[4] == 0 {
		size := multiHeader + map[int32]int{opError: 4, opCreate: 4, opSetData: statSize}[intAt(body, 0)]
		if intAt(body, 0) == opCreate && len(body) >= size {
			size += int(min(binary.BigEndian.Uint32(body[multiHeader:]), longestFrame))
		}
		body = body[min(size, len(body)):]
	}
	return len(body) >= multiHeader
}

func intAt(b []byte, at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
