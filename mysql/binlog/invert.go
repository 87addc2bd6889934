package binlog

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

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

// endGroup writes the pending rows. Without a key, each gets an event of its own, because MySQL
// then applies the rows of one event in any order.
func (v *inverter) endGroup(r *rows) error {
	start := v.spool.size
	v.writeEvent(r.header, replication.TABLE_MAP_EVENT, r.own.RawData[replication.EventHeaderSize:])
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
		v.writeEvent(r.header, kind, body...)
		body = body[:1]
	}
	clear(v.pending)
	v.pending, v.pendingSize = v.pending[:0], 0
	_, err := v.spool.Write(binary.LittleEndian.AppendUint32(nil, uint32(v.spool.size-start)))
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

// writeEvent leaves errors to the next write, because the spool repeats them.
func (v *inverter) writeEvent(like *replication.EventHeader, kind replication.EventType, body ...[]byte) {
	size := replication.EventHeaderSize
	for _, part := range body {
		size += len(part)
	}
	if v.checksums {
		size += checksumSize
	}
	header := append(binary.LittleEndian.AppendUint32(nil, like.Timestamp), byte(kind))
	header = binary.LittleEndian.AppendUint32(header, like.ServerID)
	header = binary.LittleEndian.AppendUint32(header, uint32(size))
	header = append(header, make([]byte, replication.EventHeaderSize-len(header))...)
	var checksum uint32
	for _, part := range append([][]byte{header}, body...) {
		checksum = crc32.Update(checksum, crc32.IEEETable, part)
		_, _ = v.spool.Write(part)
	}
	if v.checksums {
		_, _ = v.spool.Write(binary.LittleEndian.AppendUint32(nil, checksum))
	}
}
