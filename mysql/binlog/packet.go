package binlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// eventLimit limits one event in memory, in bytes: two images of a row with the default
	// max_allowed_packet of the mysql client, 16 MiB.
	eventLimit = 32 << 20
	// firstBuffer is allocated at the start of an event, in bytes.
	firstBuffer = 16 << 10
	// shortPacket limits other packets, such as errors, in bytes.
	shortPacket = 4 << 10
	// eventKind and eventSize are the offsets of the type and the size in the header of an event.
	eventKind, eventSize = 4, 9
)

// eventPacket receives a packet of a binary log stream. It does not keep events that are not
// needed, and allocates memory for received data only, not for the size in the header.
type eventPacket struct {
	needs  func(replication.EventType) bool // nil: the answer to a statement, not an event
	status []byte                           // the first byte, which says whether an event follows
	data   []byte                           // the event with its header, or the rest of another packet
	most   int                              // the limit for all bytes
	got    int
	unread bool  // the event is not needed
	err    error // why reading stopped
}

func newEventPacket(needs func(replication.EventType) bool) *eventPacket {
	return &eventPacket{needs: needs, most: shortPacket, data: make([]byte, 0, replication.EventHeaderSize)}
}

// Write implements io.Writer.
func (e *eventPacket) Write(b []byte) (int, error) {
	n := len(b)
	if len(e.status) == 0 && n > 0 {
		e.status, b = []byte{b[0]}, b[1:]
	}
	for len(b) > 0 && e.err == nil {
		take := len(b)
		if e.isEvent() && e.got < replication.EventHeaderSize {
			take = min(take, replication.EventHeaderSize-e.got)
		}
		e.err = e.take(b[:take])
		b = b[take:]
	}
	if e.err != nil {
		return 0, e.err
	}
	return n, nil
}

func (e *eventPacket) take(b []byte) error {
	e.got += len(b)
	if e.got > e.most {
		return fmt.Errorf("%w: a binary log packet is longer than the expected %d bytes", sqltext.ErrMalformed, e.most)
	}
	if e.unread {
		return nil
	}
	if need := len(e.data) + len(b); need > cap(e.data) {
		grown := make([]byte, len(e.data), min(max(2*need, firstBuffer), max(need, e.most)))
		copy(grown, e.data)
		e.data = grown
	}
	e.data = append(e.data, b...)
	if e.isEvent() && e.got == replication.EventHeaderSize {
		return e.begin()
	}
	return nil
}

func (e *eventPacket) isEvent() bool { return e.needs != nil && e.status[0] == gomysql.OK_HEADER }

// begin reads the header.
func (e *eventPacket) begin() error {
	kind, size := replication.EventType(e.data[eventKind]), binary.LittleEndian.Uint32(e.data[eventSize:])
	if size < replication.EventHeaderSize {
		return fmt.Errorf("%w: a binary log event has an invalid size of %d bytes", sqltext.ErrMalformed, size)
	}
	e.most = int(size)
	e.unread = kind != replication.FORMAT_DESCRIPTION_EVENT && !e.needs(kind)
	if size > eventLimit && !e.unread {
		return fmt.Errorf("%w: a binary log event is %d MiB, but the limit is %d MiB", ErrTooLarge, size>>20, eventLimit>>20)
	}
	return nil
}

// event returns the event, nil if it is not needed.
func (e *eventPacket) event() ([]byte, error) {
	switch {
	case e.got < replication.EventHeaderSize || e.got != e.most:
		return nil, fmt.Errorf("%w: a binary log event is truncated", sqltext.ErrMalformed)
	case e.unread:
		return nil, nil
	}
	return e.data[:len(e.data):len(e.data)], nil
}

// readEvent reads an event in a compressed transaction. It returns io.EOF at the end.
func readEvent(r io.Reader, needs func(replication.EventType) bool) ([]byte, error) {
	e := newEventPacket(needs)
	e.status = []byte{gomysql.OK_HEADER}
	_, err := io.CopyN(e, r, replication.EventHeaderSize)
	if errors.Is(err, io.EOF) && e.got == 0 {
		return nil, io.EOF
	}
	if err == nil {
		_, err = io.CopyN(e, r, int64(e.most-e.got))
	}
	switch {
	case err == nil:
		return e.event()
	case errors.Is(err, ErrTooLarge), errors.Is(err, sqltext.ErrMalformed):
		return nil, err
	case errors.Is(err, io.EOF): // in the middle of an event
		err = io.ErrUnexpectedEOF
	}
	return nil, fmt.Errorf("%w: cannot parse a compressed transaction: %w", sqltext.ErrMalformed, err)
}
