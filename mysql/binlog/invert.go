package binlog

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

const (
	// groupSize is the size after which a group of events ends, and statementSize that after which a
	// BINLOG statement ends. Both are in bytes.
	groupSize, statementSize = 32 << 10, 128 << 10
	tableIDSize, lengthSize  = 6, 4
)

// inverter writes the events that revert rows to a spool, in groups that begin with a table map.
// The groups have the order of the log. Each is followed by its length, so that they can be read
// backwards.
type inverter struct {
	spool *spool
	// checksums is true if the format description demands a checksum after each event.
	checksums bool
	// rowsFlags are the flags of each rows event.
	rowsFlags uint16

	pending     [][2][]byte // the inverted changes of the next group, in the order of the log
	pendingSize int
	events      []byte
}

func (v *inverter) add(r *rows) error {
	err := r.each(func(before, after *rawImage) error {
		var images [2][]byte
		if after != nil {
			images[0] = after.bytes
		}
		if before != nil {
			images[1] = before.bytes
		}
		v.pending = append(v.pending, images)
		v.pendingSize += replication.EventHeaderSize + len(images[0]) + len(images[1])
		if v.pendingSize < groupSize {
			return nil
		}
		return v.endGroup(r)
	})
	if err != nil || len(v.pending) == 0 {
		return err
	}
	return v.endGroup(r)
}

// endGroup writes the pending rows. Without a key, each gets an event of its own, because MySQL then
// applies the rows of one event in any order.
func (v *inverter) endGroup(r *rows) error {
	tableMap := r.own.RawData[replication.EventHeaderSize:]
	v.events = v.appendEvent(v.events[:0], r.header, replication.TABLE_MAP_EVENT, tableMap)
	head, kind := r.invertedHead(), rowsEvents[r.version][deletes-r.kind]
	body := [][]byte{head}
	for n, images := range slices.Backward(v.pending) {
		body = append(body, images[0], images[1])
		if r.table.hasKey && n > 0 {
			continue
		}
		flags := v.rowsFlags
		if n == 0 {
			flags |= endsStatement
		}
		binary.LittleEndian.PutUint16(head[tableIDSize:], flags)
		v.events, body = v.appendEvent(v.events, r.header, kind, body...), body[:1]
	}
	clear(v.pending)
	v.pending, v.pendingSize = v.pending[:0], 0
	v.events = binary.LittleEndian.AppendUint32(v.events, uint32(len(v.events)))
	_, err := v.spool.Write(v.events)
	return err
}

// invertedHead returns what precedes the images in the inverse of an event, without flags.
func (r *rows) invertedHead() []byte {
	head := slices.Concat(r.own.RawData[replication.EventHeaderSize:][:tableIDSize], []byte{0, 0})
	if r.version > 0 {
		head = append(head, 2, 0) // the size of the extra data, with these two bytes
	}
	return slices.Concat(head, gomysql.PutLengthEncodedInt(r.event.ColumnCount), r.event.ColumnBitmap2, r.event.ColumnBitmap1)
}

func (v *inverter) appendEvent(b []byte, like *replication.EventHeader, kind replication.EventType, body ...[]byte) []byte {
	start := len(b)
	b = append(binary.LittleEndian.AppendUint32(b, like.Timestamp), byte(kind))
	b = binary.LittleEndian.AppendUint32(b, like.ServerID)
	b = append(b, make([]byte, replication.EventHeaderSize-eventSize)...)
	for _, part := range body {
		b = append(b, part...)
	}
	if !v.checksums {
		binary.LittleEndian.PutUint32(b[start+eventSize:], uint32(len(b)-start))
		return b
	}
	binary.LittleEndian.PutUint32(b[start+eventSize:], uint32(len(b)-start+checksumSize))
	return binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b[start:]))
}

// statementFor returns the statement that lets a server apply events. It needs a request of its
// own, because MariaDB does not announce the results that follow it.
func statementFor(events []byte) string {
	var text strings.Builder
	text.Grow(base64.StdEncoding.EncodedLen(len(events)) + len("BINLOG ''"))
	text.WriteString("BINLOG '")
	encoder := base64.NewEncoder(base64.StdEncoding, &text)
	_, _ = encoder.Write(events) // a Builder has no errors
	_ = encoder.Close()
	text.WriteString("'")
	return text.String()
}

// eachStatement sends the groups, the last one first. left is the size of those that remain.
func (v *inverter) eachStatement(send func(statement string, left int64) error) error {
	content, err := v.spool.content()
	for end := content.Size(); end > 0 && err == nil; {
		v.events = v.events[:0]
		for end > 0 && len(v.events) < statementSize && err == nil {
			v.events, end, err = appendPrevious(v.events, content, end)
		}
		if err == nil {
			err = send(statementFor(v.events), end)
		}
	}
	return err
}

// appendPrevious appends the group that ends at an offset, and returns where it begins.
func appendPrevious(events []byte, content io.ReaderAt, end int64) (_ []byte, start int64, err error) {
	var length [lengthSize]byte
	if _, err := content.ReadAt(length[:], end-lengthSize); err != nil {
		return events, 0, err
	}
	at, size := len(events), int(binary.LittleEndian.Uint32(length[:]))
	events, start = slices.Grow(events, size)[:at+size], end-lengthSize-int64(size)
	_, err = content.ReadAt(events[at:], start)
	return events, start, err
}
