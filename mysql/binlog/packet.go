package binlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// eventLimit limits one event in memory, in bytes. rowsLimit applies instead to uncompressed rows,
	// whose revert needs three times their size. A larger event is only copied.
	eventLimit = 8 << 20
	rowsLimit  = 32 << 20
	// firstBuffer is allocated at the start of an event, in bytes.
	firstBuffer = 16 << 10
	// shortPacket limits other packets, such as errors, in bytes.
	shortPacket = 4 << 10
	// eventKind and eventSize are the offsets of the type and the size in the header of an event.
	eventKind, eventSize = 4, 9
	// validChecksum is the CRC-32 of any data that end with their own CRC-32.
	validChecksum = 0x2144df1c
)

// eventPacket receives a packet of a binary log stream. It does not keep events that are not
// needed, and allocates memory for received data only, not for the size in the header.
type eventPacket struct {
	needs  func(replication.EventType) bool // nil: the answer to a statement, not an event
	status []byte                           // the first byte, which says whether an event follows
	data   []byte                           // the event with its header, or the rest of another packet
	most   int                              // the limit for all bytes
	got    int
	unread bool  // the event is not needed, or is too large
	err    error // why reading stopped

	copies   func(replication.EventType) io.Writer // returns where an event is copied to; may be nil
	copy     io.Writer
	isNeeded bool
	checksum uint32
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
	if e.isNeeded {
		if err := e.pass(b); err != nil {
			return err
		}
	}
	if e.unread {
		return nil
	}
	if need := len(e.data) + len(b); need > cap(e.data) {
		grown := make([]byte, len(e.data), min(max(8*need, firstBuffer), max(need, e.most)))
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
	e.isNeeded = kind == replication.FORMAT_DESCRIPTION_EVENT || e.needs(kind)
	e.unread = !e.isNeeded || e.most > limitOf(kind)
	if !e.unread && e.most > sqlRowLimit {
		runtime.GC() // or the previous large events would double the memory
	}
	if e.copies != nil {
		e.copy = e.copies(kind)
	}
	return e.pass(e.data)
}

func limitOf(kind replication.EventType) int {
	for _, kinds := range rowsEvents {
		if slices.Contains(kinds, kind) {
			return rowsLimit
		}
	}
	return eventLimit
}

// pass adds bytes to the checksum and to the copy.
func (e *eventPacket) pass(b []byte) error {
	e.checksum = crc32.Update(e.checksum, crc32.IEEETable, b)
	if e.copy == nil {
		return nil
	}
	_, err := e.copy.Write(b)
	return err
}

// isDamaged reports whether a needed event does not match the checksum at its end. A server changes
// a format description after it has written the checksum.
func (e *eventPacket) isDamaged() bool {
	return e.isNeeded && e.checksum != validChecksum && e.data[eventKind] != byte(replication.FORMAT_DESCRIPTION_EVENT)
}

// event returns the event, nil if it is not needed.
func (e *eventPacket) event() ([]byte, error) {
	switch {
	case e.got < replication.EventHeaderSize || e.got != e.most:
		return nil, fmt.Errorf("%w: a binary log event is truncated", sqltext.ErrMalformed)
	case e.unread && e.isNeeded:
		limit := limitOf(replication.EventType(e.data[eventKind]))
		return nil, undecodedError{fmt.Errorf("%w: an event is larger than %d MiB", ErrTooLarge, limit>>20)}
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
